import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { nextTurn } from '../../../base/turn.ts';
import { withFaults } from '../../../connectors/kit/access/with-faults.ts';
import { MemoryJournal, type MemoryImage } from '../../../journal/memory/index.ts';
import { PolicyGate } from '../../access/gatekeeper.ts';
import { AccessPolicy } from '../../access/policy.ts';
import { NO_HOST, AccessDenied } from '../../access/resource.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { PARKED } from '../../commit-types.ts';
import type { CoreLimits } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { GroupLock } from '../../lock-types.ts';
import type { OutgoingMessage } from '../../message.ts';
import { InjectedFault } from '../../ports/faults.ts';
import { Queue } from '../state/queue.ts';
import { MessageTable } from '../state/message-table.ts';

const channel = 'q' as ChannelName;
const LEASE = { kind: 'lease', leaseMs: 0 } as const;
const bytes = Buffer.from('state');
const group = (id: string | number): ChannelName => `q.g.${id}` as ChannelName;
const message = (id: string | number, body = 'x'): OutgoingMessage => ({
  channel: group(id),
  body: Buffer.from(body),
});

async function opened(limits: Partial<CoreLimits> = {}, image?: MemoryImage) {
  const journal = new MemoryJournal({ peekBytesMax: 100_000, ...(image && { image }) });
  const clock = new ManualClock();
  const broker = await openBroker({ journal, clock, log: silentLog, limits });
  const settings = { subChannelMarks: ['.g.'], dedupWindowMs: 60_000 };
  await broker.change([{ do: 'create-queue', channel, settings, ifMissing: true }]);
  const next = { channel, lockMs: 1000, waitMs: 1000 };
  return {
    broker,
    journal,
    clock,
    next,
    lockOf: async (id: string | number) => (await broker.groupLocks.acquire({ ...next, group: group(id) }))!,
    receive: (lock: GroupLock, waitMs = 0) =>
      broker.receive({ channel, lock, max: 10, waitMs, dispatchMode: LEASE }),
    browse: (name = channel, after = 0) =>
      broker.browse({ channel: name, select: { state: 'any', after }, max: 10, maxBytes: Infinity }),
  };
}

describe('a commit', () => {
  it('stores a duplicate whose original could not be written', async () => {
    const { broker, journal } = await opened();
    const sends = [{ ...message('a'), dedupId: 'once' }];
    journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
    const [original, commit] = await Promise.allSettled([
      broker.send(sends, { form: 'send' }),
      broker.commit({ sends }),
    ]);
    expect(original.status).toBe('rejected');
    expect(commit).toMatchObject({ value: { sent: [{ duplicate: false }] } });
  });

  it('passes a resource alarm only without new content', async () => {
    const { broker, journal, lockOf, receive } = await opened();
    await broker.send([message('a')], { form: 'send' });
    const lock = await lockOf('a');
    const [token] = await receive(lock);
    journal.faults.lowSpace = true;
    await expect(broker.commit({ states: [{ lock, bytes }] })).rejects.toMatchObject({ kind: 'unavailable' });
    await broker.commit({ settlements: [{ token: token!, outcome: 'ack' }] });
    expect(broker.stats().messages).toBe(0);
  });

  it('uses the room for moves only if it settles a message', async () => {
    const { broker, journal, lockOf, receive } = await opened();
    await broker.send([message('a')], { form: 'send' });
    const [token] = await receive(await lockOf('a'));
    journal.faults.lowSpace = true;
    journal.faults.moveRoomBytes = 1000;
    const sends = [message('b')];
    await expect(broker.commit({ sends })).rejects.toMatchObject({ kind: 'unavailable' });
    const { sent } = await broker.commit({ sends, settlements: [{ token: token!, outcome: 'ack' }] });
    expect(sent).toHaveLength(1);
  });

  it('shows its state only once that is durable, and is whole in a snapshot taken before', async () => {
    const { broker, journal, lockOf, receive } = await opened();
    await broker.send([message('a')], { form: 'send' });
    const lock = await lockOf('a');
    const [token] = await receive(lock);
    journal.faults.holdCommits = true;
    const settlements = [{ token: token!, outcome: 'park', replacement: message('a', 'new') }] as const;
    void broker.commit({ settlements, sends: [message('b', 'sent')], states: [{ lock, bytes }] });
    const state = broker.groupLocks.stateOf(lock);
    const snapshot = broker.snapshot();
    const taking = snapshot.take();
    expect(await Promise.race([state, nextTurn().then(() => 'waits')])).toBe('waits');
    journal.commit();
    expect(await state).toEqual(bytes);
    const { position, stateBytes } = await taking;
    const checkpoints = [{ position, data: snapshot.readState(0, stateBytes) }];
    const copy = await opened({}, { ...journal.image(), checkpoints });
    expect((await copy.browse()).messages.map((one) => [String(one.message.body), one.delayedTo])).toEqual([
      ['new', PARKED],
      ['sent', 0],
    ]);
    expect(await copy.broker.groupLocks.stateOf(await copy.lockOf('a'))).toEqual(bytes);
  });
});

