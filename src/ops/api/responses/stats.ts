import * as v from 'valibot';
import { boolean, integer, object, text } from './fields.ts';

/** The field names are KubeMQ's. */
export const ChannelStatsList = object({
  error: boolean('Always false. A failure has an error status.'),
  error_string: text(),
  data: object({
    now: text('The time of the response, in RFC 3339.'),
    total: integer('The number of channels in `queues`.'),
    total_queues: integer('The same number.'),
    queues: v.array(
      object({
        name: text(),
        messages: integer('The stored messages, in every state.'),
        bytes: integer(),
        first_sequence: integer(),
        last_sequence: integer(),
        subscribers: integer('Consumers, and receives that wait.'),
      }),
    ),
  }),
});
