import { describe, expect, it, vi } from 'vitest';
import { passTime } from '../../../test/support/harness/finish.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import { type NodeStream } from '../../core/ports/placement.ts';
import type { Delivery } from '../../core/queue-types.ts';
import { MemoryJournal } from '../../journal/memory/memory-journal.ts';
import {
  ACK,
  channel,
  message,
  PATIENTLY,
  start,
  texts,
  WAIT_MS,
  type World,
} from '../../../test/support/cluster/gateway-client.ts';

describe('a lease with a deadline', () => {
  it('holds although the crashed leader has not stored it', async () => {
    const { broker, get, faults, crash, ready } = await start();
    await broker.send([message('a')], { form: 'send' });
    faults.holdCommits = true;
    const [old, a] = await get(600_000);
    await broker.settle({ tokens: [old], settlement: ACK });
    crash();
    expect(await ready()).toEqual([]);
    expect(await broker.settle({ tokens: [old, a], settlement: ACK })).toEqual({ refused: [0] });
  });

  it("holds if the client's own node grants it after its last write as the leader", async () => {
    const { leader, own, ready } = await start();
    const request = {
      channel,
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 600_000 },
    } as const;
    const [stored] = await leader.broker.peek(channel, 1);
    vi.spyOn(own.broker, 'receive').mockResolvedValueOnce([{ ...stored!, attempt: 1, leaseEndsAt: 2 ** 50 }]);
    const tokens = await leader.broker.receive(request);
    await own.leadership.release();
    await vi.waitUntil(() => ![undefined, own].includes(leader.node.own.get(1)), PATIENTLY);
    expect(await ready()).toEqual([]);
    expect(await leader.broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
  });

  it('ends without being counted if its message was lost with a link, and only then', async () => {
    const { broker, get, interrupted, gateway } = await start();
    await get(600_000);
    await broker.send([message('a')], { form: 'send' });
    const got = await interrupted(
      () => get(600_000),
      () => gateway.bus.cut(),
    );
    expect(texts(got)).toEqual(['a']);
    expect(got).toMatchObject([{ attempt: 2, receiveCount: 1 }]);
  });
});

describe.each([
  ['its leader', false, WAIT_MS],
  ['a new leader', true, WAIT_MS / 3],
])('a member that cannot reach %s', (_title, crashes, limitMs) => {
  async function awayFor(ms: number) {
    const world = await start();
    const { broker, gateway, clock, successor } = world;
    const [tokens, ends] = [[] as Delivery[], [] as string[]];
    broker.consume({
      channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 1,
      onDeliveries: (all) => tokens.push(...all),
      onCancel: ({ kind }) => ends.push(kind),
    });
    await vi.waitUntil(() => tokens.length > 0, PATIENTLY);
    gateway.bus.isIsolated = true;
    gateway.bus.cut();
    if (crashes) world.crash();
    if (crashes) await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
    await passTime(clock, ms, 100);
    // This one has never had a message, so it loses nothing.
    broker.consume({
      channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 0,
      onDeliveries: vi.fn(),
      onCancel: () => ends.push('newcomer'),
    });
    gateway.bus.isIsolated = false;
    return { ...world, ends, acknowledged: broker.settle({ tokens, settlement: ACK }) };
  }

  it('keeps its messages for much longer than a lease', async () => {
    const { acknowledged, ends, ready } = await awayFor(limitMs / 2);
    expect(await acknowledged).toEqual({ refused: [] });
    expect([await ready(), ends]).toEqual([[], []]);
  });

  it('is told when it has lost them, and both nodes log it', async () => {
    const { acknowledged, ends, ready, warnings } = await awayFor(limitMs * 1.5);
    await expect(acknowledged).rejects.toMatchObject({ kind: 'lease-lost' });
    expect([await ready(), ends]).toEqual([['old'], ['lease-lost']]);
    expect(warnings.join()).toMatch(/Gave up on.*has given up on this node/);
  });
});

it('tells a node that a former leader has given it up', async () => {
  const { broker, gateway, successor, clock, get, crash, own } = await start();
  const tokens = await get();
  gateway.bus.isIsolated = true;
  gateway.bus.cut();
  Object.assign(gateway.coordinator.leaseTerm, { term: 2 });
  await passTime(clock, WAIT_MS * 1.5, 100);
  await own.broker.flush();
  crash();
  await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
  gateway.bus.isIsolated = false;
  // The message is delivered again while another call, which might have ended the lease, has no answer.
  void gateway.node.broker.holdings.ending(get(), () => []);
  await expect(broker.settle({ tokens, settlement: ACK })).rejects.toMatchObject({ kind: 'lease-lost' });
});

