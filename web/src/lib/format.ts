import { presentationOf } from './protocols.ts';

const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const TENTHS = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
const NONE = '–';

export function count(value: number | undefined): string {
  return value === undefined ? NONE : WHOLE.format(value);
}

/** 12,345 as "12.3K". */
export function compact(value: number): string {
  return COMPACT.format(value);
}

/** A number with its noun: "1 message", "1,200 messages". */
export function plural(value: number, noun = 'message'): string {
  return `${count(value)} ${noun}${value === 1 ? '' : 's'}`;
}

export function rate(perSecond: number | undefined): string {
  return perSecond === undefined ? NONE : `${(perSecond < 100 ? TENTHS : WHOLE).format(perSecond)}/s`;
}

export function bytes(value: number): string {
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${SHORT.format(value)} ${UNITS[unit] ?? ''}`;
}

export function duration(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  const hours = Math.floor(minutes / 60);
  if (hours >= 24) return `${Math.floor(hours / 24)} d ${hours % 24} h`.replace(' 0 h', '');
  if (hours > 0) return `${hours} h ${minutes % 60} min`.replace(' 0 min', '');
  if (minutes > 0) return `${minutes < 10 ? TENTHS.format(ms / 60_000) : minutes} min`;
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms < 10_000 ? TENTHS : WHOLE).format(ms / 1000)} s`;
}

/** The age of a queue's oldest message, which is 0 for an empty queue. */
export function age(ms: number | undefined): string {
  return ms === undefined || ms === 0 ? NONE : duration(ms);
}

/** Local time, with the date unless it is today. */
export function moment(at: number | undefined): string {
  if (at === undefined) return '';
  const date = new Date(at);
  const day = date.toDateString() === new Date().toDateString() ? '' : `${date.toLocaleDateString()} `;
  return `${day}${date.toLocaleTimeString(undefined, { hourCycle: 'h23' })}`;
}

export function shorten(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max - 1)}…` : text;
}

/** Only a default exchange has no name. */
export function nameOf({ name, kind }: { readonly name: string; readonly kind?: string }): string {
  if (name === '') return '(default exchange)';
  const hidden = presentationOf(kind)?.hiddenInNames;
  return hidden === undefined ? name : name.replace(new RegExp(hidden), '');
}

/** The API calls some types only "queue" or "log", which is unclear beside those of other protocols. */
export function typeOf({ kind, type }: { readonly kind: string; readonly type: string }): string {
  return presentationOf(kind)?.title ?? type;
}

/** One word of a shell command. */
export function shellWord(text: string): string {
  return /^[\w./:@=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
