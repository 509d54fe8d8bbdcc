import type { DeadLetterReason, QueueSettings } from '../../../core/queue-types.js';
import type { FactsByCode, Forecast } from '../findings.js';
import {
  PATIENCE_MS,
  type PartitionJudge,
  type PartitionMoment,
  type QueueJudge,
  type QueueMoment,
  type SubscriberJudge,
  type SubscriberMoment,
} from './judge.js';

type Facts = FactsByCode['falling-behind'];

/** The backlog must have grown in each of this many periods, which together last `PATIENCE_MS`. */
const PERIODS = 3;
/** A backlog that takes less time to consume is no problem, however it grows, unless a limit is as near as `NEAR_MS`. */
const BACKLOG_MS_MIN = 60_000;
const NEAR_MS = 600_000;
/** The growth must be this many standard deviations of what random arrivals and departures would give. */
const DEVIATIONS_MIN = 3;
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
  readonly growth: number;
  readonly consumed: number;
}

/** The last few points of a backlog that has grown all the time while it was consumed. */
class Trend {
  #points: Point[] = [];
  #since = 0;

  /** Undefined unless the backlog grows steadily, and by more than chance. */
  paceAt(point: Point): Pace | undefined {
    const last = this.#points.at(-1);
    if (last === undefined || point.backlog === 0 || point.at - last.at >= PATIENCE_MS / PERIODS) {
      const isRising = last !== undefined && point.backlog > last.backlog && point.consumed > last.consumed;
      this.#points = isRising ? [...this.#points.slice(-PERIODS), point] : [point];
      if (!isRising) this.#since = point.at;
    }
    const first = this.#points[0];
    const newest = this.#points[PERIODS];
    if (first === undefined || newest === undefined) return undefined;
    const growth = newest.backlog - first.backlog;
    const consumed = newest.consumed - first.consumed;
    if (growth < DEVIATIONS_MIN * Math.sqrt(growth + 2 * consumed)) return undefined;
    const ms = newest.at - first.at;
    return { since: this.#since, growth: growth / ms, consumed: consumed / ms };
  }
}

/** Finds that a queue's consumers work, but more slowly than its senders. */
export class QueueFallingBehind implements QueueJudge<Facts> {
  readonly #trend = new Trend();

  judge({ now, queue }: QueueMoment): readonly Facts[] {
    const { ready, acknowledged, settings, limited } = queue;
    const pace = this.#trend.paceAt({ at: now, backlog: ready, consumed: acknowledged });
    if (pace === undefined) return [];
    const ageMs = now - queue.oldestEnqueuedAt();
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
        inMs: msToAge(settings.messageTtlMs, ageMs, pace),
      },
      { limit: 'retention', effect: 'drop', inMs: msToAge(settings.retentionMs, ageMs, pace) },
    ]);
    return facts === undefined ? [] : [facts];
  }
}

/** The same for a reader in one partition. */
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
