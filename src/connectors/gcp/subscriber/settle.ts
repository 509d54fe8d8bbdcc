import type { ChannelName } from '../../../core/channel-name.js';
import type { LeaseToken, Settlement, SettleRequest, SettleResult } from '../../../core/queue-types.js';
import { status } from '../../../transport/grpc/status-codes.js';
import { GCP_LIMITS } from '../config.js';
import { badAckDeadline, badAckId, invalidArgument, shortAckDeadline, StatusError } from '../errors.js';
import type { GcpServices } from '../services.js';
import { statusWithInfo } from '../requests/status-details.js';
import { ackIdCount, ackIdText, type AckIdList } from '../wire/acknowledge.js';
import { readAckId } from '../wire/ack-id.js';
import type { LiveSubscription } from './subscriptions.js';

/**
 * The outcome of each ack id, by its index in the request. The lists are empty without exactly-once
 * delivery.
 */
export interface SettleOutcome {
  readonly settled: readonly number[];
  /** Ids that are malformed or no longer hold a message lease. */
  readonly invalid: readonly number[];
  /** Acknowledged before an earlier message of their ordering key. They keep their lease, and the client tries again. */
  readonly unordered: readonly number[];
}

interface AckRequest {
  readonly ackIds: AckIdList;
  readonly room?: number;
  /** For a call in a cluster: the client's node keeps nothing that it could repeat if this leader crashed after its answer. */
  readonly isDurable?: boolean;
}

const UNREPORTED: SettleOutcome = { settled: [], invalid: [], unordered: [] };

/**
 * Acknowledges messages. Without exactly-once delivery this is best effort: ids with an expired
 * lease are ignored, and an id that is not this subscription's throws `invalid-argument` and
 * changes nothing. With exactly-once delivery, settled ids are on disk and the others are reported.
 * `room` is the number of ids that an error can name, which limits how many are settled when some
 * are invalid.
 */
export function acknowledgeIds(
  services: GcpServices,
  subscription: LiveSubscription,
  request: AckRequest,
): Promise<SettleOutcome> {
  const { faults } = services;
  if (faults?.isActive !== true) return acknowledgeNow(services, subscription, request);
  const { ackIds } = request;
  const tokens = Array.from({ length: ackIdCount(ackIds) }, (_, i) =>
    tokenOf(subscription, subscription.channel(), ackIds, i),
  ).filter((token) => token !== undefined);
  return faults.calls.acknowledge(tokens, () => acknowledgeNow(services, subscription, request));
}

async function acknowledgeNow(
  services: GcpServices,
  subscription: LiveSubscription,
  request: AckRequest,
): Promise<SettleOutcome> {
  const { ackIds } = request;
  const { counters, clock } = services;
  subscription.used(clock.now());
  if (!subscription.exactlyOnce) {
    const tokens = leaseTokens(subscription, subscription.channel(), ackIds);
    // A durable acknowledgement holds back the next message of its ordering key, so a crash cannot reorder the two.
    const durable = subscription.info.resource.enableMessageOrdering || request.isDurable === true;
    const { refused } = await settle(services, subscription, {
      tokens,
      settlement: { kind: 'ack' },
      durable,
    });
    counters.acknowledged += tokens.length - refused.length;
    return UNREPORTED;
  }
  const now = clock.now();
  const sorted = sortIds(services, subscription, ackIds, (id) => subscription.recentAcks.has(id, now));
  const settled = within(sorted, request.room);
  const tokens = settled.flatMap((i) => sorted.tokens[i] ?? []);
  const { refused } = await settle(services, subscription, {
    tokens,
    settlement: { kind: 'ack' },
    durable: true,
    inOrder: 'refuse',
  });
  const outcome = outcomeOf(services, ackIds, sorted, { settled, refused });
  for (const i of outcome.settled) subscription.recentAcks.add(ackIdText(ackIds, i), now);
  counters.acknowledged += tokens.length - refused.length;
  return outcome;
}

/**
 * Sets the message leases to end `seconds` from now, or requeues the messages for 0. The outcome
 * and errors are those of `acknowledgeIds`.
 */
