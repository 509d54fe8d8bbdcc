import { MESSAGE_STATES } from '../../src/core/browse-types.js';
import { browseQuery, deleteBody, redriveBody, searchBody } from '../../src/ops/api/messages.js';
import { publishBody } from '../../src/ops/api/publish.js';
import { BODY } from './channels.js';
import {
  boolean,
  choice,
  fromShape,
  integer,
  list,
  map,
  named,
  object,
  query,
  text,
  time,
  type Operation,
  type Topic,
} from './schema.js';

const MESSAGE = named(
  'Message',
  object({
    ref: text('Identifies the message while it stays in its place.'),
    messageId: text("The id that the protocol's clients see."),
    state: choice(MESSAGE_STATES),
    ...BODY,
    'truncated?': boolean('`body` is only the beginning.'),
    attributes: map(text(), 'Attributes, headers or tags.'),
    properties: map(text(), "Other fields, under the protocol's names."),
    'protocol?': text(
      'In a whole message: the format of the queue, which is `aws`, `gcp`, `amqp` or `native`.',
    ),
    'attributeTypes?': map(text(), 'In a whole SQS message: the data type of each attribute.'),
    'encodedProperties?': text('In a whole AMQP message: its property list as on the wire, in base64.'),
    'groupId?': text('The message group or ordering key.'),
    'routingKey?': text(),
    'priority?': integer(),
    deliveryCount: integer('Deliveries from this queue.'),
    enqueuedAt: time(),
    'delayedUntil?': time(),
    'expiresAt?': time(),
    'deadLetter?': object({
      'source?': text('The channel that it came from.'),
      'sourceName?': text("The same in the protocol's words."),
      reason: text(),
      'deliveryCount?': integer('Deliveries from the source.'),
    }),
  }),
);

const TOTAL = integer('The number of messages in that state.');
const EXAMINED = integer('The number of messages that this step looked at.');
const NEXT = { 'cursor?': text('Pass it to the next request. Absent at the end.') };
const CURSOR = { cursor: 'The `cursor` of the previous response.' };
const FILTER = {
  ...CURSOR,
  filter: 'All given parts must match. An empty filter matches every message.',
  'filter.text': 'Text in the body, an attribute value, a text property or the message id, in any case.',
  'filter.attributes':
    'Values by the names of attributes or, where there is no such attribute, of properties.',
  'filter.fields': 'Values as text, by paths in a JSON body such as `order.items.0.id`.',
};
const SELECTION = { ...FILTER, refs: 'The `ref` of each message. Give either `refs` or `filter`.' };
const IN_STEPS =
  'With a filter, it takes one bounded step: repeat it with the returned `cursor` until there is none.';

const TAKEN = named(
  'SelectionResults',
  object({
    done: integer('The number of messages that were redriven or deleted.'),
    results: list(
      object({
        ref: text(),
        'messageId?': text(),
        status: choice(
          ['redriven', 'deleted', 'gone', 'in-flight', 'failed'],
          'After `in-flight` and `failed`, the message is still in the queue.',
        ),
        'to?': text(),
        'newMessageId?': text('Present if the id changed.'),
        'error?': text(),
      }),
    ),
    'examined?': EXAMINED,
    'total?': TOTAL,
    ...NEXT,
  }),
);

const DESTINATION = object({
  target: text('A channel, or the URL of an endpoint.'),
  'via?': text('The subscription or exchange.'),
  delivered: boolean(),
  'reason?': text('Why it would not be delivered.'),
});
const PUBLISHING: Omit<Operation, 'id' | 'summary'> = {
  description: "It publishes as a client of the resource's protocol would.",
  body: named(
    'NewMessage',
    fromShape(publishBody, {
      groupId: 'The message group or ordering key.',
      routingKey: 'For exchanges only.',
      delayMs: 'For SQS queues and native queues only.',
      saved: 'Restores a message: its fields of the same names, as a search with `whole` returned them.',
      dryRun: 'Store nothing, and tell where the message would go.',
    }),
  ),
  responses: {
    200: [
      'The result of a dry run.',
      named('Destinations', object({ destinations: list(DESTINATION), 'truncated?': boolean() })),
    ],
    201: ['Published.', object({ messageId: text(), 'warnings?': list(text()) })],
  },
  errors: [404],
};

export const MESSAGES: Topic = {
  name: 'Messages',
  description: 'Browse, search, publish and redrive messages, as the clients of their protocol see them.',
  operations: {
    'GET /api/v1/queues/{channel}/browse': {
      id: 'browseMessages',
      summary: 'List ready, delayed or in-flight messages without changing them',
      query: query(browseQuery, CURSOR),
      responses: {
        200: ['In the order of arrival.', object({ messages: list(MESSAGE), total: TOTAL, ...NEXT })],
      },
      errors: [404],
    },
    'GET /api/v1/queues/{channel}/messages/{ref}': {
      id: 'getMessage',
      summary: 'Get a message with its whole body',
      responses: { 200: ['The message.', MESSAGE] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/search': {
      id: 'searchMessages',
      summary: 'Search a queue',
      description: IN_STEPS,
      body: fromShape(searchBody, { ...FILTER, whole: 'Do not cut long bodies.' }),
      responses: {
        200: [
          'The matches of this step, which may be none.',
          object({ messages: list(MESSAGE), examined: EXAMINED, total: TOTAL, ...NEXT }),
        ],
      },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/redrive': {
      id: 'redriveMessages',
      summary: 'Move selected messages back to their source or to another queue',
      description: `Each message moves atomically. ${IN_STEPS}`,
      body: fromShape(redriveBody, {
        ...SELECTION,
        to: "The channel of the target. The default is each message's own source.",
        edit: 'Changes to the message. It needs exactly one ref.',
        'edit.attributes': 'They replace all attributes.',
        'edit.setAttributes': 'Attributes to add or change. The others stay exactly as they are.',
        'edit.removeAttributes': 'The names of attributes to remove.',
      }),
      responses: { 200: ['What happened to each message.', TAKEN] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/delete-messages': {
      id: 'deleteMessages',
      summary: 'Delete selected messages',
      description: IN_STEPS,
      body: fromShape(deleteBody, SELECTION),
      responses: { 200: ['What happened to each message.', TAKEN] },
      errors: [404],
    },
    'POST /api/v1/resources/{kind}/{id}/publish': {
      id: 'publishToResource',
      summary: 'Publish a message to a queue, topic or exchange',
      ...PUBLISHING,
    },
    'POST /api/v1/queues/{channel}/publish': {
      id: 'publishToChannel',
      summary: 'Publish a message to a resource by its channel name',
      ...PUBLISHING,
    },
  },
};
