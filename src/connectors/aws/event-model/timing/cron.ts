import type { Cron } from 'croner';
import { croner } from '../../../kit/on-demand.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
/** Each of croner's patterns takes 80 KiB. */
const DAY_PATTERNS_MAX = 100;

interface Field {
  readonly min: number;
  readonly max: number;
  /** The names of its values, from `min`. */
  readonly names?: readonly string[];
}

const MINUTES: Field = { min: 0, max: 59 };
const HOURS: Field = { min: 0, max: 23 };
const DAYS: Field = { min: 1, max: 31 };
const MONTHS: Field = {
  min: 1,
  max: 12,
  names: 'JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC'.split(' '),
};
const WEEKDAYS: Field = { min: 1, max: 7, names: 'SUN MON TUE WED THU FRI SAT'.split(' ') };
const YEARS: Field = { min: 1970, max: 2199 };
const ALL_YEARS = Array.from({ length: YEARS.max - YEARS.min + 1 }, (_, i) => YEARS.min + i);

/** The six fields of AWS's `cron(…)`, as sorted lists. */
export interface CronFields {
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  readonly months: readonly number[];
  readonly years: readonly number[];
  /** A pattern for croner that selects the days within any month. */
  readonly days: string;
}

/** Undefined if AWS would refuse the text between the brackets. */
export function readCron(text: string): CronFields | undefined {
  const fields = text.trim().toUpperCase().split(/ +/);
  const [minute = '', hour = '', day = '', month = '', weekday = '', year = ''] = fields;
  if (fields.length !== 6 || (day === '?') === (weekday === '?')) return undefined;
  const [minutes, hours] = [valuesOf(minute, MINUTES), valuesOf(hour, HOURS)];
  const [months, years] = [valuesOf(month, MONTHS), valuesOf(year, YEARS)];
  const [days, weekdays] = [daysOf(day), weekdaysOf(weekday)];
  if (!minutes || !hours || !months || !years || days === undefined || weekdays === undefined)
    return undefined;
  return { minutes, hours, months, years, days: `0 0 0 ${days} * ${weekdays}` };
}

/** The first local time after `after` that the fields select. */
export function nextLocalTime(fields: CronFields, after: number): number | undefined {
  const earliest = (Math.floor(after / MINUTE_MS) + 1) * MINUTE_MS;
  let day = nextDay(fields, Math.floor(earliest / DAY_MS) * DAY_MS);
  for (; day !== undefined; day = nextDay(fields, day + DAY_MS)) {
    const least = (earliest - day) / MINUTE_MS;
    for (const hour of fields.hours) {
      const minute =
        hour * 60 + 59 < least ? undefined : fields.minutes.find((one) => hour * 60 + one >= least);
      if (minute !== undefined) return day + (hour * 60 + minute) * MINUTE_MS;
    }
  }
  return undefined;
}

/** The midnight of the first selected day that begins at or after `from`. */
function nextDay({ days, months, years }: CronFields, from: number): number | undefined {
  for (let start = from; ;) {
    const day = dayPattern(days).nextRun(new Date(start - 1000));
    if (day === null) return undefined;
    const [year, month] = [day.getUTCFullYear(), day.getUTCMonth() + 1];
    const isYear = years.includes(year);
    if (isYear && months.includes(month)) return day.getTime();
    const laterMonth = isYear ? months.find((one) => one > month) : undefined;
    const nextYear = laterMonth === undefined ? years.find((one) => one > year) : year;
    if (nextYear === undefined) return undefined;
    start = Date.UTC(nextYear, (laterMonth ?? months[0] ?? 1) - 1);
  }
}

const dayPatterns = new Map<string, Cron>();

/** Croner knows the calendar: `L`, `W`, `#` and weekdays. It gets only the two day fields, so that many schedules share a pattern. */
function dayPattern(text: string): Cron {
  let pattern = dayPatterns.get(text);
  if (pattern === undefined) {
    if (dayPatterns.size >= DAY_PATTERNS_MAX) dayPatterns.clear();
    pattern = new (croner().Cron)(text, { alternativeWeekdays: true, utcOffset: 0 });
    dayPatterns.set(text, pattern);
  }
  return pattern;
}

function daysOf(text: string): string | undefined {
  if (text === '?') return '*';
  if (text === 'L' || text === 'LW') return text;
  if (!text.endsWith('W')) return valuesOf(text, DAYS)?.join(',');
  const day = valueOf(text.slice(0, -1), DAYS);
  return day === undefined ? undefined : `${day}W`;
}

function weekdaysOf(text: string): string | undefined {
  if (text === '?') return '*';
  // Alone, L is the last day of the week.
  if (text === 'L') return '7';
  const [, name, which] = /^(\w+)(L|#[1-5])$/.exec(text) ?? [];
  if (name === undefined) return valuesOf(text, WEEKDAYS)?.join(',');
  const weekday = valueOf(name, WEEKDAYS);
  return weekday === undefined ? undefined : `${weekday}${which}`;
}

/** Expands a list of values, ranges and steps. A range such as `20-2` wraps around. */
function valuesOf(text: string, field: Field): readonly number[] | undefined {
  if (text === '*' && field === YEARS) return ALL_YEARS;
  const size = field.max - field.min + 1;
  const values = new Set<number>();
  for (const part of text.split(',')) {
    const found = /^(?:\*|(\w+)(?:-(\w+))?|(?=\/))(?:\/(\d+))?$/.exec(part);
    if (found === null) return undefined;
    const [, from, to, stepText] = found;
    const first = from === undefined ? field.min : valueOf(from, field);
    const isOpen = from === undefined || stepText !== undefined;
    const last = to === undefined ? (isOpen ? field.max : first) : valueOf(to, field);
    const step = Number(stepText ?? 1);
    if (first === undefined || last === undefined || step < 1 || (field === YEARS && last < first))
      return undefined;
    for (let at = 0; at <= (last - first + size) % size; at += step)
      values.add(field.min + ((first - field.min + at) % size));
  }
  return [...values].sort((a, b) => a - b);
}

function valueOf(text: string, { min, max, names = [] }: Field): number | undefined {
  if (names.includes(text)) return min + names.indexOf(text);
  const value = /^\d+$/.test(text) ? Number(text) : NaN;
  return value >= min && value <= max ? value : undefined;
}
