import * as v from 'valibot';
import { MESSAGE_EVENT_KINDS } from '../../../core/ports/observer.ts';
import { OUTCOMES } from '../../trace/search/outcome.ts';
import { boolean, choice, INSTANCE, integer, list, number, object, text, time, WARNINGS } from './fields.ts';
import { ConsumerConnection, Waiting } from './waiting.ts';

export const MessageEvent = object({
  event: choice(MESSAGE_EVENT_KINDS),
  at: time(),
  resource: text('The channel where it happened.'),
  resourceKind: v.optional(
    choice(
      ['queue', 'log', 'events', 'commands', 'queries'],
      'The kind of that channel. Absent: a queue, an SNS topic or an exchange.',
    ),
  ),
  messageId: text("The id that the resource's clients see. Empty when the event is not about one message."),
  ...INSTANCE,
  parentId: v.optional(text('The id of the message that this one is a copy of, if they differ.')),
  source: v.optional(text("On a copy's first event: where it came from.")),
  target: v.optional(
    text('Where a dead-lettered or moved message went, or the queue that a message did not reach.'),
  ),
  suggestion: v.optional(text('On a send to a name that does not exist: the nearest existing channel.')),
  reason: v.optional(text()),
  dropReason: v.optional(
    text('If the broker discarded the message: the `reason` label of `polymq_messages_dropped_total`.'),
  ),
  client: v.optional(text('Who published, purged or moved the message.')),
  consumer: v.optional(text('The consumer, or the endpoint of a push.')),
  connection: v.optional(ConsumerConnection),
  attempt: v.optional(integer('The number of the delivery, from 1.')),
  status: v.optional(integer('The HTTP status that an endpoint answered with.')),
  delayMs: v.optional(number()),
  heldMs: v.optional(number('How long the consumer held the message.')),
  traceContext: v.optional(text("The producer's `traceparent` or X-Ray header.")),
});

export const TracedMessage = object({
  messageId: text('The id in its first event. `messageId` gets its journey.'),
  at: time('The time of its first event.'),
  resource: text('The channel of its first event.'),
  preview: v.optional(
    object(
      {
        text: text('The beginning of the decoded body, or the part around the match. `…` marks a cut.'),
        bytes: integer('The size of the whole body.'),
        encodings: v.optional(list(text(), 'The encodings that were removed, from the outside in.')),
      },
      'Absent when the content was not kept.',
    ),
  ),
  outcome: object(
    {
      state: choice(OUTCOMES),
      isProblem: boolean('Whether `problems` selects it.'),
      resource: text('The channel where it got this state.'),
      reason: v.optional(text()),
    },
    'What became of the message. Of several copies, the one that fared worst counts.',
  ),
});

export const Trace = object({
  events: list(MessageEvent, 'Oldest first. A search has them only if it found exactly one message.'),
  waiting: v.optional(
    list(
      Waiting,
      "How a message's journey ends: its copies that are still in a queue, and why. Absent if there are none.",
    ),
  ),
  messages: v.optional(list(TracedMessage, 'The results of a search, newest first.')),
  truncated: boolean('More events, or in a search more messages, matched than were returned.'),
  forgotten: v.optional(
    object(
      { events: integer(), until: time('The time of the newest forgotten event.') },
      'Present once the trace store has dropped events.',
    ),
  ),
  next: v.optional(text('With `channel`: the `after` of the next request.')),
  ...WARNINGS,
});

export const TraceSettings = object({
  enable: boolean(),
  channels: list(text()),
  sampleRate: number(),
  content: v.optional(boolean('Whether bodies and attributes are kept, for searches.')),
  ...WARNINGS,
});
