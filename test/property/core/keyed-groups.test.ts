/* Queues whose messages name their own groups, through changes of settings, checkpoints and crashes, with bodies on disk. */
import { expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { NO_TAGS, type Translator } from '../../../src/core/message.ts';
import type { Consumer, Delivery, QueueSettings, Settlement } from '../../../src/core/queue-types.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';
import { randomFrom, type Random } from '../../support/harness/random.ts';
import { repeatAlone, scaled, seedOr } from '../../support/harness/switches.ts';

const QUEUE = channelName('q');
const NAMED = channelName('named');
const STEPS = 300;
const TRANSLATOR: Translator = Object.assign(() => ({ tags: NO_TAGS }), {
  groupKeyOf: (({ tags }, { attribute = '' }) => tags.get(attribute)) satisfies Translator['groupKeyOf'],
});
const SETTLEMENTS: readonly Settlement[] = [
  { kind: 'ack' },
  { kind: 'ack' },
  { kind: 'ack' },
  { kind: 'reject' },
  { kind: 'nack', cause: 'failed', to: 'origin' },
  { kind: 'nack', cause: 'failed', to: 'origin', delayMs: 500 },
];

class Run {
  readonly clock = new ManualClock();
  /** By id, in the order of their sending. */
  readonly stored = new Map<string, Map<string, string>>();
  readonly held = new Map<string, { delivery: Delivery; consumer: Consumer }>();
  readonly delayedUntil = new Map<string, number>();
  readonly problems: string[] = [];
  readonly random: Random;
  journal!: MemoryJournal;
  broker!: OpenBroker;
  /** The attribute by which deliveries must be ordered now. */
  orderedBy: string | undefined;
  sent = 0;

  constructor(seed: number) {
    this.random = randomFrom(seed);
  }

  pick<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)]!;
  }

  async open(image?: ReturnType<MemoryJournal['crash']>): Promise<void> {
    this.journal = new MemoryJournal({ ...(image && { image }), peekBytesMax: this.pick([0, 600, 1e9]) });
    this.broker = await openBroker({ journal: this.journal, clock: this.clock, log: watchedLog() });
    this.broker.registerTranslator('test', TRANSLATOR);
  }

  consume(credit: number): void {
    const { broker } = this;
    const consumer: Consumer = broker.consume({
      channel: QUEUE,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit,
      onDeliveries: (deliveries) => {
        // A broker that has crashed still shares the clock.
        if (broker === this.broker) for (const one of deliveries) this.take(one, consumer);
      },
      onCancel: () => undefined,
    });
  }

  /** The first stored message of its group. Undefined if it need not wait for one. */
  firstOf(id: string): string | undefined {
    const key = this.stored.get(id)?.get(this.orderedBy ?? '');
    return key && [...this.stored].find(([, tags]) => tags.get(this.orderedBy!) === key)![0];
  }

  isBlocked(id: string): boolean {
    const waiting = [...this.delayedUntil].flatMap(([one, until]) => (until > this.clock.now() ? one : []));
    const first = this.firstOf(id);
    return (
      first !== undefined && [...this.held.keys(), ...waiting].some((one) => this.firstOf(one) === first)
    );
  }

  take(delivery: Delivery, consumer: Consumer): void {
    const { id } = delivery.message;
    if (!this.stored.has(id) || this.held.has(id)) this.problems.push(`${id} was repeated`);
    if ((this.firstOf(id) ?? id) !== id) this.problems.push(`${id} overtook ${this.firstOf(id)}`);
    if (this.isBlocked(id)) this.problems.push(`${id} came while its group was busy`);
    this.held.set(id, { delivery, consumer });
  }

  async send(): Promise<void> {
    const messages = Array.from({ length: this.pick([1, 1, 3, 8]) }, () => {
      const names = ['a', 'b'].filter(() => this.random.chance(0.9));
      const tags = new Map(names.map((name) => [name, `k${this.random.below(4)}`]));
      const id = `m${this.sent++}`;
      this.stored.set(id, tags);
      return { channel: QUEUE, id, tags, body: Buffer.alloc(100) };
    });
    await this.broker.send(messages, { form: 'send' });
  }

  async settle(id: string, settlement: Settlement): Promise<void> {
    const { delivery, consumer } = this.held.get(id)!;
    this.held.delete(id);
    if (settlement.kind !== 'nack') this.stored.delete(id);
    else if (settlement.delayMs) this.delayedUntil.set(id, this.clock.now() + settlement.delayMs);
    expect(await this.broker.settle({ tokens: [delivery], settlement })).toEqual({ refused: [] });
    consumer.grant(1);
  }

  async rest(): Promise<void> {
    const counts = (): string => JSON.stringify([this.held.size, this.broker.queueStats(QUEUE)]);
    for (let quiet = 0, before = ''; quiet < 3; before = counts()) {
      this.clock.advance(10);
      await nextTurn();
      quiet = before === counts() ? quiet + 1 : 0;
    }
  }

  async regroup(): Promise<void> {
    const attribute = this.pick(['a', 'a', 'b', undefined]);
    const subChannels = this.pick(['ordered', 'ordered', 'ordered', 'fair'] as const);
    const settings: Partial<QueueSettings> = {
      subChannels,
      groupKey: attribute === undefined ? undefined : { protocol: 'test', attribute, defaultKey: '' },
    };
    // What is being read for a consumer during a change still arrives under the former settings.
    const isRace = this.random.chance(0.5);
    if (!isRace) await this.rest();
    this.orderedBy = undefined;
    await this.broker.change([{ do: 'update-queue', channel: QUEUE, settings }]);
    if (isRace) await this.rest();
    this.orderedBy = subChannels === 'ordered' ? attribute : undefined;
  }

  /** A group with a name takes the ids that the other groups have given up, and its records name them. */
  async useNamedGroup(): Promise<void> {
    await this.broker.send([{ channel: channelName(`named.g.${this.sent}`), body: Buffer.from('x') }], {
      form: 'send',
    });
  }

  async crash(): Promise<void> {
    await this.rest();
    await this.broker.send([{ channel: NAMED, body: Buffer.from('a sync') }], { form: 'send' });
    const named = this.broker.queueStats(NAMED)!.ready;
    this.held.clear();
    await this.open(this.journal.crash());
    const { ready, delayed } = this.broker.queueStats(QUEUE)!;
    expect([ready + delayed, this.broker.queueStats(NAMED)!.ready]).toEqual([this.stored.size, named]);
    for (const credit of [1, 3]) this.consume(credit);
  }

  async step(): Promise<void> {
    const choice = this.random.below(100);
    if (choice < 20) await this.send();
    else if (choice < 80 && this.held.size > 0)
      await this.settle(this.pick([...this.held.keys()]), this.pick(SETTLEMENTS));
    else if (choice < 84) await this.rest();
    else if (choice < 87) this.clock.advance(500);
    else if (choice < 91) await this.useNamedGroup();
    else if (choice < 94) await this.broker.checkpoint();
    else if (choice < 98) await this.regroup();
    else await this.crash();
    this.broker.checkInvariants();
  }
}

const first = seedOr(1);
it.each(Array.from({ length: scaled(100) }, (_, i) => first + i))(
  'keeps every message and the order of each group (seed %i)',
  async (seed) => {
    const run = new Run(seed);
    await run.open();
    await run.broker.change([
      { do: 'create-queue', channel: QUEUE, settings: {} },
      { do: 'create-queue', channel: NAMED, settings: { subChannelMarks: ['.g.'] } },
    ]);
    for (const credit of [2, 4]) run.consume(credit);
    for (let i = 0; i < STEPS; i++) await run.step();
    run.consume(10_000);
    run.clock.advance(500);
    while (run.stored.size > 0) {
      await run.rest();
      const idle = [...run.stored.keys()].filter((id) => !run.held.has(id) && !run.isBlocked(id));
      expect(idle, `messages wait for no reason: ${repeatAlone(seed)}`).toEqual([]);
      for (const id of [...run.held.keys()]) await run.settle(id, { kind: 'ack' });
    }
    expect(run.problems, repeatAlone(seed)).toEqual([]);
    expect(run.broker.queueStats(QUEUE)).toMatchObject({ bytes: 0, readyBodyBytes: 0, subChannels: 0 });
    await run.broker.close();
  },
);
