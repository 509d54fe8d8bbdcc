import { gzipSync } from 'node:zlib';
import { buildBatch } from '../../../../src/connectors/kafka/wire/batch/build.ts';
import { BATCH_HEADER_BYTES } from '../../../../src/connectors/kafka/wire/batch/header.ts';
import { KafkaWireClient } from '../../../../test/support/protocol-helpers/kafka-wire.ts';
import { withPayload } from '../../../../test/support/kafka/batches.ts';
import type { Scene } from '../../case.ts';
import { inParallel, requireKafkaSuccess, times } from '../../clients.ts';
import { costly } from './costly.ts';

async function connect({ port, defer }: Scene): Promise<KafkaWireClient> {
  const client = await KafkaWireClient.connect(port('kafka'));
  defer(() => client.close());
  return client;
}

async function createTopics(
  scene: Scene,
  topicNames: string[],
  numPartitions: number,
): Promise<KafkaWireClient> {
  const client = await connect(scene);
  const topics = topicNames.map((name) => ({ name, numPartitions, replicationFactor: 1 }));
  requireKafkaSuccess((await client.call('CreateTopics', 5, { topics })).topics);
  scene.defer(() => client.call('DeleteTopics', 4, { topicNames }));
  await scene.step('Produce');
  return client;
}

async function produce(
  client: KafkaWireClient,
  names: string[],
  partitions: number,
  records: Buffer,
): Promise<void> {
  const topicData = names.map((name) => ({
    name,
    partitionData: times(partitions, (index) => ({ index, records })),
  }));
  const { responses } = await client.call('Produce', 9, { acks: -1, topicData });
  requireKafkaSuccess(responses.flatMap(({ partitionResponses }) => partitionResponses));
}

export const COSTLY_KAFKA = costly('kafka', {
  async partitions(scene) {
    const names = times(scene.size(20, 2), (index) => `wide-${index}`);
    const count = scene.size(1000, 20);
    const client = await createTopics(scene, names, count);
    await produce(client, names, count, buildBatch([{ value: Buffer.from('m'), timestamp: Date.now() }]));
    const topicsOf = <T>(make: (index: number) => T) =>
      names.map((name) => ({ name, topic: name, partitions: times(count, make) }));
    await scene.step('Metadata');
    await inParallel(10, 10, async () => (await connect(scene)).call('Metadata', 9, { topics: null }));
    await scene.step('ListOffsets');
    await client.call('ListOffsets', 6, {
      topics: topicsOf((partitionIndex) => ({ partitionIndex, timestamp: 1 })),
    });
    await scene.step('Fetch');
    await client.call('Fetch', 12, {
      topics: topicsOf((partition) => ({ partition, partitionMaxBytes: 1000 })),
    });
    await scene.step('OffsetCommit');
    const { topics } = await client.call('OffsetCommit', 8, {
      groupId: 'wide',
      topics: topicsOf((partitionIndex) => ({ partitionIndex, committedOffset: 1 })),
    });
    requireKafkaSuccess(topics.flatMap(({ partitions }) => partitions));
    await scene.step('OffsetFetch');
    await client.call('OffsetFetch', 7, { groupId: 'wide', topics: null });
  },
  async shares(scene) {
    const names = times(scene.size(20, 2), (index) => `shared-${index}`);
    const count = scene.size(1000, 20);
    const length = scene.size(15_000, 100);
    const client = await createTopics(scene, [...names, 'dlq.shared'], count);
    const batchOf = (records: number) => buildBatch(times(records, () => ({ timestamp: Date.now() })));
    await produce(client, names.slice(0, 1), 1, batchOf(length));
    await produce(client, names, count, batchOf(1));
    const set = (resourceType: number, resourceName: string, name: string, value: string) =>
      client.call('IncrementalAlterConfigs', 1, {
        resources: [{ resourceType, resourceName, configs: [{ name, value }] }],
      });
    await set(2, 'dlq.shared', 'errors.deadletterqueue.group.enable', 'true');
    await set(32, 'shared', 'errors.deadletterqueue.topic.name', 'dlq.shared');
    await set(32, 'shared', 'share.auto.offset.reset', 'earliest');
    await set(32, 'shared', 'share.partition.max.record.locks', '10000');
    const member = { groupId: 'shared', memberId: 'm' };
    const { assignment } = await client.call('ShareGroupHeartbeat', 1, {
      ...member,
      subscribedTopicNames: names,
    });
    const partitions = times(count, (partitionIndex) => ({ partitionIndex }));
    const topics = (assignment?.topicPartitions ?? []).map(({ topicId }) => ({ topicId, partitions }));
    await scene.step('ShareFetch');
    await client.call('ShareFetch', 2, { ...member, topics, maxRecords: 1e6 });
    await scene.step('ShareAcknowledge');
    // Releases and rejections alternate, so each record has a state of its own.
    const acknowledgementBatches = [
      { lastOffset: length - 1, acknowledgeTypes: times(length, (i) => 2 + (i % 2)) },
    ];
    const { responses } = await client.call('ShareAcknowledge', 2, {
      ...member,
      shareSessionEpoch: -1,
      topics: [{ ...topics[0], partitions: [{ acknowledgementBatches }] }],
    });
    requireKafkaSuccess(responses.flatMap((topic) => topic.partitions));
    await scene.step('DeleteGroups');
    await client.call('ShareGroupHeartbeat', 1, { ...member, memberEpoch: -1 });
    requireKafkaSuccess((await client.call('DeleteGroups', 2, { groupsNames: ['shared'] })).results);
  },
  async compressed(scene) {
    await createTopics(scene, ['compressed'], 2);
    const headers = times(10_000, () => ({ name: '', value: null }));
    const plain = buildBatch(times(scene.size(3000, 10), () => ({ headers, timestamp: Date.now() })));
    const batch = withPayload(plain, 'gzip', gzipSync(plain.subarray(BATCH_HEADER_BYTES)));
    await inParallel(3, 3, async () => produce(await connect(scene), ['compressed'], 2, batch));
  },
});