export async function modifyAckDeadlines(
  services: GcpServices,
  subscription: LiveSubscription,
  request: AckRequest & { readonly seconds: number },
): Promise<SettleOutcome> {
  const { ackIds, seconds, isDurable: durable = false } = request;
  checkAckDeadline(seconds);
  subscription.used(services.clock.now());
  const settlement: Settlement =
    seconds === 0 ? { kind: 'nack', to: 'origin' } : { kind: 'extend', leaseMs: seconds * 1000 };
  if (!subscription.exactlyOnce) {
    const tokens = leaseTokens(subscription, subscription.channel(), ackIds);
    await settle(services, subscription, { tokens, settlement, durable });
    return UNREPORTED;
  }
  const sorted = sortIds(services, subscription, ackIds, () => false);
  const settled = within(sorted, request.room);
  const tokens = settled.flatMap((i) => sorted.tokens[i] ?? []);
  const { refused } = await settle(services, subscription, { tokens, settlement, durable });
  return outcomeOf(services, ackIds, sorted, { settled, refused });
}

/**
 * Combines the earlier check with the core's result. In a cluster, a message lease can expire in
 * between, which makes its id invalid. `refused` holds indexes into the tokens of `settled`. An id
 * that a request names twice is refused once, but still counts as settled.
 */
function outcomeOf(
  { broker }: GcpServices,
  ackIds: AckIdList,
  { tokens, invalid }: SortedIds,
  { settled, refused }: { readonly settled: readonly number[]; readonly refused: readonly number[] },
): SettleOutcome {
  if (refused.length === 0) return { settled, invalid, unordered: [] };
  const places = new Set(refused);
  const taken = settled.filter((i) => tokens[i] !== undefined).filter((_, place) => !places.has(place));
  const takenIds = new Set(taken.map((i) => ackIdText(ackIds, i)));
  const isLost = (i: number): boolean => tokens[i] !== undefined && !takenIds.has(ackIdText(ackIds, i));
  const lost = settled.filter(isLost);
  const isLeased = (i: number): boolean => broker.holds(tokens[i] as LeaseToken);
  return {
    settled: settled.filter((i) => !isLost(i)),
    invalid: [...invalid, ...lost.filter((i) => !isLeased(i))],
    unordered: lost.filter(isLeased),
  };
}

/** Throws `invalid-argument` unless the deadline is 0, or between 10 and 600 seconds. */
function checkAckDeadline(seconds: number): void {
  if (seconds < 0 || seconds > GCP_LIMITS.ackDeadlineSecondsMax) throw badAckDeadline(seconds, 0);
  if (seconds > 0 && seconds < GCP_LIMITS.ackDeadlineSecondsMin) throw shortAckDeadline(seconds);
}

export function requireAckIds(ackIds: AckIdList): void {
  if (ackIdCount(ackIds) === 0) throw invalidArgument('You have not specified an ack ID in the request.');
}

/** The maximum characters of ack ids in one error, because clients refuse longer trailers. */
const NAMED_CHARS_MAX = 1600;
const CODE_CHARS = 48;
const OUT_OF_ORDER =
  'Some acknowledgement ids in the request were sent out of order. Acknowledge the earlier messages of the ordering key first.';

/** How many ids of a request an error can name. */
export function namedMax(ackIds: AckIdList): number {
  const chars = ackIdCount(ackIds) === 0 ? 0 : ackIdText(ackIds, 0).length;
  return Math.max(Math.floor(NAMED_CHARS_MAX / (chars + CODE_CHARS)), 1);
}

/**
 * The error for a call with invalid or unordered ids, which names each id. Settled ids are reported
 * as transient failures, because clients treat unnamed ids as failed, and their retry succeeds. It
 * has two ErrorInfo details, because clients differ in which one they read.
 */
