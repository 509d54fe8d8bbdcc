import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  MemoryCluster,
  type MemoryClusterOptions,
  type MemoryNode,
} from '../../test/support/cluster/memory-cluster.ts';
import type { Broker } from '../core/broker-api.ts';
import { channelName, type ChannelName } from '../core/channel-name.ts';
import type { OutgoingMessage } from '../core/message.ts';
import { CONTROLLER } from '../core/ports/peer-partitions.ts';
import type { Delivery } from '../core/queue-types.ts';
import type { Change } from '../core/registry/types.ts';
import { reportOf } from './partitions/reports.ts';

const [a, b, c, d] = ['a', 'b', 'c', 'd'].map(channelName) as [
  ChannelName,
  ChannelName,
  ChannelName,
  ChannelName,
];
const ALL = [a, b, c, d];
const LEASE = { kind: 'lease', leaseMs: 60_000 } as const;

const to = (channel: ChannelName, text: string): OutgoingMessage => ({ channel, body: Buffer.from(text) });
const decodeBody = ({ message }: Pick<Delivery, 'message'>): string => Buffer.from(message.body).toString();
const texts = async (broker: Broker, channel: ChannelName): Promise<string[]> =>
  (await broker.peek(channel, 10_000)).map(decodeBody);
const make = (...channels: ChannelName[]): Change[] =>
  channels.map((channel) => ({ do: 'create-queue', channel }));

let cluster: MemoryCluster;
afterEach(() => cluster.stop());

/** The controller's leader and a second node, with two partitions each, and a gateway. */
async function threeNodes(
  options: Partial<MemoryClusterOptions> = {},
): Promise<readonly [MemoryNode, MemoryNode, MemoryNode]> {
  cluster = new MemoryCluster({ partitions: 5, ...options });
  return [await cluster.join(), await cluster.join(), await cluster.join('gateway')];
}

const partitionOf = ({ node }: MemoryNode, queue: ChannelName): number =>
  node.access.catalog.partitionOf({ queue });

