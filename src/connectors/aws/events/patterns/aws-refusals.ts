import { markedNumberOf, markLongNumbers } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import { alternativesOf } from '../../sns/filters/filter-policy.ts';

const COMBINATIONS_MAX = 1_000;
/** The names that no field inside `$or` may have. */
const RESERVED_NAMES: ReadonlySet<string> = new Set([
  ...[
    'exactly',
    'equals-ignore-case',
    'prefix',
    'suffix',
    'anything-but',
    'exists',
    'wildcard',
    'numeric',
    'cidr',
  ],
  ...['=', '<', '<=', '>', '>=', 'regex', 'not-wildcard', 'not-equals-ignore-case'],
  ...['date-after', 'date-on-or-after', 'date-before', 'date-on-or-before', 'in-date-range'],
  ...['ip-address-in-range', 'ip-address-not-in-range'],
]);

type Json = Readonly<Record<string, unknown>>;

/** Why AWS refuses a pattern that has passed `checkPattern`, in AWS's words. Undefined if it does not. */
export function awsRefusalOf(text: string): string | undefined {
  const reasons: string[] = [];
  const combinations = visit(markLongNumbers(JSON.parse(text) as Json, text), false, reasons);
  if (combinations > COMBINATIONS_MAX)
    reasons.push(`Or operator is producing over ${COMBINATIONS_MAX} rule combinations`);
  return reasons[0];
}

/** Adds to `reasons`, and returns the number of ways to take one alternative of each `$or`. */
function visit(pattern: Json, isInOr: boolean, reasons: string[]): number {
  if (Object.keys(pattern).length === 0) reasons.push('Empty objects are not allowed');
  let combinations = 1;
  for (const [key, value] of Object.entries(pattern)) {
    const alternatives = alternativesOf(key, value);
    if (isInOr && RESERVED_NAMES.has(key))
      reasons.push(`${key} is Ruler reserved fieldName which cannot be used inside $or`);
    if (alternatives !== undefined)
      combinations *= alternatives.reduce((sum, one) => sum + visit(one, true, reasons), 0);
    else if (key === '$or') reasons.push('There must have at least 2 Objects in $or relationship');
    else if (isObject(value)) combinations *= visit(value, isInOr, reasons);
    else
      reasons.push(
        ...(value as readonly unknown[]).filter(isObject).flatMap((rule) => refusalOfRule(rule) ?? []),
      );
  }
  return combinations;
}

function refusalOfRule({ cidr, numeric, 'anything-but': excluded }: Json): string | undefined {
  if (typeof cidr === 'string') {
    const [family, bitsMax] = cidr.includes(':') ? ['IPv6', 128] : ['IPv4', 32];
    return Number(cidr.split('/')[1]) === bitsMax ? `${family} mask bits must be < ${bitsMax}` : undefined;
  }
  const longNumber = [numeric ?? excluded].flat().map(markedNumberOf).find(Boolean);
  if (longNumber !== undefined) return `Cannot compare number : ${longNumber}`;
  return new Set([excluded].flat().map((one) => typeof one)).size > 1
    ? 'Inside anything but list, either all values are number or string, mixed type is not supported'
    : undefined;
}
