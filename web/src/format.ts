const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function count(value: number): string {
  return WHOLE.format(value);
}

/** A number of messages with its noun: "1 message", "1,200 messages". */
export function messageCount(value: number): string {
  return value === 1 ? '1 message' : `${count(value)} messages`;
}

/** Per second. */
export function rate(value: number | undefined): string {
  return value === undefined ? '–' : `${value < 100 ? SHORT.format(value) : WHOLE.format(value)}/s`;
}

export function bytes(value: number): string {
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${SHORT.format(value)} ${UNITS[unit] ?? ''}`;
}

export function duration(seconds: number): string {
  const [days, hours, minutes] = [
    Math.floor(seconds / 86_400),
    Math.floor(seconds / 3600) % 24,
    Math.floor(seconds / 60) % 60,
  ];
  if (days > 0) return `${days} d ${hours} h`;
  if (hours > 0) return `${hours} h ${minutes} min`;
  return minutes > 0 ? `${minutes} min` : `${Math.floor(seconds)} s`;
}

/** Wall clock, ms, in the time zone of the one who looks. */
export function moment(at: number | undefined): string {
  if (at === undefined) return '';
  const date = new Date(at);
  const day = date.toDateString() === new Date().toDateString() ? '' : `${date.toLocaleDateString()} `;
  return `${day}${date.toLocaleTimeString()}`;
}

/** JSON with its structure on lines, anything else as it is. */
export function pretty(text: string): string {
  if (!/^\s*[[{]/.test(text)) return text;
  try {
    return JSON.stringify(JSON.parse(text), undefined, 2);
  } catch {
    return text;
  }
}