describe('the catalog', () => {
  it('has a change on every node, with its watchers notified, by the time the change is confirmed', async () => {
    const nodes = await threeNodes();
    const heard: string[] = [];
    for (const { id, broker } of nodes) broker.registry.watch('k', (key) => heard.push(`${id} ${key}`));
    const [, other] = nodes;
    expect(await other.broker.change([...make(a), { do: 'put', kind: 'k', key: 'x', value: 1 }])).toEqual([
      0, 1,
    ]);
    expect(heard.sort()).toEqual(['n0 x', 'n1 x', 'n2 x']);
    for (const { broker } of nodes) expect(broker.queues('')).toEqual([a]);
  });

  it('lets one of several simultaneous creations win, and shows its result to the others', async () => {
    const nodes = await threeNodes();
    const results = await Promise.all(
      nodes.map(({ broker }, i) =>
        broker.change([{ do: 'create-queue', channel: a, settings: { maxLength: i + 1 } }]).then(
          () => ({ won: i + 1, sees: broker.queueStats(a)?.settings.maxLength }),
          (error: unknown) => ({ error, sees: broker.queueStats(a)?.settings.maxLength }),
        ),
      ),
    );
    const winners = results.flatMap((result) => ('won' in result ? result.won : []));
    expect(winners).toHaveLength(1);
    for (const result of results) {
      expect(result.sees).toBe(winners[0]);
      if ('error' in result) expect(result.error).toMatchObject({ kind: 'already-exists' });
    }
  });

  it('spreads channels evenly, except those with a routing target', async () => {
    const [, , gateway] = await threeNodes({ controllerPrefixes: ['kept.'] });
    await Promise.all(ALL.map((channel) => gateway.broker.change(make(channel))));
    expect(ALL.map((queue) => partitionOf(gateway, queue)).sort()).toEqual([1, 2, 3, 4]);
    const [log, beside, kept, asked, fleeting] = ['log', 'beside', 'kept.x', 'asked', 'fleeting'].map(
      channelName,
    );
    await gateway.broker.change([
      { do: 'create-log', channel: log! },
      { do: 'create-queue', channel: beside!, at: { log: log! } },
      { do: 'create-queue', channel: asked!, at: 'home' },
      { do: 'create-queue', channel: fleeting!, settings: { durable: false } },
      ...make(kept!),
    ]);
    expect(partitionOf(gateway, beside!)).toBe(gateway.node.access.catalog.partitionOf({ log: log! }));
    expect(partitionOf(gateway, beside!)).not.toBe(CONTROLLER);
    for (const queue of [kept, asked, fleeting]) expect(partitionOf(gateway, queue!)).toBe(CONTROLLER);
  });

  it('removes a setting that a change from another node sets to undefined', async () => {
    const [, , { broker }] = await threeNodes();
    const deadLetter = { target: { channel: b }, reasons: ['rejected'] } as const;
    await broker.change([{ do: 'create-queue', channel: a, settings: { deadLetter, orderedDelayMsMax: 5 } }]);
    await broker.change([{ do: 'update-queue', channel: a, settings: { deadLetter: undefined } }]);
    await broker.refresh([a]);
    const settings = cluster.ledPartitionOf({ queue: a }).broker.queueStats(a)?.settings;
    expect([settings?.deadLetter, settings?.orderedDelayMsMax]).toEqual([undefined, 5]);
  });

  it('gives a recreated queue no messages of the old one, even in the same partition', async () => {
    cluster = new MemoryCluster({ partitions: 2 });
    const [, { broker }] = [await cluster.join(), await cluster.join('gateway')];
    await broker.send([to(a, 'old')], { form: 'send', createMissing: true });
    await Promise.all([broker.change([{ do: 'delete-queue', channel: a }]), broker.change(make(a))]);
    await broker.send([to(a, 'new')], { form: 'send' });
    expect(await texts(broker, a)).toEqual(['new']);
  });

  it('refuses an alias that is the name of a channel in another partition', async () => {
    const [controller] = await threeNodes();
    await controller.broker.change(make(a, b));
    const aliased = controller.broker.change([{ do: 'set-alias', alias: a, channel: b }]);
    await expect(aliased).rejects.toMatchObject({ kind: 'precondition' });
  });

  it('updates a follower after its stream broke, and reports only the differences to its watchers', async () => {
    const [controller, , gateway] = await threeNodes();
    const put = (key: string): Change => ({ do: 'put', kind: 'k', key, value: key });
    await controller.broker.change([put('stays'), put('goes')]);
    const heard: string[] = [];
    gateway.broker.registry.watch('k', (key, entry) => heard.push(`${key} ${String(entry?.version)}`));
    gateway.bus.cut();
    await controller.broker.change([put('comes'), { do: 'remove', kind: 'k', key: 'goes' }]);
    await gateway.node.placement.current();
    expect(heard.sort()).toEqual(['comes 1', 'goes undefined']);
  });
});

