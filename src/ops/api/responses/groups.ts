import * as v from 'valibot';
import { choice, integer, list, MESSAGE_COUNTS, number, object, text, time } from './fields.ts';
import { ConsumerConnection } from './waiting.ts';

const HOLDER = {
  consumer: v.optional(text('As in traces. Absent if the queue does not know it.')),
  connection: v.optional(ConsumerConnection),
};

export const MessageGroup = object({
  id: text('The group id, session id, ordering key or header value.'),
  ...MESSAGE_COUNTS,
  blocked: integer('How many of `ready` wait behind `held`, or for the holder of `lock`.'),
  oldestAgeMs: number('The age of its oldest ready or held message; 0 if there is none.'),
  held: v.optional(
    object(
      {
        state: choice(['in-flight', 'delayed']),
        messageId: v.optional(text('Absent for a large message that is only on disk.')),
        deliveries: integer(),
        since: v.optional(time('When this delivery began. Without tracing, it is known only for the first.')),
        until: v.optional(time('When its lease or its delay ends. Absent if it has no deadline.')),
        ...HOLDER,
      },
      "The group's first message that is in flight, or waits for its redelivery.",
    ),
  ),
  lock: v.optional(object({ ...HOLDER, until: time() }, 'Present while a receiver holds the session.')),
});

export const MessageGroupList = object({
  term: text("The protocol's word for a group, such as `session`."),
  groups: list(
    MessageGroup,
    'Those with the most blocked messages first, then those with the most ready ones.',
  ),
  total: integer('The number of matching groups before the list was cut.'),
  ungrouped: integer('The ready messages that belong to no group.'),
  unsorted: integer('In an AMQP queue: the ready messages whose group the broker has not read yet.'),
});
