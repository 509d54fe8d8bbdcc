import { browseQuery, deleteBody, redriveBody, searchBody } from '../../src/ops/api/messages/messages.ts';
import { publishBody } from '../../src/ops/api/messages/publish.ts';
import { fromShape, named, query, type Operation, type Topic } from './schema.ts';

const CURSOR = { cursor: 'The `cursor` of the previous response.' };
const FILTER = {
  ...CURSOR,
  filter: 'All given parts must match. An empty filter matches every message.',
  'filter.text': 'Text in the body, an attribute value, a text property or the message id, in any case.',
  'filter.attributes':
    'Values by the names of attributes or, where there is no such attribute, of properties.',
  'filter.fields': 'Values as text, by paths in a JSON body such as `order.items.0.id`.',
};
const SELECTION = {
  ...FILTER,
  refs: 'The `ref` of each message. Give either `refs` or `filter`.',
  except: 'The `ref` of each match of `filter` that is to stay.',
  state:
    'The messages that `filter` searches. Only with `in-flight` is a message taken from its consumer, also one of `refs`.',
  dryRun: 'Change nothing, and answer with what all steps together would do, and with a `report`.',
};
const IN_STEPS =
  'With a filter, it takes one bounded step: repeat it with the returned `cursor` until there is none.';

const PUBLISHING: Omit<Operation, 'id' | 'summary'> = {
  description: "It publishes as a client of the resource's protocol would.",
  body: named(
    'NewMessage',
    fromShape(publishBody, {
      attributeTypes:
        'The types of attributes, by name. `GET /api/v1/protocols` lists the types of each kind.',
      properties: "Values for the kind's `sendProperties`, such as `correlation-id`.",
      groupId: 'The message group or ordering key.',
      routingKey: 'For exchanges only.',
      delayMs: 'For SQS queues and native queues only.',
      schema: "Encode the body, which must be JSON, with a subject's schema.",
      'schema.version': 'Default: the latest.',
      'schema.message': 'The name of a Protobuf message type. Default: the first.',
      keySchema: 'The same for the property `key`, which is JSON or a string without its quotes.',
      saved: 'Restores a message: its fields of the same names, as a search with `whole` returned them.',
      dryRun: 'Store nothing, and tell where the message would go.',
    }),
  ),
  responses: {
    200: ['The result of a dry run.', 'Destinations'],
    201: ['Published.', 'PublishResult'],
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
        200: ['In the order of arrival.', 'BrowsePage'],
      },
      errors: [404],
    },
    'GET /api/v1/queues/{channel}/messages/{ref}': {
      id: 'getMessage',
      summary: 'Get a message with its whole body',
      responses: { 200: ['The message.', 'Message'] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/search': {
      id: 'searchMessages',
      summary: 'Search a queue',
      description: IN_STEPS,
      body: fromShape(searchBody, { ...FILTER, whole: 'Do not cut long bodies.' }),
      responses: {
        200: ['The matches of this step, which may be none.', 'SearchStep'],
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
        rate: 'The most messages a second. A step is then small, and is answered when the next one may begin.',
        edit: 'Changes to the message. It needs exactly one ref.',
        'edit.attributes': 'They replace all attributes.',
        'edit.setAttributes': 'Attributes to add or change. The others stay exactly as they are.',
        'edit.removeAttributes': 'The names of attributes to remove.',
      }),
      responses: { 200: ['What happened to each message.', 'SelectionResults'] },
      errors: [404],
    },
    'POST /api/v1/queues/{channel}/delete-messages': {
      id: 'deleteMessages',
      summary: 'Delete selected messages',
      description: IN_STEPS,
      body: fromShape(deleteBody, SELECTION),
      responses: { 200: ['What happened to each message.', 'SelectionResults'] },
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
