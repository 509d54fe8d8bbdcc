import { hash } from 'node:crypto';
import type { RuleRecord } from '../events/records.ts';
import type { ScheduleRecord } from '../scheduler/records.ts';
import { nextLocalTime, type CronFields } from './cron.ts';
import { readExpression } from './expression.ts';
import { momentOf, offsetAt } from './time-zones.ts';

/** A client computes its start date a moment before the call. AWS allows it to be this far in the past. */
export const START_GRACE_MS = 5 * 60_000;
/** The latest time that a `Date` can hold. */
const TIME_MAX = 8.64e15;
const SHOWN_TIMES = 5;

/** When a schedule or a scheduled rule is due. Times are in Unix ms. */
export interface Timetable {
  /** Changes when the times are given again, so that what has fired before no longer counts. */
  readonly revision: string;
  /** The length of the flexible window, or 0. */
  readonly windowMs: number;
  /** The first scheduled time after `time`, which may be -Infinity. */
  after(time: number): number | undefined;
}

interface Bounds {
  readonly zone: string;
  /** A time from which a rate counts. */
  readonly origin: number;
  /** The earliest and the latest time of a recurring schedule. */
  readonly from: number;
  readonly to: number;
}

/** Undefined while the schedule is disabled. */
export function timetableOfSchedule({
  settings,
  revision,
  activeSince,
}: Pick<ScheduleRecord, 'settings' | 'revision' | 'activeSince'>): Timetable | undefined {
  if (settings.State === 'DISABLED') return undefined;
  const start = settings.StartDate === undefined ? activeSince : Math.round(settings.StartDate * 1000);
  const after = timesOf(settings.ScheduleExpression, {
    zone: settings.ScheduleExpressionTimezone,
    origin: start,
    from: start >= activeSince - START_GRACE_MS ? start : activeSince,
    to: settings.EndDate === undefined ? TIME_MAX : Math.round(settings.EndDate * 1000),
  });
  return { revision, windowMs: (settings.FlexibleTimeWindow.MaximumWindowInMinutes ?? 0) * 60_000, after };
}

/** Undefined for a rule that is disabled or has no schedule. A rate is first due after one period, when the rule has its targets. */
export function timetableOfRule({ schedule, scheduledAt = 0, state }: RuleRecord): Timetable | undefined {
  if (schedule === undefined || state === 'DISABLED') return undefined;
  const after = timesOf(schedule, { zone: 'UTC', origin: scheduledAt, from: scheduledAt + 1, to: TIME_MAX });
  return { revision: `${scheduledAt} ${schedule}`, windowMs: 0, after };
}

/** The next few scheduled times, for display. */
export function nextTimesOf(timetable: Timetable | undefined, now: number): readonly number[] {
  const times: number[] = [];
  for (
    let time = timetable?.after(now);
    time !== undefined && times.length < SHOWN_TIMES;
    time = timetable?.after(time)
  )
    times.push(time);
  return times;
}

/** The last scheduled time up to `limit`, given that `first` is one. It bisects, because years of minutes may lie between. */
export function lastTimeUpTo(timetable: Timetable, first: number, limit: number): number {
  let [last, end] = [first, limit];
  if ((timetable.after(first) ?? Infinity) > limit) return first;
  while (last < end) {
    const middle = Math.floor((last + end) / 2);
    const next = timetable.after(middle) ?? Infinity;
    if (next <= limit) last = next;
    else end = middle;
  }
  return last;
}

/** When a scheduled time fires: at a point of its flexible window that every node computes alike, and before the next one. */
export function firingTimeOf(timetable: Timetable, time: number): number {
  if (timetable.windowMs === 0) return time;
  const spanMs = Math.min(timetable.windowMs, (timetable.after(time) ?? Infinity) - time);
  return time + (hash('md5', `${timetable.revision} ${time}`, 'buffer').readUInt32BE() % spanMs);
}

function timesOf(text: string, { zone, origin, from, to }: Bounds): Timetable['after'] {
  const expression = readExpression(text);
  if (expression === undefined) return () => undefined;
  if (expression.kind === 'at') {
    const only = momentOf(zone, expression.local).time;
    return (time) => (only > time ? only : undefined);
  }
  return (given) => {
    const time = Math.max(given, from - 1);
    const next =
      expression.kind === 'rate'
        ? origin + (Math.floor((time - origin) / expression.periodMs) + 1) * expression.periodMs
        : nextCronTime(expression.fields, zone, time);
    return next !== undefined && next <= to ? next : undefined;
  };
}

/** As on AWS, a local time that summer time removes is skipped, and one that it repeats counts the first time only. */
function nextCronTime(fields: CronFields, zone: string, after: number): number | undefined {
  let local = nextLocalTime(fields, after + offsetAt(zone, after));
  for (; local !== undefined; local = nextLocalTime(fields, local)) {
    const { time, exists } = momentOf(zone, local);
    if (exists && time > after) return time;
  }
  return undefined;
}
