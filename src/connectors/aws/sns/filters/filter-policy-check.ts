import { isIP } from 'node:net';
import { isJsonTooDeep } from '../../../../base/json-depth.ts';
import { isObject, tryParseJson } from '../../../../base/json.ts';
import { AttributeError } from '../attribute-error.ts';
import { alternativesOf, type FilterScope } from './filter-policy.ts';
import { wildcardParts } from './filter-rules.ts';

const POLICY_BYTES_MAX = 262_144;
const DEPTH_MAX = 100;

/** What a service allows in its filters. */
interface FilterDialect {
  readonly keysMax: number;
  /** Limit on the product, over all keys, of the number of values times the nesting depth. */
  readonly combinationsMax: number;
  /** Keys with a single value inside `$or` do not add combinations, so they need their own limit. */
  readonly rulesMax: number;
  /** Characters of a key together with the keys above it. */
  readonly pathCharsMax: number;
  readonly wildcardsMax: number;
  /** The operators that `anything-but` can wrap. */
  readonly negated: readonly string[];
  /** Whether a wrapped operator takes a list, and `prefix` and `suffix` can wrap `equals-ignore-case`. */
  readonly hasCompoundOperands: boolean;
  /** EventBridge has escapes in wildcards, refuses more operands, and words some errors differently. */
  readonly isEventPattern?: boolean;
}

const SNS_POLICIES: FilterDialect = {
  keysMax: 5,
  combinationsMax: 150,
  rulesMax: 1000,
  pathCharsMax: Infinity,
  wildcardsMax: 3,
  negated: ['prefix', 'wildcard'],
  hasCompoundOperands: false,
};

/** Lambda's event filters have EventBridge's syntax. AWS limits a pattern to 4,096 characters, and all those fit these limits. */
export const LAMBDA_PATTERNS: FilterDialect = {
  keysMax: Infinity,
  combinationsMax: Infinity,
  rulesMax: 4096,
  pathCharsMax: 4096,
  wildcardsMax: Infinity,
  negated: ['prefix', 'suffix', 'wildcard', 'equals-ignore-case'],
  hasCompoundOperands: true,
};

export const EVENT_PATTERNS: FilterDialect = { ...LAMBDA_PATTERNS, wildcardsMax: 5, isEventPattern: true };

type Json = Readonly<Record<string, unknown>>;

function refuse(what: string): never {
  throw new AttributeError(`FilterPolicy: ${what}`);
}

/**
 * Validates a FilterPolicy and returns its text, or `''` if it filters nothing. Throws AttributeError with
 * AWS's messages, without the parser position that AWS adds to some.
 */
export function checkFilterPolicy(text: string, scope: FilterScope, dialect = SNS_POLICIES): string {
  if (text === '') return '';
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX) refuse('Filter policy is too large');
  if (isJsonTooDeep(text)) refuse('Filter policy is too complex');
  const policy = tryParseJson(text);
  if (policy === undefined) refuse('failed to parse JSON.');
  if (!isObject(policy)) refuse('Filter is not an object');
  const keys = Object.keys(policy).length;
  if (keys === 0) return '';
  if (keys > dialect.keysMax) refuse(`Filter policy can not have more than ${dialect.keysMax} keys`);
  const rules: unknown[] = [];
  const combinations = collect(policy, { depth: 1, pathChars: 0, combinations: 1, scope, rules, dialect });
  if (combinations > dialect.combinationsMax) refuse('Filter policy is too complex');
  if (rules.length > dialect.rulesMax)
    refuse(`Filter policy can not have more than ${dialect.rulesMax} match values`);
  for (const rule of rules) checkRule(rule, dialect);
  return text;
}

interface Walk {
  readonly dialect: FilterDialect;
  readonly depth: number;
  readonly pathChars: number;
  readonly combinations: number;
  readonly scope: FilterScope;
  readonly rules: unknown[];
}

