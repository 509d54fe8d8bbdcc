// When a backlog will run into a limit of its queue or log.
import type { LogStats } from '../../core/log-types.ts';
import type { DeadLetterReason, QueueSettings } from '../../core/queue-types.ts';
import type { Forecast } from './findings.ts';
import { formatSpan } from './words.ts';

/** A loss that is further away is not mentioned beside another problem. */
const ANNOUNCED_MS_MAX = 24 * 3_600_000;

/** Messages for each millisecond. */
export interface Pace {
  readonly growth: number;
  readonly consumed: number;
}

/** Nothing is consumed, so the messages age with the clock. */
const STANDSTILL: Pace = { growth: 1, consumed: 0 };

export function effectOf({ deadLetter }: QueueSettings, reason: DeadLetterReason): Forecast['effect'] {
  return deadLetter?.reasons.includes(reason) === true ? 'dead-letter' : 'drop';
}

export function msToLength(limit: number, backlog: number, { growth }: Pace): number {
  return limit > 0 ? Math.max(limit - backlog, 0) / growth : Infinity;
}

/** The oldest message gets older by the share of the arrivals that the consumers do not keep up with. */
function msToAge(limitMs: number, ageMs: number, { growth, consumed }: Pace): number {
  return limitMs > 0 ? (Math.max(limitMs - ageMs, 0) * (growth + consumed)) / growth : Infinity;
}

export function earliest(forecasts: readonly Forecast[]): Forecast | undefined {
  return forecasts.filter(({ inMs }) => Number.isFinite(inMs)).sort((a, b) => a.inMs - b.inMs)[0];
}

export function ageLimits(settings: QueueSettings, ageMs: number, pace: Pace): Forecast[] {
  return [
    {
      limit: 'time to live',
      effect: effectOf(settings, 'expired'),
      inMs: msToAge(settings.messageTtlMs, ageMs, pace),
    },
    { limit: 'retention', effect: 'drop', inMs: msToAge(settings.retentionMs, ageMs, pace) },
  ];
}

export function logLimits(
  { settings, events, bytes }: LogStats,
  lag: number,
  ageMs: number,
  pace: Pace,
): Forecast[] {
  return [
    { limit: 'retention', effect: 'drop', inMs: msToAge(settings.retentionMs, ageMs, pace) },
    { limit: 'length limit', effect: 'drop', inMs: msToLength(settings.retentionCount, lag, pace) },
    {
      limit: 'size limit',
      effect: 'drop',
      inMs: msToLength((settings.retentionBytes * events) / bytes, lag, pace),
    },
  ];
}

function ifNearLoss(forecast: Forecast | undefined): Forecast | undefined {
  return forecast?.effect === 'drop' && forecast.inMs <= ANNOUNCED_MS_MAX ? forecast : undefined;
}

/** When a queue from which nothing is consumed will drop its oldest message, if that is soon. */
export function lossByAge(settings: QueueSettings, ageMs: number): Forecast | undefined {
  return ifNearLoss(earliest(ageLimits(settings, ageMs, STANDSTILL)));
}

/** The same for a queue without a consumer, which may also fill up. */
export function lossWithoutConsumer(
  settings: QueueSettings,
  { ready, ageMs, perSecond }: { readonly ready: number; readonly ageMs: number; readonly perSecond: number },
): Forecast | undefined {
  const drops = settings.overflow === 'drop-head' && perSecond > 0;
  const inMs = drops
    ? msToLength(settings.maxLength, ready, { growth: perSecond / 1000, consumed: 0 })
    : Infinity;
  const whenFull: Forecast = { limit: 'length limit', effect: effectOf(settings, 'overflow'), inMs };
  return ifNearLoss(earliest([whenFull, ...ageLimits(settings, ageMs, STANDSTILL)]));
}

/** The same for a record that a reader does not get past. */
export function lossByRetention({ settings }: LogStats, ageMs: number): Forecast | undefined {
  return ifNearLoss({
    limit: 'retention',
    effect: 'drop',
    inMs: msToAge(settings.retentionMs, ageMs, STANDSTILL),
  });
}

/** Begins with a space. Empty without a forecast. */
export function warningOf(forecast: Forecast | undefined): string {
  if (forecast === undefined) return '';
  const { limit, effect, inMs } = forecast;
  return inMs === 0
    ? ` The ${limit} is reached, and will ${effect} messages.`
    : ` At this pace, the ${limit} will begin to ${effect} messages in about ${formatSpan(inMs)}.`;
}

/** Begins with a space. Empty without a forecast. */
export function reprieveOf(forecast: Forecast | undefined): string {
  return forecast === undefined ? '' : ` To gain time, raise the ${forecast.limit}.`;
}
