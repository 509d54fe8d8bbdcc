import { onTestFinished } from 'vitest';
import { ManualClock } from '../../../../src/base/clock.ts';
import { silentLog } from '../../../../src/base/log.ts';
import { MemoryAccount } from '../../../../src/base/memory/account.ts';
import { openBroker, type OpenBroker } from '../../../../src/core/broker.ts';
import { channelName, type ChannelName } from '../../../../src/core/channel-name.ts';
import { NO_TAGS, type OutgoingMessage, type Translator } from '../../../../src/core/message.ts';
import type { ConsumeRequest, Delivery, QueueSettings } from '../../../../src/core/queue-types.ts';
import { MemoryJournal, type MemoryJournalOptions } from '../../../../src/journal/memory/index.ts';

export const QUEUE = channelName('q');
/** Its rejected messages are dead-lettered to the queue under test. */
export const SOURCE = channelName('source');
export const DEAD = channelName('dead');
export const GROUP = channelName('q.g.a');
export const NAMED_GROUPS = { subChannelMarks: ['.g.'] };
export const GROUP_KEY = { protocol: 'test', defaultKey: '' };
export const LEASE = { kind: 'lease', leaseMs: 0 } as const;
/** A message that a scenario lets expire before the queue has its rule. It is no part of the outcome. */
export const EXPIRED = 'expired';
export const BODY_BYTES = 10;

/** The message `a-1` is in group `a`. */
const TRANSLATOR: Translator = Object.assign(() => ({ tags: NO_TAGS }), {
  groupKeyOf: ({ id }: { id: string }) => id.split('-')[0],
});
const QUIET_TURNS = 6;

export const idsOf = (messages: readonly Pick<Delivery, 'message'>[]): string[] =>
  messages.map(({ message }) => message.id);

/** A broker with one queue under test, and the means to hold up its dispatch. */
export class World {
  readonly clock = new ManualClock();
  readonly memory = new MemoryAccount(this.clock);
  readonly leadership = { held: true };
  readonly journal: MemoryJournal;
  readonly delivered: Delivery[] = [];
  readonly refused: string[] = [];
  broker!: OpenBroker;
  /** The queue, or the message group of it, that gets the messages. */
  target: ChannelName = QUEUE;
  isPaused = false;
  readonly #gate = Promise.withResolvers<undefined>();

  constructor(options: MemoryJournalOptions = {}) {
    this.journal = new MemoryJournal(options);
  }

  /** Resolves when the pause ends. */
  get resumed(): Promise<undefined> {
    return this.#gate.promise;
  }

  async open(settings: Partial<QueueSettings>): Promise<this> {
    const { journal, clock, memory, leadership } = this;
    const broker = await openBroker({ journal, clock, memory, leadership, log: silentLog });
    this.broker = broker;
    onTestFinished(() => {
      this.resume();
      return broker.close();
    });
    broker.registerTranslator('test', TRANSLATOR);
    broker.registerRouter('target', () => [{ channel: this.target }]);
    const deadLetter = { target: { route: 'target:' }, reasons: ['rejected'] } as const;
    await broker.change([
      { do: 'create-queue', channel: QUEUE, settings },
      { do: 'create-queue', channel: DEAD, settings: {} },
      // Its bodies stay in memory, so that its dead letters do not wait for the disk.
      { do: 'create-queue', channel: SOURCE, settings: { deadLetter, durable: false } },
    ]);
    return this;
  }

  resume(): void {
    this.isPaused = false;
    this.#gate.resolve(undefined);
  }

  message(id: string, more: Partial<OutgoingMessage> = {}): OutgoingMessage {
    return { channel: this.target, id, body: Buffer.alloc(BODY_BYTES), ...more };
  }

  async send(ids: readonly string[], more: Partial<OutgoingMessage> = {}, priorities = 1): Promise<void> {
    const outcomes = await this.broker.send(
      ids.map((id, i) => this.message(id, { priority: i % priorities, ...more })),
      { form: 'send' },
    );
    this.refused.push(...ids.filter((_, i) => outcomes[i]?.ok !== true));
  }

  /** Sends messages and takes them, so that they are in flight. */
  async hold(ids: readonly string[], channel = this.target): Promise<Delivery[]> {
    await this.send(ids, { channel });
    const held: Delivery[] = [];
    while (held.length < ids.length)
      held.push(...(await this.broker.receive({ channel, max: ids.length, waitMs: 0, dispatchMode: LEASE })));
    return held;
  }

  consume(request: Partial<ConsumeRequest> & { credit: number }): ReturnType<OpenBroker['consume']> {
    return this.broker.consume({
      channel: QUEUE,
      dispatchMode: LEASE,
      onDeliveries: (deliveries) => this.delivered.push(...deliveries),
      onCancel: () => undefined,
      ...request,
    });
  }

  /** Waits until nothing has been delivered, sorted or dropped for several turns of the event loop. */
  async quiet(): Promise<void> {
    for (let turns = 0, before = ''; turns < QUIET_TURNS; turns++) {
      await new Promise(setImmediate);
      this.broker.checkInvariants();
      const { ready, inFlight, subChannels } = this.broker.queueStats(QUEUE)!;
      const now = [this.delivered.length, ready, inFlight, subChannels].join();
      if (now !== before) turns = 0;
      before = now;
    }
  }

  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await this.quiet();
  }

  /** What became of the messages. */
  async outcome(): Promise<Record<'delivered' | 'waiting' | 'refused' | 'dead', string[]>> {
    return {
      delivered: idsOf(this.delivered).sort(),
      waiting: idsOf(await this.broker.peek(QUEUE, 10_000)).sort(),
      refused: this.refused.toSorted(),
      dead: idsOf(await this.broker.peek(DEAD, 10_000))
        .filter((id) => id !== EXPIRED)
        .sort(),
    };
  }
}
