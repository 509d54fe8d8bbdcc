import type { ApiName, Requests } from '../../../src/connectors/kafka/wire/codec.ts';
import type { Sparse } from '../../../src/connectors/kafka/wire/schema.ts';
import { batchOf } from './kafka-server.ts';

type Need = 'read' | 'write' | 'describe';

interface Row<Name extends ApiName> {
  /** The right that the request needs on each kind of resource. `lists`: it leaves out what the client may not see. */
  readonly needs:
    | {
        readonly topic?: Need | 'lists';
        readonly group?: Need | 'lists';
        readonly transaction?: Need | 'lists';
      }
    | 'no login';
  /** Default: the highest that is served. */
  readonly version?: number;
  /** `name` is that of a topic with four partitions, of a group and of a transactional id. */
  request(name: string, topicId: string): Sparse<Requests[Name]>;
}

const at3 = [{ partitionIndex: 3 }];
const configsOf = (resourceName: string) => ({
  resources: [{ resourceType: 2, resourceName, configs: [{ name: 'segment.ms', value: '1' }] }],
});

/** A valid request of each kind, with its access rules. Requests about a partition use partition 3, which has a log of its own. */
export const ROWS: { readonly [Name in ApiName]?: Row<Name> } = {
  ApiVersions: { needs: 'no login', request: () => ({}) },
  SaslHandshake: { needs: 'no login', request: () => ({ mechanism: 'PLAIN' }) },
  SaslAuthenticate: { needs: 'no login', request: () => ({ authBytes: Buffer.from('\0a\0b') }) },
  Metadata: { needs: { topic: 'describe' }, request: (name) => ({ topics: [{ name }] }) },
  Produce: {
    needs: { topic: 'write' },
    request: (name) => ({
      acks: -1,
      topicData: [{ name, partitionData: [{ index: 3, records: batchOf(['a']) }] }],
    }),
  },
  Fetch: {
    needs: { topic: 'read' },
    request: (topic, topicId) => ({
      topics: [{ topic, topicId, partitions: [{ partition: 3, partitionMaxBytes: 1000 }] }],
    }),
  },
  ListOffsets: {
    needs: { topic: 'read' },
    request: (name) => ({ topics: [{ name, partitions: [{ partitionIndex: 3, timestamp: 1 }] }] }),
  },
  OffsetForLeaderEpoch: {
    needs: { topic: 'describe' },
    request: (topic) => ({ topics: [{ topic, partitions: [{ partition: 3 }] }] }),
  },
  CreateTopics: {
    needs: { topic: 'write' },
    request: (name) => ({ topics: [{ name: `${name}New`, numPartitions: 4, replicationFactor: 1 }] }),
  },
  DeleteTopics: {
    needs: { topic: 'write' },
    request: (name, topicId) => ({ topics: [{ topicId }], topicNames: [name] }),
  },
  CreatePartitions: {
    needs: { topic: 'write' },
    request: (name) => ({ topics: [{ name, count: 5, assignments: null }] }),
  },
  DeleteRecords: { needs: { topic: 'write' }, request: (name) => ({ topics: [{ name, partitions: at3 }] }) },
  DescribeCluster: { needs: {}, request: () => ({}) },
  DescribeTopicPartitions: { needs: { topic: 'describe' }, request: (name) => ({ topics: [{ name }] }) },
  DescribeConfigs: { needs: { topic: 'describe' }, request: configsOf },
  AlterConfigs: { needs: { topic: 'write' }, request: configsOf },
  IncrementalAlterConfigs: { needs: { topic: 'write' }, request: configsOf },
  DescribeLogDirs: { needs: { topic: 'lists' }, request: () => ({ topics: null }) },
  ListConfigResources: { needs: { topic: 'lists' }, request: () => ({}) },
  DescribeAcls: { needs: {}, request: (resourceNameFilter) => ({ resourceNameFilter }) },
  CreateAcls: { needs: {}, request: (resourceName) => ({ creations: [{ resourceName }] }) },
  DeleteAcls: { needs: {}, request: (resourceNameFilter) => ({ filters: [{ resourceNameFilter }] }) },
  DescribeClientQuotas: { needs: {}, request: (entityType) => ({ components: [{ entityType }] }) },
  AlterClientQuotas: {
    needs: {},
    request: (entityName) => ({ entries: [{ entity: [{ entityType: 'user', entityName }], ops: [{}] }] }),
  },
  DescribeUserScramCredentials: { needs: {}, request: (name) => ({ users: [{ name }] }) },
  AlterUserScramCredentials: { needs: {}, request: (name) => ({ deletions: [{ name }] }) },
  CreateDelegationToken: { needs: {}, request: () => ({}) },
  RenewDelegationToken: { needs: {}, request: () => ({}) },
  ExpireDelegationToken: { needs: {}, request: () => ({}) },
  DescribeDelegationToken: { needs: {}, request: () => ({}) },
  ListPartitionReassignments: { needs: {}, request: (name) => ({ topics: [{ name }] }) },
  AlterPartitionReassignments: {
    needs: { topic: 'describe' },
    request: (name) => ({ topics: [{ name, partitions: at3 }] }),
  },
  ElectLeaders: {
    needs: { topic: 'describe' },
    request: (topic) => ({ topicPartitions: [{ topic, partitions: [3] }] }),
  },
  AlterReplicaLogDirs: {
    needs: { topic: 'describe' },
    request: (name) => ({ dirs: [{ topics: [{ name, partitions: [3] }] }] }),
  },
  DescribeQuorum: { needs: {}, request: () => ({}) },
  AddRaftVoter: { needs: {}, request: (name) => ({ listeners: [{ name }] }) },
  RemoveRaftVoter: { needs: {}, request: () => ({}) },
  UnregisterBroker: { needs: {}, request: () => ({}) },
  UnregisterController: { needs: {}, request: () => ({}) },
  UpdateFeatures: { needs: {}, request: (feature) => ({ featureUpdates: [{ feature }] }) },
  ShareGroupHeartbeat: {
    needs: { group: 'read', topic: 'describe' },
    request: (name) => ({ groupId: name, memberId: 'm', memberEpoch: 1, subscribedTopicNames: [name] }),
  },
  ShareFetch: {
    needs: { group: 'read', topic: 'read' },
    request: (groupId, topicId) => ({ groupId, memberId: 'm', topics: [{ topicId, partitions: at3 }] }),
  },
  ShareAcknowledge: { needs: { group: 'read' }, request: (groupId) => ({ groupId, memberId: 'm' }) },
  ShareGroupDescribe: { needs: { group: 'describe' }, request: (name) => ({ groupIds: [name] }) },
  StreamsGroupDescribe: { needs: {}, request: (name) => ({ groupIds: [name] }) },
  DescribeShareGroupOffsets: {
    needs: { group: 'describe' },
    request: (groupId) => ({ groups: [{ groupId }] }),
  },
  AlterShareGroupOffsets: { needs: { group: 'read' }, request: (groupId) => ({ groupId }) },
  DeleteShareGroupOffsets: { needs: { group: 'read' }, request: (groupId) => ({ groupId }) },
  WriteTxnMarkers: {
    needs: {},
    request: (name) => ({ markers: [{ topics: [{ name, partitionIndexes: [3] }] }] }),
  },
  FindCoordinator: { needs: { group: 'describe' }, request: (key) => ({ key, coordinatorKeys: [key] }) },
  JoinGroup: {
    needs: { group: 'read' },
    request: (groupId) => ({
      groupId,
      sessionTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range' }],
    }),
  },
  SyncGroup: { needs: { group: 'read' }, request: (groupId) => ({ groupId, memberId: 'm' }) },
  Heartbeat: { needs: { group: 'read' }, request: (groupId) => ({ groupId, memberId: 'm' }) },
  LeaveGroup: { needs: { group: 'read' }, request: (groupId) => ({ groupId, members: [{ memberId: 'm' }] }) },
  OffsetCommit: {
    needs: { group: 'read', topic: 'read' },
    request: (name) => ({ groupId: name, topics: [{ name, partitions: at3 }] }),
  },
  OffsetFetch: {
    needs: { group: 'describe', topic: 'describe' },
    request: (name) => ({ groups: [{ groupId: name, topics: [{ name, partitionIndexes: [3] }] }] }),
  },
  OffsetDelete: {
    needs: { group: 'read', topic: 'read' },
    request: (name) => ({ groupId: name, topics: [{ name, partitions: at3 }] }),
  },
  DescribeGroups: { needs: { group: 'describe' }, request: (name) => ({ groups: [name] }) },
  ListGroups: { needs: { group: 'lists' }, request: () => ({}) },
  DeleteGroups: { needs: { group: 'read' }, request: (name) => ({ groupsNames: [name] }) },
  ConsumerGroupHeartbeat: {
    needs: { group: 'read' },
    request: (groupId) => ({ groupId, memberId: 'm', memberEpoch: 1 }),
  },
  ConsumerGroupDescribe: { needs: { group: 'describe' }, request: (name) => ({ groupIds: [name] }) },
  AddPartitionsToTxn: {
    needs: { transaction: 'write', topic: 'write' },
    request: (name) => ({ v3AndBelowTransactionalId: name, v3AndBelowTopics: [{ name, partitions: [3] }] }),
  },
  AddOffsetsToTxn: {
    needs: { transaction: 'write', group: 'read' },
    request: (name) => ({ transactionalId: name, groupId: name }),
  },
  TxnOffsetCommit: {
    needs: { transaction: 'write', group: 'read', topic: 'read' },
    request: (name) => ({ transactionalId: name, groupId: name, topics: [{ name, partitions: at3 }] }),
  },
  EndTxn: { needs: { transaction: 'write' }, request: (transactionalId) => ({ transactionalId }) },
  DescribeProducers: {
    needs: { topic: 'read' },
    request: (name) => ({ topics: [{ name, partitionIndexes: [3] }] }),
  },
  DescribeTransactions: {
    needs: { transaction: 'describe' },
    request: (name) => ({ transactionalIds: [name] }),
  },
  ListTransactions: { needs: { transaction: 'lists' }, request: () => ({}) },
  InitProducerId: {
    needs: { transaction: 'write' },
    request: (transactionalId) => ({ transactionalId, transactionTimeoutMs: 60_000 }),
  },
};
