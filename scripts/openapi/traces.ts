import { newRule, traceQuery } from '../../src/ops/api/trace.js';
import { fromShape, query, type Topic } from './schema.js';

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
      responses: { 200: ['The events.', 'Trace'] },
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
      }),
      responses: { 200: ['The new settings.', 'TraceSettings'] },
    },
  },
};
