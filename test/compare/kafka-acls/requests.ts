/* The requests whose authorization is compared. Each leaves nothing behind that a later script would see. */
import { buildBatch } from '../../../src/connectors/kafka/wire/batch/build.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';

/** Each is the name of a topic, a group and a transactional id. */
export const NAMES = ['a', 'ab', 'a.c', 'b.'];

export interface Target {
  readonly wire: KafkaWireClient;
  readonly name: string;
  readonly topicId: string;
  /** A group or a transactional id. */
  readonly id: string;
  /** The name of a missing topic. It begins with `name`. */
  readonly fresh: string;
  /** Creates that topic as the administrator, and returns its id. */
  readonly create: () => Promise<string>;
}

const partitions = [{ committedOffset: 0, partitionMaxBytes: 1, timestamp: -1 }];
const topicsOf = ({ name, topicId }: Target) => [
  { name, topic: name, topicName: name, topicId, partitions, partitionIndexes: [0] },
];
const numbered = ({ name }: Target) => [{ name, topic: name, topicName: name, partitions: [0] }];
const member = (t: Target) => ({ groupId: t.id, memberId: 'nobody', generationId: 7, memberEpoch: 7 });
export const shareGroupOf = (id: string): string => `${id}-shared`;
const sharer = (t: Target) => ({ groupId: shareGroupOf(t.id), memberId: 'nobody' });
const producer = (t: Target) => ({ transactionalId: t.id, producerId: 2 ** 40, groupId: t.name });
const settings = (resourceType: number, resourceName: string) => ({
  resources: [{ resourceType, resourceName, configurationKeys: ['none'] }],
  validateOnly: true,
});
const groups = (t: Target) => ({ groups: [t.id], groupIds: [t.id], includeAuthorizedOperations: true });
const newTopic = (name: string) => ({
  topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
  timeoutMs,
});
const metadata = { allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
const timeoutMs = 30_000;

export const REQUESTS = {
  metadata: (t) =>
    t.wire.call('Metadata', 12, { ...metadata, topics: [{ name: t.name }, { name: t.fresh }] }),
  metadataById: (t) =>
    t.wire.call('Metadata', 12, { ...metadata, topics: [{ name: null, topicId: t.topicId }] }),
  listTopics: (t) =>
    t.wire.call('Metadata', 10, { ...metadata, topics: null, includeClusterAuthorizedOperations: true }),
  autoCreate: (t) => t.wire.call('Metadata', 12, { topics: [{ name: t.fresh }] }),
  describeTopic: (t) => t.wire.call('DescribeTopicPartitions', 0, { topics: topicsOf(t) }),
  produce: (t) =>
    t.wire.call('Produce', 11, {
      acks: 1,
      timeoutMs,
      topicData: [{ name: t.name, partitionData: [{ records: buildBatch([{ value: Buffer.from('x') }]) }] }],
    }),
  fetch: (t) => t.wire.call('Fetch', 12, { topics: topicsOf(t) }),
  fetchById: (t) => t.wire.call('Fetch', 17, { topics: topicsOf(t) }),
  listOffsets: (t) => t.wire.call('ListOffsets', 8, { replicaId: -1, topics: topicsOf(t) }),
  findTime: (t) =>
    t.wire.call('ListOffsets', 8, {
      replicaId: -1,
      topics: [{ name: t.name, partitions: [{ timestamp: 0 }] }],
    }),
  leaderEpoch: (t) =>
    t.wire.call('OffsetForLeaderEpoch', 4, { topics: [{ topic: t.name, partitions: [{}] }] }),
  describeProducers: (t) => t.wire.call('DescribeProducers', 0, { topics: topicsOf(t) }),
  createTopic: (t) => t.wire.call('CreateTopics', 7, newTopic(t.fresh)),
  createExisting: (t) => t.wire.call('CreateTopics', 7, newTopic(t.name)),
  deleteMissing: (t) => t.wire.call('DeleteTopics', 5, { topicNames: [t.fresh], timeoutMs }),
  deleteTopic: (t) =>
    t.create().then(() => t.wire.call('DeleteTopics', 5, { topicNames: [t.fresh], timeoutMs })),
  deleteById: async (t) =>
    t.wire.call('DeleteTopics', 6, { topics: [{ name: null, topicId: await t.create() }], timeoutMs }),
  addPartition: (t) =>
    t.create().then(() =>
      t.wire.call('CreatePartitions', 3, {
        topics: [{ name: t.fresh, count: 2, assignments: null }],
        timeoutMs,
      }),
    ),
  deleteRecords: (t) =>
    t.wire.call('DeleteRecords', 2, { topics: [{ name: t.name, partitions: [{}] }], timeoutMs }),
  topicSettings: (t) => t.wire.call('DescribeConfigs', 4, settings(2, t.name)),
  brokerSettings: (t) => t.wire.call('DescribeConfigs', 4, settings(4, '')),
  alterSettings: (t) => t.wire.call('AlterConfigs', 2, settings(2, t.name)),
  editSettings: (t) => t.wire.call('IncrementalAlterConfigs', 1, settings(2, t.name)),

  describeCluster: (t) => t.wire.call('DescribeCluster', 1, { includeClusterAuthorizedOperations: true }),
  logFolders: (t) => t.wire.call('DescribeLogDirs', 4, { topics: numbered(t) }),
  listResources: (t) => t.wire.call('ListConfigResources', 1, { resourceTypes: [2] }),
  listReassignments: (t) => t.wire.call('ListPartitionReassignments', 0, {}),
  reassign: (t) =>
    t.wire.call('AlterPartitionReassignments', 0, { topics: [{ name: t.name, partitions: [{}] }] }),
  elect: (t) => t.wire.call('ElectLeaders', 2, { topicPartitions: numbered(t) }),
  moveReplica: (t) =>
    t.wire.call('AlterReplicaLogDirs', 2, { dirs: [{ path: '/none', topics: numbered(t) }] }),

  findGroup: (t) => t.wire.call('FindCoordinator', 3, { key: t.id }),
  join: (t) => t.wire.call('JoinGroup', 9, { ...member(t), sessionTimeoutMs: 1 }),
  sync: (t) => t.wire.call('SyncGroup', 3, member(t)),
  heartbeat: (t) => t.wire.call('Heartbeat', 4, member(t)),
  leave: (t) => t.wire.call('LeaveGroup', 2, member(t)),
  subscribe: (t) =>
    t.wire.call('ConsumerGroupHeartbeat', 1, {
      ...member(t),
      subscribedTopicNames: [t.name],
      serverAssignor: 'none',
    }),
  listGroups: (t) => t.wire.call('ListGroups', 5, {}),
  describeGroup: (t) => t.wire.call('DescribeGroups', 5, groups(t)),
  describeConsumers: (t) => t.wire.call('ConsumerGroupDescribe', 1, groups(t)),
  commit: (t) => t.wire.call('OffsetCommit', 8, { groupId: t.id, topics: topicsOf(t) }),
  offsets: (t) => t.wire.call('OffsetFetch', 8, { groups: [{ groupId: t.id, topics: topicsOf(t) }] }),
  allOffsets: (t) => t.wire.call('OffsetFetch', 8, { groups: [{ groupId: t.id, topics: null }] }),
  deleteOffsets: (t) =>
    t.wire.call('OffsetDelete', 0, { groupId: t.id, topics: [{ name: t.fresh, partitions: [{}] }] }),
  deleteGroup: (t) => t.wire.call('DeleteGroups', 2, { groupsNames: [`${t.id} *%.`] }),

  groupSettings: (t) => t.wire.call('DescribeConfigs', 4, settings(32, t.id)),
  editGroupSettings: (t) => t.wire.call('IncrementalAlterConfigs', 1, settings(32, t.id)),
  shareHeartbeat: (t) =>
    t.wire.call('ShareGroupHeartbeat', 1, { ...sharer(t), memberEpoch: 7, subscribedTopicNames: [t.name] }),
  describeSharers: (t) =>
    t.wire.call('ShareGroupDescribe', 1, {
      groupIds: [shareGroupOf(t.id)],
      includeAuthorizedOperations: true,
    }),
  shareOffsets: (t) =>
    t.wire.call('DescribeShareGroupOffsets', 1, { groups: [{ ...sharer(t), topics: numbered(t) }] }),
  allShareOffsets: (t) =>
    t.wire.call('DescribeShareGroupOffsets', 1, { groups: [{ ...sharer(t), topics: null }] }),
  resetShares: (t) =>
    t.wire.call('AlterShareGroupOffsets', 0, {
      ...sharer(t),
      topics: [{ topicName: t.fresh, partitions: [{}] }],
    }),
  deleteShares: (t) =>
    t.wire.call('DeleteShareGroupOffsets', 0, { ...sharer(t), topics: [{ topicName: t.fresh }] }),
  async shareSession(t) {
    const session = (acknowledgementBatches: object[]) => ({
      ...sharer(t),
      topics: [{ topicId: t.topicId, partitions: [{ acknowledgementBatches }] }],
    });
    const fetch = await t.wire.call('ShareFetch', 2, { ...session([]), maxRecords: 1 });
    const acknowledge = await t.wire.call('ShareAcknowledge', 2, {
      ...session([{ firstOffset: 1e9, lastOffset: 1e9, acknowledgeTypes: [1] }]),
      shareSessionEpoch: -1,
    });
    // Its other errors depend on what earlier scripts have fetched.
    const code = acknowledge.responses[0]?.partitions[0]?.errorCode;
    return {
      fetch,
      errorCode: acknowledge.errorCode,
      topicErrorCode: code === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? code : 0,
    };
  },

  idempotence: (t) => t.wire.call('InitProducerId', 4, { transactionalId: null }),
  findTransaction: (t) => t.wire.call('FindCoordinator', 3, { key: t.id, keyType: 1 }),
  initTransactions: (t) =>
    t.wire.call('InitProducerId', 4, { transactionalId: t.id, transactionTimeoutMs: timeoutMs }),
  addToTransaction: (t) =>
    t.wire.call('AddPartitionsToTxn', 3, {
      v3AndBelowTransactionalId: t.id,
      v3AndBelowProducerId: 2 ** 40,
      v3AndBelowTopics: numbered(t),
    }),
  addOffsets: (t) => t.wire.call('AddOffsetsToTxn', 3, producer(t)),
  commitInTransaction: (t) =>
    t.wire.call('TxnOffsetCommit', 3, { ...producer(t), topics: [{ name: t.fresh, partitions }] }),
  endTransaction: (t) => t.wire.call('EndTxn', 3, producer(t)),
  describeTransaction: (t) => t.wire.call('DescribeTransactions', 0, { transactionalIds: [t.id] }),
  listTransactions: (t) => t.wire.call('ListTransactions', 0, {}),
} satisfies Record<string, (target: Target) => Promise<object>>;
