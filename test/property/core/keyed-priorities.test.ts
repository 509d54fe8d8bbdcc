/* A queue that gets or loses its groups over a backlog must deliver as one that was declared with its final settings. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { NO_TAGS, type MessagePolicy, type Translator } from '../../../src/core/message.ts';
import type { Delivery, QueueSettings } from '../../../src/core/queue-types.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';

const channel = channelName('q');
const GROUPS = { groupKey: { protocol: 'test', defaultKey: '' } };
const NO_GROUPS = { groupKey: undefined };
const ONE_GROUP: Translator = Object.assign(() => ({ tags: NO_TAGS }), { groupKeyOf: () => 'ann' });
const MIXED = [0, 9, 4, undefined, 2, 9, 0, 32];

const PRIORITIES: Record<string, Partial<QueueSettings>> = {
  'a highest priority': { maxPriority: 40 },
  'two priorities that take turns': { ordering: { lowest: 4, normal: 4, highest: 5, priorityTurns: 2 } },
  'strict priorities': { ordering: { lowest: 0, normal: 4, highest: 31, countsDelayed: true } },
};

class Run {
  readonly clock = new ManualClock();
  journal!: MemoryJournal;
  broker!: OpenBroker;
  sent = 0;

  static async start(settings: Partial<QueueSettings>): Promise<Run> {
    const run = new Run();
    await run.open();
    onTestFinished(() => run.broker.close());
    await run.broker.change([{ do: 'create-queue', channel, settings }]);
    return run;
  }

  async open(image?: MemoryImage): Promise<void> {
    this.journal = new MemoryJournal(image && { image });
    this.broker = await openBroker({ journal: this.journal, clock: this.clock, log: watchedLog() });
    this.broker.registerTranslator('test', ONE_GROUP);
  }

  async send(priorities: readonly (number | undefined)[], policy?: MessagePolicy): Promise<void> {
    const body = Buffer.from('x');
    await this.broker.send(
      priorities.map((priority) => ({ channel, body, id: `${this.sent++}`, priority, policy })),
      { form: 'send' },
    );
  }

  async set(settings: Partial<QueueSettings>): Promise<void> {
    await this.broker.change([{ do: 'update-queue', channel, settings }]);
  }

  take(): Promise<readonly Delivery[]> {
    return this.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } });
  }

  async drain(): Promise<number[]> {
    const ids: number[] = [];
    while (this.broker.queueStats(channel)!.ready > 0) {
      const tokens = await this.take();
      ids.push(...tokens.map(({ message }) => Number(message.id)));
      await this.broker.settle({ tokens, settlement: { kind: 'ack' } });
    }
    return ids;
  }
}

const INTERRUPTIONS: Record<string, (run: Run) => Promise<unknown>> = {
  nothing: () => Promise.resolve(),
  'sorting into groups': (run) => run.broker.inspect({ channel }),
  'a crash': (run) => run.open(run.journal.crash()),
  'a checkpoint of the groups and a crash': async (run) => {
    await run.broker.inspect({ channel });
    await run.broker.checkpoint();
    await run.open(run.journal.crash());
  },
};

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

describe.each(Object.entries(PRIORITIES))('a queue with %s', (_, priorities) => {
  describe.each(Object.entries(INTERRUPTIONS))('with %s in between', (_, interrupt) => {
    it.each([[[0, 0]], [[9, 9]], [MIXED]])('keeps a group in order over a backlog of %j', async (backlog) => {
      const run = await Run.start(priorities);
      await run.send(backlog);
      await run.set(GROUPS);
      await run.send(backlog);
      await interrupt(run);
      await run.send(backlog);
      expect(await run.drain()).toEqual(upTo(run.sent));
    });

    it('orders the whole backlog by priority when its groups are removed', async () => {
      const plain = await Run.start(priorities);
      for (let i = 0; i < 3; i++) await plain.send(MIXED);
      const run = await Run.start(priorities);
      await run.send(MIXED);
      await run.set(GROUPS);
      await run.send(MIXED);
      await interrupt(run);
      await run.set(NO_GROUPS);
      await run.send(MIXED);
      expect(await run.drain()).toEqual(await plain.drain());
    });

    it.each([0, 9])('puts a delayed message of priority %i at the end of its group', async (priority) => {
      const run = await Run.start(priorities);
      await run.send([priority], { delayMs: 100 });
      await run.send([priority], { delayMs: 200, dueAt: run.clock.now() + 200 });
      await run.send([0, 4]);
      await run.set(GROUPS);
      await interrupt(run);
      run.clock.advance(200);
      await nextTurn();
      await run.send([priority]);
      expect(await run.drain()).toEqual([2, 3, 0, 1, 4]);
    });

    it.each([0, 9])('keeps a requeued message of priority %i first in its group', async (priority) => {
      const run = await Run.start(priorities);
      await run.send([priority]);
      const tokens = await run.take();
      await run.send(MIXED);
      await run.set(GROUPS);
      await run.send([priority]);
      await run.broker.settle({
        tokens,
        settlement: { kind: 'nack', cause: 'failed', to: 'origin' },
        durable: true,
      });
      await interrupt(run);
      expect(await run.drain()).toEqual(upTo(run.sent));
    });
  });

  it('keeps the priority of a message that became due while it had groups', async () => {
    const run = await Run.start({ ...priorities, ...GROUPS });
    await run.send([9], { delayMs: 100 });
    run.clock.advance(100);
    await nextTurn();
    await run.set(NO_GROUPS);
    await run.send([9]);
    expect(await run.drain()).toEqual([0, 1]);
  });

  it('drops the oldest message for a length limit, whatever its priority', async () => {
    const run = await Run.start({ ...priorities, maxLength: 3 });
    await run.send([0, 9]);
    await run.set(GROUPS);
    await run.send([4, 9]);
    expect(await run.drain()).toEqual([1, 2, 3]);
  });
});
