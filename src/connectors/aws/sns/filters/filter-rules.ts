import { BlockList, isIP } from 'node:net';
import { markedNumberOf } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import type { StepBudget } from '../../../../base/step-budget.ts';
import { textFinder } from '../../../../base/text-search.ts';

/** A JSON scalar that a filter can match. A number that a float cannot hold is a string of `markLongNumbers`. */
export type Leaf = string | number | boolean | null;

/** For SNS, values have been passed through `comparableLeaf`. A test spends steps for the work that grows with its input. */
export type Test = (value: Exclude<Leaf, null>, budget: StepBudget) => boolean;

type TextTest = (value: string, budget: StepBudget) => boolean;

const ADDRESS_CHARS_MAX = 100;
const CIDR_STEPS = 100;
/** Characters that one step compares, and that one step searches or converts to lower case. */
const COMPARED_CHARS_PER_STEP = 16;
const SCANNED_CHARS_PER_STEP = 2;

/** SNS compares numbers cut to six decimal places. Numbers of this magnitude or more are compared as is. */
const COMPARED_BELOW = 1e9;
const MILLIONTHS = 1e6;

/** Rounds a number down to the precision at which SNS's filters compare it. EventBridge compares all digits. */
export function comparableLeaf(value: Leaf): Leaf {
  const number = numberOf(value);
  if (number === undefined || Math.abs(number) >= COMPARED_BELOW) return value;
  // The product can fall just below a whole number, as with 0.000249, so rounding it down would lose a millionth.
  const nearest = Math.round(number * MILLIONTHS);
  return (nearest / MILLIONTHS <= number ? nearest : nearest - 1) / MILLIONTHS;
}

/** The nearest float. Undefined for a value that is not a number. */
function numberOf(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  const text = markedNumberOf(value);
  return text === undefined ? undefined : Number(text);
}

function isText(value: Leaf): value is string {
  return typeof value === 'string' && markedNumberOf(value) === undefined;
}

/** A value of a policy or an event pattern, in the form in which it is compared. */
export function operandOf(value: unknown, isEventPattern: boolean): Leaf {
  return isEventPattern ? (value as Leaf) : comparableLeaf(value as Leaf);
}

/** Compiles a checked rule with one operator other than `exists`, such as `{ "prefix": "a" }`. */
export function compileRule(rule: Readonly<Record<string, unknown>>, isEventPattern: boolean): Test {
  const [operator = '', operand] = Object.entries(rule)[0] ?? [];
  if (operator === 'anything-but') return anythingBut(operand, isEventPattern);
  if (operator === 'numeric') return numericRange(operand as readonly unknown[], isEventPattern);
  const holds = textTest(operator, operand, isEventPattern);
  return (value, budget) => isText(value) && holds(value, budget);
}

function textTest(operator: string, operand: unknown, hasEscapes: boolean): TextTest {
  const ignoresCase = isObject(operand);
  const wanted = String(ignoresCase ? operand['equals-ignore-case'] : operand);
  switch (operator) {
    case 'prefix':
    case 'suffix': {
      const equals = ignoresCase ? equalsIgnoringCase(wanted) : equalsExactly(wanted);
      return operator === 'prefix' ? atStart(wanted.length, equals) : atEnd(wanted.length, equals);
    }
    case 'exactly':
      return equalsExactly(wanted);
    case 'equals-ignore-case':
      return equalsIgnoringCase(wanted);
    case 'wildcard':
      return wildcard(wildcardParts(wanted, hasEscapes));
    case 'cidr':
      return inNetwork(wanted);
    default:
      return () => false;
  }
}

function atStart(length: number, equals: TextTest): TextTest {
  return (value, budget) => value.length >= length && equals(value.slice(0, length), budget);
}

function atEnd(length: number, equals: TextTest): TextTest {
  return (value, budget) => value.length >= length && equals(value.slice(value.length - length), budget);
}

function equalsExactly(wanted: string): TextTest {
  return (value, budget) => {
    if (value.length !== wanted.length) return false;
    budget.spend(Math.ceil(value.length / COMPARED_CHARS_PER_STEP));
    return value === wanted;
  };
}