describe('a lease that a new leader grants with the token of a lost one', () => {
  const NACK = { kind: 'nack', cause: 'failed', to: 'head' } as const;

  /** The crashed leader has not stored the delivery, and the next one has given this node up. */
  async function loseLease(isSettled = false) {
    const world = await start();
    const { gateway, successor, clock, faults, get, crash } = world;
    faults.holdCommits = true;
    const lost = await get();
    if (isSettled) await world.broker.settle({ tokens: lost, settlement: ACK });
    gateway.bus.isIsolated = true;
    gateway.bus.cut();
    crash();
    await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
    await passTime(clock, WAIT_MS / 2, 100);
    return { ...world, lost, reconnect: () => (gateway.bus.isIsolated = false) };
  }

  const request = { channel, max: 1, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } } as const;

  it('can be requeued if it arrives before the answer to the claim', async () => {
    const { broker, gateway, successor, lost, reconnect } = await loseLease();
    const own = successor.node.own.get(1)!;
    const reclaim = own.reclaim.bind(own);
    const receiving = broker.receive(request);
    vi.spyOn(own, 'reclaim').mockImplementationOnce((...call) => reclaim(...call).finally(() => receiving));
    reconnect();
    const tokens = await receiving;
    expect(tokens).toMatchObject([{ sequence: lost[0]!.sequence, attempt: lost[0]!.attempt }]);
    await gateway.node.broker.holdings.confirm(1);
    expect(await broker.settle({ tokens, settlement: NACK })).toEqual({ refused: [] });
  });

  it('can be requeued if it arrives before the refusal of the lost one', async () => {
    const { broker, gateway, lost, reconnect } = await loseLease();
    const { holdings } = gateway.node.broker;
    reconnect();
    await holdings.confirm(1);
    const receiving = broker.receive(request);
    const refusal = receiving.then(() => ({ refused: [0] }));
    await holdings.settling({ tokens: lost, settlement: NACK }, refusal);
    expect(await broker.settle({ tokens: await receiving, settlement: NACK })).toEqual({ refused: [] });
  });

  const endings: [string, (broker: World['broker'], tokens: readonly Delivery[]) => Promise<unknown>][] = [
    ['an acknowledgement', (broker, tokens) => broker.settle({ tokens, settlement: ACK })],
    ['a requeue', (broker, tokens) => broker.settle({ tokens, settlement: NACK })],
    ['a rejection', (broker, tokens) => broker.settle({ tokens, settlement: { kind: 'reject' } })],
    ['a commit', (broker, [token]) => broker.commit({ settlements: [{ token: token!, outcome: 'ack' }] })],
    [
      'a send with the ack',
      (broker, acks) =>
        broker.send([message('a')], { acks, form: 'move', allOrNothing: false, onlyAsLeader: false }),
    ],
  ];

  describe.each(['its first link', 'a later link', 'a link that breaks'])('on %s', (link) => {
    it.each(endings)(
      'stays with its holder when %s of the lost one arrives from another node',
      async (what, end) => {
        const { broker, gateway, successor, lost, reconnect } = await loseLease();
        const tokens = await successor.broker.receive(request);
        if (link === 'a later link') {
          reconnect();
          await gateway.node.broker.holdings.confirm(1);
          gateway.bus.cut();
        } else if (link === 'a link that breaks') {
          // The answer to the claim arrives, but the call that follows the claim has no effect.
          const own = successor.node.own.get(1)!;
          const breakLink = (): Promise<never> => {
            for (const spy of spies) spy.mockRestore();
            void vi
              .waitUntil(() => !gateway.node.broker.holdings.holdsAny(1), PATIENTLY)
              .then(() => gateway.bus.cut());
            return new Promise(() => undefined);
          };
          const spies = (['settle', 'commit', 'send'] as const).map((name) =>
            vi.spyOn(own, name).mockImplementation(breakLink),
          );
        }
        const late = end(broker, lost);
        reconnect();
        // A refused requeue is no error, because the message has been requeued.
        expect(await late.catch((error: unknown) => (error as BrokerError).kind)).toEqual(
          what === 'a requeue' ? { refused: [0] } : 'lease-lost',
        );
        expect(await successor.broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
      },
    );
  });

  it("stays with its holder when another node's claim repeats a settlement of the lost one", async () => {
    const { gateway, successor, reconnect } = await loseLease(true);
    const tokens = await successor.broker.receive(request);
    reconnect();
    await gateway.node.broker.holdings.confirm(1);
    expect(await successor.broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
  });

  it("can be settled by a consumer on the controller's leader, whose node has lost it", async () => {
    const { successor, own } = await start({ controllerPrefixes: ['local'] });
    const { broker } = successor;
    const local = 'local' as typeof channel;
    await broker.change([{ do: 'create-queue', channel: local }]);
    await broker.send([message('a', local)], { form: 'send' });
    const lost = { channel: local, sequence: 1, attempt: 1 };
    // The controller of this cluster cannot crash, so another partition's leader reports the loss.
    vi.spyOn(own, 'reclaim').mockResolvedValueOnce({ isLate: true, ended: [lost] });
    await successor.node.broker.holdings.confirm(1);
    const tokens = await new Promise<readonly Delivery[]>((onDeliveries) =>
      broker.consume({ ...request, channel: local, credit: 1, onDeliveries, onCancel: vi.fn() }),
    );
    expect(tokens).toMatchObject([lost]);
    expect(await broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
  });

  it('can be requeued by a background worker', async () => {
    const { broker, gateway, reconnect } = await loseLease();
    reconnect();
    await gateway.node.broker.holdings.confirm(1);
    const tokens = await broker.receive({ ...request, isIntermediary: true });
    expect(await broker.settle({ tokens, settlement: NACK })).toEqual({ refused: [] });
  });
});

it.each(['settles', 'has settled'])(
  "keeps another node's lease when a node that has missed a leader %s its token at the next one",
  async (when) => {
    const { cluster, broker, gateway, leader, clock, faults, get } = await start();
    const between = await cluster.join('starting');
    const third = await cluster.join('starting');
    faults.holdCommits = true;
    const lost = await get();
    if (when === 'has settled') await broker.settle({ tokens: lost, settlement: ACK });
    gateway.bus.isIsolated = true;
    gateway.bus.cut();
    Object.assign(gateway.coordinator.leaseTerm, { term: 2 });
    leader.crash();
    between.node.takePartitions();
    await vi.waitUntil(() => between.node.own.get(1), PATIENTLY);
    await passTime(clock, WAIT_MS / 2, 100);
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    const tokens = await third.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
    expect(tokens).toMatchObject([{ attempt: lost[0]!.attempt }]);
    const late =
      when === 'settles' && broker.settle({ tokens: lost, settlement: ACK }).catch((error: unknown) => error);
    third.node.takePartitions();
    await between.stop();
    await vi.waitUntil(() => third.node.own.get(1), PATIENTLY);
    gateway.bus.isIsolated = false;
    await gateway.node.broker.holdings.confirm(1);
    if (late !== false) expect(await late).toMatchObject({ kind: 'lease-lost' });
    expect(await third.broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
  },
);

it.each<[string, (world: World) => Promise<unknown>]>([
  [
    'a requeue',
    async (w) =>
      w.broker.settle({ tokens: await w.get(), settlement: { kind: 'nack', cause: 'failed', to: 'tail' } }),
  ],
  ['the end of its lease', (w) => w.get(1)],
])(
  'lets a client keep a message that got a new sequence by %s just before a crash',
  async (_how, requeue) => {
    const world = await start();
    const { broker, cluster, own, faults, crash, ready } = world;
    faults.holdCommits = true;
    await requeue(world);
    await vi.waitUntil(() => own.broker.queueStats(channel)?.lastSequence === 2, PATIENTLY);
    const receiving = broker.receive({
      channel,
      max: 1,
      waitMs: WAIT_MS,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    await cluster.arrived();
    crash();
    const tokens = await receiving;
    expect(await broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
    expect([texts(tokens), await ready()]).toEqual([['old'], []]);
  },
);

it('delivers no message under a new sequence whose write has failed', async () => {
  const { broker, cluster, clock, faults, get, crash, ready } = await start();
  faults.holdCommits = true;
  const appends = vi.spyOn(MemoryJournal.prototype, 'append');
  await broker.settle({ tokens: await get(), settlement: { kind: 'nack', cause: 'failed', to: 'tail' } });
  const journal = (appends.mock.contexts as MemoryJournal[]).find((one) => one.faults === faults)!;
  appends.mockRestore();
  const receiving = get();
  await cluster.arrived();
  faults.failNextGroup = new BrokerError('unavailable', 'NATS is not responding', OUTCOME_UNKNOWN);
  journal.commit();
  await passTime(clock, 200, 20);
  crash();
  const tokens = await receiving;
  expect(await broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
  expect([texts(tokens), await ready()]).toEqual([['old'], []]);
});

it("does not let a node that was given up requeue another node's delivery with the same token", async () => {
  const { broker, gateway, successor, clock, faults, get, crash, ready } = await start();
  faults.holdCommits = true;
  const tokens = await get();
  gateway.bus.isIsolated = true;
  gateway.bus.cut();
  crash();
  await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
  await passTime(clock, WAIT_MS / 2, 100);
  const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
  const others = await successor.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
  expect(others).toMatchObject([{ attempt: tokens[0].attempt }]);
  gateway.bus.isIsolated = false;
  await broker.peek(channel, 1);
  await broker.settle({ tokens, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
  expect(await ready()).toEqual([]);
});

it.each(['call', 'stream'])(
  'sends the deliveries of a forwarded %s only when they are stored',
  async (how) => {
    const { cluster, leader, gateway, own, faults } = await start();
    const dispatchMode = { kind: 'lease', leaseMs: 600_000 } as const;
    const call = async () => {
      const deliveries = await leader.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
      return Buffer.from(texts(deliveries).join());
    };
    leader.node.placement.serve('pull', {
      deliversMessages: true,
      call,
      stream: async (stream) => stream.write(await call()),
    });
    faults.holdCommits = true;
    const { placement } = gateway.node;
    const asked =
      how === 'call'
        ? placement.call('pull', { queue: channel }, new Uint8Array(0))
        : placement.open('pull', { queue: channel }).then((stream) => (stream as NodeStream).read());
    const answers: string[] = [];
    void asked.then((bytes) => answers.push(Buffer.from(bytes as Uint8Array).toString()));
    await vi.waitUntil(() => own.broker.queueStats(channel)?.inFlight, PATIENTLY);
    // Its answer follows on the same link.
    await gateway.broker.peek(channel, 1);
    expect.soft(answers).toEqual([]);
    faults.holdCommits = false;
    cluster.journals.get(1)!.memory.commit();
    await expect.poll(() => answers).toEqual(['old']);
  },
);

it('lets a caller wait for the refusal of a consumer whose link has broken', async () => {
  const { broker, leader, gateway, interrupted } = await start();
  const onCancel = vi.fn();
  const request = {
    channel,
    dispatchMode: { kind: 'auto' },
    credit: 0,
    exclusive: true,
    onDeliveries: vi.fn(),
    onCancel,
  } as const;
  leader.broker.consume(request);
  const reattaching = () =>
    new Promise<void>((onReattach) => void broker.consume({ ...request, onReattach }));
  await interrupted(reattaching, () => gateway.bus.cut());
  await broker.refresh([channel], { waitsForLeader: true });
  expect(onCancel.mock.calls).toMatchObject([[{ kind: 'forbidden' }]]);
});

it('requeues a stored delivery whose restored lock ends while the new leader waits for claims', async () => {
  const { broker, gateway, successor, clock, own: former, crash } = await start();
  const locked = 'locked' as typeof channel;
  const group = 'locked.g.a' as typeof channel;
  await broker.change([{ do: 'create-queue', channel: locked, settings: { subChannelMarks: ['.g.'] } }]);
  await broker.send([{ ...message('a'), channel: group }], { form: 'send' });
  const lock = (await broker.groupLocks.acquire({ channel: locked, group, lockMs: 600_000, waitMs: 0 }))!;
  const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
  const [delivery] = await broker.receive({ channel: locked, lock, max: 1, waitMs: 0, dispatchMode });
  await former.broker.flush();
  gateway.bus.isIsolated = true;
  gateway.bus.cut();
  crash();
  const own = await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
  const leased = [{ channel: locked, sequence: delivery!.sequence, attempt: 1, endsAt: lock.endsAt }];
  await own.reclaim({ node: 'other', held: [], leased, settled: [], locks: [lock] });
  await own.broker.groupLocks.release(lock);
  await passTime(clock, WAIT_MS / 2, 100);
  expect(own.broker.queueStats(locked)).toMatchObject({ ready: 1, inFlight: 0 });
});
