/** What each request needs. Kafka answers item by item, so the dispatcher gives a handler its request's checks in `Call.rights`. */
import {
  FILTERED,
  ITEM_BY_ITEM,
  need,
  nothing,
  type Needs,
  type Right,
} from '../../kit/access/declarations.ts';
import { administrator } from '../../kit/access/administrator.ts';
import { cut } from '../../kit/refusals/excerpt.ts';
import { channelOf } from '../topics/names.ts';
import type { ApiName } from '../wire/schema.ts';
import { CLUSTER_CHANNEL, groupChannelOf, transactionChannelOf, type RequestRights } from './rights.ts';

/** No resource has a longer name, and the rules keep the names that they have been asked about. */
const NAME_CHARS_MAX = 4096;

/** To the access rules, topics, groups and transactional ids are all logs. */
function named(ruleNameOf: (name: string) => string): (right: Right) => Needs<string> {
  return (right) => (name) => {
    const channel = ruleNameOf(name);
    return [need(right, 'log', channel.length > NAME_CHARS_MAX ? cut(channel, NAME_CHARS_MAX) : channel)];
  };
}

const topic = named(channelOf);
const group = named(groupChannelOf);
const transaction = named(transactionChannelOf);
const cluster: Needs<string> = () => [need('manage', 'log', CLUSTER_CHANNEL)];

function each(items: RequestRights['each'], audit: RequestRights['audit'] = 'none'): RequestRights {
  return { needs: ITEM_BY_ITEM, each: items, audit };
}

function open(reason: string): RequestRights {
  return { needs: nothing(reason), each: {}, audit: 'none' };
}

const LIST: RequestRights = { needs: FILTERED, each: {}, audit: 'none' };
const REFUSED = open('It is refused to everyone');
const ADMINISTER = each({ cluster: administrator }, 'effects');
const DESCRIBE_TOPIC = each({ topic: topic('any') });
const MANAGE_TOPIC = each({ topic: topic('manage') }, 'effects');
const ALTER_CONFIGS = each(
  { topic: topic('manage'), group: group('manage'), deadLetterTopic: topic('write') },
  'effects',
);

export const KAFKA_RIGHTS: Readonly<Record<ApiName, RequestRights>> = {
  ApiVersions: open('It comes before the login'),
  SaslHandshake: open('It comes before the login'),
  SaslAuthenticate: open('It comes before the login'),
  DescribeCluster: open('It names no resource'),
  ListPartitionReassignments: open('It names no resource'),
  DescribeLogDirs: LIST,
  ListConfigResources: LIST,
  ListGroups: LIST,
  ListTransactions: LIST,

  // Users, ACLs and quotas
  CreateAcls: ADMINISTER,
  DeleteAcls: ADMINISTER,
  AlterClientQuotas: ADMINISTER,
  AlterUserScramCredentials: ADMINISTER,
  DescribeAcls: each({ cluster }),
  DescribeClientQuotas: each({ cluster }),
  DescribeUserScramCredentials: each({ cluster }),

  // Topics
  Metadata: each({ topic: topic('any'), newTopic: topic('write') }, 'effects'),
  Produce: each({ topic: topic('write'), transaction: transaction('write') }),
  Fetch: each({ topic: topic('read') }),
  DescribeProducers: each({ topic: topic('read') }),
  ListOffsets: each({ topic: topic('any'), records: topic('read') }),
  OffsetForLeaderEpoch: DESCRIBE_TOPIC,
  DescribeTopicPartitions: DESCRIBE_TOPIC,
  DescribeConfigs: each({ topic: topic('any'), group: group('any') }),
  AlterPartitionReassignments: DESCRIBE_TOPIC,
  ElectLeaders: DESCRIBE_TOPIC,
  AlterReplicaLogDirs: DESCRIBE_TOPIC,
  CreateTopics: MANAGE_TOPIC,
  DeleteTopics: MANAGE_TOPIC,
  CreatePartitions: MANAGE_TOPIC,
  DeleteRecords: MANAGE_TOPIC,
  AlterConfigs: ALTER_CONFIGS,
  IncrementalAlterConfigs: ALTER_CONFIGS,

  // Groups
  FindCoordinator: each({ group: group('any'), transaction: transaction('any') }),
  JoinGroup: each({ group: group('read') }),
  SyncGroup: each({ group: group('read') }),
  Heartbeat: each({ group: group('read') }),
  LeaveGroup: each({ group: group('read') }),
  ConsumerGroupHeartbeat: each({ group: group('read'), topic: topic('any') }),
  ConsumerGroupDescribe: each({ group: group('any'), topic: topic('any') }),
  DescribeGroups: each({ group: group('any') }),
  OffsetFetch: each({ group: group('any'), topic: topic('any') }),
  OffsetCommit: each({ group: group('read'), topic: topic('read') }, 'effects'),
  OffsetDelete: each({ group: group('read'), topic: topic('read') }, 'effects'),
  DeleteGroups: each({ group: group('read') }, 'effects'),

  // Share groups
  ShareGroupHeartbeat: each({ group: group('read'), topic: topic('any') }),
  ShareGroupDescribe: each({ group: group('any'), topic: topic('any') }),
  ShareFetch: each({ group: group('read'), topic: topic('read') }),
  ShareAcknowledge: each({ group: group('read'), topic: topic('read') }),
  DescribeShareGroupOffsets: each({ group: group('any'), topic: topic('any') }),
  AlterShareGroupOffsets: each({ group: group('read'), topic: topic('read') }, 'effects'),
  DeleteShareGroupOffsets: each({ group: group('read'), topic: topic('read') }, 'effects'),

  // Transactions
  InitProducerId: each({ transaction: transaction('write') }),
  EndTxn: each({ transaction: transaction('write') }),
  AddPartitionsToTxn: each({ transaction: transaction('write'), topic: topic('write') }),
  AddOffsetsToTxn: each({ transaction: transaction('write'), group: group('read') }),
  TxnOffsetCommit: each({ transaction: transaction('write'), group: group('read'), topic: topic('read') }),
  DescribeTransactions: each({ transaction: transaction('any') }),

  // Features that Polymq does not have
  CreateDelegationToken: REFUSED,
  RenewDelegationToken: REFUSED,
  ExpireDelegationToken: REFUSED,
  DescribeDelegationToken: REFUSED,
  DescribeQuorum: REFUSED,
  AddRaftVoter: REFUSED,
  RemoveRaftVoter: REFUSED,
  UnregisterBroker: REFUSED,
  UnregisterController: REFUSED,
  UpdateFeatures: REFUSED,
  WriteTxnMarkers: REFUSED,
  StreamsGroupDescribe: REFUSED,
};
