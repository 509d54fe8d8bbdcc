import type { FactsByCode, Finding, Forecast } from '../findings.ts';
import { ageLimits, earliest, effectOf, logLimits, msToLength } from '../forecasts.ts';
import type {
  PartitionMoment,
  QueueJudge,
  QueueMoment,
  SubscriberJudge,
  SubscriberMoment,
  TopicJudge,
} from './judge.ts';
import { Trend, type Growth } from './trend.ts';

type Facts = FactsByCode['falling-behind'];

/** A backlog that takes less time to consume is no problem, however it grows, unless a limit is as near as `NEAR_MS`. */
const BACKLOG_MS_MIN = 60_000;
const NEAR_MS = 600_000;
/** A stall or a block explains a growth if it holds up this share of it. */
const EXPLAINED_SHARE_MIN = 0.5;
const OBSTACLES = ['group-blocked', 'consumer-stalled'] as const;
const MINUTE_MS = 60_000;

/**
 * Finds that a queue's consumers work, but more slowly than its senders. A growth that a stall or a block explains is reported only
 * to announce a limit.
 */
export class QueueFallingBehind implements QueueJudge<Facts> {
  #trend = new Trend();
  #wasExplained = false;

  judge({ now, queue, found }: QueueMoment): readonly Facts[] {
    // The growth during a stall or a block says nothing about the consumers' pace after it.
    if (this.#wasExplained && !found.some(({ code }) => OBSTACLES.some((one) => one === code))) {
      this.#trend = new Trend();
      this.#wasExplained = false;
    }
    const { ready, acknowledged, settings, limited } = queue;
    const pace = this.#trend.paceAt({ at: now, backlog: ready, consumed: acknowledged });
    if (pace === undefined) return [];
    const cause = obstacleBehind(ready - pace.firstBacklog, found);
    this.#wasExplained = cause !== undefined;
    const ageMs = now - queue.oldestEnqueuedAt();
    // Nothing is consumed from a blocked group, so its messages age with the clock.
    const agingPace = cause === 'group-blocked' ? { ...pace, consumed: 0 } : pace;
    const whenFull = settings.overflow === 'drop-head' ? effectOf(settings, 'overflow') : 'refuse';
    const messagesOf = (bytes: number): number => (bytes * limited.ready) / limited.readyBytes;
    // Groups with names of their own have their own length limits.
    const lengthLimits: Forecast[] = [
      { limit: 'length limit', effect: whenFull, inMs: msToLength(settings.maxLength, ready, pace) },
      {
        limit: 'size limit',
        effect: whenFull,
        inMs: msToLength(messagesOf(settings.maxLengthBytes), ready, pace),
      },
    ];
    const facts = factsOf(ready, pace, [
      ...(limited.ready === ready ? lengthLimits : []),
      ...ageLimits(settings, ageMs, agingPace),
    ]);
    if (facts === undefined || (cause !== undefined && facts.forecast === undefined)) return [];
    return [{ ...facts, cause }];
  }
}

/** The problem that holds up enough messages to explain that the backlog has grown by `growth`. */
function obstacleBehind(growth: number, found: readonly Finding[]): Facts['cause'] {
  return OBSTACLES.find((code) => {
    const heldUp = found.reduce((sum, one) => sum + (one.code === code ? (one.facts.waiting ?? 0) : 0), 0);
    return heldUp > 0 && heldUp >= EXPLAINED_SHARE_MIN * growth;
  });
}

/** A reader in one topic, at the first sample after a commit. */
interface Commit {
  readonly at: number;
  readonly position: number;
  readonly lag: number;
}

/**
 * The same for a reader in one topic. Some clients commit only when they have finished all that they have fetched, and their lag grows until
 * then however fast they are. So a batch counts as consumed at the pace of the batch before. Without such a pace, the reader is known to be
 * too slow once more records have arrived during the batch than it has.
 */
export class TopicFallingBehind implements TopicJudge<Facts> {
  #trend = new Trend();
  #partitions = 0;
  #commit: Commit | undefined;
  /** Records for each millisecond. Undefined unless records were waiting all the time between the last two commits. */
  #capacity: number | undefined;
  /** The records in hand, and the topic's end when they were first seen. */
  #batch = { inHand: 0, end: 0 };
  /** What the trend has been given beyond the lag, so that a large commit does not look like a recovery. */
  #surplus = 0;
  #reportedBacklog: number | undefined;

