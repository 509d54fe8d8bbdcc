import { moveBody } from '../../src/ops/api/queues/move-route.ts';
import { newAlias } from '../../src/ops/api/channels/aliases.ts';
import { listQuery } from '../../src/ops/api/channels/channels.ts';
import { attachQuery } from '../../src/ops/api/channels/attach.ts';
import { watchQuery } from '../../src/ops/api/channels/watch.ts';
import { streamQuery } from '../../src/ops/api/channels/event-streams.ts';
import { eventsQuery } from '../../src/ops/api/channels/logs.ts';
import { newMessages, prefixQuery } from '../../src/ops/api/messages/message-json.ts';
import { settleBody } from '../../src/ops/api/queues/leases.ts';
import { reportQuery } from '../../src/ops/api/resources/resource-requests.ts';
import { REPORT } from './resources.ts';
import { deleteQuery, peekQuery, purgeBody, receiveBody } from '../../src/ops/api/queues/queues.ts';
import { groupsQuery } from '../../src/ops/api/queues/groups.ts';
import { fromShape, named, query, type Topic } from './schema.ts';

const PREFIX = { prefix: 'Only names that begin with this.' };
const DECODE = { decode: 'Add `decoded` to the messages whose bodies are compressed, wrapped or encoded.' };
const WAIT = { waitMs: 'How long to wait if there is nothing to return.' };

const NEW_MESSAGES = named(
  'NewMessages',
  fromShape(newMessages, {
    'messages.tags': 'They become attributes or headers in the other protocols.',
    'messages.delayMs': 'For queues only.',
    'messages.expirationMs': 'For queues only.',
    'messages.groupId': 'For topics only: the message group or ordering key.',
    'messages.deduplicationId': 'For topics only.',
  }),
);

