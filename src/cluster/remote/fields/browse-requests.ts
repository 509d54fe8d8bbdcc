// The requests with which operators read and remove messages.
import type { BrowseRequest, Replacement, TakeOrder, TakeRequest } from '../../../core/browse-types.ts';
import type { PeekOptions, PurgeScope } from '../../../core/queue-types.ts';
import type { InspectRequest } from '../../../core/waiting-types.ts';
import { SENT, sentSince, type FieldTable } from './table.ts';

export const PEEK_OPTIONS = {
  state: SENT,
  maxBytes: SENT,
} satisfies FieldTable<PeekOptions>;

export const PURGE_SCOPE = {
  ready: SENT,
  delayed: SENT,
  retries: SENT,
  inFlight: SENT,
  client: SENT,
} satisfies FieldTable<PurgeScope>;

export const BROWSE_REQUEST = {
  channel: SENT,
  select: SENT,
  max: SENT,
  maxBytes: SENT,
} satisfies FieldTable<BrowseRequest>;

export const INSPECT_REQUEST = {
  channel: SENT,
  ids: SENT,
  sharedIds: SENT,
  ready: SENT,
  withReceivers: SENT,
  withGroups: SENT,
} satisfies FieldTable<InspectRequest>;

export const TAKE_REQUEST = {
  channel: SENT,
  orders: SENT,
  inFlight: sentSince('0.9.0', 'It leaves every message in flight, and its outcomes say so'),
  reason: SENT,
  client: SENT,
} satisfies FieldTable<TakeRequest>;

export const TAKE_ORDER = {
  sequence: SENT,
  enqueuedAt: SENT,
  to: SENT,
  replacement: SENT,
  priority: SENT,
  limit: SENT,
  isPriorityGiven: SENT,
} satisfies FieldTable<TakeOrder>;

export const REPLACEMENT = {
  body: SENT,
  id: SENT,
  clientId: SENT,
  note: SENT,
  metadata: SENT,
  tags: SENT,
  origin: SENT,
  policy: SENT,
  priority: SENT,
} satisfies FieldTable<Replacement>;