  async judge(moments: readonly PartitionMoment[], now: number): Promise<Facts | undefined> {
    const sum = (read: (moment: PartitionMoment) => number): number =>
      moments.reduce((total, one) => total + read(one), 0);
    const lag = sum((one) => one.lag);
    const position = sum(({ partition }) => partition.offset + partition.finished);
    const inHand = sum(({ partition }) => partition.inHand);
    if (moments.length !== this.#partitions) this.#restart(moments.length);
    if (inHand !== this.#batch.inHand) this.#batch = { inHand, end: position + lag };
    const hasMoved = position !== this.#commit?.position;
    if (hasMoved)
      this.#noteCommit({
        at: Math.max(...moments.map(({ partition }) => partition.committedAt ?? 0)) || now,
        position,
        lag,
      });
    const assumed = hasMoved
      ? 0
      : Math.min(inHand, (this.#capacity ?? 0) * (now - (this.#commit?.at ?? now)));
    const backlog = lag - assumed + this.#surplus;
    const pace = this.#trend.paceAt({
      at: now,
      backlog,
      consumed: position + assumed,
      isInBatch: inHand > 0,
    });
    const isKnown = hasMoved || this.#capacity !== undefined || position + lag - this.#batch.end >= inHand;
    this.#reportedBacklog = pace !== undefined && isKnown ? backlog : undefined;
    if (pace === undefined) this.#surplus = 0;
    if (pace === undefined || !isKnown) return undefined;
    const worst = moments.reduce((most, one) => (one.lag > most.lag ? one : most));
    const share = worst.lag / lag;
    const facts = factsOf(
      lag,
      pace,
      await limitsOf(worst, { ...pace, growth: share * pace.growth, consumed: share * pace.consumed }),
    );
    const { topic, partition, member } = worst.partition;
    return (
      facts && { ...facts, place: { topic, partition }, consumer: member.clientId, address: member.host }
    );
  }

  /** Sums over different partitions cannot be compared. */
  #restart(partitions: number): void {
    this.#partitions = partitions;
    this.#trend = new Trend();
    this.#commit = this.#capacity = this.#reportedBacklog = undefined;
  }

  #noteCommit(commit: Commit): void {
    const earlier = this.#commit;
    this.#commit = commit;
    if (earlier === undefined) return;
    const finished = commit.position - earlier.position;
    if (this.#capacity === undefined && this.#reportedBacklog !== undefined && commit.lag > earlier.lag)
      this.#surplus = Math.max(this.#surplus, this.#reportedBacklog + 1 - commit.lag);
    const wasBusy = finished > 0 && finished <= earlier.lag && commit.lag > 0 && commit.at > earlier.at;
    this.#capacity = wasBusy ? finished / (commit.at - earlier.at) : undefined;
  }
}

/** The same for a subscriber of a log. */
export class SubscriberFallingBehind implements SubscriberJudge<Facts> {
  readonly #trend = new Trend();

  async judge(moment: SubscriberMoment): Promise<Facts | undefined> {
    const { now, lag, subscriber } = moment;
    const { consumer, connection, nextSequence, missed } = subscriber;
    const pace = this.#trend.paceAt({ at: now, backlog: lag, consumed: nextSequence - missed });
    const facts = pace && factsOf(lag, pace, await limitsOf(moment, pace));
    return facts && { ...facts, consumer, connection };
  }
}

async function limitsOf(moment: PartitionMoment | SubscriberMoment, pace: Growth): Promise<Forecast[]> {
  const { now, log, lag } = moment;
  const ageMs = log.settings.retentionMs > 0 ? now - ((await moment.nextRecord())?.storedAt ?? now) : 0;
  return logLimits(log, lag, ageMs, pace);
}

function factsOf(backlog: number, pace: Growth, forecasts: readonly Forecast[]): Facts | undefined {
  const forecast = earliest(forecasts);
  if (backlog / pace.consumed < BACKLOG_MS_MIN && (forecast?.inMs ?? Infinity) > NEAR_MS) return undefined;
  return {
    since: pace.since,
    waiting: backlog,
    growthPerMinute: Math.ceil(pace.growth * MINUTE_MS),
    consumedPerMinute: Math.ceil(pace.consumed * MINUTE_MS),
    forecast,
  };
}