function equalsIgnoringCase(text: string): TextTest {
  const wanted = text.toLowerCase();
  return (value, budget) => {
    if (value.length > wanted.length) return false;
    budget.spend(Math.ceil(value.length / SCANNED_CHARS_PER_STEP));
    return value.toLowerCase() === wanted;
  };
}

function anythingBut(operand: unknown, isEventPattern: boolean): Test {
  if (!isObject(operand)) {
    const unwanted = new Set(listOf(operand).map((one) => operandOf(one, isEventPattern)));
    return (value, budget) => {
      if (!unwanted.has(value)) return true;
      if (typeof value === 'string') budget.spend(Math.ceil(value.length / COMPARED_CHARS_PER_STEP));
      return false;
    };
  }
  const [operator = '', texts] = Object.entries(operand)[0] ?? [];
  const tests = listOf(texts).map((text) => textTest(operator, text, isEventPattern));
  return (value, budget) => {
    budget.spend(tests.length);
    return !isText(value) || !tests.some((holds) => holds(value, budget));
  };
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

/** In an event pattern, a number that a float cannot hold is in no range. */
function numericRange(terms: readonly unknown[], isEventPattern: boolean): Test {
  const bounds: ((value: number) => boolean)[] = [];
  for (let i = 0; i + 1 < terms.length; i += 2)
    bounds.push(comparison(String(terms[i]), numberOf(operandOf(terms[i + 1], isEventPattern)) ?? NaN));
  return (value) => {
    const number = isEventPattern ? value : numberOf(value);
    return typeof number === 'number' && bounds.every((holds) => holds(number));
  };
}

function comparison(operator: string, bound: number): (value: number) => boolean {
  switch (operator) {
    case '<':
      return (value) => value < bound;
    case '<=':
      return (value) => value <= bound;
    case '>':
      return (value) => value > bound;
    case '>=':
      return (value) => value >= bound;
    default:
      return (value) => value === bound;
  }
}

function inNetwork(cidr: string): TextTest {
  const [address = '', bits = ''] = cidr.split('/');
  const version = isIP(address);
  const family = version === 6 ? 'ipv6' : 'ipv4';
  const network = new BlockList();
  network.addSubnet(address, Number(bits), family);
  return (value, budget) => {
    budget.spend(CIDR_STEPS);
    return value.length <= ADDRESS_CHARS_MAX && isIP(value) === version && network.check(value, family);
  };
}

/** The texts between the stars of a wildcard. With `hasEscapes`, `\*` is a star and `\\` a backslash. */
export function wildcardParts(pattern: string, hasEscapes: boolean): readonly string[] {
  if (!hasEscapes) return pattern.split('*');
  const parts: string[] = [];
  let part = '';
  for (const [token, escaped] of pattern.matchAll(/\\([*\\])|[^]/g)) {
    if (token === '*') parts.push(part);
    part = token === '*' ? '' : part + (escaped ?? token);
  }
  return [...parts, part];
}

/** `*` matches any text. The parts are searched from left to right, so matching never backtracks. */
function wildcard([first = '', ...rest]: readonly string[]): TextTest {
  const last = rest.pop();
  if (last === undefined) return equalsExactly(first);
  const starts = atStart(first.length, equalsExactly(first));
  const ends = atEnd(last.length, equalsExactly(last));
  const parts = rest.map((part) => ({ length: part.length, find: textFinder(part) }));
  return (value, budget) => {
    if (value.length < first.length + last.length || !starts(value, budget) || !ends(value, budget))
      return false;
    const end = value.length - last.length;
    let at = first.length;
    for (const { length, find } of parts) {
      const found = find(value, at);
      const reached = found < 0 ? value.length : found + length;
      budget.spend(1 + Math.ceil((reached - at) / SCANNED_CHARS_PER_STEP));
      if (found < 0 || reached > end) return false;
      at = reached;
    }
    return true;
  };
}
