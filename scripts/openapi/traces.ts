import { MESSAGE_EVENT_KINDS } from '../../src/core/ports/observer.js';
import { newRule, traceQuery } from '../../src/ops/api/trace.js';
import { WARNINGS } from './channels.js';
import {
  boolean,
  choice,
  fromShape,
  integer,
  list,
  named,
  number,
  object,
  query,
  text,
  time,
  type Topic,
} from './schema.js';

export const EVENT_FIELDS = {
  event: choice(MESSAGE_EVENT_KINDS),
  at: time(),
  resource: text('The channel where it happened.'),
  'resourceKind?': choice(
    ['queue', 'log', 'events', 'commands', 'queries'],
    'The kind of that channel. Absent: a queue, an SNS topic or an exchange.',
  ),
  messageId: text("The id that the resource's clients see. Empty when the event is not about one message."),
  'parentId?': text('The id of the message that this one is a copy of, if they differ.'),
  'source?': text("On a copy's first event: where it came from."),
  'target?': text('Where a dead-lettered or moved message went.'),
  'reason?': text(),
  'client?': text('Who published, purged or moved the message.'),
  'consumer?': text('The consumer, or the endpoint of a push.'),
  'attempt?': integer('The number of the delivery, from 1.'),
  'status?': integer('The HTTP status that an endpoint answered with.'),
  'delayMs?': number(),
  'heldMs?': number('How long the consumer held the message.'),
  'traceContext?': text("The producer's `traceparent` or X-Ray header."),
};
export const EVENT = named('MessageEvent', object(EVENT_FIELDS));

const TRACE = object({
  events: list(EVENT, 'Oldest first.'),
  truncated: boolean('More events matched than were returned.'),
  'forgotten?': object(
    { events: integer(), until: time('The time of the newest forgotten event.') },
    'Present once the trace store has dropped events.',
  ),
  'next?': text('With `channel`: the `after` of the next request.'),
  ...WARNINGS,
});
const SETTINGS = named(
  'TraceSettings',
  object({ enable: boolean(), channels: list(text()), sampleRate: number(), ...WARNINGS }),
);

export const TRACES: Topic = {
  name: 'Traces',
  description: 'What happened to messages.',
  operations: {
    'GET /api/v1/trace': {
      id: 'getTrace',
      summary: "Get a message's journey or a channel's newest events",
      description: 'Give either `messageId` or `channel`.',
      query: query(traceQuery, {
        messageId: 'The id of the message or of any of its copies.',
        channel: 'A channel name, in which `*` stands for any text.',
        after: 'With `channel`: the `next` of an earlier response, to get only newer events.',
        max: 'With `channel`: the most events to return.',
      }),
      responses: { 200: ['The events.', named('Trace', TRACE)] },
    },
    'GET /api/v1/trace/settings': {
      id: 'getTraceSettings',
      summary: 'Get which messages are traced',
      responses: { 200: ['The settings.', SETTINGS] },
    },
    'PUT /api/v1/trace/settings': {
      id: 'setTraceSettings',
      summary: 'Set which messages are traced, on all nodes',
      access: 'administrator',
      body: fromShape(newRule, {
        channels: 'Channel names, in which `*` stands for any text.',
        sampleRate: 'The share of their messages that is traced.',
      }),
      responses: { 200: ['The new settings.', SETTINGS] },
    },
  },
};