export const QUEUES: Topic = {
  name: 'Queues',
  description:
    'The queues of all protocols, by channel name: `sqs.NAME`, `gcp.sub.NAME`, `amqp.VHOST.NAME` or a native name.',
  operations: {
    'GET /api/v1/queues': {
      id: 'listQueues',
      summary: 'List queues by name',
      query: query(prefixQuery, PREFIX),
      responses: { 200: ['The queues.', 'QueueList'] },
    },
    'GET /api/v1/queues/{channel}': {
      id: 'getQueue',
      summary: "Get a queue's counts",
      responses: { 200: ['The queue.', 'QueueStats'] },
      errors: [404],
    },
    'GET /api/v1/queues/{channel}/groups': {
      id: 'listMessageGroups',
      summary: "List a queue's message groups, sessions or ordering keys, with what holds each up",
      query: query(groupsQuery, {
        search: 'Only the groups whose ids contain this text. The one with exactly this id comes first.',
        max: 'The most groups to return.',
      }),
      responses: { 200: ['The groups that have messages or a lock.', 'MessageGroupList'] },
      errors: [404],
    },
    'DELETE /api/v1/queues/{channel}': {
      id: 'deleteQueue',
      summary: 'Delete a queue that no connector manages',
      query: query(deleteQuery, { force: 'Delete it even if it has messages or consumers.', ...REPORT }),
      responses: { 200: ['Deleted.', 'QueueRemoval'] },
      errors: [404, 412],
    },
    'POST /api/v1/queues/{channel}/messages': {
      id: 'sendMessages',
      summary: 'Send messages to a queue or topic',
      description: 'A missing queue is created.',
      body: NEW_MESSAGES,
      responses: { 201: ['Each result tells whether its message was stored.', 'SendResults'] },
    },
    'GET /api/v1/queues/{channel}/messages': {
      id: 'peekMessages',
      summary: 'Read the first ready messages without changing them',
      query: query(peekQuery, DECODE),
      responses: { 200: ['The messages.', 'QueuedMessages'] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/receive': {
      id: 'receiveMessages',
      summary: 'Lease messages of a queue',
      description:
        'Settle each message with its receipt. One that is not settled returns to the queue when its lease ends.',
      body: fromShape(receiveBody, {
        ...WAIT,
        leaseMs: 'How long the messages are leased.',
      }),
      responses: { 200: ['The messages.', 'QueuedMessages'] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/settle': {
      id: 'settleMessages',
      summary: 'Acknowledge or release leased messages, or extend their leases',
      body: fromShape(settleBody, {
        action: '`release` returns the messages to their places and does not count the delivery.',
        leaseMs: 'For `extend`: the new lease, from now.',
      }),
      responses: { 200: ['Settled.', 'SettleResult'] },
    },
    'POST /api/v1/queues/{channel}/purge': {
      id: 'purgeQueue',
      summary: "Delete a queue's messages",
      query: query(reportQuery, REPORT),
      body: fromShape(purgeBody, {
        delayed: 'Also the delayed messages.',
        inFlight: 'Also the messages in flight.',
      }),
      responses: { 200: ['Purged.', 'QueueRemoval'] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/move': {
      id: 'moveMessages',
      summary: 'Move ready messages to a queue, topic or exchange',
      description: 'Repeat it until `moved` is 0.',
      body: fromShape(moveBody, {
        to: 'The channel of the target.',
        max: 'The most messages to move. One request moves at most 1,000.',
        rate: 'The most messages a second. A step is then small, and is answered when the next one may begin.',
        dryRun: 'Change nothing, and answer with what all steps together would do, and with a `report`.',
      }),
      responses: { 200: ['Moved.', 'MoveResult'] },
      errors: [404],
    },
  },
};

export const LOGS: Topic = {
  name: 'Logs and live events',
  description:
    'Logs (Pub/Sub topics, AMQP streams and Events Store channels) keep their events. Live channels store nothing.',
  operations: {
    'GET /api/v1/channels': {
      id: 'listChannels',
      summary: 'List queues, logs and live channels by name',
      query: query(listQuery, PREFIX),
      responses: {
        200: ['The channels.', 'ChannelList'],
      },
    },
    'GET /api/v1/channels/{channel}': {
      id: 'describeChannel',
      summary: 'Find the resources that a channel name stands for',
      responses: {
        200: ['A name that stands for nothing has no resources.', 'ChannelDescription'],
      },
    },
    'GET /api/v1/logs': {
      id: 'listLogs',
      summary: 'List logs by name',
      query: query(prefixQuery, PREFIX),
      responses: { 200: ['The logs.', 'LogList'] },
    },
    'POST /api/v1/logs/{channel}/events': {
      id: 'appendEvents',
      summary: 'Append events to a log, or publish them to a topic',
      description: 'A missing log is created.',
      body: NEW_MESSAGES,
      responses: { 201: ['Each result tells whether its event was stored.', 'SendResults'] },
    },
    'GET /api/v1/logs/{channel}/events': {
      id: 'readEvents',
      summary: 'Read events of a log',
      query: query(eventsQuery, {
        from: 'The first sequence to return.',
        last: 'Without `from`: begin this many events before the end. The default is `max`.',
        ...DECODE,
        ...WAIT,
      }),
      responses: {
        200: ['The events.', 'LogEvents'],
      },
      errors: [404],
    },
    'POST /api/v1/events/{channel}': {
      id: 'publishLiveEvents',
      summary: 'Publish live events to whoever listens now',
      body: NEW_MESSAGES,
      responses: { 200: ['Published.', 'LivePublishResult'] },
    },
    'GET /api/v1/watch': {
      id: 'watchMessages',
      summary: 'Watch the messages that arrive at any channel, without consuming them',
      query: query(watchQuery, {
        channel: 'A name, a topic filter, or a pattern in which `*` matches any text.',
      }),
      responses: {
        200: [
          'One message or notice on each line, and empty lines as heartbeats. If the broker ends the stream, the last line is an error.',
          'WatchLine',
          'application/x-ndjson',
        ],
      },
    },
    'GET /api/v1/events/{channel}': {
      id: 'watchLiveEvents',
      summary: 'Watch live events',
      query: query(streamQuery, { group: 'Each event goes to only one member of a group.', ...DECODE }),
      responses: {
        200: [
          'One event on each line, and empty lines as heartbeats. If the broker ends the stream, the last line is an error.',
          'LiveEvent',
          'application/x-ndjson',
        ],
      },
    },
  },
};

export const ALIASES: Topic = {
  name: 'Aliases',
  description:
    'An alias is a second name for a queue or log, so that clients of different protocols can share it.',
  operations: {
    'GET /api/v1/aliases': {
      id: 'listAliases',
      summary: 'List aliases',
      responses: { 200: ['The aliases.', 'AliasList'] },
    },
    'POST /api/v1/aliases': {
      id: 'createAlias',
      summary: 'Create an alias',
      description: 'Creating the same alias again succeeds.',
      body: fromShape(newAlias),
      responses: { 201: ['The alias.', 'Alias'] },
      errors: [409],
    },
    'DELETE /api/v1/aliases/{alias}': {
      id: 'deleteAlias',
      summary: 'Delete an alias, but not its channel',
      responses: { 204: ['Deleted.'] },
      errors: [404],
    },
  },
};

export const KUBEMQ_TOOLS: Topic = {
  name: 'KubeMQ tools',
  description: 'What `kubemqctl` calls. Other programs should use the routes under `/api/v1`.',
  operations: {
    'GET /v1/stats/queues': {
      id: 'listQueueStats',
      summary: 'List all queues',
      responses: { 200: ['The queues.', 'ChannelStatsList'] },
    },
    'GET /v1/stats/events_stores': {
      id: 'listLogStats',
      summary: 'List all logs',
      responses: { 200: ['The logs, in the field `queues`.', 'ChannelStatsList'] },
    },
    'GET /v1/stats/attach': {
      id: 'attachToChannel',
      summary: 'Watch a channel over a WebSocket',
      query: query(attachQuery, { channel: 'As in `GET /api/v1/watch`.', kind: 'The kind of channel.' }),
      responses: { 101: ['Each text is a `WatchedMessage` as JSON, or a notice as a sentence.'] },
    },
  },
};
