import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { nextTurn } from '../../../base/turn.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import type { MemoryImage } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { Delivery } from '../../queue-types.ts';
import type { SendOptions } from '../../send-types.ts';

const IN = 'in' as ChannelName;
const OUT = 'out' as ChannelName;
const FULL = 'full' as ChannelName;

interface Rig {
  readonly broker: OpenBroker;
  readonly journal: MemoryJournal;
  readonly clock: ManualClock;
}

async function opened(image?: MemoryImage): Promise<Rig> {
  const journal = new MemoryJournal(image === undefined ? {} : { image });
  const clock = new ManualClock();
  const broker = await openBroker({ journal, clock, log: silentLog });
  return { broker, journal, clock };
}

function message(channel: ChannelName): OutgoingMessage {
  return { channel, body: Buffer.from('x') };
}

/** A broker with one message taken from `in`. */
async function withOneTaken(leaseMs = 0): Promise<Rig & { readonly taken: Delivery }> {
  const rig = await opened();
  await rig.broker.change([
    { do: 'create-queue', channel: IN },
    { do: 'create-queue', channel: OUT },
    { do: 'create-queue', channel: FULL, settings: { maxLength: 1, overflow: 'reject' } },
  ]);
  await rig.broker.send([message(IN), message(FULL)], { form: 'send' });
  const dispatchMode = { kind: 'lease', leaseMs } as const;
  const [taken] = await rig.broker.receive({ channel: IN, max: 1, waitMs: 0, dispatchMode });
  return { ...rig, taken: taken as Delivery };
}

function stats(broker: OpenBroker): readonly number[] {
  const [from, to] = [broker.queueStats(IN), broker.queueStats(OUT)];
  return [from?.ready ?? -1, from?.inFlight ?? -1, to?.ready ?? -1];
}

const ALL = { log: undefined, wants: () => true, keeps: () => true, restoreMax: 10 };
const STAYED = [0, 1, 0];
const WENT_OVER = [0, 0, 1];

