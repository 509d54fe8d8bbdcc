import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import {
  autoCreate,
  batchOf,
  connected,
  fetchFrom,
  kafkaOf,
  produce,
  wireOf,
} from '../../clients/kafka/kafka-server.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { startLoadBalancer } from '../../support/cluster/load-balancer.ts';
import { startKafkaNode, type NatsSettings } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const PATIENTLY = { timeout: 60_000 };
const PARTITIONS = [0, 1, 2, 3, 4, 5];

const portOf = (node: RunningBroker): number => node.address('kafka').port;
const ascending = (ports: readonly number[]): number[] => ports.toSorted((a, b) => a - b);

function createTopic(wire: KafkaWireClient, name = 'orders') {
  const topics = [{ name, numPartitions: PARTITIONS.length, replicationFactor: -1 }];
  return wire.call('CreateTopics', 7, { topics }).then((response) => response.topics[0]!);
}

/** What a client is told, with ports in place of broker ids. */
async function toldBy(wire: KafkaWireClient) {
  const { brokers, controllerId, topics } = await wire.call('Metadata', 12, { topics: null });
  const port = (id: number) => brokers.find(({ nodeId }) => nodeId === id)?.port;
  const coordinator = await wire.call('FindCoordinator', 3, { key: 'billing' });
  return {
    ports: ascending(brokers.map((broker) => broker.port)),
    coordinators: [port(controllerId), port(coordinator.nodeId), coordinator.port],
    leaders: topics[0]?.partitions.map(({ leaderId }) => port(leaderId)),
  };
}

