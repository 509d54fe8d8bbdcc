import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster, WAIT_MS, type MemoryNode } from '../../../test/support/cluster/memory-cluster.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { ConsumeRequest, Delivery, QueueSettings } from '../../core/queue-types.ts';
import { OwnPartition } from '../partitions/own-partition.ts';
import { ServedConsumer } from '../remote/served-consumer.ts';
import { ServedPartition } from '../remote/served-partition.ts';
import { batchOf } from '../../../test/support/core/batches.ts';
import { createWindow, lease, settle, sharingFormat, WINDOW } from '../../../test/support/core/windows.ts';

const channel = 'jobs' as ChannelName;
const FAILED = 'failed' as ChannelName;
const ENDLESS = { kind: 'lease', leaseMs: 0 } as const;
const ACK = { kind: 'ack' } as const;
const PATIENTLY = { timeout: 15_000, interval: 5 };
/** A message that is requeued once is dead-lettered. */
const RUNS_ONCE = {
  deadLetter: { target: { channel: FAILED }, maxReceiveCount: 1, reasons: ['max-receives'] },
} as const;

const bodies = (list: readonly Pick<Delivery, 'message'>[]) =>
  list.map(({ message }) => Buffer.from(message.body).toString());

/** The leader has the queue. The controller's leader, which the tests use as its successor, and two gateways have none. */
async function start(settings: Partial<QueueSettings> = RUNS_ONCE) {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  const successor = await cluster.join('starting');
  const leader = await cluster.join();
  const gateway = await cluster.join('gateway');
  const other = await cluster.join('gateway');
  const { broker } = gateway;
  await broker.change([
    { do: 'create-queue', channel, settings },
    { do: 'create-queue', channel: FAILED },
  ]);
  const fill = (...texts: string[]) =>
    broker.send(
      texts.map((text) => ({ channel, body: Buffer.from(text) })),
      { form: 'send' },
    );
  const counts = async () => {
    await broker.refresh([channel, FAILED]);
    const { ready, inFlight } = broker.queueStats(channel)!;
    return { ready, inFlight, failed: broker.queueStats(FAILED)!.ready };
  };
  const moved = async () => {
    successor.node.takePartitions();
    await vi.waitUntil(() => successor.node.own.get(1)?.isTakingOver === false, PATIENTLY);
  };
  const events = {
    'a hand-over': () => Promise.all([leader.node.leave(60_000), moved()]),
    'a crash': () => (leader.crash(), moved()),
    'a broken link': () => (leader.bus.cut(), cluster.arrived()),
  };
  /** From now on, a crash loses all that the leader does. */
  const stallJournal = () => (cluster.journals.get(1)!.faults.holdCommits = true);
  return { cluster, successor, leader, gateway, other, fill, counts, events, stallJournal };
}

function consume({ broker }: MemoryNode, options: Partial<ConsumeRequest> = {}) {
  const got: Delivery[] = [];
  const ends: string[] = [];
  const consumer = broker.consume({
    channel,
    dispatchMode: ENDLESS,
    credit: 2,
    onDeliveries: (deliveries) => got.push(...deliveries),
    onCancel: ({ kind }) => ends.push(kind),
    ...options,
  });
  const has = (...texts: string[]) => vi.waitFor(() => expect(bodies(got)).toEqual(texts), PATIENTLY);
  return { consumer, got, ends, has };
}

const get = ({ broker }: MemoryNode, max = 10) =>
  broker.receive({ channel, max, waitMs: 0, dispatchMode: ENDLESS });

