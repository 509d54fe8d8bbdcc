// The requests about queues' messages. A table that `sentFields` reads decides the order of the bytes, so add a new field at its end.
import type { Commit, CommittedSettlement, ParkedRequest } from '../../../core/commit-types.ts';
import type { AcquireRequest, GroupListRequest, GroupLock } from '../../../core/lock-types.ts';
import type { MessagePolicy, OutgoingMessage } from '../../../core/message.ts';
import type {
  Ack,
  ConsumerProfile,
  LeaseToken,
  ReceiveRequest,
  Settlement,
  SettleRequest,
} from '../../../core/queue-types.ts';
import type { SendOptions } from '../../../core/send-types.ts';
import type { Claim, PlacedConsumeRequest } from '../../partitions/partition.ts';
import { leaderOnly, local, SENT, SENT_IF_GIVEN, sentAs, sentSince, type FieldTable } from './table.ts';

const LEASE_END = {
  cause: SENT_IF_GIVEN,
  counting: SENT_IF_GIVEN,
};

export const OUTGOING_MESSAGE = {
  channel: SENT,
  body: SENT,
  id: SENT,
  clientId: SENT,
  note: SENT,
  metadata: SENT,
  tags: SENT,
  policy: SENT,
  origin: SENT,
  priority: SENT,
  transient: SENT,
  dedupId: SENT,
  copyOf: SENT,
  provenance: SENT,
  past: local("A migration runs on the controller's leader, and a queue in another partition ignores it"),
} satisfies FieldTable<OutgoingMessage>;

export const MESSAGE_POLICY = {
  delayMs: SENT,
  dueAt: SENT,
  expirationMs: SENT,
  maxReceiveCount: SENT,
  maxReceiveQueue: SENT,
} satisfies FieldTable<MessagePolicy>;

export const SEND_OPTIONS = {
  // As a combination of flags. A shared batch is refused.
  form: SENT,
  createMissing: SENT,
  allOrNothing: SENT,
  acks: SENT,
  append: SENT,
  together: SENT,
  positions: SENT,
  mayDrop: SENT,
  call: SENT,
  // Only with `call`.
  early: SENT,
  partOf: sentSince('0.9.0', 'Its leader checks the part as a send of its own'),
  onlyAsLeader: local('It keeps the send from being forwarded'),
} satisfies FieldTable<SendOptions>;

export const LEASE_TOKEN = {
  channel: SENT,
  sequence: SENT,
  attempt: SENT,
} satisfies FieldTable<LeaseToken>;

export const SEND_ACK = {
  ...LEASE_TOKEN,
  // Only in a `queue-transfer`.
  report: SENT,
} satisfies FieldTable<Ack>;

export const RECEIVE_REQUEST = {
  channel: SENT,
  max: SENT,
  maxBytes: SENT,
  waitMs: SENT,
  dispatchMode: SENT,
  createMissing: SENT,
  perSubChannelMax: SENT,
  inFlightMax: SENT,
  consumer: SENT,
  isIntermediary: SENT,
  connection: SENT,
  lock: SENT,
  isMove: SENT,
  groupBatches: leaderOnly("Its connector forwards such requests to the queue's leader", 'unavailable'),
  selector: leaderOnly('A function cannot cross nodes', 'precondition'),
  signal: local('`Ask.abort` stands for it'),
} satisfies FieldTable<ReceiveRequest>;

export const CONSUME_REQUEST = {
  channel: SENT,
  dispatchMode: sentAs('leaseMs'),
  credit: SENT,
  creditBytes: SENT,
  priority: SENT,
  exclusive: SENT,
  single: SENT,
  takesOver: SENT,
  rejoinsLast: SENT,
  perSubChannelMax: SENT,
  consumer: SENT,
  connection: SENT,
  profile: SENT,
  isIntermediary: SENT,
  selectorSource: SENT,
  place: SENT,
  early: sentAs('keepsEntries'),
  isAckedOnArrival: SENT_IF_GIVEN,
  groupBatches: leaderOnly("Its connector forwards such requests to the queue's leader", 'unavailable'),
  selector: leaderOnly('A function cannot cross nodes, but `selectorSource` can', 'precondition'),
  pendingCredit: local('The leader has its own, for the credit that it holds back'),
  onDeliveries: local('`Tell.deliveries` stands for it'),
  onCancel: local('`Tell.cancelled` stands for it'),
  whenReturned: local('A second `Ask.cancel` stands for it'),
  onReattach: local("The consumer's own node calls it"),
} satisfies FieldTable<PlacedConsumeRequest>;

export const CONSUMER_PROFILE = {
  prefetch: SENT,
  pause: local('A function, for the reasons that operators see'),
  unacknowledged: local('As for `pause`'),
  heldFor: local('As for `pause`'),
} satisfies FieldTable<ConsumerProfile>;

export const SETTLE_REQUEST = {
  tokens: SENT,
  settlement: SENT,
  durable: SENT,
  late: SENT,
  report: SENT,
  call: SENT,
  inOrder: leaderOnly("Its connector forwards such requests to the queue's leader", 'unavailable'),
  findsReplayed: leaderOnly("Its connector forwards such requests to the queue's leader", 'unavailable'),
} satisfies FieldTable<SettleRequest>;

export const SETTLEMENT = {
  kind: SENT,
  to: SENT,
  delayMs: SENT,
  leaseMs: SENT,
  channel: SENT,
  ...LEASE_END,
  priorities: SENT,
} satisfies FieldTable<Settlement>;

export const COMMIT = {
  settlements: SENT,
  sends: SENT,
  cancellations: SENT,
  states: SENT,
  call: SENT,
} satisfies FieldTable<Commit>;

export const COMMITTED_SETTLEMENT = {
  token: SENT,
  outcome: SENT,
  report: SENT,
  delayMs: SENT,
  replacement: SENT,
  ...LEASE_END,
} satisfies FieldTable<CommittedSettlement>;

export const PARKED_REQUEST = {
  channel: SENT,
  sequences: SENT,
  dispatchMode: SENT,
  lock: SENT,
  consumer: SENT,
  connection: SENT,
  isIntermediary: SENT,
} satisfies FieldTable<ParkedRequest>;

export const GROUP_LOCK = {
  queue: SENT,
  group: SENT,
  id: SENT,
} satisfies FieldTable<GroupLock>;

export const ACQUIRE_REQUEST = {
  channel: SENT,
  group: SENT,
  lockMs: SENT,
  waitMs: SENT,
  consumer: SENT,
  connection: SENT,
  isIntermediary: local('A lock is no delivery'),
  signal: local('`Ask.abort` stands for it'),
} satisfies FieldTable<AcquireRequest>;

export const GROUP_LIST_REQUEST = {
  channel: SENT,
  stateSetAfter: SENT,
  skip: SENT,
  max: SENT,
} satisfies FieldTable<GroupListRequest>;

export const CLAIM = {
  node: SENT,
  held: SENT,
  leased: SENT,
  settled: SENT,
  locks: SENT,
  underLocks: SENT,
  entries: SENT,
  // The attachment sets it.
  received: SENT,
} satisfies FieldTable<Claim>;