describe('calls', () => {
  it("from other nodes wait until the controller's leader has registered its fan-outs", async () => {
    cluster = new MemoryCluster({ partitions: 2 });
    const [controller, { broker }] = [await cluster.join('starting'), await cluster.join('gateway')];
    await broker.change([
      { do: 'create-log', channel: a, at: 'home' },
      { do: 'create-queue', channel: b, at: 'home' },
    ]);
    const appended = broker.append([to(a, 'event')]);
    await cluster.arrived();
    controller.broker.setFanOut(a, [{ queue: b }]);
    controller.node.takePartitions();
    await appended;
    expect(await texts(broker, b)).toEqual(['event']);
  });

  it('for counts are refused by a leader whose lease has expired, even before it is notified of the loss', async () => {
    const [controller, other] = await threeNodes();
    await controller.broker.change(make(...ALL));
    const [partition] = other.node.own.all();
    if (partition === undefined) throw new Error('the second node owns nothing');
    expect((await partition.stats(ALL)).queues).toHaveLength(1);
    const held = vi.spyOn(partition.leadership, 'held', 'get').mockReturnValue(false);
    await expect(partition.stats(ALL)).rejects.toMatchObject({ kind: 'unavailable' });
    held.mockRestore();
  });

  it('that only check whether the catalog is current cause no unhandled rejection', async () => {
    const [controller, , gateway] = await threeNodes();
    gateway.bus.isIsolated = true;
    gateway.bus.cut();
    await controller.broker.change(make(a));
    const unhandled = vi.fn();
    process.on('unhandledRejection', unhandled);
    onTestFinished(() => void process.off('unhandledRejection', unhandled));
    expect(gateway.node.placement.current()).toBeInstanceOf(Promise);
    await gateway.stop();
    await cluster.arrived();
    expect(unhandled).not.toHaveBeenCalled();
  });

  it("with a batch over several partitions return the results in the batch's order", async () => {
    const [, , { broker }] = await threeNodes();
    await broker.change(make(...ALL));
    const batch = [to(a, '1'), to(b, '2'), to(channelName('none'), '3'), to(a, '4'), to(d, '5')];
    const outcomes = await broker.send(batch, { form: 'send' });
    expect(outcomes.map((one) => (one.ok ? `${one.channel}${one.sequence}` : one.error.kind))).toEqual([
      'a1',
      'b1',
      'not-found',
      'a2',
      'd1',
    ]);
    const taken = await Promise.all(
      [a, b].map((channel) => broker.receive({ channel, max: 5, waitMs: 0, dispatchMode: LEASE })),
    );
    const [one, four, two] = taken.flat() as [Delivery, Delivery, Delivery];
    const stale = ({ channel, sequence }: Delivery) => ({ channel, sequence, attempt: 9 });
    const tokens = [one, stale(two), stale(four), two];
    expect(await broker.settle({ tokens, settlement: { kind: 'ack' } })).toEqual({ refused: [1, 2] });
  });

  it('keep their order while their queue is being created', async () => {
    const [, , { broker }] = await threeNodes();
    const sent: Promise<unknown>[] = [];
    for (let i = 0; i < 40; i++) {
      sent.push(broker.send([to(a, String(i))], { form: 'send', createMissing: true }));
      await (i % 2 === 0 ? Promise.resolve() : new Promise((resolve) => setImmediate(resolve)));
    }
    await Promise.all(sent);
    expect(await texts(broker, a)).toEqual(sent.map((_, i) => String(i)));
  });

  it('acknowledge in several partitions together with a send, and acknowledge nothing if the send is refused', async () => {
    const [, , { broker }] = await threeNodes();
    await broker.send([to(a, '1'), to(b, '2')], { form: 'send', createMissing: true });
    const taken = await Promise.all(
      [a, b].map((channel) => broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: LEASE })),
    );
    const inFlight = async (): Promise<unknown> => {
      await broker.refresh([a, b]);
      return [a, b].map((channel) => broker.queueStats(channel)?.inFlight);
    };
    const options = { form: 'move', allOrNothing: true, onlyAsLeader: false, acks: taken.flat() } as const;
    expect(await broker.send([to(c, '3')], options)).toMatchObject([{ ok: false }]);
    expect(await inFlight()).toEqual([1, 1]);
    await broker.send([to(c, '3')], { ...options, createMissing: true });
    expect([await inFlight(), await texts(broker, c)]).toEqual([[0, 0], ['3']]);
  });

  it('with if-empty do not delete a non-empty queue of another partition', async () => {
    const [controller] = await threeNodes();
    await controller.broker.send([to(a, '1')], { form: 'send', createMissing: true });
    const deleted = controller.broker.change([{ do: 'delete-queue', channel: a, ifEmpty: true }]);
    await expect(deleted).rejects.toMatchObject({ kind: 'precondition' });
  });

  it('with if-empty do not delete a non-empty log of any partition', async () => {
    const [{ broker }] = await threeNodes();
    for (const channel of ALL) {
      await broker.change([{ do: 'create-log', channel }]);
      await broker.append([to(channel, '1')]);
      const deleted = broker.change([{ do: 'delete-log', channel, ifEmpty: true }]);
      await expect(deleted).rejects.toMatchObject({ kind: 'precondition' });
    }
  });

  it('with if-empty do not delete a queue that receives a message during the deletion', async () => {
    const [controller] = await threeNodes();
    await controller.broker.change(make(...ALL));
    const channel = ALL.find((queue) => controller.node.placement.owns({ queue })) as ChannelName;
    const deleted = controller.broker
      .change([{ do: 'delete-queue', channel, ifEmpty: true }])
      .catch(() => undefined);
    const [sent] = await controller.broker.send([to(channel, '1')], { form: 'send' });
    await deleted;
    expect([sent?.ok, controller.broker.queueStats(channel)?.ready]).toEqual([true, 1]);
  });
});