describe('acknowledging in the entry of a send', () => {
  it('removes the deliveries when the sent messages are stored, and not before', async () => {
    const { broker, journal, taken } = await withOneTaken();
    journal.faults.holdCommits = true;
    const sent = broker.send([message(OUT)], {
      form: 'transaction',
      allOrNothing: true,
      acks: [taken, taken],
    });
    expect(stats(broker)).toEqual(STAYED);
    expect(broker.holds(taken)).toBe(true);
    journal.faults.holdCommits = false;
    journal.commit();
    await sent;
    expect(stats(broker)).toEqual(WENT_OVER);
    expect(broker.queueStats(IN)?.acknowledged).toBe(1);
    const again = await opened(journal.image());
    expect(stats(again.broker)).toEqual(WENT_OVER);
  });

  it('leaves them alone when the batch is refused', async () => {
    const { broker, journal, taken } = await withOneTaken();
    const options: SendOptions = { form: 'transaction', allOrNothing: true, acks: [taken] };
    const outcomes = await broker.send([message(OUT), message(FULL)], options);
    expect(outcomes.map((outcome) => outcome.ok)).toEqual([false, false]);
    expect(stats(broker)).toEqual(STAYED);
    // The holder is gone after the restart: the message is back.
    expect(stats((await opened(journal.image())).broker)).toEqual([1, 0, 0]);
  });

  it('leaves them alone when the entry is lost', async () => {
    const { broker, journal, taken } = await withOneTaken();
    journal.faults.failNextGroup = new BrokerError('unavailable', 'disk');
    await expect(
      broker.send([message(OUT)], { form: 'transaction', allOrNothing: true, acks: [taken] }),
    ).rejects.toThrow('disk');
    expect(stats(broker)).toEqual(STAYED);
    expect(broker.holds(taken)).toBe(true);
    await broker.send([message(OUT)], { form: 'transaction', allOrNothing: true, acks: [taken] });
    expect(stats(broker)).toEqual(WENT_OVER);
  });

  it('survives a checkpoint that is taken before the entry is committed', async () => {
    const { broker, journal, taken } = await withOneTaken();
    journal.faults.holdCommits = true;
    const sent = broker.send([message(OUT)], { form: 'transaction', allOrNothing: true, acks: [taken] });
    const checkpoint = broker.checkpoint();
    journal.faults.holdCommits = false;
    journal.commit();
    await Promise.all([sent, checkpoint]);
    expect(broker.stats().checkpoints).toBe(1);
    expect(stats((await opened(journal.image())).broker)).toEqual(WENT_OVER);
  });

  it("skips the stale tokens of a single node's transaction, and works for queues that are not journaled", async () => {
    const { broker, taken } = await withOneTaken();
    const memory = 'memory' as ChannelName;
    await broker.change([{ do: 'create-queue', channel: memory, settings: { durable: false } }]);
    await broker.send([message(memory)], {
      form: 'transaction',
      allOrNothing: true,
      acks: [
        { ...taken, attempt: 7 },
        { ...taken, sequence: 99 },
      ],
    });
    expect(stats(broker)).toEqual(STAYED);
    await broker.send([message(memory)], {
      form: 'move',
      allOrNothing: false,
      onlyAsLeader: false,
      acks: [taken],
    });
    expect(stats(broker)).toEqual([0, 0, 0]);
    expect(broker.queueStats(memory)?.ready).toBe(2);
  });

  it.each(['a lease that ends', 'a nack', 'a rewind'])(
    'is not undone by %s while the entry is on its way, and is when that is lost',
    async (what) => {
      for (const isLost of [false, true]) {
        const { broker, journal, clock, taken } = await withOneTaken(1000);
        journal.faults.holdCommits = true;
        const sent = broker.send([message(OUT)], { form: 'transaction', allOrNothing: true, acks: [taken] });
        const others: Promise<unknown>[] = [];
        if (what === 'a nack')
          others.push(
            broker.settle({ tokens: [taken], settlement: { kind: 'nack', cause: 'failed', to: 'tail' } }),
          );
        if (what === 'a rewind') others.push(broker.rewind({ ...ALL, queue: IN }));
        clock.advance(2000);
        journal.faults.holdCommits = false;
        if (isLost) journal.faults.failNextGroup = new BrokerError('unavailable', 'disk');
        journal.commit();
        if (isLost) await expect(sent).rejects.toThrow('disk');
        else await sent;
        for (let i = 0; i < 5; i++) {
          await nextTurn();
          clock.advance(20);
        }
        await Promise.all(others);
        const expected = isLost ? [1, 0, 0] : WENT_OVER;
        expect(stats(broker)).toEqual(expected);
        await journal.flush();
        expect(stats((await opened(journal.image())).broker)).toEqual(expected);
      }
    },
  );

  it.each([false, true])(
    'loses nothing that was sent to the same message group meanwhile (checkpoint between: %s)',
    async (withCheckpoint) => {
      const { broker, journal } = await withOneTaken();
      const [groupedQueue, group] = ['f', 'f.g.a'] as ChannelName[];
      const settings = { subChannelMarks: ['.g.'] };
      await broker.change([{ do: 'create-queue', channel: groupedQueue!, settings }]);
      await broker.send([message(group!)], { form: 'send' });
      const request = {
        channel: groupedQueue!,
        max: 1,
        waitMs: 0,
        dispatchMode: { kind: 'lease', leaseMs: 0 },
      } as const;
      const acks = await broker.receive(request);
      journal.faults.holdCommits = true;
      const sent = [
        broker.send([message(OUT)], { form: 'move', allOrNothing: false, onlyAsLeader: false, acks }),
      ];
      if (withCheckpoint) void broker.checkpoint();
      sent.push(broker.send([message(group!)], { form: 'send' }));
      journal.faults.holdCommits = false;
      journal.commit();
      await Promise.all(sent);
      await nextTurn();
      expect(broker.queueStats(groupedQueue!)).toMatchObject({ ready: 1, inFlight: 0 });
      const again = await opened(journal.image());
      expect(again.broker.queueStats(groupedQueue!)).toMatchObject({ ready: 1, inFlight: 0 });
    },
  );
});

describe('a move', () => {
  const commit = (broker: OpenBroker, acks: readonly Delivery[]): Promise<unknown> =>
    broker.send([message(OUT)], { form: 'move', allOrNothing: true, onlyAsLeader: false, acks });
  const LOST = { kind: 'lease-lost' };

  it('is refused if it has one delivery twice', async () => {
    const { broker, taken } = await withOneTaken();
    await expect(commit(broker, [taken, taken])).rejects.toMatchObject(LOST);
    expect(stats(broker)).toEqual(STAYED);
  });

  it('is refused while and after another send commits its delivery', async () => {
    const { broker, taken } = await withOneTaken();
    const outcomes = await Promise.allSettled([commit(broker, [taken]), commit(broker, [taken])]);
    expect(outcomes).toMatchObject([{ status: 'fulfilled' }, { reason: LOST }]);
    await expect(commit(broker, [taken])).rejects.toMatchObject(LOST);
    expect(stats(broker)).toEqual([0, 0, 1]);
  });
});