/** Gathers the rules of a policy and counts its combinations: alternatives add, everything else multiplies. */
function collect(policy: Json, walk: Walk): number {
  const { combinationsMax, pathCharsMax } = walk.dialect;
  let { combinations } = walk;
  if (walk.depth > DEPTH_MAX) refuse('Filter policy is too complex');
  for (const [key, value] of Object.entries(policy)) {
    const pathChars = walk.pathChars + key.length;
    if (pathChars > pathCharsMax) refuse(`A nested key can not have more than ${pathCharsMax} characters`);
    if (isObject(value)) {
      if (walk.scope === 'attributes') {
        collect(value, { ...walk, scope: 'body', combinations: 1, rules: [] });
        throw new AttributeError(
          'Filter policy scope MessageAttributes does not support nested filter policy',
        );
      }
      if (walk.dialect.isEventPattern === true && Object.keys(value).length === 0)
        refuse('Empty objects are not allowed');
      combinations = collect(value, { ...walk, depth: walk.depth + 1, pathChars, combinations });
      continue;
    }
    if (!Array.isArray(value)) refuse(`"${key}" must be an object or an array`);
    const list = value as readonly unknown[];
    if (list.length === 0) refuse('Empty arrays are not allowed');
    const alternatives = alternativesOf(key, list);
    if (alternatives === undefined) {
      if (list.length > combinationsMax) refuse('Filter policy is too complex');
      for (const rule of list) walk.rules.push(rule);
      combinations *= list.length * walk.depth;
    } else {
      const before = combinations;
      combinations = 0;
      for (const one of alternatives) combinations += collect(one, { ...walk, combinations: before });
    }
    combinations = Math.min(combinations, Number.MAX_SAFE_INTEGER);
  }
  return combinations;
}

function checkRule(rule: unknown, dialect: FilterDialect): void {
  if (isScalar(rule)) return;
  if (!isObject(rule)) return refuse('Match value must be String, number, true, false, or null');
  const entries = Object.entries(rule);
  const [entry] = entries;
  if (entry === undefined || entries.length > 1) return refuse('Only one key allowed in match expression');
  const [operator, operand] = entry;
  switch (operator) {
    case 'prefix':
    case 'suffix': {
      const wraps = dialect.hasCompoundOperands && isObject(operand) && Object.keys(operand).length === 1;
      checkText(operator, wraps ? operand['equals-ignore-case'] : operand, dialect);
      return;
    }
    case 'exactly':
    case 'equals-ignore-case':
    case 'wildcard':
      checkText(operator, operand, dialect);
      return;
    case 'anything-but':
      if (dialect.isEventPattern === true) checkEventNegation(operand);
      checkAnythingBut(operand, dialect);
      return;
    case 'exists':
      if (typeof operand !== 'boolean') refuse('exists match pattern must be either true or false.');
      return;
    case 'numeric':
      if (dialect.isEventPattern === true && !Array.isArray(operand))
        refuse('Value of numeric must be an array.');
      checkNumeric(operand);
      return;
    case 'cidr':
      checkCidr(operand);
      return;
    default:
      return refuse(`Unrecognized match type ${operator}`);
  }
}

function isScalar(value: unknown): boolean {
  return (
    value === null || typeof value === 'string' || typeof value === 'boolean' || typeof value === 'number'
  );
}

function checkText(
  operator: string,
  operand: unknown,
  { wildcardsMax, isEventPattern }: FilterDialect,
): void {
  if (typeof operand !== 'string') return refuse(`${operator} match pattern must be a string`);
  if (operator !== 'wildcard') return;
  if (isEventPattern === true) {
    checkEventWildcard(operand, wildcardsMax);
    return;
  }
  if (operand.includes('**')) refuse('Consecutive wildcard characters are not allowed');
  if (operand.split('*').length - 1 > wildcardsMax) {
    refuse(`At most ${wildcardsMax} wildcard characters are allowed in a pattern`);
  }
}

/** AWS counts positions from the opening quote. */
function checkEventWildcard(operand: string, wildcardsMax: number): void {
  for (const { 0: token, index } of operand.matchAll(/\\[*\\]?|\*\*/g)) {
    if (token === '**') refuse(`Consecutive wildcard characters at pos ${index + 1}`);
    if (token === '\\') refuse(`Invalid escape character at pos ${index + 1}`);
  }
  if (wildcardParts(operand, true).length - 1 > wildcardsMax)
    refuse(
      'Rule is too complex - try using fewer wildcard characters or fewer repeating character sequences after a wildcard character',
    );
}

