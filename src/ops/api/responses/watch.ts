import * as v from 'valibot';
import { BODY, boolean, choice, integer, map, number, object, text, time } from './fields.ts';
import { DecodedBody } from './messages.ts';

export const WatchedMessage = object({
  at: time('When it arrived.'),
  channel: text('Where it arrived, by the name that access rules use.'),
  resourceKind: choice(['queue', 'log', 'events', 'commands', 'queries'], 'The kind that access rules use.'),
  messageId: text(),
  source: v.optional(text('The topic, exchange or queue that it came from.')),
  client: v.optional(text('Who published it.')),
  delayMs: v.optional(number('Of a copy that is delayed.')),
  ...BODY,
  truncated: v.optional(boolean('`body` is only the beginning.')),
  decoded: v.optional(DecodedBody),
  attributes: map(text(), 'Attributes, headers or tags.'),
  properties: map(text(), "Other fields, under the protocol's names."),
  note: v.optional(text('Present if the body and the attributes are not known: the reason.')),
});

export const WatchNotice = object(
  {
    watching: v.optional(text('The first line. Messages that are sent after it are shown.')),
    missed: v.optional(
      integer('This many messages are left out here, because they came faster than they were read.'),
    ),
    warning: v.optional(text('A reason why messages may not be shown.')),
  },
  'A line with one of these fields.',
);

export const WatchLine = v.union([WatchedMessage, WatchNotice]);
