import type { AssignedPartition } from '../../../connectors/kit/resources/reader-samples.ts';
import type { LogEvent, LogStats } from '../../../core/log-types.ts';
import {
  DELIVERIES_COUNTED_MAX,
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
/** No consumer chooses a shorter delay between its retries. */
const CHOSEN_DELAY_MS_MIN = 1_000;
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

export interface QueueMoment {
  /** Message time. */
  readonly now: number;
  readonly queue: QueueSample;
  /** The counters of the sample before. */
  readonly before: Pick<QueueSample, 'delivered' | 'acknowledged' | 'deadLettered' | 'renewed' | 'dropped'>;
  readonly patience: Patience;
  readonly groupTerm: string;
  /** What the earlier judges have found in this sample. The judge of `falling-behind` is the last. */
  readonly found: readonly Finding[];
}

export interface PartitionMoment {
  readonly now: number;
  readonly partition: AssignedPartition;
  readonly log: LogStats;
  readonly lag: number;
  /** Reads the first record that the reader has yet to finish. Markers and aborted records are passed over. */
  nextRecord(): Promise<Pick<LogEvent, 'sequence' | 'storedAt'> | undefined>;
}

export interface SubscriberMoment extends Omit<PartitionMoment, 'partition'> {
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

/** Whether a message comes back again and again without a delay that its consumer or its queue has chosen. */
export function isFailing({ receives, deliveries, wasPostponed }: SampledMessage): boolean {
  return !wasPostponed && (receives >= FAILING_DELIVERIES || deliveries >= LOOP_DELIVERIES);
}

/** Whether a message has come back too often in this time for a consumer that delays its retries by extending its leases. */
export function isSpinning(before: SampledMessage, { deliveries }: SampledMessage, ms: number): boolean {
  return deliveries === DELIVERIES_COUNTED_MAX || (deliveries - before.deliveries) * CHOSEN_DELAY_MS_MIN > ms;
}

/** The client that holds a message, without names if it is not known. Undefined if the broker holds it, as for a push or a route. */
export function clientHolding(queue: QueueSample, message: SampledMessage): NamedConsumer | undefined {
  const holder = queue.holderOf(message);
  if (holder === undefined) return {};
  const { consumer, connection } = holder;
  return connection && { consumer, connection };
}

/** Whether a lease that has ended since the sample before was acknowledged, as far as counters can tell. A holder that has left is gone from the sample. */
export function hasFinished({ queue, before }: QueueMoment, holder: number): boolean {
  if (queue.acknowledged === before.acknowledged) return false;
  return queue.delivered === before.delivered || queue.holdings.some((one) => one.holder === holder);
}
