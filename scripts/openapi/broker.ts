import { clusterQuery } from '../../src/ops/api/admin.ts';
import { readRequest } from '../../src/ops/api/broker/backups.ts';
import { listQuery } from '../../src/ops/api/broker/connections.ts';
import { BACKUP_IDLE_MS, BACKUP_READ_BYTES_MAX } from '../../src/ops/api/requests/limits.ts';
import { fromShape, query, type Topic } from './schema.ts';

const READINESS_RESPONSES = { 200: ['Ready.', 'Readiness'], 503: ['Not ready.', 'Readiness'] } as const;

export const BROKER: Topic = {
  name: 'Broker',
  description: 'Probes, metrics and totals.',
  operations: {
    'GET /health': {
      id: 'getHealth',
      summary: 'Check that the process runs',
      access: 'public',
      responses: { 200: ['It runs.', 'Health'] },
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
      description:
        'It needs the right to read `polymq.metrics`. With `AUTHENTICATION_METRICS=false`, it needs no login.',
      responses: { 200: ["Prometheus's text format.", { type: 'string' }, 'text/plain'] },
    },
    'GET /api/v1/openapi.json': {
      id: 'getOpenApiDocument',
      summary: 'Get this document',
      responses: { 200: ['An OpenAPI 3.1 document.', { type: 'object' }] },
    },
    'GET /api/v1/overview': {
      id: 'getOverview',
      summary: 'Get the totals of all queues',
      responses: { 200: ['The totals.', 'Overview'] },
    },
    'GET /api/v1/memory': {
      id: 'getMemory',
      summary: "Get this node's memory account, with its largest holders and recent actions",
      responses: { 200: ['The account. Only administrators may read it.', 'Memory'] },
    },
    'GET /api/v1/strict': {
      id: 'getStrictReport',
      summary: 'List what strict mode would have refused on this node',
      responses: { 200: ['The rules and resources. Only administrators may read them.', 'StrictReport'] },
    },
    'GET /api/v1/protocols': {
      id: 'listProtocols',
      summary: 'Describe the protocols, their kinds of resources and their listeners',
      responses: {
        200: ['What the console is built from.', 'Protocols'],
      },
    },
    'GET /api/v1/cluster': {
      id: 'getCluster',
      summary: "List a cluster's nodes and partitions",
      description: 'A single node answers 404.',
      query: query(clusterQuery, { channel: 'Also find the partition of this queue or log.' }),
      responses: { 200: ['The cluster as this node sees it.', 'Cluster'] },
      errors: [404],
    },
  },
};

export const CONNECTIONS: Topic = {
  name: 'Connections',
  description: 'The client connections of all protocols, on all nodes.',
  operations: {
    'GET /api/v1/connections': {
      id: 'listConnections',
      summary: 'List connections',
      access: 'administrator',
      query: query(listQuery, {
        id: 'Only this connection. The list is empty if it has closed.',
        search: 'Text in the peer, the user, the name, the library or a consumed channel.',
      }),
      responses: {
        200: ['One page.', 'ConnectionList'],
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
      responses: { 201: ['The open backup.', 'Backup'] },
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
        200: ['The bytes.', 'BackupBytes'],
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
