import { describe, expect, it, vi } from 'vitest';
import { RecordingLog } from '../../../test/support/core/disk-store.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

const channel = 'q' as ChannelName;

describe('the log line of a start', () => {
  it('says what was read and how long each part took; a new store needs none', async () => {
    const clock = new ManualClock();
    const first = new RecordingLog();
    const journal = createMemoryJournal({});
    const before = await openBroker({ journal, clock, log: first });
    expect(first.lines).toEqual([]);
    await before.change([{ do: 'create-queue', channel, settings: {} }]);
    await before.send([{ channel, body: Buffer.from('in the checkpoint') }], { form: 'send' });
    await before.checkpoint();
    await before.send([{ channel, body: Buffer.from('behind it') }], { form: 'send' });

    const again = createMemoryJournal({ image: journal.image() });
    const [checkpoint, replay] = [again.checkpoint.bind(again), again.replay.bind(again)];
    again.checkpoint = () => {
      clock.advance(70);
      return checkpoint();
    };
    again.replay = (...args) => {
      clock.advance(300);
      return replay(...args);
    };
    const log = new RecordingLog();
    const at = (await again.checkpoint())!;
    await openBroker({ journal: again, clock, log });
    expect(log.lines).toEqual([
      {
        level: 'info',
        message: 'Loaded the store',
        fields: {
          messages: 2,
          checkpointBytes: at.data.length,
          checkpointMs: 70,
          replayedBytes: again.position - at.position,
          replayMs: 300,
        },
      },
    ]);
  });
});

describe('bytes that something refers to', () => {
  it('count a body once for the log and once for each queue that has it, also after a restart', async () => {
    const clock = new ManualClock();
    const log = 'topic' as ChannelName;
    const queues = ['a', 'b', 'c'] as ChannelName[];
    const journal = createMemoryJournal({});
    const broker = await openBroker({ journal, clock, log: new RecordingLog() });
    await broker.change([
      { do: 'create-log', channel: log },
      ...queues.map((queue) => ({ do: 'create-queue', channel: queue, settings: {} }) as const),
    ]);
    await broker.append([{ channel: log, body: Buffer.alloc(1000) }]);
    const once = broker.stats().liveBytes;
    expect(once).toBeGreaterThan(1000);
    broker.setFanOut(
      log,
      queues.map((queue) => ({ queue })),
    );
    await broker.append([{ channel: log, body: Buffer.alloc(1000) }]);
    expect(broker.stats().liveBytes).toBe(once + 4 * once);
    const again = await openBroker({
      journal: createMemoryJournal({ image: journal.image() }),
      clock,
      log: new RecordingLog(),
    });
    expect(again.stats().liveBytes).toBe(5 * once);
  });
});

describe('messages dispatched before a crash', () => {
  const dispatchMode = { kind: 'lease', leaseMs: 60_000 } as const;
  const request = { channel, max: 10, waitMs: 0, dispatchMode };

  it.each([true, false])(
    'settles no later message, whatever the disk forgot (durable: %s)',
    async (durable) => {
      const clock = new ManualClock();
      const journal = createMemoryJournal({});
      const first = await openBroker({ journal, clock, log: silentLog });
      await first.change([{ do: 'create-queue', channel, settings: { durable } }]);
      // A message whose delay has ended gets a new sequence number, which is written but not synced. An in-memory queue
      // writes nothing.
      const policy = { delayMs: durable ? 100 : 0 };
      await first.send([{ channel, body: Buffer.from('old'), policy }], { form: 'send' });
      clock.advance(100);
      const [old] = await first.receive(request);
      await nextTurn();
      const again = createMemoryJournal({ image: journal.crash() });
      const broker = await openBroker({ journal: again, clock, log: silentLog });
      await broker.change([{ do: 'create-queue', channel, settings: { durable }, ifMissing: true }]);
      await broker.send([{ channel, body: Buffer.from('new') }], { form: 'send' });
      const delivered = await broker.receive(request);
      expect(delivered.map(({ message }) => Buffer.from(message.body).toString())).toContain('new');
      const { refused } = await broker.settle({ tokens: [old!], settlement: { kind: 'ack' } });
      expect(refused).toEqual([0]);
      await broker.close();
    },
  );
});

describe('the id of a removed message group', () => {
  const dispatchMode = { kind: 'auto' } as const;
  const [first, second, log] = ['first', 'second', 'log'] as ChannelName[];
  const message = (name: string) => ({ channel: name as ChannelName, body: Buffer.from('x') });

  it.each([
    ['a queue that is being deleted', true],
    ['a queue in memory', false],
  ])('does not receive, after a restart, a copy that was sent to %s', async (_, durable) => {
    const clock = new ManualClock();
    const journal = createMemoryJournal({});
    const broker = await openBroker({ journal, clock, log: silentLog });
    await broker.change([
      { do: 'create-queue', channel: first!, settings: { subChannelMarks: ['.g.'] } },
      { do: 'create-queue', channel: second!, settings: { subChannelMarks: ['.g.'], durable } },
      { do: 'create-log', channel: log! },
    ]);
    broker.setFanOut(log!, [{ queue: second!, route: () => 'second.g.a' as ChannelName }]);
    await broker.send([message('first.g.a')], { form: 'send' });
    await broker.receive({ channel: first!, max: 1, waitMs: 0, dispatchMode });
    journal.faults.holdCommits = true;
    const deleted = durable ? broker.change([{ do: 'delete-queue', channel: second! }]) : undefined;
    await nextTurn();
    const appended = broker.append([message('log')]);
    journal.faults.holdCommits = false;
    journal.commit();
    await Promise.all([deleted, appended]);
    const again = createMemoryJournal({ image: journal.image() });
    const reopened = await openBroker({ journal: again, clock, log: silentLog });
    expect(reopened.queueStats(first!)).toMatchObject({ ready: 0, subChannels: 0 });
    await reopened.close();
  });
});

it('sequence numbers continue without a gap after a broker closed without a checkpoint', async () => {
  const [clock, journal] = [new ManualClock(1_800_000_000_000), createMemoryJournal({})];
  const message = { channel, body: Buffer.from('x') };
  const first = await openBroker({ journal, clock, log: silentLog, lastCheckpoint: () => false });
  await first.send([message], { form: 'send', createMissing: true });
  await first.close();
  const next = await openBroker({
    journal: createMemoryJournal({ image: journal.image() }),
    clock,
    log: silentLog,
  });
  expect(await next.send([message], { form: 'send' })).toMatchObject([{ sequence: 2 }]);
});

it('sequence numbers continue without a gap for a follower, which does not read the last checkpoint', async () => {
  const [clock, journal] = [new ManualClock(1_800_000_000_000), createMemoryJournal({})];
  const message = { channel, body: Buffer.from('x') };
  const owner = await openBroker({ journal, clock, log: silentLog, leadership: { held: true } });
  await owner.send([message], { form: 'send', createMissing: true });
  await owner.close();
  const followed = createMemoryJournal({ image: journal.image() });
  vi.spyOn(followed, 'checkpoint').mockResolvedValue(undefined);
  const next = await openBroker({ journal: followed, clock, log: silentLog });
  expect(await next.send([message], { form: 'send' })).toMatchObject([{ sequence: 2 }]);
});
