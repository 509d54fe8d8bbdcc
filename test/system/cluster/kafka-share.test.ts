// A client drops the acknowledgements of the records that it holds if their partition gets another leader, or if it gives up on a response.
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SHARED_LOGS } from '../../../src/connectors/kafka/share/services.ts';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { Routes } from '../../../src/cluster/facade/route.ts';
import { batchOf, produce, wireOf } from '../../clients/kafka/kafka-server.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const PATIENTLY = { timeout: 30_000 };
const PARTITIONS = [0, 1, 2, 3];
const GROUP_RESOURCE = 32;
const ACCEPT = 1;
const NAME = { groupId: 'workers', memberId: 'member' };

const portOf = (node: RunningBroker): number => node.address('kafka').port;

async function connect(node: RunningBroker, clientId: string): Promise<KafkaWireClient> {
  const wire = await KafkaWireClient.connect(portOf(node), clientId);
  onTestFinished(() => wire.close());
  return wire;
}

/** Creates the topic, and a member of franz-go with a session for all its partitions. */
async function join(node: RunningBroker) {
  const admin = await wireOf(node);
  const topics = [{ name: 'jobs', numPartitions: PARTITIONS.length, replicationFactor: -1 }];
  const { topicId } = (await admin.call('CreateTopics', 7, { topics })).topics[0]!;
  const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }];
  await admin.call('IncrementalAlterConfigs', 1, {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: NAME.groupId, configs }],
  });
  const wire = await connect(node, 'worker');
  await wire.call('ApiVersions', 3, { clientSoftwareName: 'kgo', clientSoftwareVersion: '1.22.4' });
  await wire.call('ShareGroupHeartbeat', 1, { ...NAME, memberEpoch: 0, subscribedTopicNames: ['jobs'] });
  let epoch = 0;
  /** `accepted` is an offset of partition 0. Returns that partition's result. */
  const fetch = async (accepted?: number) => {
    const acks = [{ firstOffset: accepted ?? 0, lastOffset: accepted ?? 0, acknowledgeTypes: [ACCEPT] }];
    const partitions = PARTITIONS.map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: partitionIndex === 0 && accepted !== undefined ? acks : [],
    }));
    const limits = { maxWaitMs: 0, maxBytes: 2 ** 20, maxRecords: 1, batchSize: 1, shareAcquireMode: 1 };
    const request = { ...NAME, ...limits, shareSessionEpoch: epoch++, topics: [{ topicId, partitions }] };
    const { errorCode, responses } = await wire.call('ShareFetch', 2, request);
    expect(errorCode).toBe(ErrorCode.NONE);
    return responses[0]?.partitions.find(({ partitionIndex }) => partitionIndex === 0);
  };
  await fetch();
  return { admin, wire, fetch };
}

describe.skipIf(natsMissing !== undefined)('a member of a share group in a cluster', () => {
  let nats: NatsServers;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  it('is told the broker that serves its session, while other clients are told the leaders', async () => {
    const cluster = { url: nats.url, name: 'moved' };
    const first = await startKafkaNode(cluster);
    const { wire } = await join(first);
    const second = await startKafkaNode(cluster);
    await balanced([first, second]);
    const leaders = PARTITIONS.map((index) =>
      portOf(first.placement!.owns({ log: channelOf('jobs', index) }) ? first : second),
    );
    expect(leaders).toContain(portOf(second));
    const told = (client: KafkaWireClient) => async () => {
      const { brokers, topics } = await client.call('Metadata', 12, { topics: [{ name: 'jobs' }] });
      return topics[0]!.partitions.map(
        ({ leaderId }) => brokers.find(({ nodeId }) => nodeId === leaderId)?.port,
      );
    };
    for (const node of [first, second]) {
      await expect.poll(told(await connect(node, 'other')), PATIENTLY).toEqual(leaders);
      await expect
        .poll(told(await connect(node, 'worker')), PATIENTLY)
        .toEqual(PARTITIONS.map(() => portOf(first)));
    }

    // The first question to the session's node is lost, as when a NATS server fails.
    const asking = vi
      .spyOn(SHARED_LOGS, 'askAll')
      .mockResolvedValueOnce({ answers: new Map(), unreachable: 1 });
    const logs = PARTITIONS.map((index) => channelOf('jobs', index));
    asking.mockResolvedValueOnce({ answers: new Map([[first.placement!.node!, logs]]), unreachable: 0 });
    onTestFinished(() => asking.mockRestore());
    expect(await told(await connect(second, 'worker'))()).toEqual(PARTITIONS.map(() => portOf(first)));

    await wire.close();
    await expect.poll(told(await connect(second, 'worker')), PATIENTLY).toEqual(leaders);
  });

  it('is looked for at the other nodes only once the cluster has had one', async () => {
    const start = () => startKafkaNode({ url: nats.url, name: 'unused' });
    const [first, second] = [await start(), await start()];
    await balanced([first, second]);
    const asking = vi.spyOn(SHARED_LOGS, 'askAll');
    onTestFinished(() => asking.mockRestore());
    const wire = await connect(second, 'producer');
    const brokers = async () => (await wire.call('Metadata', 12, { topics: null })).brokers.length;
    await expect.poll(brokers, PATIENTLY).toBe(2);
    expect(asking).not.toHaveBeenCalled();

    await join(first);
    await expect.poll(() => brokers().then(() => asking.mock.calls.length), PATIENTLY).toBeGreaterThan(0);
  });

  it('keeps its session while its calls wait for a leader, and they take effect afterwards', async () => {
    const node = await startKafkaNode({ url: nats.url, name: 'paused' });
    const { admin, fetch } = await join(node);
    await produce(admin, 'jobs', batchOf(['a', 'b']));
    expect((await fetch())?.acquiredRecords).toMatchObject([{ firstOffset: 0, lastOffset: 0 }]);

    // Only the numbered calls wait, so the fetch gets as far as asking for records.
    const resumed = Promise.withResolvers<undefined>();
    const held: Promise<unknown>[] = [];
    const run = Reflect.get(Routes.prototype, 'run');
    const paused = vi.spyOn(Routes.prototype, 'run');
    onTestFinished(() => paused.mockRestore());
    paused.mockImplementation(function (this: Routes, partition, call, options) {
      if (options?.isNumbered !== true) return run.call(this, partition, call, options);
      const answer = resumed.promise.then(() => run.call(this, partition, call, options));
      held.push(answer);
      return answer;
    });
    const { NOT_LEADER_OR_FOLLOWER: waiting } = ErrorCode;
    expect(await fetch(0)).toMatchObject({ errorCode: waiting, acknowledgeErrorCode: waiting });
    paused.mockRestore();
    resumed.resolve(undefined);
    await Promise.all(held);

    // The lock lasts 30 seconds, so the second record was taken back, and its delivery has not counted.
    await expect
      .poll(async () => (await fetch())?.acquiredRecords, { timeout: 15_000 })
      .toEqual([{ firstOffset: 1, lastOffset: 1, deliveryCount: 1 }]);
    const { groups } = await admin.call('DescribeShareGroupOffsets', 1, {
      groups: [{ groupId: NAME.groupId, topics: null }],
    });
    expect(groups[0]!.topics[0]!.partitions.find((one) => one.partitionIndex === 0)?.startOffset).toBe(1);
  });
});
