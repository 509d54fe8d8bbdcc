import * as v from 'valibot';
import { MESSAGE_EVENT_KINDS } from '../../../core/ports/observer.js';
import { boolean, choice, integer, list, number, object, text, time, WARNINGS } from './fields.js';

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
  parentId: v.optional(text('The id of the message that this one is a copy of, if they differ.')),
  source: v.optional(text("On a copy's first event: where it came from.")),
  target: v.optional(text('Where a dead-lettered or moved message went.')),
  suggestion: v.optional(text('On a send to a name that does not exist: the nearest existing channel.')),
  reason: v.optional(text()),
  client: v.optional(text('Who published, purged or moved the message.')),
  consumer: v.optional(text('The consumer, or the endpoint of a push.')),
  attempt: v.optional(integer('The number of the delivery, from 1.')),
  status: v.optional(integer('The HTTP status that an endpoint answered with.')),
  delayMs: v.optional(number()),
  heldMs: v.optional(number('How long the consumer held the message.')),
  traceContext: v.optional(text("The producer's `traceparent` or X-Ray header.")),
});

export const Trace = object({
  events: list(MessageEvent, 'Oldest first.'),
  truncated: boolean('More events matched than were returned.'),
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
  ...WARNINGS,
});
