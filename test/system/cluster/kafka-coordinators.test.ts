import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { PartitionReplica, type Service } from '../../../src/cluster/partitions/replica.ts';
import { OFFSETS_KIND } from '../../../src/connectors/kafka/groups/offsets.ts';
import { KEYED_KINDS } from '../../../src/connectors/kafka/partitioned/records.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { cli, KafkaAdminApi } from '../../clients/kafka/admin-support.ts';
import {
  batchOf,
  commit,
  connected,
  fetchFrom,
  kafkaOf,
  produce,
  wireOf,
} from '../../clients/kafka/kafka-server.ts';
import { metricsOf } from '../../support/broker/server.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced, partitionsOf } from '../../support/cluster/test-cluster.ts';
import { expectToCarryOn, fillStore, newWriter, stateOf } from '../../support/kafka/stored-state.ts';
import { SCALE } from '../../support/harness/switches.ts';

const PATIENTLY = { timeout: 60_000 };
const RETRY = { retry: { retries: 100, initialRetryTime: 20, maxRetryTime: 200 } };
const IDS = Array.from({ length: 12 }, (_, i) => `id/${i}`).sort();

const inCatalog = ({ broker }: RunningBroker): number =>
  KEYED_KINDS.reduce((sum, { kind }) => sum + broker.registry.count(kind), 0);
const idAt = ({ placement }: RunningBroker): string => IDS.find((key) => placement!.owns({ key }))!;
const storedOffsets = (nodes: readonly RunningBroker[]): number =>
  nodes
    .flatMap((node) =>
      partitionsOf(node).map((one) => node.placement!.state.storeOf(one)!.registry.count(OFFSETS_KIND)),
    )
    .reduce((sum, count) => sum + count);

async function offsetOf(wire: KafkaWireClient, groupId: string, name = 'orders') {
  const { topics } = await wire.call('OffsetFetch', 7, {
    groupId,
    topics: [{ name, partitionIndexes: [0] }],
    requireStable: true,
  });
  return topics[0]?.partitions[0]?.committedOffset;
}

/** No node acquires the partition until the test ends. */
function keepLeaderless(partition: number): void {
  const acquire = Reflect.get(PartitionReplica.prototype, 'acquire');
  const spy = vi.spyOn(PartitionReplica.prototype, 'acquire').mockImplementation(async function (
    this: PartitionReplica<Service>,
  ) {
    if (this.partition !== partition) await acquire.call(this);
  });
  onTestFinished(() => spy.mockRestore());
}

/** Returns the group's only member. */
async function join(wire: KafkaWireClient, groupId: string) {
  const protocols = [{ name: 'any', metadata: Buffer.alloc(0) }];
  const { memberId, generationId } = await wire.call('JoinGroup', 3, {
    groupId,
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 300_000,
    protocolType: 'test',
    protocols,
  });
  const member = { groupId, memberId, generationId };
  expect(await wire.call('SyncGroup', 2, member)).toMatchObject({ errorCode: 0 });
  return member;
}

