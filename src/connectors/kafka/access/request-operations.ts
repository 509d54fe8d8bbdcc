import type { ApiName } from '../wire/schema.ts';
import type { Operation } from './config.ts';

/** The operation that a request performs on each type of resource, as Kafka's ACLs see it. It reaches no resource of another type. */
export interface RequestOperations {
  readonly topic?: Operation;
  readonly group?: Operation;
  readonly transaction?: Operation;
  readonly cluster?: Operation;
  /** Whoever is allowed this on the cluster needs no ACL for the single resources. */
  readonly orCluster?: Operation;
}

const NONE: RequestOperations = {};
const CONSUME: RequestOperations = { group: 'Read', topic: 'Read' };
const SUBSCRIBE: RequestOperations = { group: 'Read', topic: 'Describe' };
const DESCRIBE_GROUP: RequestOperations = { group: 'Describe', topic: 'Describe' };
const DELETE_OFFSETS: RequestOperations = { group: 'Delete', topic: 'Read' };
const ALTER_CONFIGS: RequestOperations = { topic: 'AlterConfigs', group: 'AlterConfigs' };
const MOVE_REPLICAS: RequestOperations = { topic: 'Describe', orCluster: 'Alter' };

export const REQUEST_OPERATIONS: Readonly<Record<ApiName, RequestOperations>> = {
  ApiVersions: NONE,
  SaslHandshake: NONE,
  SaslAuthenticate: NONE,
  DescribeCluster: NONE,
  ListPartitionReassignments: NONE,

  // Users, ACLs and quotas
  DescribeAcls: { cluster: 'Describe' },
  CreateAcls: { cluster: 'Alter' },
  DeleteAcls: { cluster: 'Alter' },
  DescribeUserScramCredentials: { cluster: 'Describe' },
  AlterUserScramCredentials: { cluster: 'Alter' },
  DescribeClientQuotas: { cluster: 'DescribeConfigs' },
  AlterClientQuotas: { cluster: 'AlterConfigs' },

  // Topics
  Metadata: { topic: 'Describe' },
  Produce: { topic: 'Write', transaction: 'Write' },
  Fetch: { topic: 'Read' },
  DescribeProducers: { topic: 'Read' },
  ListOffsets: { topic: 'Describe' },
  OffsetForLeaderEpoch: { topic: 'Describe', orCluster: 'ClusterAction' },
  DescribeTopicPartitions: { topic: 'Describe' },
  DescribeLogDirs: { topic: 'Describe', orCluster: 'Describe' },
  ListConfigResources: { ...DESCRIBE_GROUP, orCluster: 'DescribeConfigs' },
  DescribeConfigs: { topic: 'DescribeConfigs', group: 'DescribeConfigs' },
  AlterConfigs: ALTER_CONFIGS,
  IncrementalAlterConfigs: ALTER_CONFIGS,
  AlterPartitionReassignments: MOVE_REPLICAS,
  ElectLeaders: MOVE_REPLICAS,
  AlterReplicaLogDirs: MOVE_REPLICAS,
  CreateTopics: { topic: 'Create', orCluster: 'Create' },
  DeleteTopics: { topic: 'Delete', orCluster: 'Delete' },
  CreatePartitions: { topic: 'Alter' },
  DeleteRecords: { topic: 'Delete' },

  // Groups
  FindCoordinator: { group: 'Describe', transaction: 'Describe' },
  ListGroups: { group: 'Describe', orCluster: 'Describe' },
  JoinGroup: { group: 'Read' },
  SyncGroup: { group: 'Read' },
  Heartbeat: { group: 'Read' },
  LeaveGroup: { group: 'Read' },
  ConsumerGroupHeartbeat: SUBSCRIBE,
  ConsumerGroupDescribe: DESCRIBE_GROUP,
  DescribeGroups: DESCRIBE_GROUP,
  OffsetFetch: DESCRIBE_GROUP,
  OffsetCommit: CONSUME,
  OffsetDelete: DELETE_OFFSETS,
  DeleteGroups: { group: 'Delete' },
  ShareGroupHeartbeat: SUBSCRIBE,
  ShareFetch: CONSUME,
  ShareAcknowledge: CONSUME,
  ShareGroupDescribe: DESCRIBE_GROUP,
  DescribeShareGroupOffsets: DESCRIBE_GROUP,
  AlterShareGroupOffsets: CONSUME,
  DeleteShareGroupOffsets: DELETE_OFFSETS,

  // Transactions
  InitProducerId: { transaction: 'Write' },
  EndTxn: { transaction: 'Write' },
  AddPartitionsToTxn: { transaction: 'Write', topic: 'Write' },
  AddOffsetsToTxn: { transaction: 'Write', group: 'Read' },
  TxnOffsetCommit: { transaction: 'Write', ...CONSUME },
  DescribeTransactions: { transaction: 'Describe', topic: 'Describe' },
  ListTransactions: { transaction: 'Describe' },

  // Features that Polymq does not have
  CreateDelegationToken: NONE,
  RenewDelegationToken: NONE,
  ExpireDelegationToken: NONE,
  DescribeDelegationToken: NONE,
  DescribeQuorum: NONE,
  AddRaftVoter: NONE,
  RemoveRaftVoter: NONE,
  UnregisterBroker: NONE,
  UnregisterController: NONE,
  UpdateFeatures: NONE,
  WriteTxnMarkers: NONE,
  StreamsGroupDescribe: NONE,
};