describe.each([
  ['a hand-over', 'gateway'],
  ['a hand-over', 'leader'],
  ['a hand-over', 'successor'],
  ['a crash', 'gateway'],
  ['a crash', 'successor'],
  ['a broken link', 'gateway'],
] as const)('after %s, a client of the %s', (event, where) => {
  it('keeps its messages, their order and its credit, and can settle them in every way', async () => {
    const world = await start();
    const node = world[where];
    await world.fill('got', 'a', 'b', 'c', 'd');
    const fetched = await get(node, 1);
    const { consumer, got, has } = consume(node);
    await has('a', 'b');
    await world.events[event]();
    expect(await world.counts()).toEqual({ ready: 2, inFlight: 3, failed: 0 });
    expect(await node.broker.settle({ tokens: [...fetched, got[0]!], settlement: ACK })).toEqual({
      refused: [],
    });
    await node.broker.send([{ channel, body: Buffer.from('e') }], {
      acks: [got[1]!],
      form: 'move',
      allOrNothing: false,
      onlyAsLeader: false,
    });
    consumer.grant(3);
    await has('a', 'b', 'c', 'd', 'e');
    expect(got.filter(({ redelivered }) => redelivered)).toEqual([]);
    expect(await world.counts()).toEqual({ ready: 0, inFlight: 3, failed: 0 });
  });

  it('stays the single active consumer, and the oldest standby stays next', async () => {
    const world = await start();
    await world.fill('a', 'b', 'c');
    const first = consume(world[where], { single: true, credit: 1 });
    await first.has('a');
    const standby = consume(world.other, { single: true });
    await world.other.broker.refresh([channel]);
    const startedAt = Date.now();
    await vi.waitUntil(() => Date.now() > startedAt, PATIENTLY);
    const last = consume(world.successor, { single: true });
    await world.successor.broker.refresh([channel]);
    await world.events[event]();
    first.consumer.grant(1);
    await first.has('a', 'b');
    first.consumer.cancel();
    await standby.has('c');
    expect(last.got).toEqual([]);
  });

  it('stays the exclusive consumer', async () => {
    const world = await start();
    await world.fill('a', 'b');
    const first = consume(world[where], { exclusive: true, credit: 1 });
    await first.has('a');
    const happened = world.events[event]();
    const intruder = consume(world.other);
    await happened;
    first.consumer.grant(1);
    await first.has('a', 'b');
    await vi.waitFor(() => expect(intruder.ends).toEqual(['forbidden']), PATIENTLY);
    expect(first.ends).toEqual([]);
  });
});

describe('an exclusive consumer keeps its place at the next leader against an older one', () => {
  async function expectToStay(world: Awaited<ReturnType<typeof start>>, older: { ends: string[] }) {
    const { other, events, fill } = world;
    const startedAt = Date.now();
    await vi.waitUntil(() => Date.now() > startedAt, PATIENTLY);
    const newer = consume(other, { exclusive: true });
    await other.broker.refresh([channel]);
    await events['a crash']();
    await vi.waitUntil(() => older.ends.length + newer.ends.length > 0, PATIENTLY);
    expect([older.ends, newer.ends]).toEqual([['forbidden'], []]);
    await fill('a');
    await newer.has('a');
  }

  it('whose node was given up', async () => {
    const world = await start();
    const served = vi.spyOn(ServedConsumer.prototype, 'grant');
    onTestFinished(() => served.mockRestore());
    const older = consume(world.gateway, { exclusive: true });
    await world.counts();
    older.consumer.grant(1);
    await vi.waitUntil(() => served.mock.contexts.length > 0, PATIENTLY);
    Object.assign(world.gateway.coordinator.leaseTerm, { term: 2 });
    (served.mock.contexts[0] as ServedConsumer).cancel();
    await expectToStay(world, older);
  });

  it('whose request has not reached the former leader', async () => {
    const world = await start();
    await world.counts();
    const lost = vi.spyOn(ServedPartition.prototype, 'message').mockReturnValue();
    const older = consume(world.gateway, { exclusive: true });
    await world.cluster.arrived();
    lost.mockRestore();
    await expectToStay(world, older);
  });
});

