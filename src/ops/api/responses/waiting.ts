import * as v from 'valibot';
import { WAIT_CODES } from '../../../core/waiting-types.ts';
import { boolean, choice, INSTANCE, integer, object, text, time } from './fields.ts';

export const ConsumerConnection = object(
  {
    id: text('Its id in the list of connections. It may have closed since.'),
    address: text("The client's address and port."),
    name: v.optional(text('The name that the client gave the connection.')),
    library: v.optional(text("The client library, from its user agent or the connection's properties.")),
  },
  "A consumer's connection. Only administrators see it.",
);

export const WaitReason = object(
  {
    code: choice(WAIT_CODES),
    sentence: text("Why the message waits, as a sentence fragment in its protocol's terms."),
    groupId: v.optional(text('Its message group, in an AMQP queue with `x-group-mode`.')),
    blockingMessageId: v.optional(text('The earlier message of its group that it waits for.')),
    consumer: v.optional(text('The consumer that the sentence names.')),
    connection: v.optional(ConsumerConnection),
    until: v.optional(time('When the wait ends by itself.')),
    ahead: v.optional(integer('The ready messages before it, in its queue or group.')),
    isStuck: boolean('It will probably stay until somebody acts.'),
  },
  'Why a message waits. As `blocked`, it marks a ready message that an earlier one of its group holds back.',
);

export const Waiting = object(
  {
    resource: text('The queue, subscription or log.'),
    messageId: text(),
    ...INSTANCE,
    ...WaitReason.entries,
  },
  'A message that is still in a queue, or that a consumer group has not committed, and why.',
);

export const Receiver = object({
  kind: choice(
    ['consumer', 'poller'],
    'A poller is a client that has polled in the last 30 seconds or holds messages.',
  ),
  channel: text(),
  name: text('As in traces. Empty if it is not known.'),
  connection: v.optional(ConsumerConnection),
  prefetch: v.optional(
    integer('The most unacknowledged messages that a consumer accepts. 0 means no limit.'),
  ),
  unacknowledged: integer(),
  lastPollAt: v.optional(time()),
  paused: v.optional(text('Why it takes no messages at the moment.')),
});
