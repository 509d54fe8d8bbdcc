import { HANDLERS } from '../../../src/connectors/kafka/requests/index.ts';
import { KAFKA_RIGHTS } from '../../../src/connectors/kafka/session/declarations.ts';
import { buildBatch } from '../../../src/connectors/kafka/wire/batch/build.ts';
import type { ApiName, Requests } from '../../../src/connectors/kafka/wire/codec.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/gen/error-codes.ts';
import type { Sparse } from '../../../src/connectors/kafka/wire/schema.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import {
  audited,
  failing,
  filtered,
  format,
  guarded,
  keep,
  open,
  step,
  witnessed,
  type Protocol,
  type Step,
} from '../sample.ts';
import { SECRET, type Caller } from '../scene.ts';
import { scramCredential } from '../../support/protocol-helpers/kafka-logins.ts';

async function logIn(caller: Caller): Promise<KafkaWireClient> {
  const client = await KafkaWireClient.connect(caller.port('kafka'));
  caller.track(() => client.close(), client.socket);
  await client.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
  await client.call('SaslAuthenticate', 2, {
    authBytes: Buffer.from(`\0${caller.user}\0${caller.password}`),
  });
  return client;
}

/** Single requests, because a real client stops when its metadata is refused. The default is the newest version. */
export function kafka<Name extends ApiName>(
  name: Name,
  body: Sparse<Requests[Name]>,
  version = HANDLERS[name]!.versions[1],
): Step {
  return step(name, body, async (caller, input) => {
    const client = await caller.reuse('kafka', () => logIn(caller));
    // Each attempt needs a new session, because one that is refused for its topic uses up the epoch.
    if (name === 'ShareAcknowledge')
      await client.call('ShareFetch', 2, { ...input, shareSessionEpoch: 0, topics: [] });
    const answer = await client.call(name, version, input);
    const codes = [...format(answer).matchAll(/errorCode":(-?[1-9]\d*)/gi)].map(([, code]) => Number(code));
    const errors = Object.entries(ErrorCode).filter(([, code]) => codes.includes(code));
    if (codes.length > 0) throw new Error(`${errors.join(' ')} ${format(answer)}`);
    return answer;
  });
}

const TOPIC = 'kafka.$a';
const GROUP = 'kafka.~group.$b';
const TRANSACTION = 'kafka.~transaction.$c';
const topic = keep(
  { topicId: 'topics.0.topicId' },
  kafka('CreateTopics', { topics: [{ name: '$a', numPartitions: 1, replicationFactor: -1 }] }),
);
const produce = kafka('Produce', {
  acks: -1,
  topicData: [
    { name: '$a', partitionData: [{ index: 0, records: buildBatch([{ value: Buffer.from(SECRET) }]) }] },
  ],
});
export const withRecord = [topic, produce];
/** Requests ignore the fields that they do not have. */
const partitions = [
  {
    partition: 0,
    partitionIndex: 0,
    partitionMaxBytes: 10_000,
    offset: 1,
    committedOffset: 1,
    committedMetadata: '$secret',
    timestamp: -1,
    replicas: null,
  },
];
const topics = [{ name: '$a', topic: '$a', partitions, partitionIndexes: [0], count: 2, assignments: null }];
const numbered = [{ name: '$a', topic: '$a', partitions: [0] }];
const resources = [
  {
    resourceType: 2,
    resourceName: '$a',
    configurationKeys: null,
    configs: [{ name: 'retention.ms', value: '9000000' }],
  },
];
const groupId = '$b';
const commit = kafka('OffsetCommit', { groupId, topics });
export const committed = [...withRecord, commit];
const join = keep(
  { member: 'memberId' },
  kafka(
    'JoinGroup',
    {
      groupId,
      sessionTimeoutMs: 300_000,
      rebalanceTimeoutMs: 1000,
      protocolType: 'test',
      protocols: [{ name: 'p', metadata: Buffer.from(SECRET) }],
    },
    3,
  ),
);
const member = { groupId, memberId: '$member', generationId: 1, members: [{ memberId: '$member' }] };
const joined = [join, kafka('SyncGroup', member, 3)];
const describeGroup = kafka('DescribeGroups', { groups: [groupId] });
const beat = kafka('ConsumerGroupHeartbeat', {
  groupId,
  memberId: 'm',
  rebalanceTimeoutMs: 1000,
  subscribedTopicNames: ['$a'],
  topicPartitions: [],
});
const sharer = { groupId, memberId: 'm' };
const shareTopics = [
  { topicName: '$a', topicId: '$topicId', partitions: [{ partitionIndex: 0, startOffset: 0 }] },
];
const shareBeat = kafka('ShareGroupHeartbeat', { ...sharer, subscribedTopicNames: ['$a'] });
const shareFetch = kafka('ShareFetch', { ...sharer, maxRecords: 1, topics: shareTopics });
const rewind = kafka('AlterShareGroupOffsets', { groupId, topics: shareTopics });
const shared = [...withRecord, rewind];
const accept = kafka('ShareAcknowledge', {
  ...sharer,
  shareSessionEpoch: 1,
  topics: [{ topicId: '$topicId', partitions: [{ acknowledgementBatches: [{ acknowledgeTypes: [1] }] }] }],
});
const groupResources = [
  {
    resourceType: 32,
    resourceName: groupId,
    configurationKeys: null,
    configs: [{ name: 'errors.deadletterqueue.topic.name', value: '$a' }],
  },
];
const configureGroup = kafka('IncrementalAlterConfigs', { resources: groupResources });

const init = keep(
  { producer: 'producerId' },
  kafka('InitProducerId', { transactionalId: '$c', transactionTimeoutMs: 600_000 }),
);
const producer = {
  transactionalId: '$c',
  producerId: '$producer' as unknown as number,
  producerEpoch: 0,
  groupId,
  topics,
};
const addPartitions = kafka('AddPartitionsToTxn', {
  v3AndBelowTransactionalId: '$c',
  v3AndBelowProducerId: producer.producerId,
  v3AndBelowTopics: numbered,
});
const addOffsets = kafka('AddOffsetsToTxn', producer);
const describeTransaction = kafka('DescribeTransactions', { transactionalIds: ['$c'] });

/** Features that Polymq does not have. Every client gets the same error or an empty answer. */
const acl = {
  resourceType: 2,
  resourceName: '$d',
  principal: 'User:$d',
  host: '*',
  operation: 3,
  permissionType: 2,
};
const aclFilter = {
  ...acl,
  resourceTypeFilter: 2,
  resourceNameFilter: '$d',
  principalFilter: null,
  hostFilter: null,
};
const createAcl = kafka('CreateAcls', { creations: [acl] });
const quota = {
  entity: [{ entityType: 'client-id', entityName: '$d' }],
  ops: [{ key: 'consumer_byte_rate', value: 1 }],
};

const ABSENT = [
  'CreateDelegationToken',
  'RenewDelegationToken',
  'ExpireDelegationToken',
  'DescribeDelegationToken',
  'DescribeQuorum',
  'AddRaftVoter',
  'RemoveRaftVoter',
  'UnregisterBroker',
  'UnregisterController',
  'UpdateFeatures',
  'WriteTxnMarkers',
  'StreamsGroupDescribe',
  'ListPartitionReassignments',
] as const;

export const KAFKA: Protocol = {
  name: 'Kafka',
  operations: KAFKA_RIGHTS,
  refusal: /(TOPIC|GROUP|CLUSTER|TRANSACTIONAL_ID)_AUTHORIZATION_FAILED/,
  samples: [
    ...(['SaslHandshake', 'SaslAuthenticate'] as const).map((name) =>
      open(step(name, '', (caller) => logIn(caller).then(() => undefined))),
    ),
    open(kafka('ApiVersions', {}, 2)),
    open(kafka('DescribeCluster', {})),
    ...ABSENT.map((name) =>
      open(
        failing(/DISABLED|UNSUPPORTED|INVALID_UPDATE|NOT_ALLOWED|GROUP_ID_NOT_FOUND/, kafka(name, {})),
        ...committed,
      ),
    ),
    ...[
      createAcl,
      kafka('DeleteAcls', { filters: [aclFilter] }),
      kafka('AlterClientQuotas', { entries: [quota] }),
      kafka('AlterUserScramCredentials', { upsertions: [scramCredential('$d', 'password')] }),
    ].map((request) => audited(guarded('all polymq.admin', request, createAcl))),
    guarded('manage kafka.~cluster', kafka('DescribeAcls', aclFilter), createAcl),
    guarded('manage kafka.~cluster', kafka('DescribeClientQuotas', {})),
    guarded('manage kafka.~cluster', kafka('DescribeUserScramCredentials', { users: null })),

    guarded(`manage ${TOPIC}`, topic),
    ...[
      kafka('DeleteTopics', { topics }),
      kafka('DeleteTopics', { topics: [{ name: null, topicId: '$topicId' }] }),
      kafka('CreatePartitions', { topics }),
      kafka('DeleteRecords', { topics }),
      kafka('AlterConfigs', { resources }),
      kafka('IncrementalAlterConfigs', { resources }),
    ].map((request) => audited(guarded(`manage ${TOPIC}`, request, ...withRecord))),
    ...[
      kafka('Metadata', { topics }),
      kafka('DescribeTopicPartitions', { topics }),
      kafka('DescribeConfigs', { resources }),
      kafka('ListOffsets', { topics }),
      kafka('OffsetForLeaderEpoch', { topics }),
      kafka('AlterReplicaLogDirs', { dirs: [{ path: '/polymq', topics: numbered }] }),
      failing(/NO_REASSIGNMENT/, kafka('AlterPartitionReassignments', { topics })),
      failing(/NOT_NEEDED/, kafka('ElectLeaders', { topicPartitions: numbered })),
    ].map((request) => guarded(`any ${TOPIC}`, request, ...withRecord)),
    ...[
      kafka('Metadata', { topics: null }),
      kafka('DescribeTopicPartitions', {}),
      kafka('DescribeLogDirs', { topics: null }),
      kafka('ListConfigResources', { resourceTypes: [2] }),
    ].map((request) => filtered(`any ${TOPIC}`, request, topic)),
    guarded(`write ${TOPIC}`, produce, topic),
    ...[
      kafka('Fetch', { topics }, 12),
      kafka('Fetch', { topics: [{ topicId: '$topicId', partitions }] }),
      kafka('DescribeProducers', { topics }),
      kafka('ListOffsets', { topics: [{ name: '$a', partitions: [{ timestamp: 1 }] }] }),
    ].map((request) => guarded(`read ${TOPIC}`, request, ...withRecord)),

    guarded(`any ${GROUP}`, kafka('FindCoordinator', { coordinatorKeys: [groupId] })),
    ...witnessed(
      describeGroup,
      guarded(`read ${GROUP}`, join),
      guarded(`read ${GROUP}`, kafka('SyncGroup', member, 3), join),
      guarded(`read ${GROUP}`, kafka('Heartbeat', member), ...joined),
      guarded(`read ${GROUP}`, kafka('LeaveGroup', member), ...joined),
    ),
    guarded(`any ${GROUP}`, describeGroup, ...joined),
    guarded(`read ${GROUP}, any ${TOPIC}`, beat, topic),
    guarded(
      `any ${GROUP}, any ${TOPIC}`,
      kafka('ConsumerGroupDescribe', { groupIds: [groupId] }),
      topic,
      beat,
    ),
    filtered(`any ${GROUP}`, kafka('ListGroups', {}), ...committed),
    guarded(`read ${GROUP}, read ${TOPIC}`, commit, ...withRecord),
    guarded(
      `any ${GROUP}, any ${TOPIC}`,
      kafka('OffsetFetch', { groups: [{ groupId, topics }] }),
      ...committed,
    ),
    audited(
      guarded(`read ${GROUP}, read ${TOPIC}`, kafka('OffsetDelete', { groupId, topics }), ...committed),
    ),
    audited(guarded(`read ${GROUP}`, kafka('DeleteGroups', { groupsNames: [groupId] }), ...committed)),

    guarded(`read ${GROUP}, any ${TOPIC}`, shareBeat, topic),
    guarded(
      `any ${GROUP}, any ${TOPIC}`,
      kafka('ShareGroupDescribe', { groupIds: [groupId] }),
      topic,
      shareBeat,
    ),
    guarded(`read ${GROUP}, read ${TOPIC}`, shareFetch, ...shared),
    guarded(`read ${GROUP}, read ${TOPIC}`, accept, ...shared, shareFetch),
    guarded(
      `any ${GROUP}, any ${TOPIC}`,
      kafka('DescribeShareGroupOffsets', {
        groups: [{ groupId, topics: [{ topicName: '$a', partitions: [0] }] }],
      }),
      ...shared,
    ),
    audited(guarded(`read ${GROUP}, read ${TOPIC}`, rewind, ...withRecord)),
    audited(
      guarded(
        `read ${GROUP}, read ${TOPIC}`,
        kafka('DeleteShareGroupOffsets', { groupId, topics: shareTopics }),
        ...shared,
      ),
    ),
    audited(guarded(`manage ${GROUP}, write ${TOPIC}`, configureGroup)),
    guarded(`any ${GROUP}`, kafka('DescribeConfigs', { resources: groupResources }), configureGroup),
    filtered(`any ${GROUP}`, kafka('ListConfigResources', { resourceTypes: [32] }), configureGroup),

    ...witnessed(
      describeTransaction,
      guarded(`write ${TRANSACTION}`, init, init),
      guarded(`write ${TRANSACTION}, write ${TOPIC}`, addPartitions, topic, init),
      guarded(`write ${TRANSACTION}, read ${GROUP}`, addOffsets, init),
      guarded(
        `write ${TRANSACTION}, read ${GROUP}, read ${TOPIC}`,
        kafka('TxnOffsetCommit', producer),
        topic,
        init,
        addOffsets,
      ),
      guarded(`write ${TRANSACTION}`, kafka('EndTxn', producer), topic, init, addPartitions),
    ),
    guarded(`any ${TRANSACTION}`, describeTransaction, init),
    filtered(`any ${TRANSACTION}`, kafka('ListTransactions', {}), init),
  ],
};
