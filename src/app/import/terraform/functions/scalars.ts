import { posix } from 'node:path';
import type { ExpansionBudget } from '../../../../input/files/expansion.ts';
import { notKnown } from '../../../../connectors/kit/not-known.ts';
import { compare, rounded, type Numeric } from '../numbers.ts';
import {
  fail,
  flagOf,
  identityOf,
  isList,
  isMap,
  listOf,
  numberOf,
  numericOf,
  convertToString,
  type Value,
} from '../values.ts';
import type { Functions } from './index.ts';
import { matchesOf, replaceMatches } from './patterns.ts';

const VERB = /%([-+0# ]*)(\d*)(?:\.(\d+))?(?:\[(\d+)\])?([a-zA-Z%])/g;
const RADIXES: Readonly<Record<string, number>> = { d: 10, b: 2, o: 8, x: 16, X: 16 };

/** The functions of strings and numbers, and the conversions between them. */
export const SCALAR_FUNCTIONS: Functions = {
  abs: ([value]) => Math.abs(numberOf(value)),
  ceil: ([value]) => rounded(numericOf(value), Math.ceil),
  floor: ([value]) => rounded(numericOf(value), Math.floor),
  log: ([value, base]) => Math.log(numberOf(value)) / Math.log(numberOf(base)),
  max: (values) => extreme(values, 1),
  min: (values) => extreme(values, -1),
  parseint: ([text, base]) => {
    const isDigit = (char: string): boolean => Number.parseInt(char, 36) < numberOf(base);
    const digits = Array.from(convertToString(text).replace(/^[+-]/, ''));
    return digits.length > 0 && digits.every(isDigit)
      ? Number.parseInt(convertToString(text), numberOf(base))
      : fail('parseint needs digits');
  },
  pow: ([value, power]) => numberOf(value) ** numberOf(power),
  signum: ([value]) => Math.sign(numberOf(value)),

  basename: ([path]) => posix.basename(convertToString(path)),
  chomp: ([text]) => trimmed(convertToString(text), '\r\n', 'end'),
  dirname: ([path]) => posix.dirname(convertToString(path)),
  endswith: ([text, end]) => convertToString(text).endsWith(convertToString(end)),
  format: ([pattern, ...values], { budget }) => format(convertToString(pattern), values, budget),
  formatlist: ([pattern, ...values], { budget }) => {
    const lengths = new Set(values.filter(isList).map((list) => listOf(list).length));
    if (lengths.size > 1) fail('the lists of formatlist differ in length');
    return Array.from({ length: [...lengths][0] ?? 1 }, (_, at) =>
      format(
        convertToString(pattern),
        values.map((value) => (isList(value) ? (listOf(value)[at] ?? null) : value)),
        budget,
      ),
    );
  },
  indent: ([count, text], { budget }) => {
    budget.spendChars(Math.max(0, numberOf(count)));
    return joined(convertToString(text).split('\n'), '\n'.padEnd(numberOf(count) + 1), budget);
  },
  join: ([separator, ...lists], { budget }) =>
    joined(lists.flatMap(listOf).map(convertToString), convertToString(separator), budget),
  lower: ([text]) => convertToString(text).toLowerCase(),
  regex: ([pattern, text], { budget }) =>
    matchesOf(convertToString(pattern), convertToString(text), budget)[0] ??
    fail('the pattern of regex does not match'),
  regexall: ([pattern, text], { budget }) =>
    matchesOf(convertToString(pattern), convertToString(text), budget),
  replace: ([text, search, replacement], { budget }) => {
    const [, pattern] = /^\/(.*)\/$/s.exec(convertToString(search)) ?? [];
    if (pattern !== undefined)
      return replaceMatches(pattern, convertToString(text), convertToString(replacement), budget);
    return joined(convertToString(text).split(convertToString(search)), convertToString(replacement), budget);
  },
  split: ([separator, text]) => convertToString(text).split(convertToString(separator)),
  startswith: ([text, start]) => convertToString(text).startsWith(convertToString(start)),
  strcontains: ([text, part]) => convertToString(text).includes(convertToString(part)),
  strrev: ([text]) => Array.from(convertToString(text)).reverse().join(''),
  substr: ([text, offset, length]) =>
    Array.from(convertToString(text))
      .slice(numberOf(offset))
      .slice(0, numberOf(length) < 0 ? undefined : numberOf(length))
      .join(''),
  title: ([text]) => convertToString(text).replace(/(?<![\p{L}\p{N}_])\p{L}/gu, (char) => char.toUpperCase()),
  trim: ([text, chars]) => trimmed(convertToString(text), convertToString(chars), 'both'),
  trimprefix: ([text, start]) =>
    convertToString(text).slice(
      convertToString(text).startsWith(convertToString(start)) ? convertToString(start).length : 0,
    ),
  trimspace: ([text]) => convertToString(text).trim(),
  trimsuffix: ([text, end]) =>
    convertToString(text).slice(
      0,
      convertToString(text).length -
        (convertToString(text).endsWith(convertToString(end)) ? convertToString(end).length : 0),
    ),
  upper: ([text]) => convertToString(text).toUpperCase(),

  nonsensitive: ([value = null]) => value,
  sensitive: ([value = null]) => value,
  tobool: ([value]) => (value === null ? null : flagOf(value)),
  tonumber: ([value]) => (value === null ? null : numericOf(value)),
  tostring: ([value]) => (value === null ? null : convertToString(value)),
};

function extreme([first, ...others]: readonly Value[], sign: 1 | -1): Numeric {
  return others.map(numericOf).reduce((a, b) => (sign * compare(a, b) >= 0 ? a : b), numericOf(first));
}

/** The steps are spent before the text is built. */
function joined(parts: readonly string[], separator: string, budget: ExpansionBudget): string {
  budget.spendChars(parts.reduce((chars, part) => chars + part.length + separator.length, 0));
  return parts.join(separator);
}

function trimmed(text: string, chars: string, sides: 'end' | 'both'): string {
  const [all, removed] = [Array.from(text), new Set(chars)];
  const isKept = (char: string): boolean => !removed.has(char);
  return all
    .slice(sides === 'both' ? Math.max(0, all.findIndex(isKept)) : 0, all.findLastIndex(isKept) + 1)
    .join('');
}

function format(pattern: string, values: readonly Value[], budget: ExpansionBudget): string {
  let next = 0;
  budget.spendChars(pattern.length);
  return pattern.replace(VERB, (...found: (string | undefined)[]) => {
    const [, flags = '', width = '', precision, index, verb = ''] = found;
    if (verb === '%') return verb;
    next = index === undefined ? next + 1 : Number(index);
    const value = values[next - 1];
    const isJson =
      verb === 'v' &&
      value !== undefined &&
      (flags.includes('#') || value === null || isList(value) || isMap(value));
    const text = isJson
      ? identityOf(value, budget)
      : formatted(value, verb, precision === undefined ? undefined : Number(precision));
    const signed = flags.includes('+') && /^\d/.test(text) && typeof value === 'number' ? `+${text}` : text;
    budget.spendChars(signed.length + Number(width));
    if (flags.includes('-')) return signed.padEnd(Number(width));
    if (!flags.includes('0')) return signed.padStart(Number(width));
    const sign = /^[+-]/.exec(signed)?.[0] ?? '';
    return sign + signed.slice(sign.length).padStart(Number(width) - sign.length, '0');
  });
}

function formatted(value: Value | undefined, verb: string, precision: number | undefined): string {
  if (verb === 's' || verb === 'v') return convertToString(value).slice(0, precision);
  if (verb === 'q') return JSON.stringify(convertToString(value));
  if (verb === 't') return String(flagOf(value));
  if (verb === 'f') return numberOf(value).toFixed(Math.min(precision ?? 6, 100));
  if (verb === 'd' && /^-?[1-9]\d*$/.test(convertToString(value))) return convertToString(value);
  const radix = RADIXES[verb] ?? notKnown(`the verb %${verb} of format is not supported`);
  const digits = Number.isInteger(numberOf(value))
    ? numberOf(value).toString(radix)
    : fail(`%${verb} needs a whole number`);
  return verb === 'X' ? digits.toUpperCase() : digits;
}