export function ackFailure(ackIds: AckIdList, { settled, invalid, unordered }: SettleOutcome): Error {
  const metadata: Record<string, string> = {};
  const most = namedMax(ackIds);
  // Too many to name: this status makes clients repeat the whole call, in which the settled ids succeed again.
  if (unordered.length > 0 && settled.length + invalid.length + unordered.length > most)
    return new StatusError(status.UNAVAILABLE, OUT_OF_ORDER);
  for (const i of unordered) metadata[ackIdText(ackIds, i)] = 'TRANSIENT_FAILURE_UNORDERED_ACK_ID';
  for (const i of invalid.slice(0, most)) metadata[ackIdText(ackIds, i)] = 'PERMANENT_FAILURE_INVALID_ACK_ID';
  for (const i of settled) metadata[ackIdText(ackIds, i)] = 'TRANSIENT_FAILURE_SERVICE_UNAVAILABLE';
  if (invalid.length === 0)
    return statusWithInfo(status.FAILED_PRECONDITION, OUT_OF_ORDER, [
      { reason: 'EXACTLY_ONCE_ACKID_FAILURE', metadata },
    ]);
  return statusWithInfo(
    status.FAILED_PRECONDITION,
    'Some acknowledgement ids in the request were invalid. This could be because the acknowledgement ids have expired or ' +
      'the acknowledgement ids were malformed.',
    [
      { reason: 'PERMANENT_FAILURE_INVALID_ACK_ID', metadata },
      { reason: 'EXACTLY_ONCE_ACKID_FAILURE', metadata },
    ],
  );
}

/** The indexes of ack ids, split by whether the ids are valid. */
interface SortedIds {
  /** By index. Absent for invalid ids and for those that were settled earlier. */
  readonly tokens: Readonly<Record<number, LeaseToken>>;
  readonly valid: readonly number[];
  readonly invalid: readonly number[];
}

function sortIds(
  { catalog }: GcpServices,
  subscription: LiveSubscription,
  ackIds: AckIdList,
  wasSettled: (ackId: string) => boolean,
): SortedIds {
  const channel = subscription.channel();
  const tokens: Record<number, LeaseToken> = {};
  const valid: number[] = [];
  const invalid: number[] = [];
  for (let i = 0; i < ackIdCount(ackIds); i++) {
    const token = tokenOf(subscription, channel, ackIds, i);
    if (token !== undefined && catalog.broker.holds(token)) {
      tokens[i] = token;
      valid.push(i);
    } else if (wasSettled(ackIdText(ackIds, i))) valid.push(i);
    else invalid.push(i);
  }
  return { tokens, valid, invalid };
}

/**
 * If some ids are invalid, the error must name every settled id. Valid ids that do not fit in it
 * are not settled, and keep their leases.
 */
function within({ valid, invalid }: SortedIds, room = Infinity): readonly number[] {
  return invalid.length === 0 ? valid : valid.slice(0, Math.max(room - invalid.length, 0));
}

/** Settles deliveries in the core, and returns their credit to the streams that hold them. */
export async function settle(
  { broker, clock }: GcpServices,
  subscription: LiveSubscription,
  request: SettleRequest,
): Promise<SettleResult> {
  const { tokens, settlement } = request;
  if (tokens.length === 0) return { refused: [] };
  const channel = subscription.channel();
  const inOrder = subscription.batchesKeys ? (request.inOrder ?? 'wait') : undefined;
  if (inOrder !== undefined && settlement.kind === 'nack') {
    subscription.held.recall(channel, tokens);
    // The streams ask for more in a microtask. Waiting for it lets the returned messages go out as one batch.
    await Promise.resolve();
  }
  const settled = broker.settle({ ...request, inOrder });
  if (settlement.kind === 'extend') {
    subscription.held.extend(channel, tokens, clock.now() + settlement.leaseMs);
  } else {
    subscription.held.release(channel, tokens);
  }
  return settled;
}

function leaseTokens(subscription: LiveSubscription, channel: ChannelName, ackIds: AckIdList): LeaseToken[] {
  const tokens: LeaseToken[] = [];
  for (let i = 0; i < ackIdCount(ackIds); i++) {
    const token = tokenOf(subscription, channel, ackIds, i);
    if (token === undefined) throw badAckId(ackIdText(ackIds, i));
    tokens.push(token);
  }
  return tokens;
}

function tokenOf(
  subscription: LiveSubscription,
  channel: ChannelName,
  { bytes, spans }: AckIdList,
  index: number,
): LeaseToken | undefined {
  const at = index * 2;
  const token = readAckId(bytes, spans[at] as number, spans[at + 1] as number, subscription.ackIdSeed);
  if (token === undefined) return undefined;
  const { sequence, attempt, suffix } = token;
  return { channel: suffix === '' ? channel : ((channel + suffix) as ChannelName), sequence, attempt };
}
