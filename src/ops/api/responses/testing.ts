import * as v from 'valibot';
import { FAULT_KINDS, FAULT_OPERATIONS } from '../../../core/ports/faults.ts';
import { anyObject, choice, integer, list, map, number, object, text, time } from './fields.ts';
import { DecodedKey } from './messages.ts';
import { MessageEvent, Trace } from './traces.ts';

const warnings = v.optional(list(text(), 'What strict mode would have refused.'));

export const Done = object({ warnings });

export const StrictReport = object({
  enabled: v.pipe(v.boolean(), v.description('Whether strict mode is on. An enforced point has no hits.')),
  hits: list(
    object({
      point: text("The name of a row on strict mode's page of the manual."),
      rule: text('What strict mode requires, as Markdown.'),
      resource: text('After 100 resources of one point, the others are counted together.'),
      problem: text('That of the first time.'),
      count: integer(),
    }),
    'What strict mode would have refused since this node started.',
  ),
});

export const Clock = object({ now: time('Message time.') });

export const FoundMessage = object(
  {
    ...MessageEvent.entries,
    channel: text(),
    body: v.optional(text('For an SNS notification, the message inside it.')),
    bodyBase64: v.optional(text('Only for a body that is not valid UTF-8.')),
    tombstone: v.optional(v.pipe(v.boolean(), v.description('True for a record without a value.'))),
    json: v.optional(
      v.pipe(v.unknown(), v.description('The parsed body, or else the decoded one, if it is JSON.')),
    ),
    attributes: v.optional(map(text())),
    envelope: v.optional(anyObject('The SNS notification that the message came in.')),
    decoded: v.optional(
      object(
        {
          encodings: list(text(), 'From the outside in.'),
          body: text('As UTF-8.'),
          json: v.optional(v.pipe(v.unknown(), v.description('The parsed body, if it is JSON.'))),
          notes: list(text(), 'What was cut or guessed.'),
        },
        'The body without encodings such as gzip, Avro and protobuf. Absent if it has none.',
      ),
    ),
    decodedKey: v.optional(
      object(
        {
          ...DecodedKey.entries,
          json: v.pipe(v.unknown(), v.description('The parsed key.')),
        },
        "A record's key that was written with a schema.",
      ),
    ),
  },
  'The event that matched, with the content of its message if the trace store still has it.',
);

const NEAREST = list(
  object({
    channel: text(),
    messageId: text(),
    body: v.optional(text('Its beginning.')),
    differences: list(text()),
    events: list(MessageEvent),
  }),
  'The messages that came closest, and what happened to them.',
);
const BUSY = list(
  object({
    channel: text(),
    ready: integer(),
    inFlight: integer(),
    lag: v.optional(text('For a log: the consumer group that has `ready` records left, and its partition.')),
  }),
);

export const WaitTimeout = object({ error: choice(['timeout']), message: text(), nearest: NEAREST });

export const IdleTimeout = object({ error: choice(['timeout']), message: text(), busy: BUSY });

export const ConsumerTimeout = object({
  error: choice(['timeout']),
  message: text(),
  ready: integer('The consumers that were ready.'),
});

export const UnexpectedMessage = object({
  error: choice(['unexpected-message']),
  message: text(),
  found: FoundMessage,
});

export const TestTrace = object({
  events: Trace.entries.events,
  waiting: Trace.entries.waiting,
  messages: Trace.entries.messages,
  warnings: v.optional(list(text(), 'Why events or messages may be missing.')),
});

export const TestReport = object({ text: text('For people to read. Its layout may change.') });

export const Fault = object({
  id: text(),
  channel: text(),
  kind: choice(FAULT_KINDS),
  count: v.optional(integer()),
  probability: v.optional(number()),
  seed: v.optional(integer()),
  operation: v.optional(choice(FAULT_OPERATIONS)),
  delayMs: v.optional(integer()),
  error: v.optional(text()),
  partial: v.optional(v.boolean()),
  applied: integer('How many times it has applied.'),
});

export const FaultList = object({ faults: list(Fault) });

export const Capture = object({
  protocol: text('Such as `sms` or `email`.'),
  endpoint: text('The phone number, address or device.'),
  resource: text('The channel that a client must be allowed to read to see it.'),
  messageId: text(),
  capturedAt: time(),
  subject: v.optional(text()),
  body: text(),
  region: text(),
  accountId: text(),
  topicArn: v.optional(text('Absent if it was published directly to its endpoint.')),
  subscriptionArn: v.optional(text()),
  messageStructure: v.optional(choice(['json'])),
  attributes: map(anyObject(), "In the format of Publish's MessageAttributes."),
});

export const CaptureList = object({ captures: list(Capture) });

export const DeletedCaptures = object({ deleted: integer() });
