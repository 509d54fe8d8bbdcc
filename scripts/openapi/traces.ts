import { newRule, traceQuery } from '../../src/ops/api/messages/trace.ts';
import { fromShape, query, type Topic } from './schema.ts';

export const TRACES: Topic = {
  name: 'Traces',
  description: 'What happened to messages.',
  operations: {
    'GET /api/v1/trace': {
      id: 'getTrace',
      summary: "Find messages, or get a message's journey or a channel's newest events",
      description:
        'Give `messageId`, or `channel`, or search with any of `text`, `field`, `attribute` and `problems`, which `channel` can narrow.',
      query: query(traceQuery, {
        messageId: 'The id of the message or of any of its copies.',
        channel: 'A channel name, in which `*` stands for any text.',
        text: 'The id is this text, or the body, an attribute or a property contains it, in any case.',
        field: '`path=value`: the JSON body has this value. It may be repeated.',
        attribute: '`name=value`: the message has this attribute, header or property. It may be repeated.',
        problems:
          'Only messages that were refused, dropped, dead-lettered, expired or filtered everywhere, or are stuck.',
        after: 'With `channel`: the `next` of an earlier response, to get only newer events.',
        max: 'The most events of a channel to return, or the most messages of a search, which returns at most 1,000.',
      }),
      responses: { 200: ['The events, and the messages that a search found.', 'Trace'] },
    },
    'GET /api/v1/trace/settings': {
      id: 'getTraceSettings',
      summary: 'Get which messages are traced',
      responses: { 200: ['The settings.', 'TraceSettings'] },
    },
    'PUT /api/v1/trace/settings': {
      id: 'setTraceSettings',
      summary: 'Set which messages are traced, on all nodes',
      access: 'administrator',
      body: fromShape(newRule, {
        channels: 'Channel names, in which `*` stands for any text.',
        sampleRate: 'The share of their messages that is traced.',
        content: 'Keep bodies and attributes, for searches. The default is `TRACE_CONTENT`.',
      }),
      responses: { 200: ['The new settings.', 'TraceSettings'] },
    },
  },
};
