import * as v from 'valibot';
import {
  boolean,
  choice,
  EVENT_COUNTS,
  integer,
  list,
  map,
  MESSAGE_COUNTS,
  number,
  object,
  text,
  time,
  WARNINGS,
} from './fields.ts';
import { Receiver } from './waiting.ts';
import { PAUSE_REASONS } from '../../../transport/net/connection-input.ts';

export const Error = object({
  error: text(
    'The kind of error, such as `not-found` or `invalid-argument`. It is `http` for a malformed request.',
  ),
  message: text('What failed and why, for people.'),
});

export const Readiness = object({
  ready: boolean(),
  phase: text('`starting`, `serving`, `draining` or `stopped`.'),
  reasons: list(text(), 'Why the node is not ready.'),
  addresses: v.optional(
    list(object({ name: text(), host: text(), port: integer() }), 'The bound listeners.'),
  ),
});

export const Overview = object({
  version: text(),
  uptimeSeconds: integer(),
  queues: integer(),
  messages: object({
    ...MESSAGE_COUNTS,
    blocked: v.optional(
      integer(
        "How many of `ready` wait behind a held message of their group, or for their session's receiver.",
      ),
    ),
    bytes: integer(),
  }),
  sinceStart: object(EVENT_COUNTS),
  logs: integer(),
  connections: map(integer(), 'Open connections of this node, by connector.'),
  memoryBytes: integer("This node's resident memory."),
  cluster: v.optional(
    object(
      { nodes: integer(), connections: integer(), memoryBytes: integer() },
      'In a cluster with several partitions: the open connections and the resident memory of all nodes that have answered, and their number.',
    ),
  ),
  store: object({ usedBytes: integer(), freeBytes: integer() }),
  refuses: v.optional(text('During a resource alarm: why sends are rejected.')),
  restartNeeded: v.optional(
    list(
      text(),
      'The changed settings of this node that take effect only after a restart. Absent if there are none.',
    ),
  ),
  strictPoints: v.optional(integer('With the test API: how many rules of strict mode clients have broken.')),
});

const HOLDING = {
  kind: choice(['connection', 'queue', 'resource']),
  name: text("A connection's id, a queue's channel, or a description."),
  peer: v.optional(text("A connection's client address.")),
  bytes: integer('A body that several holders share counts for each.'),
};

export const Memory = object({
  residentBytes: integer(),
  parts: list(
    object({
      part: choice(['stored', 'connections', 'requests']),
      usedBytes: integer(),
      limitBytes: v.optional(integer()),
    }),
  ),
  holders: list(object(HOLDING), 'The 20 largest, in order.'),
  actions: list(
    object({ ...HOLDING, action: choice(['paused', 'closed', 'refused']), at: time() }),
    'The last 50, newest first.',
  ),
});

const LAG = integer('Journal messages that the node has not read yet.');

const CLUSTER_HEALTH = object({
  canLoseHost: choice(['yes', 'no', 'unknown'], 'Whether any one node and its NATS server may fail now.'),
  reasons: list(
    object({
      answer: choice(['no', 'unknown']),
      code: text('A stable name, such as `server-missing`.'),
      message: text(),
    }),
    'Empty if the answer is yes.',
  ),
  servers: list(
    object({
      name: text(),
      state: choice(['current', 'lagging', 'missing', 'unknown']),
      replicas: integer("Its replicas of this cluster's streams."),
      replicasBehind: integer('Those that lag or do not answer.'),
      syncsAlways: v.optional(boolean('Whether it uses `sync_interval: always`.')),
      usedBytes: v.optional(integer()),
      limitBytes: v.optional(integer('Its `max_file_store`.')),
    }),
    'The NATS servers. A field is absent if its value is unknown.',
  ),
  freeBytes: v.optional(integer('What can still be stored in NATS. Absent if unknown.')),
  ageMs: v.optional(integer('The age of the reading of NATS. Absent if there is no recent one.')),
});