describe('group locks', () => {
  it('has limits on locks, waiting calls and states', async () => {
    const { broker, next, lockOf, receive } = await opened({
      groupLocksMax: 2,
      groupStatesMax: 1,
      waitersMax: 1,
    });
    void broker.groupLocks.acquire(next);
    const [a, b] = [await lockOf('a'), await lockOf('b')];
    await broker.commit({ states: [{ lock: a, bytes }] });
    for (const call of [lockOf('c'), receive(a, 10), broker.commit({ states: [{ lock: b, bytes }] })])
      await expect(call).rejects.toMatchObject({ kind: 'limit' });
    await broker.commit({
      states: [
        { lock: a, bytes: undefined },
        { lock: b, bytes },
      ],
    });
  });

  it('loses its states when the broker is emptied, and gives an unused lock to the next acquirer', async () => {
    const { broker, journal, lockOf, receive } = await opened();
    const lock = await lockOf('a');
    await broker.commit({ states: [{ lock, bytes }] });
    await broker.empty();
    await broker.groupLocks.release(await lockOf('a'));
    await expect(receive(lock)).rejects.toMatchObject({ kind: 'lease-lost' });
    for (const one of [broker, (await opened({}, journal.crash())).broker])
      expect(one.stats()).toMatchObject({ liveBytes: 0, subChannels: 0 });
  });

  it('gives the next holder the messages that were being read when the lock ended', async () => {
    const { broker, lockOf, receive } = await opened();
    await broker.send([message('a'), message('b', 'x'.repeat(200_000))], { form: 'send' });
    const lock = await lockOf('a');
    const reading = expect(receive(lock)).rejects.toMatchObject({ kind: 'lease-lost' });
    void broker.groupLocks.release(lock);
    expect(await receive(await lockOf('a'), 100)).toMatchObject([{ receiveCount: 1 }]);
    await reading;
  });

  it('does work in proportion to the number of groups, while they wait, are served and are browsed', async () => {
    let steps = 0;
    for (const [prototype, name, part] of [
      [MessageTable.prototype, 'state', 'value'],
      [Queue.prototype, 'front', 'get'],
      [Queue.prototype, 'eligible', 'get'],
    ] as const) {
      const real = Object.getOwnPropertyDescriptor(prototype, name)!;
      const counting = function (this: unknown, slot: number): unknown {
        steps++;
        return Reflect.get(real, part).call(this, slot);
      };
      Object.defineProperty(prototype, name, { ...real, [part]: counting });
      onTestFinished(() => void Object.defineProperty(prototype, name, real));
    }
    const stepsFor = async (groups: number): Promise<number> => {
      const { broker, next, receive, browse, clock } = await opened();
      const ids = Array.from({ length: groups }, (_, i) => i);
      steps = 0;
      const acquiring = ids.map(() => broker.groupLocks.acquire(next));
      for (const id of ids) await broker.send([message(id)], { form: 'send' });
      const locks = (await Promise.all(acquiring)).map((lock) => lock!);
      for (const lock of locks) await receive(lock);
      const receiving = locks.map((lock) => receive(lock, 1000));
      for (const id of ids) await broker.send([message(id)], { form: 'send' });
      expect((await Promise.all(receiving)).flat()).toHaveLength(groups);
      for (const id of ids) expect((await browse(group(id))).messages).toHaveLength(2);
      for (let after: number | undefined = 0; after !== undefined;)
        after = (await browse(channel, after)).last;
      clock.advance(1100);
      expect(broker.queueStats(channel)?.ready).toBe(2 * groups);
      return steps;
    };
    const few = await stepsFor(100);
    expect(await stepsFor(1000)).toBeLessThan(11 * few);
  });
});