describe.skipIf(natsMissing !== undefined)('Kafka in a cluster', () => {
  let nats: NatsServers;
  let clusters = 0;
  const newCluster = (): NatsSettings & { name: string } => ({ url: nats.url, name: `kafka${clusters++}` });
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  it('tells clients the real leaders, and moves them on when the controller stops', async () => {
    const cluster = newCluster();
    const [first, second] = [await startKafkaNode(cluster), await startKafkaNode(cluster)];
    const gateway = await startKafkaNode({ ...cluster, gateway: true });
    await balanced([first, second]);
    const wire = await wireOf(gateway);
    // Only the gateway has had a client, so the controller has yet to load the protocol's code.
    expect(await wire.call('OffsetFetch', 7, { groupId: 'billing', topics: null })).toMatchObject({
      errorCode: 0,
    });
    expect(await createTopic(wire)).toMatchObject({ errorCode: 0 });
    const leaders = PARTITIONS.map((index) =>
      portOf(first.placement!.owns({ log: channelOf('orders', index) }) ? first : second),
    );
    expect(new Set(leaders).size).toBe(2);
    const coordinator = portOf(first.placement!.owns({ key: 'billing' }) ? first : second);
    const ports = ascending([first, second, gateway].map(portOf));
    for (const node of [gateway, first, second]) {
      const own = await wireOf(node);
      await expect
        .poll(() => toldBy(own))
        .toEqual({ ports, coordinators: [portOf(first), coordinator, coordinator], leaders });
    }

    // These clients know only the node that will stop.
    const kafka = kafkaOf(first, { retry: { retries: 100, maxRetryTime: 500 } });
    const producer = await connected(kafka.producer());
    const consumer = await connected(
      kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100, heartbeatInterval: 100 }),
    );
    const received = new Set<string>();
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void received.add(String(message.value)) });
    const send = (round: string) =>
      producer.send({
        topic: 'orders',
        messages: PARTITIONS.map((partition) => ({ partition, value: round + String(partition) })),
      });
    await send('before');
    await expect.poll(() => received.size, PATIENTLY).toBe(6);
    await first.stop();
    await send('after');
    await expect.poll(() => received.size, PATIENTLY).toBe(12);
    await expect
      .poll(() => toldBy(wire))
      .toEqual({
        ports: ascending([second, gateway].map(portOf)),
        coordinators: Array(3).fill(portOf(second)),
        leaders: PARTITIONS.map(() => portOf(second)),
      });
  });

  it('is one broker behind a load balancer', async () => {
    const cluster = newCluster();
    const ports: number[] = [];
    const balancer = await startLoadBalancer(ports);
    onTestFinished(() => balancer.close());
    while (ports.length < 2)
      ports.push(portOf(await startKafkaNode(cluster, { advertisedPort: balancer.port })));
    const wires = [
      await KafkaWireClient.connect(balancer.port),
      await KafkaWireClient.connect(balancer.port),
    ];
    onTestFinished(async () => {
      await Promise.all(wires.map((wire) => wire.close()));
    });
    // Both nodes create the store's first topic at once.
    expect(await Promise.all(wires.map((wire) => autoCreate(wire, 'orders')))).toMatchObject([
      { errorCode: 0 },
      { errorCode: 0 },
    ]);
    const [one, other] = await Promise.all(wires.map((wire) => wire.call('Metadata', 12, { topics: null })));
    expect(one!.brokers).toMatchObject([{ host: '127.0.0.1', port: balancer.port }]);
    expect(other).toEqual(one);
    await produce(wires[1]!, 'orders', batchOf(['a']));
    expect((await fetchFrom(wires[0]!, 'orders', 0)).values).toEqual(['0:a']);
  });

  it('lists the standby of a single partition too, which forwards its connections', async () => {
    const cluster = { ...newCluster(), partitions: 1 };
    const leader = await startKafkaNode(cluster);
    const environment = { ...environmentOf(cluster), CONNECTORS_KAFKA_ADVERTISED_HOST: '127.0.0.1' };
    const standby = await spawnBroker({ folder: '', environment, line: 'standby' });
    onTestFinished(async () => {
      await standby.kill();
    });
    const wire = await KafkaWireClient.connect(standby.port('kafka'));
    onTestFinished(() => wire.close());
    await autoCreate(wire, 'orders');
    await expect
      .poll(() => toldBy(wire))
      .toEqual({
        ports: ascending([portOf(leader), standby.port('kafka')]),
        coordinators: Array(3).fill(portOf(leader)),
        leaders: [portOf(leader)],
      });
  });

  it('serves the partitions of a node without a Kafka port, and reads them all at once', async () => {
    const cluster = newCluster();
    const [open, closed] = [await startKafkaNode(cluster), await startKafkaNode(cluster, { enable: false })];
    await balanced([open, closed]);
    const wire = await wireOf(open);
    await createTopic(wire);
    expect(await toldBy(wire)).toMatchObject({
      ports: [portOf(open)],
      leaders: PARTITIONS.map(() => portOf(open)),
    });
    for (const index of PARTITIONS.slice(1))
      await produce(wire, 'orders', batchOf([index === 1 ? 'x'.repeat(2_000) : 'small']), index);

    // No read is answered before all have been made.
    const { batches } = open.broker;
    const read = batches.read.bind(batches);
    const allMade = Promise.withResolvers<undefined>();
    const spy = vi.spyOn(batches, 'read').mockImplementation(async (request) => {
      if (spy.mock.calls.length === PARTITIONS.length) allMade.resolve(undefined);
      await allMade.promise;
      return read(request);
    });
    const partitions = PARTITIONS.map((partition) => ({
      partition,
      fetchOffset: 0,
      partitionMaxBytes: 1_000,
    }));
    const { responses } = await wire.call('Fetch', 12, { topics: [{ topic: 'orders', partitions }] });
    // The first batch of the response is there, although it exceeds its partition's limit.
    expect(responses[0]!.partitions.map(({ records }) => (records as Uint8Array).length > 0)).toEqual(
      PARTITIONS.map((index) => index > 0),
    );
    expect(spy).toHaveBeenCalledTimes(PARTITIONS.length + 1);
  });

  it("keeps a new producer's order when its first batch fails and its second would not", async () => {
    const node = await startKafkaNode(newCluster());
    const wire = await wireOf(node);
    await autoCreate(wire, 'orders');
    const batch = (baseSequence: number) =>
      batchOf([`s${baseSequence}`], { producerId: 7, producerEpoch: 0, baseSequence });
    const append = vi.spyOn(node.broker.batches, 'append');
    append.mockRejectedValueOnce(new BrokerError('unavailable', 'No node is serving the partition'));
    // Both requests arrive in one chunk.
    wire.socket.cork();
    const sent = [0, 1].map((sequence) => produce(wire, 'orders', batch(sequence)));
    wire.socket.uncork();
    await Promise.allSettled(sent);
    expect(append).toHaveBeenCalledOnce();
    const again = await wireOf(node);
    for (const sequence of [0, 1]) await produce(again, 'orders', batch(sequence));
    expect((await fetchFrom(again, 'orders', 0)).values).toEqual(['0:s0', '1:s1']);
  });

  it("holds a Produce until its node's registry is current, instead of calling the topic unknown", async () => {
    const node = await startKafkaNode(newCluster());
    const [wire, other] = [await wireOf(node), await wireOf(node)];
    await toldBy(wire);
    const caughtUp = Promise.withResolvers<undefined>();
    const current = vi.spyOn(node.placement!, 'current').mockReturnValue(caughtUp.promise);
    const produced = produce(wire, 'orders', batchOf(['a']));
    await expect.poll(() => current.mock.calls.length).toBeGreaterThan(0);
    current.mockRestore();
    await autoCreate(other, 'orders');
    caughtUp.resolve(undefined);
    expect(await produced).toMatchObject({ errorCode: 0, baseOffset: 0 });
  });
});

function environmentOf({
  url = '',
  name,
  partitions,
}: NatsSettings & { name: string }): Record<string, string> {
  const nats = { NATS_URL: url, NATS_NAME: name, NATS_PARTITIONS: String(partitions) };
  return { ...nats, STORE_ENGINE: 'nats', NATS_REPLICAS: '1', NATS_LEASE_MS: '10000' };
}