export const Cluster = object({
  id: v.optional(text("The cluster's identity. Absent until it has one.")),
  node: text('The id of the node that answers.'),
  leaseLeftMs: v.optional(integer('On the leader of partition 0: the rest of its lease.')),
  members: list(
    object({
      id: text(),
      host: text(),
      role: choice(
        ['owner', 'standby', 'loading', 'gateway', 'draining', 'unknown'],
        '`owner` leads partition 0.',
      ),
      epoch: integer(),
      lag: LAG,
      clockOffsetMs: v.optional(integer("Its clock minus the other nodes'. Absent if unknown.")),
      restartNeeded: v.optional(
        list(
          text(),
          'The first ten of its changed settings that take effect only after a restart. Absent if there are none.',
        ),
      ),
      forwardedConnections: v.optional(
        integer(
          "Its open AMQP and STOMP connections that the controller's leader serves. Absent if there are none.",
        ),
      ),
    }),
  ),
  partitions: v.optional(
    list(
      object({
        partition: integer(),
        channels: integer('Its queues and logs.'),
        owner: v.optional(text("The leader's id. Absent while there is none.")),
        epoch: v.optional(integer()),
        leaseAgeMs: v.optional(number()),
        letters: v.optional(integer('Outbox messages that wait for other partitions.')),
        followers: list(object({ id: text(), lag: LAG })),
      }),
      'Absent in a cluster with one partition.',
    ),
  ),
  health: CLUSTER_HEALTH,
  withoutWork: v.optional(
    object(
      {
        nodes: list(text(), 'Their ids.'),
        partitionsAdvised: integer('The value for `NATS_PARTITIONS` with which they get new queues.'),
      },
      'The members that can lead no queues, because the cluster has too few partitions. Absent if there are none.',
    ),
  ),
  skippedDeclarations: v.optional(
    object(
      {
        node: text("The id of the controller's leader, whose configuration has them."),
        count: integer(),
        declarations: list(
          object({ place: text('Where it is in the configuration.'), reason: text() }),
          'The leader lists up to 100, and other nodes only the first few. Empty unless the client is an administrator.',
        ),
      },
      'Present while the cluster serves without declarations that cannot be applied. It does not affect `health`.',
    ),
  ),
  channel: v.optional(object({ name: text(), partition: integer() }, 'The channel that was asked for.')),
});

export const Health = object({ status: choice(['healthy']), version: text() });

export const Connection = object({
  id: text(),
  protocol: text('The listener, such as `amqp` or `native-grpc`.'),
  node: v.optional(text('In a cluster: the node that serves it.')),
  peer: text("The client's address and port."),
  user: v.optional(text()),
  name: v.optional(text('The name that the client gave.')),
  library: v.optional(
    text('The client library. An HTTP or gRPC connection has it once it has asked for messages.'),
  ),
  connectedAt: time(),
  bytesIn: integer(),
  bytesOut: integer(),
  pauseReasons: v.optional(
    list(
      choice(PAUSE_REASONS),
      'Why the broker is not reading it, the most serious first. Absent while it is being read.',
    ),
  ),
  consumes: list(text(), 'The channels that it consumes or has polled.'),
  receivers: v.optional(list(Receiver, 'Its consumers and polls on queues. Absent if there are none.')),
});

export const ConnectionList = object({
  connections: list(Connection),
  total: integer(),
  unreachableNodes: integer('Nodes whose connections are missing.'),
  ...WARNINGS,
});

export const Backup = object({
  id: text(),
  isCluster: boolean(),
  partitions: list(
    object({
      partition: integer(),
      node: text('The node that holds the snapshot.'),
      position: integer('The journal position of the snapshot.'),
      extentBytes: integer(),
      stateBytes: integer("The size of the partition's checkpoint."),
      tail: text('Journal records to replay after the checkpoint, in base64.'),
    }),
  ),
});

export const BackupBytes = object({
  bytes: text('All ranges, joined, in base64.'),
  damaged: list(object({ start: integer(), reason: text() }), 'Ranges that were replaced by zeros.'),
});
