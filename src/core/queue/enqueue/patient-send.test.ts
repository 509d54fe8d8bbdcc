import { beforeEach, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { MemoryFaults, MemoryImage, MemoryJournal } from '../../../journal/memory/index.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { BrokerError } from '../../errors.ts';
import type { JournalListener } from '../../ports/journal.ts';
import type { Delivery, DispatchMode, SendOutcome, Settlement } from '../../queue-types.ts';
import { CLUSTER_PATIENCE_MS } from './patient-send.ts';

const orders = 'orders' as ChannelName;
const others = 'others' as ChannelName;
const text = (delivery: Delivery): string => Buffer.from(delivery.message.body).toString();

describe('a send whose messages were all dispatched early', () => {
  const faults: MemoryFaults = {};
  let journal: MemoryJournal;
  let broker: OpenBroker;
  let got: Delivery[];
  /** Sends that have their answer. */
  let answered: string[];

  const open = async (image?: MemoryImage): Promise<void> => {
    faults.holdCommits = false;
    journal = createMemoryJournal({ faults, ...(image !== undefined && { image }) });
    broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog });
  };
  const consume = async (
    channel = orders,
    dispatchMode: DispatchMode = { kind: 'lease', leaseMs: 0 },
  ): Promise<void> => {
    broker.consume({
      channel,
      dispatchMode,
      credit: 1000,
      early: true,
      onDeliveries: (deliveries) => got.push(...deliveries),
      onCancel: () => undefined,
    });
    await nextTurn();
  };
  const sendTo = (channels: readonly ChannelName[], body: string, dedupId?: string): Promise<unknown> => {
    const messages = channels.map((channel) => ({ channel, body: Buffer.from(body), dedupId }));
    return broker.send(messages, { form: 'send', early: true }).then((outcomes: readonly SendOutcome[]) => {
      if (outcomes.every(({ ok }) => ok)) answered.push(body);
    });
  };
  const settle = (settlement: Settlement, delivery: Delivery): Promise<unknown> =>
    broker.settle({ tokens: [delivery], settlement });
  const ack = async (delivery = got.at(-1)!): Promise<void> => {
    await settle({ kind: 'ack' }, delivery);
    await nextTurn();
  };
  /** Commits once, and says how many syncs that took. */
  const write = async (): Promise<number> => {
    await nextTurn();
    const before = journal.stats().syncs;
    journal.commit();
    await nextTurn();
    return journal.stats().syncs - before;
  };
  const left = async (channel = orders): Promise<string[]> => {
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    const deliveries = await broker.receive({ channel, max: 10, waitMs: 0, dispatchMode });
    return deliveries.map(text);
  };

  beforeEach(async () => {
    got = [];
    answered = [];
    await open();
    await broker.change([
      { do: 'create-queue', channel: orders, settings: { dedupWindowMs: 1000 } },
      { do: 'create-queue', channel: others },
    ]);
    faults.holdCommits = true;
  });

  it('is answered when they are acknowledged, and syncs nothing', async () => {
    await consume();
    void sendTo([orders], 'a');
    await nextTurn();
    expect(answered).toEqual([]);
    await ack();
    expect(answered).toEqual(['a']);
    expect(await write()).toBe(0);
    expect(broker.queueStats(orders)).toMatchObject({ sent: 1, acknowledged: 1, inFlight: 0 });
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
    await open(journal.crash());
    expect(await left()).toEqual([]);
  });

  it('is answered at once when dispatch removes the messages', async () => {
    await consume(orders, { kind: 'auto' });
    void sendTo([orders], 'a');
    await nextTurn();
    expect(answered).toEqual(['a']);
    expect(await write()).toBe(0);
  });

  it('is synced when one is not acknowledged by the time it is written, and answered then', async () => {
    await consume();
    void sendTo([orders], 'a');
    expect(await write()).toBe(0);
    expect(answered).toEqual([]);
    expect(await write()).toBe(1);
    expect(answered).toEqual(['a']);
    await open(journal.crash());
    expect(await left()).toEqual(['a']);
  });

  it('is answered by an acknowledgement that comes while it is synced', async () => {
    await consume();
    void sendTo([orders], 'a');
    await write();
    await ack();
    expect(answered).toEqual(['a']);
    expect(await write()).toBe(1);
    expect(broker.queueStats(orders)).toMatchObject({ sent: 1, acknowledged: 1 });
  });

  it('is synced immediately, for a growing period, after earlier sends were not acknowledged soon', async () => {
    await consume();
    /** Makes sends that are acknowledged only after their answer, and counts those that were synced immediately. */
    const untilOneIsNot = async (): Promise<number> => {
      for (let synced = 0; ; synced++) {
        void sendTo([orders], 'slow');
        const syncs = await write();
        if (syncs === 0) await write();
        await ack();
        if (syncs === 0) return synced;
      }
    };
    const runs: number[] = [];
    for (let i = 0; i < 9; i++) runs.push(await untilOneIsNot());
    expect(runs).toEqual([0, 1, 2, 4, 8, 16, 32, 64, 64]);
    for (let i = 0; i < 64; i++) {
      void sendTo([orders], 'quick');
      await write();
      await ack();
    }
    void sendTo([orders], 'quick');
    await ack();
    expect(await write()).toBe(0);
    // As at first.
    expect([await untilOneIsNot(), await untilOneIsNot()]).toEqual([0, 1]);
  });

  it('is synced immediately when a holder requeues one, so that others can get it sooner', async () => {
    await consume();
    void sendTo([orders], 'a');
    const settled = settle({ kind: 'nack', cause: 'failed', to: 'origin' }, got[0]!);
    expect(await write()).toBe(1);
    await settled;
    await nextTurn();
    expect(answered).toEqual(['a']);
    expect(got.map(text)).toEqual(['a', 'a']);
  });

  it('is synced immediately when a holder requeues one from within its delivery callback', async () => {
    let settled: Promise<unknown> | undefined;
    broker.consume({
      channel: orders,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 1,
      early: true,
      onDeliveries: ([delivery]) => {
        settled = settle({ kind: 'nack', cause: 'failed', to: 'origin' }, delivery!);
      },
      onCancel: () => undefined,
    });
    await nextTurn();
    void sendTo([orders], 'a');
    expect(await write()).toBe(1);
    await settled;
    expect(answered).toEqual(['a']);
  });

  it('counts each message once, however often its holder settles it', async () => {
    await consume();
    void sendTo([orders], 'a');
    void settle({ kind: 'nack', cause: 'failed', to: 'origin' }, got[0]!);
    await ack();
    expect(answered).toEqual(['a']);
    await write();
    await write();
    expect(broker.queueStats(orders)).toMatchObject({ sent: 1, acknowledged: 1, ready: 0 });
  });

  it('waits for the acknowledgement of each of its messages', async () => {
    await consume();
    await consume(others);
    void sendTo([orders, others], 'a');
    expect(got).toHaveLength(2);
    await ack(got[0]);
    expect(answered).toEqual([]);
    await ack(got[1]);
    expect(answered).toEqual(['a']);
    expect(await write()).toBe(0);
  });

  it('waits for the disk when no consumer had credit for one of them, or none was waiting', async () => {
    await consume();
    void sendTo([orders, others], 'a');
    await ack();
    expect(answered).toEqual([]);
    expect(await write()).toBe(1);
    expect(answered).toEqual(['a']);
    broker.consume({
      channel: others,
      dispatchMode: { kind: 'auto' },
      credit: 0,
      early: true,
      onDeliveries: () => undefined,
      onCancel: () => undefined,
    });
    const purged = broker.purge(others, { ready: true, delayed: true, inFlight: true });
    await write();
    await purged;
    void sendTo([orders, others], 'b');
    await ack();
    expect(answered).toEqual(['a']);
    expect(await write()).toBe(1);
    expect(answered).toEqual(['a', 'b']);
    await open(journal.crash());
    expect(await left(others)).toEqual(['b']);
  });

  it('is in a checkpoint that is taken between its entry and its sync, when no consumer had credit for it', async () => {
    broker.consume({
      channel: others,
      dispatchMode: { kind: 'auto' },
      credit: 0,
      early: true,
      onDeliveries: () => undefined,
      onCancel: () => undefined,
    });
    void sendTo([others], 'a');
    await nextTurn();
    journal.commit(1);
    expect(answered).toEqual([]);
    const checkpointed = broker.checkpoint();
    await write();
    await checkpointed;
    expect(answered).toEqual(['a']);
    await open(journal.crash());
    expect(await left(others)).toEqual(['a']);
  });

  it('waits for the disk when it has a deduplication id, because a duplicate would be confirmed by it', async () => {
    await consume();
    void sendTo([orders], 'a', 'id');
    expect(await write()).toBe(1);
    expect(answered).toEqual(['a']);
  });

  it('is written again when the disk refuses the sync, and answered then', async () => {
    await consume();
    void sendTo([orders], 'a');
    await write();
    faults.failNextGroup = new BrokerError('unavailable', 'no space');
    await write();
    expect(answered).toEqual([]);
    void broker.send([{ channel: others, body: Buffer.from('takes it along') }], { form: 'send' });
    expect(await write()).toBe(1);
    expect(answered).toEqual(['a']);
    await open(journal.crash());
    expect(await left()).toEqual(['a']);
  });

  it('leaves nobody waiting when the broker closes', async () => {
    await consume();
    const sent = sendTo([orders], 'a');
    faults.holdCommits = false;
    await broker.close();
    await sent.catch(() => undefined);
    await open(journal.image());
    expect(await left()).toEqual(['a']);
  });
});

