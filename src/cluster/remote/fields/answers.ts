// The answers that have a codec of their own. The others travel whole, as plain values.
import type { BrowsedMessage, BrowsePage } from '../../../core/browse-types.ts';
import type { AppendResult, LogEvent } from '../../../core/log-types.ts';
import type { Delivery, PeekedMessage, SendResult, SettleResult } from '../../../core/queue-types.ts';
import { local, SENT, type FieldTable } from './table.ts';

export const SEND_RESULT = {
  ok: SENT,
  channel: SENT,
  id: SENT,
  sequence: SENT,
  enqueuedAt: SENT,
  expiresAt: SENT,
  delayedTo: SENT,
  duplicate: SENT,
} satisfies FieldTable<SendResult>;

export const APPEND_RESULT = {
  sequence: SENT,
  id: SENT,
  storedAt: SENT,
} satisfies FieldTable<AppendResult>;

export const SETTLE_RESULT = {
  refused: SENT,
  kept: SENT,
  replayed: local('Only `findsReplayed` asks for it'),
} satisfies FieldTable<SettleResult>;

export const DELIVERY = {
  channel: SENT,
  sequence: SENT,
  attempt: SENT,
  message: SENT,
  enqueuedAt: SENT,
  receiveCount: SENT,
  redelivered: SENT,
  firstReceivedAt: SENT,
  expiresAt: SENT,
  delayedTo: SENT,
  reRoutedFrom: SENT,
  maxReceiveCount: SENT,
  leaseEndsAt: SENT,
} satisfies FieldTable<Delivery>;

export const PEEKED_MESSAGE = {
  channel: SENT,
  sequence: SENT,
  message: SENT,
  enqueuedAt: SENT,
  receiveCount: SENT,
  expiresAt: SENT,
  delayedTo: SENT,
  reRoutedFrom: SENT,
  maxReceiveCount: SENT,
  attempt: local("Its readers run on the queue's leader, or do without it"),
  firstReceivedAt: local('As for `attempt`'),
} satisfies FieldTable<PeekedMessage>;

export const BROWSED_MESSAGE = {
  ...PEEKED_MESSAGE,
  state: SENT,
  attempt: SENT,
} satisfies FieldTable<BrowsedMessage>;

export const BROWSE_PAGE = {
  messages: SENT,
  last: SENT,
  newest: SENT,
} satisfies FieldTable<BrowsePage>;

export const LOG_EVENT = {
  channel: SENT,
  sequence: SENT,
  storedAt: SENT,
  message: SENT,
} satisfies FieldTable<LogEvent>;
