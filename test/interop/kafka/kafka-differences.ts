/** A request that Polymq answers differently from Kafka 4.4: the probe, the label, and Polymq's answer. */
type Difference = readonly [probe: string, label: string, answer: string];

export const DIFFERENCES: readonly Difference[] = [
  // Kafka fails internally and never responds.
  [
    'produce',
    'Produce: null',
    '{responses=[{name=produce partitionResponses=[{INVALID_RECORD baseOffset=-1 logAppendTimeMs=-1}]}]}',
  ],
  [
    'settings',
    'AlterConfigs: resource twice',
    '{responses=[{INVALID_REQUEST resourceType=2 resourceName=settings}]}',
  ],

  // Kafka answers UNKNOWN_SERVER_ERROR, although the batch is the cause.
  [
    'produce',
    'Produce: not gzip',
    '{responses=[{name=produce partitionResponses=[{INVALID_RECORD baseOffset=-1 logAppendTimeMs=-1}]}]}',
  ],

  // For a duplicate, Kafka reports the batch's own timestamp as the time of appending, also with CreateTime.
  [
    'idempotence',
    'Produce: repeated',
    '{responses=[{name=idempotence partitionResponses=[{logAppendTimeMs=-1}]}]}',
  ],
  [
    'idempotence',
    'Produce: fifth last repeated',
    '{responses=[{name=idempotence partitionResponses=[{baseOffset=2 logAppendTimeMs=-1}]}]}',
  ],
  [
    'transaction',
    'Produce: repeated',
    '{responses=[{name=transaction partitionResponses=[{logAppendTimeMs=-1}]}]}',
  ],

  // The leader epoch is always 0 and is not checked, so a client that remembers one from another broker carries on.
  [
    'fetch',
    'Fetch: later leader epoch',
    '{responses=[{topic=fetch partitions=[{highWatermark=3 lastStableOffset=3 records=0+2,2+1}]}]}',
  ],
  [
    'offsets',
    'ListOffsets: later leader epoch',
    '{topics=[{name=offsets partitions=[{timestamp=-1 offset=4}]}]}',
  ],
  [
    'offsets',
    'OffsetForLeaderEpoch: partition 0, epoch -1',
    '{topics=[{topic=offsets partitions=[{endOffset=4}]}]}',
  ],
  [
    'offsets',
    'OffsetForLeaderEpoch: partition 0, epoch 1',
    '{topics=[{topic=offsets partitions=[{endOffset=4}]}]}',
  ],

  // Polymq serves these malformed requests as if they were well-formed.
  [
    'offsets',
    'ListOffsets: highest timestamp in version 6',
    '{topics=[{name=offsets partitions=[{timestamp=5000 offset=1}]}]}',
  ],
  [
    'offsets',
    'ListOffsets: partition twice',
    '{topics=[{name=offsets partitions=[{timestamp=1000} {timestamp=1000}]}]}',
  ],
  ['metadata', 'ApiVersions: invalid software name', '{}'],
  ['missing-group', 'SyncGroup: missing', '{UNKNOWN_MEMBER_ID}'],
  ['missing-group', 'SyncGroup: empty id', '{INVALID_GROUP_ID}'],
  ['one-member', 'SyncGroup: no protocol', '{protocolType=consumer protocolName=range assignment=61}'],
  ['consumer-member', 'OffsetCommit: member, version 8', '{topics=[{name=consumer-member partitions=[{}]}]}'],
  [
    'consumer-member',
    'OffsetCommit: earlier epoch, version 8',
    '{topics=[{name=consumer-member partitions=[{STALE_MEMBER_EPOCH}]}]}',
  ],
  [
    'consumer-member',
    'OffsetCommit: later epoch, version 8',
    '{topics=[{name=consumer-member partitions=[{STALE_MEMBER_EPOCH}]}]}',
  ],

  // The topic exists as soon as the request is answered, so the client need not ask again.
  [
    'metadata',
    'Metadata: automatic creation',
    '{brokers=[{nodeId=1}] controllerId=1 topics=[{name=automatic topicId=#3 partitions=[{leaderId=1 replicaNodes=[1] isrNodes=[1]}] topicAuthorizedOperations=-2147483648}] clusterAuthorizedOperations=-2147483648}',
  ],

  // Polymq lists no rights on a topic that does not exist.
  [
    'metadata',
    'DescribeTopicPartitions: missing',
    '{topics=[{UNKNOWN_TOPIC_OR_PARTITION name=missing topicAuthorizedOperations=-2147483648}]}',
  ],
  [
    'metadata',
    'DescribeTopicPartitions: a b',
    '{topics=[{INVALID_TOPIC_EXCEPTION name=a b topicAuthorizedOperations=-2147483648}]}',
  ],

  // Any replication factor is accepted, because the store decides about copies.
  [
    'topics',
    'CreateTopics: three replicas',
    '{topics=[{name=topics numPartitions=-1 replicationFactor=-1}]}',
  ],

  // GROUP_ID_NOT_FOUND would stop a consumer. This way it joins again after a broker has lost its store.
  ['refused-heartbeats', 'ConsumerGroupHeartbeat: missing group', '{UNKNOWN_MEMBER_ID}'],
  ['refused-heartbeats', 'ConsumerGroupHeartbeat: leaving a missing group', '{UNKNOWN_MEMBER_ID}'],

  // A group keeps counting its generations when it changes its protocol.
  [
    'consumer-member',
    'JoinGroup: classic member of the empty group',
    '{generationId=3 protocolName=range leader=#5 memberId=#5 members=[{memberId=#5 metadata=000000000000ffffffff}]}',
  ],

  // Polymq repeats the assignment for a member that has missed a response.
  [
    'consumer-handover',
    'ConsumerGroupHeartbeat: first has lost the response',
    '{memberId=#1 memberEpoch=#5 heartbeatIntervalMs=5000 assignment={topicPartitions=[{topicId=#3 partitions=[0]}]}}',
  ],
];
