import { readCron, type CronFields } from './cron.ts';

const UNITS_MS: Readonly<Record<string, number>> = { minute: 60_000, hour: 3_600_000, day: 86_400_000 };
const EXPRESSION_CHARS_MAX = 256;
const RATE = /^rate ?\((\d{1,8}) (minute|hour|day)(s?)\)$/;
const AT = /^at ?\((\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d)?)\)$/;

export type Expression =
  | { readonly kind: 'at'; readonly local: number }
  | { readonly kind: 'rate'; readonly periodMs: number }
  | { readonly kind: 'cron'; readonly fields: CronFields };

/** Reads the expression of a schedule. Undefined if AWS would refuse it. */
export function readExpression(text: string): Expression | undefined {
  if (text.length > EXPRESSION_CHARS_MAX) return undefined;
  const [, count, unit = ''] = RATE.exec(text) ?? [];
  if (Number(count) > 0) return { kind: 'rate', periodMs: Number(count) * (UNITS_MS[unit] ?? NaN) };
  const at = AT.exec(text)?.[1];
  if (at !== undefined) {
    const local = Date.parse(`${at}Z`);
    // The parser turns 30 February into a day of March.
    const isDate = !Number.isNaN(local) && new Date(local).toISOString().startsWith(at);
    return isDate ? { kind: 'at', local } : undefined;
  }
  const fields = readCron(/^cron ?\((.*)\)$/.exec(text)?.[1] ?? '');
  return fields && { kind: 'cron', fields };
}

/** Whether a scheduled rule may have this expression. Rules have no `at`, and a rate's unit must agree with its number. */
export function isRuleSchedule(text: string): boolean {
  if (!/^(rate|cron)\(/.test(text) || readExpression(text) === undefined) return false;
  const [, count, , plural] = RATE.exec(text) ?? [];
  return count === undefined || (Number(count) === 1) === (plural === '');
}
