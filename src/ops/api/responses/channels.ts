import * as v from 'valibot';
import { ActionStatement } from './statement.ts';
import {
  anyObject,
  BODY,
  boolean,
  choice,
  EVENT_COUNTS,
  integer,
  list,
  map,
  MESSAGE_COUNTS,
  object,
  text,
  time,
  WARNINGS,
} from './fields.ts';
import { DecodedBody } from './messages.ts';
import { WaitReason } from './waiting.ts';

export const RemovedMessages = object(MESSAGE_COUNTS, 'The numbers of messages that were removed.');

const MORE = boolean('The list was cut. Use a longer prefix.');
const STORED = {
  id: text(),
  clientId: text('The sender.'),
  metadata: text(),
  tags: map(text()),
  ...BODY,
  decoded: v.optional(DecodedBody),
};

export const QueuedMessages = object({
  messages: list(
    object({
      ...STORED,
      sequence: integer(),
      enqueuedAt: time(),
      receiveCount: integer(),
      blocked: v.optional(WaitReason),
      receipt: v.optional(text('Settles a leased message.')),
    }),
  ),
});

export const SendResults = object({
  results: list(
    v.union([object({ id: text(), sequence: integer('0 for a topic.') }), object({ error: text() })]),
    'One for each message, in order.',
  ),
  topic: v.optional(object({ type: text(), name: text() }, 'The topic that the messages were published to.')),
  ...WARNINGS,
});

export const QueueStats = object(
  {
    channel: text(),
    settings: anyObject("The core's settings. The resource routes give them under the protocol's names."),
    ...MESSAGE_COUNTS,
    bytes: integer(),
    bodyBytes: v.optional(integer('Of the bodies alone.')),
    readyBodyBytes: v.optional(
      integer('Of the bodies of the ready messages. Absent for a queue with message groups.'),
    ),
    subChannels: integer('The number of message groups.'),
    consumers: integer(),
    waiters: integer('Receives that wait for a message.'),
    firstSequence: integer('Of the first ready message; 0 if there is none.'),
    lastSequence: integer(),
    ...EVENT_COUNTS,
    returned: v.optional(integer('Deliveries that came back. Absent if its leader cannot say.')),
    heldDeadLetters: v.optional(
      integer('How many of `delayed` are dead letters that wait for their target.'),
    ),
  },
  'Events are counted since the broker started.',
);

export const QueueList = object({ queues: list(QueueStats), more: MORE });

export const SettleResult = object({ refused: list(text('A receipt whose lease had ended.')) });

export const MoveResult = object({ moved: integer(), report: v.optional(ActionStatement), ...WARNINGS });

export const LogStats = object({
  channel: text(),
  settings: object(
    {
      retentionMs: integer(),
      retentionCount: integer(),
      retentionBytes: integer(),
      batchFormat: v.optional(text('Of a partition: the protocol whose batches it stores.')),
      partOf: v.optional(text("Of a further partition: its topic's channel.")),
      inherited: v.optional(boolean("The log uses the broker's default retention.")),
    },
    '0 means no limit.',
  ),
  firstSequence: integer(),
  lastSequence: integer(),
  events: integer(),
  committedRecords: v.optional(
    integer('Of a partition: a counter of committed records, for rates. It starts again with each leader.'),
  ),
  bytes: integer(),
  subscriptions: integer('Current readers.'),
});

export const Channel = object({
  kind: choice(['queue', 'log', 'events', 'commands', 'queries']),
  channel: text(),
  messages: integer('0 for a live channel.'),
  subscribers: integer(),
});

export const ChannelList = object({ channels: list(Channel), more: MORE });

export const ChannelDescription = object({
  isQueue: boolean(),
  isLog: boolean(),
  resources: list(object({ kind: text(), id: text(), type: text(), name: text(), role: text() })),
  topic: v.optional(
    object(
      {
        kind: text(),
        id: text(),
        partition: v.optional(integer('Present for the name of a further partition.')),
      },
      'Present if the name is that of a topic with partitions, or of one of them.',
    ),
  ),
  warnings: v.optional(list(text("A native channel has the name of another protocol's resource."))),
});

export const LogList = object({ logs: list(LogStats), more: MORE });

export const LogEvent = object({ ...STORED, sequence: integer(), storedAt: time() });

export const LogEvents = object({
  events: list(LogEvent),
  next: integer('The `from` of the next request.'),
});

export const LivePublishResult = object({ subscribers: integer() });

export const LiveEvent = object({ ...STORED, channel: text(), sentAt: time() });

export const Alias = object({ alias: text(), channel: text() });

export const AliasList = object({ aliases: list(Alias) });
