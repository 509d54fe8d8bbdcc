import * as v from 'valibot';
import { BODY, boolean, choice, integer, list, map, object, text, time } from './fields.ts';
import { DecodedBody } from './messages.ts';

const ENCODING = choice(['text', 'base64'], '`base64` when the bytes are not valid UTF-8.');

export const TopicRecord = object({
  messageId: text('Its id in traces.'),
  partition: integer(),
  offset: integer(),
  timestamp: time("The record's own timestamp."),
  key: v.optional(text('Absent for a null key.')),
  keyEncoding: v.optional(ENCODING),
  tombstone: v.optional(boolean('Its value is null, and `body` is empty.')),
  ...BODY,
  truncated: v.optional(boolean('`body` is only the beginning.')),
  decoded: v.optional(DecodedBody),
  headers: list(
    object({ name: text(), value: v.optional(text('Absent for null.')), encoding: v.optional(ENCODING) }),
    'In order. Names may repeat.',
  ),
  protocol: text('The name of its connector.'),
  attributes: map(text(), 'Its headers as a publish takes them.'),
  properties: map(text(), 'The properties with which a publish sends a copy.'),
});

export const RecordPage = object({
  records: list(TopicRecord),
  examined: integer('The number of records that this step looked at.'),
  partlyDecoded: v.optional(
    integer('The examined records that did not match, but could be decoded only in part or not at all.'),
  ),
  partlyDecodedReason: v.optional(text('Why the first such record could not be decoded.')),
  more: boolean('Further records may follow now. A step can end before it has found `max` records.'),
  cursor: text('Pass it with the same `order` to continue.'),
  endCursor: text('Pass it with the order `oldest` to get the records that arrive after this request began.'),
});

export const OffsetReset = object({
  dryRun: boolean('Nothing was changed.'),
  offsets: list(
    object({
      topic: text(),
      partition: integer(),
      before: v.optional(integer('Absent if the reader had no offset there.')),
      after: integer(),
      lag: integer('After the reset.'),
    }),
  ),
});