describe('after a crash of the leader', () => {
  it('repeats neither a delivery nor a settlement that its journal lacks', async () => {
    const { gateway, other, fill, events, stallJournal } = await start({});
    await fill('acked', 'held', 'requeued', 'auto', 'next');
    stallJournal();
    const { got, has } = consume(gateway, { credit: 3 });
    await has('acked', 'held', 'requeued');
    await consume(other, { credit: 1, dispatchMode: { kind: 'auto' } }).has('auto');
    await gateway.broker.settle({ tokens: [got[0]!], settlement: ACK });
    await gateway.broker.settle({
      tokens: [got[2]!],
      settlement: { kind: 'nack', cause: 'failed', to: 'origin' },
    });
    const again = await get(other, 1);
    await events['a crash']();
    expect(bodies(await get(other))).toEqual(['next']);
    expect(await other.broker.settle({ tokens: [got[1]!, ...again], settlement: ACK })).toEqual({
      refused: [],
    });
  });

  it("redelivers what its own clients held, first and marked, and does not count that towards the queue's limit", async () => {
    const { leader, gateway, fill, counts, events } = await start();
    await fill('a', 'b', 'c');
    await consume(leader).has('a', 'b');
    await leader.node.own.get(1)!.broker.checkpoint();
    const { got, has } = consume(gateway, { credit: 0 });
    await events['a crash']();
    got.push(...(await get(gateway)));
    await has('a', 'b', 'c');
    expect(got.map(({ redelivered, receiveCount }) => [redelivered, receiveCount])).toEqual([
      [true, 1],
      [true, 1],
      [false, 1],
    ]);
    expect((await counts()).failed).toBe(0);
  });

  it(
    'applies a settlement that was made while the partition had no leader for longer than a call waits',
    async () => {
      const { leader, gateway, successor, fill, counts } = await start();
      await fill('a');
      const tokens = await get(gateway);
      leader.crash();
      expect(await gateway.broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
      successor.node.takePartitions();
      expect(await counts()).toEqual({ ready: 0, inFlight: 0, failed: 0 });
    },
    10 * WAIT_MS,
  );

  it('keeps what was received through an alias, and from a message group', async () => {
    const { gateway, other, events, stallJournal } = await start({ subChannelMarks: ['.g.'] });
    const alias = 'alias' as ChannelName;
    const group = `${channel}.g.a` as ChannelName;
    await gateway.broker.change([{ do: 'set-alias', alias, channel }]);
    await gateway.broker.send(
      ['a1', 'a2'].map((text) => ({ channel: group, body: Buffer.from(text) })),
      { form: 'send' },
    );
    stallJournal();
    const { got, has } = consume(gateway, { channel: alias, credit: 1 });
    await has('a1');
    await events['a crash']();
    expect(await get(other)).toEqual([]);
    expect(await gateway.broker.settle({ tokens: got, settlement: ACK })).toEqual({ refused: [] });
    expect(bodies(await get(other))).toEqual(['a2']);
  });

  it('does not apply what was held in a deleted queue to its successor', async () => {
    const { gateway, fill, events } = await start();
    await fill('old');
    await get(gateway);
    await gateway.broker.change([{ do: 'delete-queue', channel }]);
    expect(gateway.node.broker.holdings.holdsAny(1)).toBe(false);
    await gateway.broker.change([{ do: 'create-queue', channel }]);
    await fill('new');
    await events['a crash']();
    expect(bodies(await get(gateway))).toEqual(['new']);
  });
});

it('ends the consumers of a node whose term has ended, because a leader before this one may have undone their settlements', async () => {
  const { gateway, fill, events, stallJournal } = await start();
  await fill('a');
  const { got, has, ends } = consume(gateway);
  await has('a');
  stallJournal();
  await gateway.broker.settle({ tokens: got, settlement: ACK });
  Object.assign(gateway.coordinator.leaseTerm, { term: 2 });
  await events['a crash']();
  await vi.waitFor(() => expect(ends).toEqual(['lease-lost']), PATIENTLY);
});

it.each(['a settlement', 'a confirmation'])(
  'keeps the consumers of a node whose term has ended if the leader has answered %s in the next term',
  async (call) => {
    const { gateway, fill, events, stallJournal } = await start();
    const { holdings } = gateway.node.broker;
    await fill('a', 'b');
    const { got, has, ends } = consume(gateway, { credit: 1 });
    await has('a');
    Object.assign(gateway.coordinator.leaseTerm, { term: 2 });
    if (call === 'a confirmation') await holdings.confirm(1);
    stallJournal();
    // The node acknowledges a delivery without a lease itself, and that gets no answer.
    if (call === 'a confirmation')
      await gateway.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'auto' } });
    else await gateway.broker.settle({ tokens: got, settlement: ACK });
    await events['a crash']();
    await holdings.confirm(1);
    expect(ends).toEqual([]);
  },
);

describe('the leader requeues, without counting the delivery,', () => {
  it('what a node held that crashes after reclaiming it', async () => {
    const { gateway, other, fill, events } = await start();
    await fill('a');
    await get(other);
    await events['a hand-over']();
    other.crash();
    const { got, has } = consume(gateway);
    await has('a');
    expect(got).toMatchObject([{ redelivered: true, receiveCount: 1 }]);
  });

  it('what was on its way when a link broke, ahead of later messages', async () => {
    const { leader, gateway, fill } = await start();
    const { consumer, has } = consume(gateway, { credit: 1 });
    await fill('a');
    await has('a');
    consumer.grant(2);
    await gateway.broker.refresh([channel]);
    const cut = leader.node.own.get(1)!.broker.send([{ channel, body: Buffer.from('b') }], { form: 'send' });
    await cut.then(() => leader.bus.cut());
    await leader.broker.send([{ channel, body: Buffer.from('c') }], { form: 'send' });
    await has('a', 'b', 'c');
  });

  it('such messages ahead of later ones also if it must wait, as while the node lease is in doubt', async () => {
    const { leader, gateway, fill } = await start();
    const { has } = consume(gateway, { credit: 3 });
    await fill('a');
    await has('a');
    const partition = leader.node.own.get(1)!;
    const settle = partition.settle.bind(partition);
    const doubt = Promise.withResolvers<undefined>();
    vi.spyOn(partition, 'settle').mockImplementation((request) => doubt.promise.then(() => settle(request)));
    const resumed = vi.spyOn(ServedConsumer.prototype, 'resume');
    onTestFinished(() => resumed.mockRestore());
    const assign = partition.leases.assign.bind(partition.leases);
    vi.spyOn(partition.leases, 'assign').mockImplementationOnce((...given) => {
      assign(...given);
      leader.bus.cut();
    });
    await partition.broker.send([{ channel, body: Buffer.from('b') }], { form: 'send' });
    await vi.waitUntil(() => resumed.mock.calls.length > 0, PATIENTLY);
    await leader.broker.send([{ channel, body: Buffer.from('c') }], { form: 'send' });
    await gateway.broker.refresh([channel]);
    doubt.resolve(undefined);
    await has('a', 'b', 'c');
  });

  it('what a background worker held', async () => {
    const { gateway, fill, counts, events } = await start();
    await fill('a');
    await gateway.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: ENDLESS, isIntermediary: true });
    await events['a hand-over']();
    expect(await counts()).toEqual({ ready: 1, inFlight: 0, failed: 0 });
  });
});