/** What EventBridge refuses in `anything-but` beyond the other services. */
function checkEventNegation(operand: unknown): void {
  const isValue = (one: unknown): boolean => typeof one === 'string' || typeof one === 'number';
  const notValue = 'Value of anything-but must be an array or single string/number value.';
  if (Array.isArray(operand)) {
    if (!operand.every(isValue)) refuse('Inside anything but list, start|null|boolean is not supported.');
    return;
  }
  if (!isObject(operand)) return isValue(operand) ? undefined : refuse(notValue);
  const [operator, wrapped] = Object.entries(operand)[0] ?? [];
  const isAffix = operator === 'prefix' || operator === 'suffix';
  for (const text of [wrapped].flat()) {
    if (isAffix && isObject(text)) refuse(notValue);
    if (isAffix && text === '') refuse('Null prefix/suffix not allowed');
    if (typeof text === 'string') continue;
    if (isAffix) refuse('prefix/suffix match pattern must be a string');
    if (operator === 'equals-ignore-case')
      refuse('Inside anything-but/equals-ignore-case list, number|start|null|boolean is not supported.');
  }
}

function checkAnythingBut(operand: unknown, dialect: FilterDialect): void {
  if (Array.isArray(operand)) {
    if (operand.length === 0) refuse('Empty arrays are not allowed');
    for (const one of operand as readonly unknown[]) {
      if (!isScalar(one)) refuse('Inside anything but list, start|null|boolean is not supported.');
    }
    return;
  }
  if (isObject(operand)) {
    const entries = Object.entries(operand);
    const other = entries.find(([name]) => !dialect.negated.includes(name));
    if (other !== undefined) refuse(`Unsupported anything-but pattern: ${other[0]}`);
    const [entry, second] = entries;
    if (entry === undefined || second !== undefined) refuse('Only one key allowed in match expression');
    const [operator, wrapped] = entry;
    const texts: readonly unknown[] =
      dialect.hasCompoundOperands && Array.isArray(wrapped) ? wrapped : [wrapped];
    if (texts.length === 0) refuse('Empty arrays are not allowed');
    for (const text of texts) checkText(operator, text, dialect);
    return;
  }
  if (!isScalar(operand)) refuse('Match value must be String, number, true, false, or null');
}

function checkNumeric(operand: unknown): void {
  const terms: unknown[] = Array.isArray(operand) ? [...(operand as readonly unknown[])] : [operand];
  if (terms.length === 0) refuse('Invalid member in numeric match: ]');
  const [operator, value, second, top] = terms;
  if (typeof operator !== 'string') return refuse(`Invalid member in numeric match: ${shown(operator)}`);
  if (!['<', '<=', '=', '>', '>='].includes(operator)) {
    refuse(`Unrecognized numeric range operator: ${operator}`);
  }
  if (typeof value !== 'number') {
    return refuse(`Value of ${operator === '=' ? 'equals' : operator} must be numeric`);
  }
  if (terms.length === 2) return;
  if (operator !== '>' && operator !== '>=') refuse('Too many elements in numeric expression');
  if (typeof second !== 'string') return refuse(`Bad value in numeric range: ${shown(second)}`);
  if (second !== '<' && second !== '<=') refuse(`Bad numeric range operator: ${second}`);
  if (typeof top !== 'number') return refuse(`Value of ${second} must be numeric`);
  if (top <= value) refuse('Bottom must be less than top');
  if (terms.length > 4) refuse('Too many terms in numeric range expression');
}

function shown(value: unknown): string {
  return JSON.stringify(value).slice(0, 100);
}

function checkCidr(operand: unknown): void {
  // AWS also says "prefix" in this error.
  if (typeof operand !== 'string') return refuse('prefix match pattern must be a string');
  const parts = operand.split('/');
  const [address = '', bits = ''] = parts;
  if (parts.length !== 2) refuse("Malformed CIDR, one '/' required");
  if (!/^-?\d{1,9}$/.test(bits)) refuse('Malformed CIDR, mask bits must be an integer');
  const version = isIP(address);
  if (version === 0 || address.includes('%')) refuse(`Nonstandard IP address: ${address}`);
  if (Number(bits) < 0) refuse('Malformed CIDR, mask bits must not be negative');
  if (version === 4 && Number(bits) > 32) refuse('IPv4 mask bits must be <= 32');
  if (version === 6 && Number(bits) > 128) refuse('IPv6 mask bits must be <= 128');
}
