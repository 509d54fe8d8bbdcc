import type { ChannelName } from '../../../core/channel-name.ts';
import type { LeaseToken, Settlement, SettleRequest, SettleResult } from '../../../core/queue-types.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import { GCP_LIMITS } from '../config.ts';
import { badAckDeadline, badAckId, invalidArgument, StatusError } from '../errors.ts';
import type { GcpServices } from '../services.ts';
import { usesGooglesAckStatus } from '../strict/request-rules.ts';
import { statusWithInfo } from '../requests/status-details.ts';
import { ackIdCount, ackIdText, type AckIdList } from '../wire/acknowledge.ts';
import { readAckId } from '../wire/ack-id.ts';
import type { LiveSubscription } from './subscriptions.ts';
import { requeue } from '../../../core/lease-ends.ts';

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
  /** For a call in a cluster: the client's node keeps nothing that it could repeat if this leader crashed after its answer. */
  readonly isDurable?: boolean;
}

const UNREPORTED: SettleOutcome = { settled: [], invalid: [], unordered: [] };

/**
 * Acknowledges messages. Without exactly-once delivery this is best effort: ids with an expired
 * lease are ignored, and an id that is not this subscription's throws `invalid-argument` and
 * changes nothing. With exactly-once delivery, settled ids are on disk and the others are reported.
 */
export function acknowledgeIds(
  services: GcpServices,
  subscription: LiveSubscription,
  request: AckRequest,
): Promise<SettleOutcome> {
  const { faults } = services;
  if (faults?.isActive !== true) return acknowledgeNow(services, subscription, request);
  const tokens = readIds(subscription, request.ackIds).map(({ token }) => token);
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
  if (subscription.exactlyOnce) return acknowledgeExactlyOnce(services, subscription, ackIds);
  const tokens = leaseTokens(subscription, subscription.channel(), ackIds);
  // A durable acknowledgement holds back the next message of its ordering key, so a crash cannot reorder the two.
  const durable = subscription.info.resource.enableMessageOrdering || request.isDurable === true;
  const { refused } = await settle(services, subscription, { tokens, settlement: { kind: 'ack' }, durable });
  counters.acknowledged += tokens.length - refused.length;
  return UNREPORTED;
}

/** Repeated ids go to the core too, which refuses them only once their first acknowledgement is durable. */
async function acknowledgeExactlyOnce(
  services: GcpServices,
  subscription: LiveSubscription,
  ackIds: AckIdList,
): Promise<SettleOutcome> {
  const { catalog, clock, counters } = services;
  const { recentAcks } = subscription;
  const now = clock.now();
  const isLeased = ({ token }: ReadId): boolean => catalog.broker.holds(token);
  const ids = readIds(subscription, ackIds);
  const leased = ids.filter(isLeased);
  const settling = settle(services, subscription, {
    tokens: ids.map(({ token }) => token),
    settlement: { kind: 'ack' },
    durable: true,
    inOrder: 'refuse',
    findsReplayed: true,
  });
  // An acknowledgement that has been applied stands even if this call fails, because its write is retried.
  const rememberApplied = async (): Promise<void> => {
    for (const id of leased) if (!isLeased(id)) recentAcks.add(id.text, now);
  };
  const [{ refused, replayed = [] }] = await Promise.all([settling, rememberApplied()]);
  counters.acknowledged += ids.length - refused.length;
  const settled = acceptedOf(ids, refused);
  for (const place of replayed) settled.add((ids[place] as ReadId).text);
  for (const text of settled) if (!recentAcks.has(text, now)) recentAcks.add(text, now);
  const unordered = new Set<string>();
  for (const id of refused.map((place) => ids[place] as ReadId)) {
    if (isLeased(id)) unordered.add(id.text);
    else if (recentAcks.has(id.text, now)) settled.add(id.text);
  }
  return outcomeOf(ackIds, settled, unordered);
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
  if (seconds < 0 || seconds > GCP_LIMITS.ackDeadlineSecondsMax) throw badAckDeadline(seconds, 0);
  subscription.used(services.clock.now());
  const settlement: Settlement =
    seconds === 0 ? requeue('failed') : { kind: 'extend', leaseMs: seconds * 1000 };
  if (!subscription.exactlyOnce) {
    const tokens = leaseTokens(subscription, subscription.channel(), ackIds);
    await settle(services, subscription, { tokens, settlement, durable });
    return UNREPORTED;
  }
  const ids = readIds(subscription, ackIds);
  const tokens = ids.map(({ token }) => token);
  const { refused } = await settle(services, subscription, { tokens, settlement, durable });
  return outcomeOf(ackIds, acceptedOf(ids, refused));
}