it('a send with acknowledgements that reaches a draining leader waits for the next one', async () => {
  const { cluster, leader, gateway, fill, counts, events } = await start();
  await fill('a');
  const acks = await get(gateway);
  leader.node.drain();
  const sent = gateway.broker.send([{ channel, body: Buffer.from('b') }], {
    acks,
    form: 'move',
    allOrNothing: false,
    onlyAsLeader: false,
  });
  await cluster.arrived();
  await events['a hand-over']();
  expect(await sent).toMatchObject([{ ok: true }]);
  expect(await counts()).toEqual({ ready: 1, inFlight: 0, failed: 0 });
});

it("a leader's own refresh follows a consumer that waits at its gate, so that a refusal comes first", async () => {
  const { leader, gateway } = await start({});
  consume(gateway, { exclusive: true });
  await gateway.broker.refresh([channel]);
  // A call for a queue that the catalog does not have holds up the later ones until the controller has answered.
  const unknown = leader.node.own
    .get(1)!
    .peek('unknown' as ChannelName, 1)
    .catch(() => undefined);
  const { ends } = consume(leader);
  await leader.broker.refresh([channel]);
  expect(ends).toEqual(['forbidden']);
  await unknown;
});

it("ends a consumer whose lost message comes again before the claim's answer does", async () => {
  const { gateway, other, fill, events } = await start({});
  await fill('a');
  const { consumer, got, ends, has } = consume(gateway, { credit: 1 });
  await has('a');
  await other.broker.settle({ tokens: got, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
  const cameAgain = Promise.withResolvers<undefined>();
  const reclaim = Reflect.get(OwnPartition.prototype, 'reclaim');
  const claims = vi.spyOn(OwnPartition.prototype, 'reclaim').mockImplementation(function (
    this: OwnPartition,
    ...args
  ) {
    return reclaim.apply(this, args).then((answer) => cameAgain.promise.then(() => answer));
  });
  await events['a broken link']();
  await vi.waitFor(() => expect(claims).toHaveBeenCalled(), PATIENTLY);
  consumer.grant(1);
  await has('a', 'a');
  cameAgain.resolve(undefined);
  await expect(gateway.broker.settle({ tokens: [got[0]!], settlement: ACK })).rejects.toMatchObject({
    kind: 'lease-lost',
  });
  expect(ends).toEqual(['lease-lost']);
});

it('a node forgets its settlements once the leader has stored them', async () => {
  const { gateway, fill } = await start();
  await fill('a');
  await gateway.broker.settle({ tokens: await get(gateway), settlement: ACK });
  expect(gateway.node.broker.holdings.holdsAny(1)).toBe(true);
  await vi.waitUntil(() => !gateway.node.broker.holdings.holdsAny(1), PATIENTLY);
});

it("keeps a living node's leases in a window after a crash, and frees the dead node's without counting them", async () => {
  const { leader, successor, gateway, events } = await start();
  const { batches } = gateway.broker;
  const leaseOne = ({ broker, node }: MemoryNode, holder: string) =>
    lease(broker.batches, holder, { maxRecords: 1, node: node.placement.node });
  await createWindow(gateway.broker);
  for (const { broker } of [leader, successor]) broker.registerTranslator('commas', sharingFormat());
  await batches.append(batchOf('a,b', WINDOW));
  await leaseOne(gateway, 'ann');
  await leaseOne(leader, 'bob');
  await events['a crash']();
  // Her former session on another node ends late.
  await batches.settle({
    ...WINDOW,
    holder: 'ann',
    node: successor.node.placement.node,
    settlements: { fetches: [], rest: { upTo: Infinity, end: { cause: 'disconnected' } } },
  });
  await batches.wait({
    ...WINDOW,
    positions: [{ ...WINDOW, offset: 0 }],
    committedOnly: false,
    waitMs: PATIENTLY.timeout,
  });
  expect(await leaseOne(gateway, 'eve')).toEqual([{ first: 1, end: 2, deliveries: 1 }]);
  expect(await settle(batches, 'ann', 0, 'accept')).toBeUndefined();
});
