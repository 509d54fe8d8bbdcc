import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RecordingLog } from '../../test/support/core/disk-store.ts';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { randomFrom } from '../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../test/support/simulated/stream.ts';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { openDiskJournal } from '../journal/disk/index.ts';
import { openJetStreamJournal } from '../journal/jetstream/index.ts';
import { journalNames } from '../journal/jetstream/names.ts';
import { createMemoryJournal, type MemoryJournal } from '../journal/memory/index.ts';
import { BrokerLife } from './broker-life.ts';
import { channelName } from './channel-name.ts';
import { LocalBroker } from './local-broker.ts';
import { InvariantViolation } from './ports/invariants.ts';
import type { Journal } from './ports/journal.ts';

const channel = channelName('q');
const topic = channelName('topic');
const EVERYTHING = { ready: true, delayed: true, inFlight: true };
const UNAVAILABLE = { kind: 'unavailable' };

/** Each returns a function that opens the same store again and again. */
const STORES: Record<string, () => () => Promise<Journal>> = {
  memory() {
    let last: MemoryJournal | undefined;
    return async () => (last = createMemoryJournal(last && { image: last.image() }));
  },
  disk() {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    return () =>
      openDiskJournal({
        directory: folder.path,
        extentBytes: 4096,
        minFreeBytes: 0,
        clock: new ManualClock(),
        log: silentLog,
      });
  },
  JetStream() {
    const clock = new ManualClock();
    let ticking = setImmediate(function tick() {
      clock.advance(1);
      ticking = setImmediate(tick);
    });
    onTestFinished(() => clearImmediate(ticking));
    const entries = new SimulatedStream();
    const checkpoints = new SimulatedStream();
    let leaderEpoch = 0;
    return () =>
      openJetStreamJournal({
        stream: new SimulatedConnection({ stream: entries, clock, random: randomFrom(1) }),
        checkpoints: new SimulatedConnection({ stream: checkpoints, clock, random: randomFrom(2) }),
        names: journalNames('sim', 0),
        leaderEpoch: ++leaderEpoch,
        extentBytes: 4096,
        clock,
        monotonicMs: () => clock.now(),
        log: silentLog,
      });
  },
};

async function serve(journal: Journal, whileLoading?: (life: BrokerLife) => void) {
  const log = new RecordingLog();
  const life = new BrokerLife({ journal, clock: new ManualClock(), log });
  whileLoading?.(life);
  await life.recover(undefined);
  const broker = new LocalBroker(life);
  const send = (text: string) =>
    broker.send([{ channel, body: Buffer.from(text) }], { form: 'send', createMissing: true });
  const problems = (level: string) =>
    log.lines.filter((line) => line.level === level).map(({ fields }) => fields['problem']);
  return { life, broker, send, problems };
}

function freeTwice({ core }: BrokerLife): void {
  const slot = core.queues.table.allocate(0, -1, { length: 0, bodyBytes: 0 });
  core.queues.table.release(slot);
  core.queues.table.release(slot);
}

const queueOf = ({ core }: BrokerLife) => core.queues.byName.get(channel)!;

/** What the log must say, and the bug that causes it. */
const PLANTED: [string, (life: BrokerLife, journal: Journal) => unknown][] = [
  ['was freed twice', freeTwice],
  ['referenced bytes', ({ core }) => core.queues.live.remove(0, 1_000_000)],
  ['-1 ready messages', (life) => (queueOf(life).list(0).count = -1)],
  ['-1 ready bytes', (life) => (queueOf(life).readyBytes = -1)],
  ['-1 delayed messages', (life) => (queueOf(life).delayedCount = -1)],
  ['-2 delayed messages', (life) => (queueOf(life).groupedQueue.delayed.count = -2)],
  ['-1 events', ({ logs }) => Object.defineProperty(logs.byName.get(topic)!.index, 'end', { value: 0 })],
  ['checkpoint at position 1 ', ({ core }) => core.journal.writeCheckpoint(1, [])],
  ['checkpoint at position 1000000000 ', ({ core }) => core.journal.writeCheckpoint(1e9, [])],
  [
    'found by the journal',
    (life, journal) => {
      vi.spyOn(journal, 'append').mockImplementationOnce(() => {
        throw new InvariantViolation('found by the journal');
      });
      return life.change([{ do: 'delete-queue', channel }]);
    },
  ],
];

describe.each(Object.entries(STORES))('a broken invariant of a %s store', (_, create) => {
  it.each(PLANTED)('stops all writes, and keeps what was confirmed: %s', async (problem, plant) => {
    const open = create();
    const journal = await open();
    const { life, broker, send, problems } = await serve(journal);
    await broker.change([{ do: 'create-log', channel: topic }]);
    await send('in the checkpoint');
    await broker.checkpoint();
    await send('after it');
    const { position } = journal;
    const checkpoints = vi.spyOn(journal, 'writeCheckpoint');
    const discards = vi.spyOn(journal, 'discard');

    await Promise.allSettled([plant(life, journal)]);
    await broker.checkpoint();
    expect(broker.stats().resourceAlarm).toContain('consistency check');
    expect(broker.stats().outage).toContain('accepts no more writes');
    await expect(send('refused')).rejects.toMatchObject(UNAVAILABLE);
    await expect(broker.purge(channel, EVERYTHING)).rejects.toMatchObject(UNAVAILABLE);
    life.core.journal.discard([0]);
    expect(journal.position).toBe(position);
    await broker.close();
    expect(checkpoints).not.toHaveBeenCalled();
    expect(discards).not.toHaveBeenCalled();
    expect(problems('error')).toEqual([expect.stringContaining(problem)]);

    const again = await serve(await open());
    await again.send('after the restart');
    const stored = await again.broker.peek(channel, 10);
    await again.broker.close();
    expect(stored.map(({ message }) => Buffer.from(message.body).toString())).toEqual([
      'in the checkpoint',
      'after it',
      'after the restart',
    ]);
    expect([...again.problems('warn'), ...again.problems('error')]).toEqual([]);
  });

  it('still confirms a send that the journal had already taken', async () => {
    const { life, broker, send } = await serve(await create()());
    const sent = send('pending');
    freeTwice(life);
    expect(await sent).toMatchObject([{ ok: true }]);
    await broker.close();
  });
});

it('opens a store that breaks an invariant while it is loaded, with a warning', async () => {
  const { broker, send, problems } = await serve(createMemoryJournal(), freeTwice);
  await send('first');
  await send('second');
  expect(broker.stats()).toMatchObject({ messages: 2, outage: undefined });
  expect(problems('warn')).toEqual(['message slot 0 was freed twice']);
  await broker.close();
});

it('does not mistake repeated and late acknowledgements for a broken invariant', async () => {
  const { broker, send, problems } = await serve(createMemoryJournal());
  await send('acknowledged twice');
  await send('purged first');
  const [first, second] = await broker.receive({
    channel,
    max: 2,
    waitMs: 0,
    dispatchMode: { kind: 'lease', leaseMs: 1000 },
  });
  await broker.settle({ tokens: [first!, first!], settlement: { kind: 'ack' } });
  await broker.purge(channel, EVERYTHING);
  await send('in a slot that is used again');
  await broker.settle({ tokens: [first!, second!], settlement: { kind: 'ack' } });
  expect(broker.stats().messages).toBe(1);
  await broker.close();
  expect(problems('error')).toEqual([]);
});
