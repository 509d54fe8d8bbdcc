// The requests about logs. The other requests of `BatchLogs` travel whole, as plain values.
import type { BatchReadRequest, BatchWaitRequest } from '../../../core/batch-types.ts';
import type { AppendOptions, LogReadRequest, SubscribeRequest } from '../../../core/log-types.ts';
import type { WindowLeaseRequest, WindowSettleRequest } from '../../../core/window-types.ts';
import { leaderOnly, local, SENT, type FieldTable } from './table.ts';

export const APPEND_OPTIONS = {
  createMissing: SENT,
  call: SENT,
} satisfies FieldTable<AppendOptions>;

export const LOG_READ_REQUEST = {
  channel: SENT,
  fromSequence: SENT,
  max: SENT,
  maxBytes: SENT,
  consumer: SENT,
  connection: SENT,
} satisfies FieldTable<LogReadRequest>;

export const SUBSCRIBE_REQUEST = {
  channel: SENT,
  start: SENT,
  durable: SENT,
  createMissing: SENT,
  consumer: SENT,
  connection: SENT,
  copiedFrom: leaderOnly("Its connector forwards such subscriptions to the log's leader", 'unavailable'),
  unacknowledged: local('A function, for the test API'),
} satisfies FieldTable<SubscribeRequest>;

export const BATCH_READ_REQUEST = {
  channel: SENT,
  offset: SENT,
  before: SENT,
  maxBytes: SENT,
  atLeastOne: SENT,
  committedOnly: SENT,
  allocate: local("The answer arrives in the link's buffers"),
  loan: local("The answer arrives in the link's buffers"),
} satisfies FieldTable<BatchReadRequest>;

export const BATCH_WAIT_REQUEST = {
  positions: SENT,
  committedOnly: SENT,
  window: SENT,
  waitMs: SENT,
  signal: local('`Ask.abort` stands for it'),
} satisfies FieldTable<BatchWaitRequest>;

export const WINDOW_LEASE_REQUEST = {
  channel: SENT,
  window: SENT,
  holder: SENT,
  node: SENT,
  maxRecords: SENT,
  isExact: SENT,
  cohortSize: SENT,
  maxBytes: SENT,
  atLeastOne: SENT,
  connection: SENT,
  call: SENT,
  fetch: SENT,
} satisfies FieldTable<WindowLeaseRequest>;

export const WINDOW_SETTLE_REQUEST = {
  channel: SENT,
  window: SENT,
  holder: SENT,
  node: SENT,
  settlements: SENT,
  call: SENT,
} satisfies FieldTable<WindowSettleRequest>;