describe("a client's commits and locks", () => {
  it('needs read access to lock, settle and set a state, and write access to send and cancel', async () => {
    const { broker, next, lockOf } = await opened();
    const rules = (['read', 'write'] as const).map((access) => ({
      clientId: access,
      channel,
      kinds: ['queue'] as const,
      accesses: [access],
    }));
    const gate = new PolicyGate(broker, new AccessPolicy(rules), undefined, 'off');
    const [reader, writer] = [gate.clientOf('read', NO_HOST).broker, gate.clientOf('write', NO_HOST).broker];
    const lock = await lockOf('a');
    const refused = [
      writer.groupLocks.acquire(next),
      writer.groupLocks.renew(lock, 1),
      writer.groupLocks.release(lock),
      writer.groupLocks.stateOf(lock),
      writer.groupLocks.list({ channel, skip: 0, max: 1 }),
      writer.receiveParked({ channel, sequences: [1], dispatchMode: LEASE }),
      writer.commit({ states: [{ lock, bytes }] }),
      writer.commit({ settlements: [{ token: { channel, sequence: 1, attempt: 1 }, outcome: 'ack' }] }),
      reader.commit({ sends: [message('a')] }),
      reader.commit({ cancellations: [{ channel, sequence: 1 }] }),
    ];
    await Promise.all(refused.map((call) => expect(call).rejects.toBeInstanceOf(AccessDenied)));
    const waiting = reader.groupLocks.acquire(next);
    await writer.commit({ sends: [message('b')] });
    await reader.commit({ states: [{ lock: (await waiting)!, bytes }] });
  });

  it('gets the injected faults of receives, acknowledgements and sends', async () => {
    const { broker, next, lockOf, receive } = await opened();
    const faults = await broker.loadFaults();
    const faulty = withFaults(broker, faults);
    const waiting = faulty.groupLocks.acquire(next);
    faults.add({ channel, kind: 'disconnect', count: 1 });
    await expect(waiting).rejects.toBeInstanceOf(InjectedFault);
    faults.add({ channel, kind: 'lose-response', operation: 'send', count: 1 });
    await expect(faulty.commit({ sends: [message('a')] })).rejects.toBeInstanceOf(InjectedFault);
    const lock = await lockOf('a');
    const [token] = await receive(lock);
    faults.add({ channel, kind: 'error', operation: 'ack', count: 1 });
    await expect(faulty.commit({ settlements: [{ token: token!, outcome: 'ack' }] })).rejects.toBeInstanceOf(
      InjectedFault,
    );
    await faulty.commit({ settlements: [{ token: token!, outcome: 'park' }] });
    faults.add({ channel, kind: 'lose-response', operation: 'receive', count: 1 });
    const parked = { channel, lock, sequences: [token!.sequence], dispatchMode: LEASE };
    await expect(faulty.receiveParked(parked)).rejects.toBeInstanceOf(InjectedFault);
    expect(await faulty.receiveParked(parked)).toMatchObject([{ receiveCount: 2 }]);
  });
});