describe.skipIf(natsMissing !== undefined)("Kafka's coordinators in a cluster's partitions", () => {
  let nats: NatsServers;
  let clusters = 0;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  const newCluster = () => ({ url: nats.url, name: `coordinators${clusters++}` });

  /** A node with one partition, which keeps Kafka's records where a migration finds them. */
  async function startUnmigrated() {
    const cluster = newCluster();
    const node = await startKafkaNode({ ...cluster, partitions: 1 });
    return { cluster, node, wire: await wireOf(node) };
  }

  async function start({ cluster = newCluster(), hasTopic = false, maxGroups = 10_000 } = {}) {
    const first = await startKafkaNode(cluster, { maxGroups });
    const second = await startKafkaNode(cluster, { maxGroups });
    await balanced([first, second]);
    const api = new KafkaAdminApi(first);
    const wire = await wireOf(first);
    const areServed = async (): Promise<boolean> => (await wire.call('ListGroups', 4, {})).errorCode === 0;
    if (!hasTopic) await api.topic('orders', 3);
    await expect.poll(areServed, PATIENTLY).toBe(true);
    return { first, second, nodes: [first, second], api, wire };
  }

  it('are named to clients, and are listed, measured, limited and cleaned up as one', async () => {
    const { first, nodes, api, wire } = await start({ maxGroups: IDS.length });
    await produce(wire, 'orders', batchOf(['a', 'b', 'c']));
    for (const key of IDS) {
      const { port } = nodes.find(({ placement }) => placement!.owns({ key }))!.address('kafka');
      await expect.poll(() => wire.call('FindCoordinator', 3, { key })).toMatchObject({ port });
      await commit(wire, key, 'orders', [1]);
      await newWriter(wire, key);
    }
    expect([inCatalog(first), storedOffsets(nodes)]).toEqual([0, IDS.length]);
    await expect(commit(wire, 'one too many', 'orders', [1])).rejects.toThrow(
      String(ErrorCode.POLICY_VIOLATION),
    );
    for (const node of nodes) {
      const own = IDS.filter((key) => node.placement!.owns({ key }));
      const broker = await wireOf(node);
      await expect
        .poll(() => broker.call('ListGroups', 4, {}), PATIENTLY)
        .toMatchObject({ groups: own.map((groupId) => ({ groupId })) });
      const { transactionStates } = await broker.call('ListTransactions', 0, {});
      expect(transactionStates.map(({ transactionalId }) => transactionalId)).toEqual(own);
    }
    for (const query of ['kind=kafka-group', 'search=id/']) expect(await api.names(query)).toEqual(IDS);
    expect((await api.detail('topic', 'orders')).readers).toMatchObject(IDS.map((id) => ({ id, lag: 2 })));
    const metrics = (await Promise.all(nodes.map(metricsOf))).join('');
    expect(metrics.match(/^polymq_kafka_group_lag.*/gm)?.sort()).toEqual(
      IDS.map((id) => `polymq_kafka_group_lag{group="${id}"} 2`),
    );
    for (const id of nodes.map(idAt)) {
      await api.reset(id, { shift: 1 });
      expect(await offsetOf(wire, id)).toBe(2);
    }

    await wire.call('DeleteTopics', 5, { topicNames: ['orders'] });
    await api.topic('orders');
    for (const id of IDS) expect(await offsetOf(wire, id)).toBe(-1);
    await expect.poll(() => storedOffsets(nodes), PATIENTLY).toBe(0);
  });

  it('explain a record by the groups and transactions of all partitions', async () => {
    const { first, second, nodes, wire } = await start();
    await cli(first, 'trace --enable');
    await produce(wire, 'orders', batchOf(['a']));
    await (await newWriter(wire, idAt(second))).write(wire, 1, 'open');
    for (const id of nodes.map(idAt)) await commit(wire, id, 'orders', [0]);
    const traceOf = async (id: string) => (await cli(first, ['trace', id])).out;
    for (const id of nodes.map(idAt))
      expect(await traceOf('orders-0@0')).toContain(`group ${id} has no members`);
    expect(await traceOf('orders-1@0')).toContain(`the open transaction '${idAt(second)}'`);
    const consumer = await connected(
      kafkaOf(first, RETRY).consumer({ groupId: 'reader', maxWaitTimeInMs: 100 }),
    );
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: () => Promise.resolve() });
    await expect.poll(() => traceOf('orders-0@0'), PATIENTLY).toMatch(/acked .*group reader/);
    expect(await traceOf('orders-0@0')).toMatch(/delivered .*group reader/);
  });

  it('take over all offsets, members and open transactions in a migration, and when a node stops', async () => {
    const old = await startUnmigrated();
    const writer = await fillStore(old.wire);
    const state = await stateOf(old.wire);
    const members = [];
    for (const id of IDS) members.push(await join(old.wire, id));
    expect(inCatalog(old.node)).toBe(2 * IDS.length + 2);
    await old.node.stop(0);

    const { first, second, wire } = await start({ cluster: old.cluster, hasTopic: true });
    await expect.poll(() => inCatalog(first), PATIENTLY).toBe(0);
    expect(await stateOf(wire)).toEqual(state);
    await second.stop();
    await balanced([first]);
    for (const member of members)
      expect(await wire.call('Heartbeat', 2, member)).toMatchObject({ errorCode: 0 });
    await expectToCarryOn(wire, writer);
  });

  it(
    'keep a great many offsets through a migration, while a client commits',
    { timeout: 600_000 },
    async () => {
      const old = await startUnmigrated();
      const partitions = new Array<number>(100);
      const groups = Array.from({ length: SCALE >= 1 ? 1_500 : 30 }, (_, i) => `group-${i}`);
      await new KafkaAdminApi(old.node).topic('orders', partitions.length);
      for (const [i, id] of groups.entries()) await commit(old.wire, id, 'orders', partitions.fill(i));
      await old.node.stop(0);
      const first = await startKafkaNode(old.cluster);
      const wire = await wireOf(first);
      for (let offset = 1; offset === 1 || inCatalog(first) > 0; offset++) {
        await vi.waitFor(() => commit(wire, 'busy', 'orders', [offset]), PATIENTLY);
        await expect.poll(() => offsetOf(wire, 'busy'), PATIENTLY).toBe(offset);
      }
      expect(storedOffsets([first])).toBe(groups.length * partitions.length + 1);
      for (const [i, id] of groups.entries()) expect(await offsetOf(wire, id)).toBe(i);
    },
  );

  it('fail a list while one of them has no leader', async () => {
    const { first, second, api, wire } = await start();
    const healthy = idAt(first);
    keepLeaderless(partitionsOf(second)[0]!);
    await second.stop(0);
    const unavailable = { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE };
    await Promise.all([
      expect(wire.call('ListGroups', 4, {})).resolves.toMatchObject(unavailable),
      expect((await wireOf(first)).call('ListTransactions', 0, {})).resolves.toMatchObject(unavailable),
      expect(api.names('kind=kafka-group')).rejects.toThrow('No node is serving'),
      expect(api.names('protocol=sqs')).resolves.toEqual([]),
      commit(await wireOf(first), healthy, 'orders', [1]),
    ]);
  });

  it('serve new clients while the controller has no leader', async () => {
    const { first, second } = await start();
    keepLeaderless(0);
    await first.stop(0);
    await balanced([second]);
    const kafka = kafkaOf(second, RETRY);
    const plain = await connected(kafka.producer({ idempotent: true }));
    await plain.send({ topic: 'orders', messages: [{ partition: 0, value: 'in' }] });
    const producer = await connected(kafka.producer({ transactionalId: 'writer' }));
    const consumer = await connected(kafka.consumer({ groupId: 'pipeline', maxWaitTimeInMs: 100 }));
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    const seen: string[] = [];
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ message }) => void seen.push(String(message.value)),
    });
    await expect.poll(() => seen, PATIENTLY).toEqual(['in']);
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'orders', messages: [{ partition: 1, value: 'out' }] });
    await transaction.sendOffsets({
      consumerGroupId: 'pipeline',
      topics: [{ topic: 'orders', partitions: [{ partition: 0, offset: '1' }] }],
    });
    await transaction.commit();
    await expect.poll(() => seen, PATIENTLY).toEqual(['in', 'out']);
    await consumer.commitOffsets([{ topic: 'orders', partition: 1, offset: '1' }]);
    expect(await offsetOf(await wireOf(second), 'pipeline')).toBe(1);
    expect(partitionsOf(second)).not.toContain(0);
  });

  it("keep the order of a transaction's batches that are sent without waiting", async () => {
    const { second, wire } = await start();
    const transactionalId = idAt(second);
    await (await newWriter(wire, transactionalId)).write(wire, 0, '0');
    const { transactionStates } = await wire.call('DescribeTransactions', 0, {
      transactionalIds: [transactionalId],
    });
    const { producerId, producerEpoch } = transactionStates[0]!;
    const send = (baseSequence: number) => {
      const records = batchOf([String(baseSequence)], {
        producerId,
        producerEpoch,
        baseSequence,
        isTransactional: true,
      });
      return wire.call('Produce', 11, {
        acks: -1,
        transactionalId,
        topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
      });
    };
    await Promise.all([1, 2, 3, 4].map(send));
    expect((await fetchFrom(wire, 'orders', 0)).values).toEqual(['0:0', '1:1', '2:2', '3:3', '4:4']);
  });
});
