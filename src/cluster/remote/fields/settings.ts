// A channel's settings travel as JSON, in changes and in the catalog, and every later release reads them from the store. A node of the
// previous release ignores a new one, so that needs a store feature if ignoring it would lose or reorder messages.
import type { LogSettings } from '../../../core/log-types.ts';
import type { GroupKeySettings } from '../../../core/message.ts';
import type {
  BackoffSettings,
  DeadLetterSettings,
  OrderingSettings,
  QueueSettings,
} from '../../../core/queue-types.ts';
import { SENT, sentSince, type FieldTable } from './table.ts';

const PAUSED_AT = sentSince(
  '0.9.0',
  'It would deliver, so the admin API refuses a pause while such a node is a member',
);

export const QUEUE_SETTINGS = {
  durable: SENT,
  maxPriority: SENT,
  ordering: SENT,
  maxLength: SENT,
  maxLengthBytes: SENT,
  overflow: SENT,
  messageTtlMs: SENT,
  expiry: SENT,
  standsInFor: SENT,
  owner: SENT,
  isInternal: SENT,
  retentionMs: SENT,
  orderedDelayMsMax: SENT,
  orderedDelayRaisedAt: SENT,
  deadLetter: SENT,
  expiredLeaseTo: SENT,
  dueTo: SENT,
  backoff: SENT,
  dedupWindowMs: SENT,
  subChannelMarks: SENT,
  subChannels: SENT,
  groupKey: SENT,
  pausedAt: PAUSED_AT,
} satisfies FieldTable<QueueSettings>;

export const ORDERING_SETTINGS = {
  lowest: SENT,
  highest: SENT,
  normal: SENT,
  priorityTurns: SENT,
  countsDelayed: SENT,
} satisfies FieldTable<OrderingSettings>;

export const DEAD_LETTER_SETTINGS = {
  target: SENT,
  maxReceiveCount: SENT,
  ignoresEarlierDeliveries: sentSince('0.9.0', 'It counts them'),
  reasons: SENT,
  inOrder: SENT,
  atLeastOnce: SENT,
} satisfies FieldTable<DeadLetterSettings>;

export const BACKOFF_SETTINGS = {
  minMs: SENT,
  maxMs: SENT,
} satisfies FieldTable<BackoffSettings>;

export const GROUP_KEY_SETTINGS = {
  protocol: SENT,
  attribute: SENT,
  defaultKey: SENT,
} satisfies FieldTable<GroupKeySettings>;

export const LOG_SETTINGS = {
  retentionMs: SENT,
  retentionCount: SENT,
  retentionBytes: SENT,
  inherited: SENT,
  partOf: SENT,
  batchFormat: SENT,
  pausedAt: PAUSED_AT,
} satisfies FieldTable<LogSettings>;
