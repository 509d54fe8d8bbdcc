import type { DeadLetterReason, QueueSettings } from '../../../core/queue-types.ts';
import type { FactsByCode, Finding, Forecast } from '../findings.ts';
import {
  PATIENCE_MS,
  type PartitionJudge,
  type PartitionMoment,
  type QueueJudge,
  type QueueMoment,
  type SubscriberJudge,
  type SubscriberMoment,
} from './judge.ts';

type Facts = FactsByCode['falling-behind'];

/** The backlog must have grown in each of this many periods, which together last `PATIENCE_MS`. */
const PERIODS = 3;
/** A backlog that takes less time to consume is no problem, however it grows, unless a limit is as near as `NEAR_MS`. */
const BACKLOG_MS_MIN = 60_000;
const NEAR_MS = 600_000;
/** The growth must be this many standard deviations of what random arrivals and departures would give. */
const DEVIATIONS_MIN = 3;
/** A backlog is shrinking once it has fallen this many times as far as in any dip that it has recovered from. */
const DIP_FACTOR = 2;
/** A stall or a block explains a growth if it holds up this share of it. */
const EXPLAINED_SHARE_MIN = 0.5;
const OBSTACLES = ['group-blocked', 'consumer-stalled'] as const;
const MINUTE_MS = 60_000;

interface Point {
  readonly at: number;
  readonly backlog: number;
  /** A running total. */
  readonly consumed: number;
}

/** Messages for each millisecond. */
interface Pace {
  readonly since: number;
  /** The backlog at `since`. */
  readonly firstBacklog: number;
  readonly growth: number;
  readonly consumed: number;
}

/** Tells a backlog that has begun to shrink from one that grows in bursts, with a dip after each. */
class Peak {
  #backlog = 0;
  #dip = 0;
  #recoveredDip = 0;

  /** Must see every sample. */
  isShrinkingAt(backlog: number): boolean {
    if (backlog > this.#backlog) {
      this.#backlog = backlog;
      this.#recoveredDip = Math.max(this.#recoveredDip, this.#dip);
      this.#dip = 0;
    }
    const fall = this.#backlog - backlog;
    this.#dip = Math.max(this.#dip, fall);
    return fall > DIP_FACTOR * this.#recoveredDip;
  }
}

/** The last few points of a backlog that has grown all the time while it was consumed. */
class Trend {
  #points: Point[] = [];
  #start: Point | undefined;
  #peak = new Peak();

  /** Undefined unless the backlog grows steadily, and by more than chance. */
  paceAt(point: Point): Pace | undefined {
    const last = this.#points.at(-1);
    if (last === undefined || point.backlog === 0 || point.at - last.at >= PATIENCE_MS / PERIODS) {
      const isRising = last !== undefined && point.backlog > last.backlog && point.consumed > last.consumed;
      this.#points = isRising ? [...this.#points.slice(-PERIODS), point] : [point];
      if (!isRising) {
        this.#start = point;
        this.#peak = new Peak();
      }
    }
    if (this.#peak.isShrinkingAt(point.backlog)) return undefined;
    const start = this.#start;
    const first = this.#points[0];
    const newest = this.#points[PERIODS];
    if (start === undefined || first === undefined || newest === undefined) return undefined;
    const growth = newest.backlog - first.backlog;
    const consumed = newest.consumed - first.consumed;
    if (growth < DEVIATIONS_MIN * Math.sqrt(growth + 2 * consumed)) return undefined;
    const ms = newest.at - first.at;
    return { since: start.at, firstBacklog: start.backlog, growth: growth / ms, consumed: consumed / ms };
  }
}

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
      {
        limit: 'time to live',
        effect: effectOf(settings, 'expired'),
        inMs: msToAge(settings.messageTtlMs, ageMs, agingPace),
      },
      { limit: 'retention', effect: 'drop', inMs: msToAge(settings.retentionMs, ageMs, agingPace) },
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

/** The same for a reader in one partition. A blocked partition has no trend, because nothing is consumed there. */
export class PartitionFallingBehind implements PartitionJudge<Facts> {
  readonly #trend = new Trend();

  async judge(moment: PartitionMoment): Promise<Facts | undefined> {
    const { topic, partition, offset, finished } = moment.partition;
    const facts = await judgeLag(this.#trend, offset + finished, moment);
    return facts && { ...facts, place: { topic, partition } };
  }
}

/** The same for a subscriber of a log. */
export class SubscriberFallingBehind implements SubscriberJudge<Facts> {
  readonly #trend = new Trend();

  async judge(moment: SubscriberMoment): Promise<Facts | undefined> {
    const { consumer, connection, nextSequence, missed } = moment.subscriber;
    const facts = await judgeLag(this.#trend, nextSequence - missed, moment);
    return facts && { ...facts, consumer, connection };
  }
}

async function judgeLag(
  trend: Trend,
  consumed: number,
  moment: PartitionMoment | SubscriberMoment,
): Promise<Facts | undefined> {
  const { now, log, lag } = moment;
  const pace = trend.paceAt({ at: now, backlog: lag, consumed });
  if (pace === undefined) return undefined;
  const { retentionMs, retentionCount, retentionBytes } = log.settings;
  const ageMs = retentionMs > 0 ? now - ((await moment.nextRecord())?.storedAt ?? now) : 0;
  return factsOf(lag, pace, [
    { limit: 'retention', effect: 'drop', inMs: msToAge(retentionMs, ageMs, pace) },
    { limit: 'length limit', effect: 'drop', inMs: msToLength(retentionCount, lag, pace) },
    {
      limit: 'size limit',
      effect: 'drop',
      inMs: msToLength((retentionBytes * log.events) / log.bytes, lag, pace),
    },
  ]);
}

function factsOf(backlog: number, pace: Pace, forecasts: readonly Forecast[]): Facts | undefined {
  const [forecast] = forecasts.filter(({ inMs }) => Number.isFinite(inMs)).sort((a, b) => a.inMs - b.inMs);
  if (backlog / pace.consumed < BACKLOG_MS_MIN && (forecast?.inMs ?? Infinity) > NEAR_MS) return undefined;
  return {
    since: pace.since,
    waiting: backlog,
    growthPerMinute: Math.ceil(pace.growth * MINUTE_MS),
    consumedPerMinute: Math.ceil(pace.consumed * MINUTE_MS),
    forecast,
  };
}

function effectOf({ deadLetter }: QueueSettings, reason: DeadLetterReason): Forecast['effect'] {
  return deadLetter?.reasons.includes(reason) === true ? 'dead-letter' : 'drop';
}

function msToLength(limit: number, backlog: number, { growth }: Pace): number {
  return limit > 0 ? Math.max(limit - backlog, 0) / growth : Infinity;
}

/** The oldest message gets older by the share of the arrivals that the consumers do not keep up with. */
function msToAge(limitMs: number, ageMs: number, { growth, consumed }: Pace): number {
  return limitMs > 0 ? (Math.max(limitMs - ageMs, 0) * (growth + consumed)) / growth : Infinity;
}
