/* A local time is written as the Unix time at which a clock in UTC would show it. */

const DAY_MS = 86_400_000;
const OFFSET = /GMT([+-])(\d\d):(\d\d)/;

/** By the name in lower case, so that its size is bounded by the number of zones. */
const formats = new Map<string, Intl.DateTimeFormat>();

function formatOf(zone: string): Intl.DateTimeFormat {
  let format = formats.get(zone.toLowerCase());
  if (format === undefined) {
    format = new Intl.DateTimeFormat('en-US', {
      timeZone: zone,
      timeZoneName: 'longOffset',
      year: 'numeric',
    });
    formats.set(zone.toLowerCase(), format);
  }
  return format;
}

/** Whether `zone` is a name of the IANA database. Offsets such as `+01:00`, which only newer versions of Node.js take, are not. */
export function isTimeZone(zone: string): boolean {
  try {
    return zone === 'UTC' || (/^[a-z]/i.test(zone) && formatOf(zone) instanceof Intl.DateTimeFormat);
  } catch {
    return false;
  }
}

/** How far the zone's clocks are ahead of UTC at `time`. */
export function offsetAt(zone: string, time: number): number {
  if (zone === 'UTC') return 0;
  const [, sign, hours = 0, minutes = 0] = OFFSET.exec(formatOf(zone).format(time)) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/**
 * The first moment at which the zone's clocks show `local`. If summer time removes that local time, `exists` is false, and `time` is when
 * they would have shown it without the change.
 */
export function momentOf(zone: string, local: number): { readonly time: number; readonly exists: boolean } {
  const before = offsetAt(zone, local - DAY_MS);
  if (offsetAt(zone, local - before) === before) return { time: local - before, exists: true };
  const after = offsetAt(zone, local + DAY_MS);
  const exists = offsetAt(zone, local - after) === after;
  return { time: local - (exists ? after : before), exists };
}