describe('a numbered send in a journal that syncs every commit', () => {
  /** The queue has a waiting consumer, and has reserved its sequences. */
  async function start() {
    const faults: MemoryFaults = {};
    const clock = new ManualClock();
    const journal = Object.assign(createMemoryJournal({ faults }), { syncsEveryCommit: true });
    const starts = vi.spyOn(journal, 'start');
    const broker = await openBroker({ journal, clock, log: silentLog });
    await broker.change([{ do: 'create-queue', channel: orders }]);
    const got: Delivery[] = [];
    broker.consume({
      channel: orders,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 1000,
      early: true,
      onDeliveries: (deliveries) => got.push(...deliveries),
      onCancel: () => undefined,
    });
    let number = 0;
    const send = (): Promise<unknown> => {
      const call = { session: 'node', number: ++number, floor: number };
      return broker.send([{ channel: orders, body: Buffer.from('a') }], { form: 'send', early: true, call });
    };
    const ack = (): Promise<unknown> => broker.settle({ tokens: got.splice(0), settlement: { kind: 'ack' } });
    await send();
    await broker.flush();
    faults.holdCommits = true;
    const appends = vi.spyOn(journal, 'append');
    const isSynced = (): boolean => appends.mock.calls.some(([, synced]) => synced);
    const listener = starts.mock.calls[0]?.[0] as Required<JournalListener>;
    return { broker, clock, journal, listener, send, ack, isSynced };
  }

  it('lets the journal wait, unless another caller waits for the commit', async () => {
    const { broker, clock, listener, send, ack, isSynced } = await start();
    await ack();
    await nextTurn();
    expect(listener.mayDelay()).toBe(false);
    await Promise.all([send(), ack()]);
    clock.advance(CLUSTER_PATIENCE_MS);
    await nextTurn();
    expect(listener.mayDelay()).toBe(true);
    void broker.send([{ channel: orders, body: Buffer.from('b'), transient: true }], { form: 'send' });
    expect(listener.mayDelay()).toBe(false);
    expect(isSynced()).toBe(false);
  });

  it('asks for the commit when its consumer is slow, and the next send does so at once', async () => {
    const { clock, journal, send, ack, isSynced } = await start();
    const sent = send();
    clock.advance(CLUSTER_PATIENCE_MS - 1);
    expect(isSynced()).toBe(false);
    clock.advance(1);
    expect(isSynced()).toBe(true);
    await Promise.all([ack(), sent]);
    journal.commit();
    vi.mocked(journal).append.mockClear();
    void send();
    expect(isSynced()).toBe(true);
  });

  it('is answered by a commit that it shares with others', async () => {
    const { clock, journal, send, isSynced } = await start();
    const sent = send();
    journal.commit();
    await sent;
    clock.advance(CLUSTER_PATIENCE_MS);
    expect(isSynced()).toBe(false);
  });
});
