import { describe, expect, it } from 'vitest';
import { RecordingLog } from '../../../test/support/core/disk-store.ts';
import { ManualClock } from '../../base/clock.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import type { MemoryFaults, MemoryJournal } from '../../journal/memory/index.ts';
import type { OpenBroker } from '../broker.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import type { Change } from './types.ts';

const on = (name: string): ChannelName => name as ChannelName;

interface Store {
  readonly broker: OpenBroker;
  readonly journal: MemoryJournal;
  readonly faults: MemoryFaults;
}

async function open(): Promise<Store> {
  const faults: MemoryFaults = {};
  const journal = createMemoryJournal({ faults });
  const broker = await openBroker({ journal, clock: new ManualClock(), log: new RecordingLog() });
  return { broker, journal, faults };
}

/** How many commits it took. */
async function commits({ journal }: Store, work: () => Promise<unknown>): Promise<number> {
  const before = journal.stats().groups;
  await work();
  return journal.stats().groups - before;
}

const put = (key: string, more: { expected?: number; value?: unknown } = {}): Change => ({
  do: 'put',
  kind: 'thing',
  key,
  value: key,
  ...more,
});

describe('concurrent changes', () => {
  it('share a commit when they are about different things', async () => {
    const store = await open();
    const one = await commits(store, () => store.broker.change([put('alone')]));
    const hundred = await commits(store, () =>
      Promise.all(
        Array.from({ length: 100 }, (_, i) =>
          store.broker.change([
            put(`t${String(i)}`, { expected: 0 }),
            { do: 'create-queue', channel: on(`q${String(i)}`) },
          ]),
        ),
      ),
    );
    expect(one).toBe(1);
    expect(hundred).toBe(1);
    expect(store.broker.queues('q')).toHaveLength(100);
    await store.broker.close();
  });

  it('to the same thing each see the result of the previous one', async () => {
    const { broker } = await open();
    const outcomes = await Promise.allSettled([
      broker.change([put('x', { expected: 0 })]),
      broker.change([put('x', { expected: 0 })]),
      broker.change([put('x', { expected: 1 })]),
      broker.change([{ do: 'remove', kind: 'thing', key: 'x', expected: 2 }]),
      broker.change([put('x', { expected: 0 })]),
    ]);
    expect(
      outcomes.map((o) => (o.status === 'fulfilled' ? o.value : (o.reason as BrokerError).kind)),
    ).toEqual([[1], 'already-exists', [2], [0], [1]]);
    await broker.close();
  });

  it('do not wait for one that was refused, and it leaves nothing behind', async () => {
    const { broker } = await open();
    await broker.change([put('taken')]);
    const refused = broker.change([
      { do: 'create-queue', channel: on('half') },
      put('taken', { expected: 0 }),
    ]);
    const done = broker.change([put('free', { expected: 0 })]);
    await expect(refused).rejects.toMatchObject({ kind: 'already-exists' });
    expect(await done).toEqual([1]);
    expect(broker.queues('half')).toEqual([]);
    await broker.close();
  });

  it('see that a queue is deleted by the previous change, under any of its names', async () => {
    const { broker } = await open();
    const settings = { subChannelMarks: ['.g.'] };
    await broker.change([{ do: 'create-queue', channel: on('family'), settings }]);
    await broker.change([{ do: 'set-alias', alias: on('other'), channel: on('family') }]);
    await broker.send([{ channel: on('family.g.one'), body: Buffer.from('m') }], { form: 'send' });
    // One at a time: the message group is deleted with its queue before it is created as a queue of its own.
    const outcomes = await Promise.allSettled([
      broker.change([{ do: 'delete-queue', channel: on('other') }]),
      broker.change([{ do: 'create-queue', channel: on('family.g.one') }]),
    ]);
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled']);
    expect(broker.queues('family')).toEqual(['family.g.one']);
    await broker.close();
  });

  it('delete a queue only if it is empty, which it is not while an earlier send is uncommitted', async () => {
    const { broker, journal, faults } = await open();
    await broker.change([{ do: 'create-queue', channel: on('q') }]);
    faults.holdCommits = true;
    const sent = broker.send([{ channel: on('q'), body: Buffer.from('m') }], { form: 'send' });
    const deleted = broker.change([{ do: 'delete-queue', channel: on('q'), ifEmpty: true }]);
    await expect(deleted).rejects.toMatchObject({ kind: 'precondition' });
    faults.holdCommits = false;
    journal.commit();
    expect(await sent).toMatchObject([{ ok: true }]);
    await expect(
      broker.change([{ do: 'delete-queue', channel: on('q'), ifEmpty: true }]),
    ).rejects.toMatchObject({ kind: 'precondition' });
    await broker.purge(on('q'), { ready: true, delayed: true, inFlight: true });
    await broker.change([{ do: 'delete-queue', channel: on('q'), ifEmpty: true }]);
    expect(broker.queues('q')).toEqual([]);
    await broker.close();
  });

  it('see an alias that the previous change creates', async () => {
    const { broker } = await open();
    const outcomes = await Promise.allSettled([
      broker.change([{ do: 'set-alias', alias: on('name'), channel: on('real') }]),
      // A channel that has aliases cannot be an alias itself.
      broker.change([{ do: 'set-alias', alias: on('real'), channel: on('elsewhere') }]),
      broker.change([{ do: 'create-queue', channel: on('name') }]),
      broker.change([{ do: 'create-queue', channel: on('real') }]),
    ]);
    expect(outcomes.map(kindOf)).toEqual(['done', 'invalid-argument', 'done', 'already-exists']);
    expect(broker.queues('')).toEqual(['real']);
    await broker.close();
  });

  it('are all lost with their commit, and later ones continue from the earlier state', async () => {
    const { broker, faults } = await open();
    await broker.change([put('x')]);
    faults.failNextGroup = new BrokerError('unavailable', 'the disk is full');
    const outcomes = await Promise.allSettled([
      broker.change([put('x', { expected: 1 })]),
      broker.change([put('y', { expected: 0 }), { do: 'create-queue', channel: on('q') }]),
      broker.change([put('x', { expected: 1 })]),
      broker.change([put('y', { expected: 0 }), { do: 'create-queue', channel: on('q') }]),
    ]);
    expect(
      outcomes.map((o) => (o.status === 'fulfilled' ? o.value : (o.reason as BrokerError).kind)),
    ).toEqual(['unavailable', 'unavailable', [2], [1, 0]]);
    await broker.close();
  });

  it('keep a queue that a dead letter is being moved to, even when its creation failed', async () => {
    const { broker, journal, faults } = await open();
    const [from, to] = [on('from'), on('to')];
    const deadLetter = { target: { channel: to }, reasons: ['rejected'] } as const;
    await broker.change([{ do: 'create-queue', channel: from, settings: { durable: false, deadLetter } }]);
    await broker.send([{ channel: from, body: Buffer.from('letter') }], { form: 'send' });
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    const tokens = await broker.receive({ channel: from, max: 1, waitMs: 0, dispatchMode });
    faults.holdCommits = true;
    const made = broker.change([{ do: 'create-queue', channel: to }]);
    const refused = expect(made).rejects.toMatchObject({ kind: 'unavailable' });
    await turn();
    await broker.settle({ tokens, settlement: { kind: 'reject' } });
    faults.failNextGroup = new BrokerError('unavailable', 'the disk is full');
    journal.commit();
    await refused;
    faults.holdCommits = false;
    await broker.change([put('next')]);
    expect(broker.queueStats(to)?.ready).toBe(1);
    const image = journal.image();
    const again = await openBroker({
      journal: createMemoryJournal({ image }),
      clock: new ManualClock(),
      log: new RecordingLog(),
    });
    expect(again.queueStats(to)?.ready).toBe(1);
    await broker.close();
  });

  it('wait while others are in progress, so that a checkpoint can be written between two rounds', async () => {
    const { broker, journal, faults } = await open();
    faults.holdCommits = true;
    const early = broker.change([put('early')]);
    await turn();
    const written = journal.position;
    const late = broker.change([put('late')]);
    await turn();
    expect(journal.position).toBe(written);
    journal.commit();
    await early;
    await turn();
    expect(journal.position).toBeGreaterThan(written);
    faults.holdCommits = false;
    journal.commit();
    await late;
    await broker.close();
  });
});

function kindOf(outcome: PromiseSettledResult<unknown>): string {
  return outcome.status === 'fulfilled' ? 'done' : (outcome.reason as BrokerError).kind;
}

function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

it('deletes a queue with ifLastSequence only if no message has been sent since', async () => {
  const { broker } = await open();
  const channel = on('idle');
  await broker.change([{ do: 'create-queue', channel }]);
  const remove = (ifLastSequence: number) => broker.change([{ do: 'delete-queue', channel, ifLastSequence }]);
  const { lastSequence } = broker.queueStats(channel)!;
  const sent = broker.send([{ channel, body: Buffer.from('m') }], { form: 'send' });
  await expect(remove(lastSequence)).rejects.toMatchObject({ kind: 'precondition' });
  await sent;
  await remove(broker.queueStats(channel)!.lastSequence);
  expect(broker.queueStats(channel)).toBeUndefined();
});