/** A well-formed ack id of the subscription. */
interface ReadId {
  readonly text: string;
  readonly token: LeaseToken;
}

function readIds(subscription: LiveSubscription, ackIds: AckIdList): readonly ReadId[] {
  const channel = subscription.channel();
  const ids: ReadId[] = [];
  for (let i = 0; i < ackIdCount(ackIds); i++) {
    const token = tokenOf(subscription, channel, ackIds, i);
    if (token !== undefined) ids.push({ text: ackIdText(ackIds, i), token });
  }
  return ids;
}

/** An id that a request names twice may be refused once, and is still accepted. */
function acceptedOf(ids: readonly ReadId[], refused: readonly number[]): Set<string> {
  const places = new Set(refused);
  return new Set(ids.filter((_, place) => !places.has(place)).map(({ text }) => text));
}

function outcomeOf(
  ackIds: AckIdList,
  settled: ReadonlySet<string>,
  unordered?: ReadonlySet<string>,
): SettleOutcome {
  const outcome: Record<keyof SettleOutcome, number[]> = { settled: [], invalid: [], unordered: [] };
  for (let i = 0; i < ackIdCount(ackIds); i++) {
    const text = ackIdText(ackIds, i);
    if (settled.has(text)) outcome.settled.push(i);
    else if (unordered?.has(text) === true) outcome.unordered.push(i);
    else outcome.invalid.push(i);
  }
  return outcome;
}

export function requireAckIds(ackIds: AckIdList): void {
  if (ackIdCount(ackIds) === 0) throw invalidArgument('You have not specified an ack ID in the request.');
}

/** The maximum characters of ack ids in one error, because clients refuse longer trailers. */
const NAMED_CHARS_MAX = 1600;
const CODE_CHARS = 48;
const INVALID_IDS =
  'Some acknowledgement ids in the request were invalid. This could be because the acknowledgement ids have expired or ' +
  'the acknowledgement ids were malformed.';
const OUT_OF_ORDER =
  'Some acknowledgement ids in the request were sent out of order. Acknowledge the earlier messages of the ordering key first.';

/** How many ids of a request an error can name. */
function namedMax(ackIds: AckIdList): number {
  const chars = ackIdCount(ackIds) === 0 ? 0 : ackIdText(ackIds, 0).length;
  return Math.max(Math.floor(NAMED_CHARS_MAX / (chars + CODE_CHARS)), 1);
}

/**
 * The error for a call with invalid or unordered ids, which names as many ids as fit. Settled ids are reported
 * as transient failures, because some clients treat unnamed ids as failed, and their retry succeeds. It
 * has two ErrorInfo details, because clients differ in which one they read. A strict point chooses Google's own form.
 */
export function ackFailure(
  { strict }: GcpServices,
  subscription: string,
  ackIds: AckIdList,
  { settled, invalid, unordered }: SettleOutcome,
): Error {
  const metadata: Record<string, string> = {};
  const most = namedMax(ackIds);
  // Too many to name: this status makes clients repeat the whole call, in which the settled ids succeed again.
  if (unordered.length > 0 && settled.length + invalid.length + unordered.length > most)
    return new StatusError(status.UNAVAILABLE, OUT_OF_ORDER);
  for (const i of unordered) metadata[ackIdText(ackIds, i)] = 'TRANSIENT_FAILURE_UNORDERED_ACK_ID';
  for (const i of invalid.slice(0, most)) metadata[ackIdText(ackIds, i)] = 'PERMANENT_FAILURE_INVALID_ACK_ID';
  const info = { reason: 'EXACTLY_ONCE_ACKID_FAILURE', metadata };
  if (invalid.length > 0 && usesGooglesAckStatus(strict, subscription))
    return statusWithInfo(status.INVALID_ARGUMENT, INVALID_IDS, [info]);
  for (const i of settled.slice(0, Math.max(most - invalid.length, 0)))
    metadata[ackIdText(ackIds, i)] = 'TRANSIENT_FAILURE_SERVICE_UNAVAILABLE';
  if (invalid.length === 0) return statusWithInfo(status.FAILED_PRECONDITION, OUT_OF_ORDER, [info]);
  return statusWithInfo(status.FAILED_PRECONDITION, INVALID_IDS, [
    { reason: 'PERMANENT_FAILURE_INVALID_ACK_ID', metadata },
    info,
  ]);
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
