import * as v from 'valibot';
import { MESSAGE_STATES } from '../../../core/browse-types.ts';
import { ActionStatement } from './statement.ts';
import { BODY, boolean, choice, integer, list, map, object, text, time } from './fields.ts';
import { WaitReason } from './waiting.ts';

export const DecodedKey = object(
  {
    encoding: text(),
    text: text('Its JSON, but a string without its quotes.'),
  },
  "A record's key that was written with a schema.",
);

export const DecodedBody = object(
  {
    encodings: list(
      text(),
      'The encodings that were removed, from the outside in. Empty if the body was not decoded.',
    ),
    body: v.optional(text('Absent if it was not decoded. Avro and protobuf are shown as JSON.')),
    bodyEncoding: v.optional(BODY.bodyEncoding),
    truncated: v.optional(boolean('`body` is only the beginning.')),
    guessed: v.optional(boolean('Nothing but the bytes says that the body has the last encoding.')),
    attributes: v.optional(map(text(), 'The attributes that an envelope holds.')),
    key: v.optional(DecodedKey),
    recordType: v.optional(text("In a whole message: the full name of the body's type in its schema.")),
    schema: v.optional(
      object(
        {
          id: text('Its number or GUID.'),
          versions: list(
            object({ subject: text(), version: integer() }),
            'The first few versions that have it. Empty with an external registry.',
          ),
        },
        "In a whole message: the registry's schema with which the body was decoded.",
      ),
    ),
    exactBody: v.optional(
      text(
        'In a whole message whose `body` may be encoded as another value: JSON that names the branches of unions and the types of `Any` fields.',
      ),
    ),
    notes: list(text(), 'Sentences that say what was cut, guessed or could not be decoded.'),
  },
  'A body and a key in a form that people can read. It is absent if neither needs decoding.',
);

export const Message = object({
  ref: text('Identifies the message while it stays in its place.'),
  messageId: text("The id that the protocol's clients see."),
  state: choice(MESSAGE_STATES),
  blocked: v.optional(WaitReason),
  ...BODY,
  truncated: v.optional(boolean('`body` is only the beginning.')),
  decoded: v.optional(DecodedBody),
  attributes: map(text(), 'Attributes, headers or tags.'),
  properties: map(v.optional(text()), "Other fields, under the protocol's names."),
  protocol: v.optional(
    text('In a whole message: the format of the queue, which is the name of its connector.'),
  ),
  attributeTypes: v.optional(map(text(), 'In a whole SQS or AMQP message: the type of each attribute.')),
  encodedProperties: v.optional(
    text('In a whole AMQP message: its property list as on the wire, in base64.'),
  ),
  groupId: v.optional(text('The message group or ordering key.')),
  routingKey: v.optional(text()),
  priority: v.optional(integer()),
  deliveryCount: integer('Deliveries from this queue.'),
  enqueuedAt: time(),
  delayedUntil: v.optional(time()),
  parked: v.optional(boolean('It is delayed until a receiver asks for it by its sequence number.')),
  expiresAt: v.optional(time()),
  deadLetter: v.optional(
    object({
      source: v.optional(text('The channel that it came from.')),
      sourceName: v.optional(text("The same in the protocol's words.")),
      reason: text(),
      deliveryCount: v.optional(integer('Deliveries from the source.')),
    }),
  ),
});

const TOTAL = integer('The number of messages in that state.');
const EXAMINED = integer('The number of messages that this step looked at.');
const PARTLY_DECODED = {
  partlyDecoded: v.optional(
    integer('The messages that did not match, but of which only the beginning could be decoded.'),
  ),
};
const NEXT = { cursor: v.optional(text('Pass it to the next request. Absent at the end.')) };

export const SelectionResults = object({
  done: integer('The number of messages that were redriven or deleted, or would be.'),
  results: list(
    object({
      ref: text(),
      messageId: v.optional(text()),
      status: choice(
        ['redriven', 'deleted', 'gone', 'in-flight', 'failed'],
        'After `in-flight` and `failed`, the message is still in the queue.',
      ),
      to: v.optional(text()),
      newMessageId: v.optional(text('Present if the id changed.')),
      error: v.optional(text()),
    }),
  ),
  report: v.optional(ActionStatement),
  examined: v.optional(EXAMINED),
  total: v.optional(TOTAL),
  ...PARTLY_DECODED,
  ...NEXT,
});

const DESTINATION = object({
  target: text('A channel, or the URL of an endpoint.'),
  via: v.optional(text('The subscription or exchange.')),
  delivered: boolean(),
  reason: v.optional(text('Why it would not be delivered.')),
});

export const Destinations = object({ destinations: list(DESTINATION), truncated: v.optional(boolean()) });

export const PublishResult = object({ messageId: text(), warnings: v.optional(list(text())) });

export const BrowsePage = object({ messages: list(Message), total: TOTAL, ...NEXT });

export const SearchStep = object({
  messages: list(Message),
  examined: EXAMINED,
  total: TOTAL,
  ...PARTLY_DECODED,
  ...NEXT,
});
