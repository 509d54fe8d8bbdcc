import { clusterQuery } from '../../src/ops/api/admin.js';
import { readRequest } from '../../src/ops/api/backups.js';
import { listQuery } from '../../src/ops/api/connections.js';
import { BACKUP_IDLE_MS, BACKUP_READ_BYTES_MAX } from '../../src/ops/api/limits.js';
import { EVENT_COUNTS, MESSAGE_COUNTS, WARNINGS } from './channels.js';
import {
  anyObject,
  boolean,
  choice,
  fromShape,
  integer,
  list,
  map,
  named,
  number,
  object,
  query,
  text,
  time,
  type Topic,
} from './schema.js';

const READINESS = named(
  'Readiness',
  object({
    ready: boolean(),
    phase: text('`starting`, `serving`, `draining` or `stopped`.'),
    reasons: list(text(), 'Why the node is not ready.'),
    'addresses?': list(object({ name: text(), host: text(), port: integer() }), 'The bound listeners.'),
  }),
);
const READINESS_RESPONSES = { 200: ['Ready.', READINESS], 503: ['Not ready.', READINESS] } as const;

const OVERVIEW = object({
  version: text(),
  uptimeSeconds: integer(),
  queues: integer(),
  messages: object({ ...MESSAGE_COUNTS, bytes: integer() }),
  sinceStart: object(EVENT_COUNTS),
  logs: integer(),
  connections: map(integer(), 'Open connections of this node, by connector.'),
  memoryBytes: integer("This node's resident memory."),
  store: object({ usedBytes: integer(), freeBytes: integer() }),
  'refuses?': text('During a resource alarm: why sends are rejected.'),
});

const LAG = integer('Journal messages that the node has not read yet.');
const CLUSTER = object({
  node: text('The id of the node that answers.'),
  'leaseLeftMs?': integer('On the leader of partition 0: the rest of its lease.'),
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
    }),
  ),
  'partitions?': list(
    object({
      partition: integer(),
      channels: integer('Its queues and logs.'),
      'owner?': text("The leader's id. Absent while there is none."),
      'epoch?': integer(),
      'leaseAgeMs?': number(),
      'letters?': integer('Outbox messages that wait for other partitions.'),
      followers: list(object({ id: text(), lag: LAG })),
    }),
    'Absent in a cluster with one partition.',
  ),
  'channel?': object({ name: text(), partition: integer() }, 'The channel that was asked for.'),
});

export const BROKER: Topic = {
  name: 'Broker',
  description: 'Probes, metrics and totals.',
  operations: {
    'GET /health': {
      id: 'getHealth',
      summary: 'Check that the process runs',
      access: 'public',
      responses: { 200: ['It runs.', object({ status: choice(['healthy']), version: text() })] },
    },
    'GET /ready': {
      id: 'getReadiness',
      summary: 'Check that the node accepts messages',
      access: 'public',
      responses: READINESS_RESPONSES,
    },
    'GET /ready/consumers': {
      id: 'getConsumerReadiness',
      summary: 'Check that the node serves consumers',
      description: 'Use this for load balancers, because it stays ready during a resource alarm.',
      access: 'public',
      responses: READINESS_RESPONSES,
    },
    'GET /metrics': {
      id: 'getMetrics',
      summary: "Scrape this node's metrics",
      access: 'public',
      responses: { 200: ["Prometheus's text format.", text(), 'text/plain'] },
    },
    'GET /api/v1/openapi.json': {
      id: 'getOpenApiDocument',
      summary: 'Get this document',
      responses: { 200: ['An OpenAPI 3.1 document.', anyObject()] },
    },
    'GET /api/v1/overview': {
      id: 'getOverview',
      summary: 'Get the totals of all queues',
      responses: { 200: ['The totals.', named('Overview', OVERVIEW)] },
    },
    'GET /api/v1/cluster': {
      id: 'getCluster',
      summary: "List a cluster's nodes and partitions",
      description: 'A single node answers 404.',
      query: query(clusterQuery, { channel: 'Also find the partition of this queue or log.' }),
      responses: { 200: ['The cluster as this node sees it.', named('Cluster', CLUSTER)] },
      errors: [404],
    },
  },
};

const CONNECTION = object({
  id: text(),
  protocol: text('The listener, such as `amqp` or `native-grpc`.'),
  'node?': text('In a cluster: the node that serves it.'),
  peer: text("The client's address and port."),
  'user?': text(),
  'name?': text('The name that the client gave.'),
  connectedAt: time(),
  bytesIn: integer(),
  bytesOut: integer(),
  consumes: list(text(), 'The channels that it consumes.'),
});

export const CONNECTIONS: Topic = {
  name: 'Connections',
  description: 'The client connections of all protocols, on all nodes.',
  operations: {
    'GET /api/v1/connections': {
      id: 'listConnections',
      summary: 'List connections',
      access: 'administrator',
      query: query(listQuery, { search: 'Text in the peer, the user, the name or a consumed channel.' }),
      responses: {
        200: [
          'One page.',
          object({
            connections: list(named('Connection', CONNECTION)),
            total: integer(),
            unreachableNodes: integer('Nodes whose connections are missing.'),
            ...WARNINGS,
          }),
        ],
      },
    },
    'DELETE /api/v1/connections/{id}': {
      id: 'closeConnection',
      summary: 'Close a connection',
      access: 'administrator',
      responses: { 204: ['Closed.'] },
      errors: [404],
    },
  },
};

const BACKUP = object({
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

export const BACKUPS: Topic = {
  name: 'Backups',
  description:
    "Snapshots in the store's own format. Use `polymq backup`, which turns them into an export file.",
  operations: {
    'POST /api/v1/backups': {
      id: 'openBackup',
      summary: 'Take a snapshot of every partition',
      description: `The backup is closed when it is not used for ${BACKUP_IDLE_MS / 1000} seconds.`,
      access: 'administrator',
      responses: { 201: ['The open backup.', named('Backup', BACKUP)] },
    },
    'POST /api/v1/backups/{id}/read': {
      id: 'readBackup',
      summary: 'Read bytes of a snapshot',
      access: 'administrator',
      body: fromShape(readRequest, {
        of: 'The checkpoint, or the message bodies that it refers to.',
        ranges: `Pairs of start and length, for at most ${BACKUP_READ_BYTES_MAX} bytes in all.`,
      }),
      responses: {
        200: [
          'The bytes.',
          object({
            bytes: text('All ranges, joined, in base64.'),
            damaged: list(
              object({ start: integer(), reason: text() }),
              'Ranges that were replaced by zeros.',
            ),
          }),
        ],
      },
      errors: [404],
    },
    'PUT /api/v1/backups/{id}': {
      id: 'keepBackup',
      summary: 'Keep a backup from expiring',
      access: 'administrator',
      responses: { 204: ['It stays open.'] },
      errors: [404],
    },
    'DELETE /api/v1/backups/{id}': {
      id: 'closeBackup',
      summary: 'Close a backup',
      access: 'administrator',
      responses: { 204: ['It is closed.'] },
    },
  },
};
