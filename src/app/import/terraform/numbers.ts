// Terraform computes with 512 bits. A result that 53 bits may have changed is never used as if it were right.
import { notKnown } from '../../../connectors/kit/not-known.ts';

/** A number that is close to Terraform's. */
export class Approximate {
  readonly value: number;
  /** Its exact text, if it was written down and not computed. */
  readonly digits: string | undefined;

  constructor(value: number, digits?: string) {
    this.value = value;
    this.digits = digits;
  }
}

export type Numeric = number | Approximate;

/** Every decimal with this many significant digits survives a round trip through a double. */
const DIGITS_MAX = 15;
/** Below this size, sums and products of multiples of 1/1024 are exact. */
const FRACTIONS_BELOW = 2 ** 31;
/** Rounding errors are taken to stay below this share of a number. */
const ERROR_MAX = 1e-9;

export const PLAN_HINT =
  'Run `terraform plan -out FILE`, and import the output of `terraform show -json FILE`';

export function unsureOf(subject: string): never {
  notKnown(`Polymq cannot be sure of ${subject}. ${PLAN_HINT}`);
}

const roughly = (number: Numeric): number => (number instanceof Approximate ? number.value : number);

/** `text` is a decimal number. */
export function parseNumber(text: string): Numeric {
  const value = Number(text);
  const significant = text.replace(/e.*|\D/gi, '').replace(/^0+/, '');
  const isSafe = Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (isSafe && (significant.length <= DIGITS_MAX || /^[+-]?\d+$/.test(text))) return value;
  return new Approximate(value, /^-?(0|[1-9]\d*)(\.\d*[1-9])?$/.test(text) ? text : undefined);
}

/** As Terraform writes it. Throws NotKnown. */
export function numberText(number: Numeric): string {
  if (number instanceof Approximate) return number.digits ?? unsureOf('all digits of a number');
  if (!(Math.abs(number) <= Number.MAX_SAFE_INTEGER)) unsureOf('all digits of a number');
  const [, sign = '', first = '', rest = '', zeros] = /^(-?)(\d)\.?(\d*)e-(\d+)$/.exec(String(number)) ?? [];
  return zeros === undefined ? String(number) : `${sign}0.${'0'.repeat(Number(zeros) - 1)}${first}${rest}`;
}

export function negated(number: Numeric): Numeric {
  if (typeof number === 'number') return -number;
  const { value, digits } = number;
  return new Approximate(-value, digits?.startsWith('-') === true ? digits.slice(1) : digits && `-${digits}`);
}

const OPERATIONS = {
  add: (a: number, b: number) => a + b,
  subtract: (a: number, b: number) => a - b,
  multiply: (a: number, b: number) => a * b,
  divide: (a: number, b: number) => a / b,
  modulo: (a: number, b: number) => (b === 0 ? a : a % b),
};

export function isArithmetic(operator: string): operator is keyof typeof OPERATIONS {
  return Object.hasOwn(OPERATIONS, operator);
}

export function calculate(operator: keyof typeof OPERATIONS, a: Numeric, b: Numeric): Numeric {
  const result = OPERATIONS[operator](roughly(a), roughly(b));
  if (typeof a === 'number' && typeof b === 'number') {
    const all = [a, b, result];
    const isWhole = all.every(Number.isSafeInteger) && (operator !== 'divide' || a % b === 0);
    const isBinary = all.every((one) => Math.abs(one) < FRACTIONS_BELOW && Number.isInteger(one * 1024));
    const isShortQuotient =
      operator === 'divide' && [a * 1e6, a, b].every(Number.isSafeInteger) && (a * 1e6) % b === 0;
    if (isWhole || isBinary || isShortQuotient) return result;
  }
  // A remainder, or a difference of near numbers, may have lost all its digits.
  const isLost =
    operator === 'modulo' ||
    (/^(add|subtract)$/.test(operator) && Math.abs(result) < Math.abs(roughly(a)) * 1e-4);
  return isLost ? unsureOf('the result of a calculation') : new Approximate(result);
}

/** Negative, zero or positive. Throws NotKnown if rounding could decide. */
export function compare(a: Numeric, b: Numeric): number {
  const difference = roughly(a) - roughly(b);
  if (typeof a === 'number' && typeof b === 'number') return difference;
  if (Math.abs(difference) > Math.abs(roughly(a)) * ERROR_MAX) return difference;
  const [first, second] = [a, b].map((one) => (one instanceof Approximate ? one.digits : String(one)));
  if (first !== undefined && first === second) return 0;
  if (/^-?\d+ -?\d+$/.test(`${first} ${second}`)) return Number(BigInt(first ?? 0) - BigInt(second ?? 0));
  return unsureOf('the comparison of two nearly equal numbers');
}

/** Throws NotKnown if the number is so near to a whole one that rounding could decide. */
export function rounded(number: Numeric, round: (value: number) => number): number {
  if (typeof number === 'number') return round(number);
  const { value } = number;
  const isClear = Math.abs(value - Math.round(value)) > Math.abs(value) * ERROR_MAX;
  return isClear ? round(value) : unsureOf('the rounding of a number');
}