describe('when partitions move', () => {
  it('a deletion hold binds the next leader, and its sends keep their order', async () => {
    const [, other, { broker, node }] = await threeNodes();
    await broker.change(make(...ALL));
    const channel = ALL.find((queue) => other.node.placement.owns({ queue })) as ChannelName;
    const hold = await node.placement.holds.take([channel]);
    await other.stop();
    const sent = ['1', '2'].map((text) => broker.send([to(channel, text)], { form: 'send' }));
    await broker.refresh([channel]);
    expect(broker.queueStats(channel)?.bytes).toBe(0);
    await Promise.all([hold.release(), ...sent, broker.send([to(channel, '3')], { form: 'send' })]);
    expect(await texts(broker, channel)).toEqual(['1', '2', '3']);
    await expect(broker.change([hold.end])).rejects.toMatchObject({ errorCode: 'version-conflict' });
  });

  it('sends in progress all succeed, exactly once and in order', async () => {
    const [, other, { broker }] = await threeNodes();
    await broker.change(make(...ALL));
    const sent: Promise<unknown>[] = [];
    const state = { isOver: false };
    const moves = (async () => {
      await cluster.join();
      await other.stop();
      state.isOver = true;
    })();
    while (!state.isOver) {
      const text = String(sent.length);
      sent.push(Promise.all(ALL.map((channel) => broker.send([to(channel, text)], { form: 'send' }))));
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
    await Promise.all([moves, ...sent]);
    for (const channel of ALL) expect(await texts(broker, channel)).toEqual(sent.map((_, i) => String(i)));
  });

  it('a consumer continues with its remaining credit, and its receipts stay valid', async () => {
    const [, other, { broker }] = await threeNodes();
    await broker.change(make(...ALL));
    const channel = ALL.find((queue) => cluster.ledPartitionOf({ queue }) === other) as ChannelName;
    const got: Delivery[] = [];
    const cancels: unknown[] = [];
    const onDeliveries = (deliveries: readonly Delivery[]): void => void got.push(...deliveries);
    const consumer = broker.consume({
      channel,
      credit: 3,
      dispatchMode: LEASE,
      onDeliveries,
      onCancel: (why) => cancels.push(why),
    });
    await broker.send([to(channel, '1'), to(channel, '2')], { form: 'send' });
    await other.stop();
    await broker.send([to(channel, '3'), to(channel, '4')], { form: 'send' });
    await expect.poll(() => got.map(decodeBody)).toEqual(['1', '2', '3']);
    await cluster.arrived();
    expect(got).toHaveLength(3);
    expect(await broker.settle({ tokens: got, settlement: { kind: 'ack' } })).toEqual({ refused: [] });
    consumer.grant(1);
    await expect.poll(() => got.length).toBe(4);
    expect(cancels).toEqual([]);
  });

  it('a log keeps its fan-out targets on the next leader', async () => {
    const nodes = await threeNodes();
    const [controller, other, { broker }] = nodes;
    await broker.change(
      ALL.flatMap((channel): Change[] => [
        { do: 'create-log', channel },
        { do: 'create-queue', channel, at: { log: channel } },
      ]),
    );
    for (const node of nodes) for (const queue of ALL) node.broker.setFanOut(queue, [{ queue }]);
    await other.stop();
    await broker.append(ALL.map((log) => to(log, 'event')));
    for (const queue of ALL) expect(await texts(controller.broker, queue)).toEqual(['event']);
  });

  it("a node's counts include a partition that it hands over while it waits for the other nodes' counts", async () => {
    const [controller, other] = await threeNodes();
    await controller.broker.change(make(...ALL));
    await controller.broker.send(
      ALL.map((channel) => to(channel, 'x')),
      { form: 'send' },
    );
    const answer = Promise.withResolvers<undefined>();
    for (const partition of controller.node.own.all()) {
      const stats = partition.stats.bind(partition);
      vi.spyOn(partition, 'stats').mockImplementation((names) => answer.promise.then(() => stats(names)));
    }
    const refreshed = other.broker.refresh(ALL);
    await other.node.leave(60_000);
    expect(other.node.own.all()).toEqual([]);
    answer.resolve(undefined);
    await refreshed;
    expect(ALL.map((channel) => other.broker.queueStats(channel)?.ready)).toEqual([1, 1, 1, 1]);
  });

  it('a leaving node writes checkpoints before it releases its partitions', async () => {
    const [controller, other] = await threeNodes();
    await controller.broker.change(make(...ALL));
    const brokers = other.node.own.all().map(({ broker }) => broker);
    await other.node.leave(60_000);
    expect(brokers.map((broker) => broker.stats().checkpoints)).toEqual([1, 1]);
  });

  it('a partition is served until its running checkpoint is written', async () => {
    cluster = new MemoryCluster({ partitions: 2 });
    const [controller, other] = [await cluster.join('starting'), await cluster.join()];
    await controller.broker.change(make(a));
    const written = Promise.withResolvers<undefined>();
    const [own] = other.node.own.all();
    vi.spyOn(own!.journal, 'writeCheckpoint').mockReturnValue(written.promise);
    const rest = vi.spyOn(own!.broker, 'rest');
    void own!.broker.checkpoint();
    controller.node.takePartitions();
    const left = other.node.leave(400);
    await expect.poll(() => rest).toHaveBeenCalled();
    await controller.broker.send([to(a, 'meanwhile')], { form: 'send' });
    expect(cluster.ledPartitionOf({ queue: a })).toBe(other);
    written.resolve(undefined);
    await left;
    await expect.poll(() => controller.node.placement.owns({ queue: a })).toBe(true);
    expect(await texts(controller.broker, a)).toEqual(['meanwhile']);
  });

  it('reaches all partitions only when each has a leader', async () => {
    cluster = new MemoryCluster({ partitions: 2 });
    const { node } = await cluster.join('starting');
    const reached = vi.fn();
    const reaching = node.reachAll().then(reached);
    await cluster.arrived();
    expect(reached).not.toHaveBeenCalled();
    node.takePartitions();
    await reaching;
  });

  it("the controller's next leader knows the partition of every channel", async () => {
    const [controller, other, { broker }] = await threeNodes();
    await broker.send(
      ALL.map((channel) => to(channel, channel)),
      { form: 'send', createMissing: true },
    );
    await broker.change([{ do: 'set-alias', alias: channelName('also'), channel: a }]);
    await controller.stop();
    const held = texts(broker, channelName('also'));
    await other.leadController();
    expect(await held).toEqual(['a']);
    for (const channel of ALL) expect(await texts(broker, channel)).toEqual([channel]);
  });

  it('a node that cannot reach the controller gives up its partitions, and gets them back later', async () => {
    const [controller, other, { broker }] = await threeNodes();
    await broker.send(
      ALL.map((channel) => to(channel, channel)),
      { form: 'send', createMissing: true },
    );
    other.bus.isIsolated = true;
    other.bus.cut();
    await expect.poll(() => controller.node.own.all().length, { timeout: 10_000 }).toBe(5);
    for (const channel of ALL) expect(await texts(broker, channel)).toEqual([channel]);
    other.bus.isIsolated = false;
    await expect.poll(() => other.node.own.all().length, { timeout: 10_000 }).toBe(2);
  });

  it('a node keeps its partitions if its own lease is in doubt too, because NATS may be electing a leader', async () => {
    const [, { node, bus }] = await threeNodes();
    for (const { leadership } of node.own.all()) vi.spyOn(leadership, 'held', 'get').mockReturnValue(false);
    bus.isIsolated = true;
    bus.cut();
    await expect.poll(() => node.access.reachesLeader).toBe(false);
    const looks = vi.spyOn(node.access, 'isCurrent', 'get');
    await expect.poll(() => looks.mock.calls.length, { timeout: 10_000 }).toBeGreaterThan(100);
    expect(reportOf({ id: '', about: node.about() })).toMatchObject({ takes: 5, owns: [{}, {}] });
    bus.isIsolated = false;
  });

  it('only a large partition is followed in advance, by the node that would take it over', async () => {
    const [controller, other, gateway] = await threeNodes({ largeBytes: 200_000 });
    await gateway.broker.change(make(...ALL));
    const large = ALL.find((queue) => cluster.ledPartitionOf({ queue }) === other) as ChannelName;
    await gateway.broker.send(
      Array.from({ length: 10_000 }, () => to(large, 'x')),
      { form: 'send' },
    );
    const followed = ({ id, node }: MemoryNode) =>
      reportOf({ id, about: node.about() }).follows.map((one) => one.partition);
    await expect.poll(() => followed(controller)).toEqual([partitionOf(controller, large)]);
    expect([followed(other), followed(gateway)]).toEqual([[], []]);
  });
});
