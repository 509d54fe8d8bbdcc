import type { AssignedPartition } from '../../../connectors/kit/resources/reader-samples.ts';
import type { LogEvent, LogStats } from '../../../core/log-types.ts';
import {
  DELIVERIES_COUNTED_MAX,
  type CountedConsumer,
  type QueueSample,
  type SampledMessage,
  type SubscriberSample,
} from '../../../core/progress-types.ts';
import type { NamedConsumer } from '../../../core/waiting-types.ts';
import type { Finding, RefusalFacts } from '../findings.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type {
  ClientFailure,
  FailingTarget,
  MemberFailure,
  NotedDrop,
  Place,
} from '../../../core/ports/setbacks.ts';

/** No stall is reported sooner. With the time between samples, that is still less than two minutes. */
export const PATIENCE_MS = 90_000;
/** A message that is delivered for the third time has failed twice. One failure may be a consumer's restart. */
export const FAILING_DELIVERIES = 3;
/** A message that is delivered this often is in a loop, whether or not its deliveries count. */
export const LOOP_DELIVERIES = 10;
/** An observation outlasts a gap of this length, as between two deliveries or during a rebalance. */
export const GAP_MS_MAX = 60_000;
/** How long a slow job is remembered. */
const MEMORY_MS = 24 * 3_600_000;

/** How long the consumers of one queue or partition may go without progress: twice as long as a recent job that they did finish. */
export class Patience {
  #longestMs = 0;
  #seenAt = 0;

  noteFinished(tookMs: number, now: number): void {
    if (tookMs < this.#longestMs && now - this.#seenAt < MEMORY_MS) return;
    this.#longestMs = tookMs;
    this.#seenAt = now;
  }

  isOver(since: number, now: number): boolean {
    return now - since >= Math.max(PATIENCE_MS, now - this.#seenAt < MEMORY_MS ? 2 * this.#longestMs : 0);
  }
}

/** The deliveries that clients have returned since the sample before. Those of the broker's own pushes and routes are left out. */
export interface Returns {
  readonly count: number;
  /** The most come first. A client that the queue has forgotten is missing. */
  readonly byConsumer: readonly { readonly consumer: CountedConsumer; readonly count: number }[];
}

export interface QueueMoment {
  /** Message time. */
  readonly now: number;
  readonly queue: QueueSample;
  /** The counters of the sample before. */
  readonly before: Pick<
    QueueSample,
    'delivered' | 'acknowledged' | 'returned' | 'deadLettered' | 'dropped' | 'lastRefusal'
  >;
  readonly returns: Returns;
  readonly patience: Patience;
  readonly groupTerm: string;
  /** What the earlier judges have found in this sample. The judge of `falling-behind` is the last. */
  readonly found: readonly Finding[];
}

/** What a partition's member does in all its partitions. */
export interface MemberProgress {
  /** Since the sample before, it has finished records that had been waiting, or any records. */
  readonly isCatchingUp: boolean;
  readonly hasMoved: boolean;
  /** The records that it has fetched, and has neither committed nor fetched past. */
  readonly inHand: number;
}

export interface PartitionMoment {
  readonly now: number;
  readonly partition: AssignedPartition;
  readonly log: LogStats;
  readonly lag: number;
  readonly member: MemberProgress;
  /** Reads the first record that the reader has yet to finish. Markers and aborted records are passed over. */
  nextRecord(): Promise<Pick<LogEvent, 'sequence' | 'storedAt'> | undefined>;
}

export interface SubscriberMoment extends Omit<PartitionMoment, 'partition' | 'member'> {
  readonly subscriber: SubscriberSample;
}

/** Sees each sample of one queue, and keeps what it needs of the earlier ones. */
export interface QueueJudge<Facts> {
  judge(moment: QueueMoment): readonly Facts[];
}

/** The same for one reader in one partition. */
export interface PartitionJudge<Facts> {
  judge(moment: PartitionMoment): Promise<Facts | undefined>;
}

/** The same for one reader in one topic. It gets the partitions that are not blocked, and at least one. */
export interface TopicJudge<Facts> {
  judge(moments: readonly PartitionMoment[], now: number): Promise<Facts | undefined>;
}

/** The same for one subscriber of a log. */
export interface SubscriberJudge<Facts> {
  judge(moment: SubscriberMoment): Facts | undefined | Promise<Facts | undefined>;
}

export interface NodeMoment {
  readonly now: number;
  /** Since the sample before. */
  readonly refusals: readonly Placed<RefusalFacts>[];
  readonly clientFailures: ReadonlyMap<string, ClientFailure>;
  readonly memberFailures: ReadonlyMap<string, MemberFailure>;
  readonly drops: ReadonlyMap<string, NotedDrop>;
  readonly failingTargets: readonly FailingTarget[];
  /** All messages of a queue or message group; 0 if it does not exist. */
  readonly depthOf: (queue: ChannelName) => number;
}

export interface Placed<Facts> {
  /** Undefined for what belongs to no resource. Only administrators see that. */
  readonly place: Place | undefined;
  readonly facts: Facts;
}

/** The same for a node as a whole. */
export interface NodeJudge<Facts> {
  judge(moment: NodeMoment): readonly Placed<Facts>[];
}

/** Whether a message has been delivered again between two samples. Its own count stops at a maximum, so the queue's then decides. */
export function hasComeBack(
  before: SampledMessage,
  { deliveries }: SampledMessage,
  { returns }: QueueMoment,
): boolean {
  return deliveries > before.deliveries || (deliveries === DELIVERIES_COUNTED_MAX && returns.count > 0);
}

/** The delivery limit at which the queue drops a message, if its deliveries count and there is no dead-letter queue for it. */
export function droppingLimitOf(
  { settings: { deadLetter } }: QueueSample,
  message: SampledMessage | undefined,
): number | undefined {
  const isDropped = deadLetter !== undefined && !deadLetter.reasons.includes('max-receives');
  return isDropped && message !== undefined && message.receives > 1 ? deadLetter.maxReceiveCount : undefined;
}

/** The client that holds a message, without names if it is not known. Undefined if the broker holds it, as for a push or a route. */
export function clientHolding(queue: QueueSample, message: SampledMessage): NamedConsumer | undefined {
  const holder = queue.holderOf(message);
  if (holder === undefined) return {};
  const { consumer, connection } = holder;
  return connection && { consumer, connection };
}

/** The client that holds a message or, between two deliveries, the one that has just returned the most. Undefined if there is none. */
export function clientFailingOn(
  { queue, returns }: QueueMoment,
  message: SampledMessage | undefined,
): NamedConsumer | undefined {
  if (message?.lease !== undefined) return clientHolding(queue, message);
  const { consumer, connection } = returns.byConsumer[0]?.consumer ?? {};
  return returns.count > 0 ? { consumer, connection } : undefined;
}
