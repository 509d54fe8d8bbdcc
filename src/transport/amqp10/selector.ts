/** The message selectors of JMS, with the additions of AMQP's SQL filters. A comparison with a missing or unlike value is unknown. */
import { isLike, parseLike, type LikeDialect } from '../../base/like.ts';
import { StepBudget, StepLimitError } from '../../base/step-budget.ts';
import { decimalText } from './types/decimal.ts';
import { AmqpError, CONDITIONS } from './types/errors.ts';
import type { Value } from './types/value.ts';

/** `steps`: the characters that all `LIKE` tests of a selector may compare for one message. */
export const SELECTOR_LIMITS = { characters: 4096, tokens: 256, steps: 1_000_000 } as const;

const JMS_LIKE: LikeDialect = {
  usesCodePoints: true,
  wildcardsMatchLineFeed: true,
  keepsTrailingEscape: true,
};

/** Undefined is SQL's null and unknown. Integers are bigints, and binary values are buffers. */
type Operand = string | number | bigint | boolean | Buffer | undefined;

export interface SelectorScope {
  /** The value of a name in the selector. */
  field(name: string): Value | undefined;
  /** Unix ms, for `UTC()`. */
  readonly now: number;
}

type Expression = (scope: SelectorScope & { readonly budget: StepBudget }) => Operand;

const TOKEN =
  /\s*('(?:[^']|'')*'|"(?:[^"]|"")*"|0x[\da-f]+|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?|(?:[\p{L}_$][\p{L}\p{N}_$]*\.)?\[(?:\[\[|\]\]|[^[\]])+\]|[\p{L}_$][\p{L}\p{N}_$.]*|<>|!=|<=|>=|[-+*/%=<>(),])/iuy;
const KEYWORDS = new Set('AND OR NOT BETWEEN LIKE ESCAPE IN IS'.split(' '));
const CONSTANTS = new Map([
  ['TRUE', true],
  ['FALSE', false],
  ['NULL', undefined],
]);
const COMPARISONS = ['=', '<>', '!=', '<', '<=', '>', '>='];

/** Throws `amqp:invalid-field` for a selector that is malformed or too long. The result says whether a message matches. */
export function compileSelector(text: string): (scope: SelectorScope) => boolean {
  const expression = new Parser(tokensOf(text)).whole();
  return (scope) =>
    expression({
      field: (name) => scope.field(name),
      now: scope.now,
      budget: new StepBudget(SELECTOR_LIMITS.steps),
    }) === true;
}

function invalid(problem: string): AmqpError {
  return new AmqpError(CONDITIONS.invalidField, `The selector is not valid: ${problem}`);
}

function tokensOf(text: string): string[] {
  const { characters, tokens: tokensMax } = SELECTOR_LIMITS;
  if (text.length > characters) throw invalid(`it has more than ${characters} characters`);
  const tokens: string[] = [];
  const end = text.trimEnd().length;
  for (let at = 0; at < end; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[1];
    if (token === undefined) throw invalid(`'${text.slice(at, at + 20).trim()}' is unexpected`);
    if (tokens.push(token) > tokensMax) throw invalid(`it has more than ${tokensMax} tokens`);
  }
  return tokens;
}

class Parser {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens;
  }

  whole(): Expression {
    const expression = this.#or();
    if (this.#at < this.#tokens.length) throw this.#unexpected();
    return expression;
  }

  #or(): Expression {
    return this.#chain(
      ['OR'],
      () => this.#and(),
      (_, a, b) => not(and(not(a), not(b))),
    );
  }

  #and(): Expression {
    return this.#chain(
      ['AND'],
      () => this.#negation(),
      (_, a, b) => and(a, b),
    );
  }

  #negation(): Expression {
    return this.#take('NOT') === undefined ? this.#test() : negated(this.#negation());
  }

  #test(): Expression {
    const left = this.#sum();
    const operator = this.#take(...COMPARISONS);
    if (operator !== undefined) {
      const right = this.#sum();
      return (scope) => compare(operator, left(scope), right(scope));
    }
    const isNullTest = this.#take('IS') !== undefined;
    const isNegated = this.#take('NOT') !== undefined;
    const keyword = isNullTest ? this.#expect('NULL') : this.#take('BETWEEN', 'IN', 'LIKE');
    if (keyword === undefined && isNegated) throw this.#unexpected();
    if (keyword === undefined) return left;
    const test = this.#keywordTest(keyword, left);
    return isNegated ? negated(test) : test;
  }

  #keywordTest(keyword: string, left: Expression): Expression {
    if (keyword === 'NULL') return (scope) => left(scope) === undefined;
    if (keyword === 'BETWEEN') {
      const low = this.#sum();
      this.#expect('AND');
      const high = this.#sum();
      return (scope) => and(compare('>=', left(scope), low(scope)), compare('<=', left(scope), high(scope)));
    }
    if (keyword === 'LIKE') return this.#like(left);
    this.#expect('(');
    const items = [this.#sum()];
    while (this.#take(',') !== undefined) items.push(this.#sum());
    this.#expect(')');
    return (scope) => {
      const value = left(scope);
      return value === undefined
        ? undefined
        : items.some((item) => compare('=', value, item(scope)) === true);
    };
  }

  /** A test that runs out of steps is unknown. */
  #like(left: Expression): Expression {
    const text = this.#text();
    const escape = this.#take('ESCAPE') && this.#text();
    if (escape !== undefined && escape.length !== 1) throw invalid('ESCAPE needs exactly one character');
    const pattern = parseLike(text, escape, JMS_LIKE);
    return (scope) => {
      const value = left(scope);
      try {
        return typeof value === 'string' ? isLike(value, pattern, scope.budget) : undefined;
      } catch (caught) {
        if (caught instanceof StepLimitError) return undefined;
        throw caught;
      }
    };
  }

  #sum(): Expression {
    return this.#chain(
      ['+', '-'],
      () => this.#chain(['*', '/', '%'], () => this.#operand(), calculate),
      calculate,
    );
  }

  #operand(): Expression {
    const sign = this.#take('+', '-');
    if (sign !== undefined) {
      const operand = this.#operand();
      return (scope) => calculate(sign, 0n, operand(scope));
    }
    if (this.#take('(') !== undefined) {
      const inner = this.#or();
      this.#expect(')');
      return inner;
    }
    const token = this.#tokens[this.#at] ?? '';
    const word = token.toUpperCase();
    if (!/^['"\d.[\p{L}_$]/u.test(token) || KEYWORDS.has(word)) throw this.#unexpected();
    this.#at++;
    if (word === 'UTC' && this.#take('(') !== undefined) {
      this.#expect(')');
      return (scope) => BigInt(scope.now);
    }
    if (CONSTANTS.has(word) || /^['"\d.]/.test(token)) {
      const constant = CONSTANTS.has(word) ? CONSTANTS.get(word) : literalOf(token);
      return () => constant;
    }
    const name = token.replace(/\[(.*)\]$/s, (_, inner: string) => inner.replaceAll(/([[\]])\1/g, '$1'));
    return (scope) => operandOf(scope.field(name));
  }

  /** Operators of one precedence, from left to right. */
  #chain(
    operators: readonly string[],
    next: () => Expression,
    apply: (operator: string, left: Operand, right: Operand) => Operand,
  ): Expression {
    let whole = next();
    for (;;) {
      const operator = this.#take(...operators);
      if (operator === undefined) return whole;
      const [left, right] = [whole, next()];
      whole = (scope) => apply(operator, left(scope), right(scope));
    }
  }

  #text(): string {
    const token = this.#tokens[this.#at] ?? '';
    if (!/^['"]/.test(token)) throw this.#unexpected();
    this.#at++;
    return literalOf(token) as string;
  }

  #take(...wanted: readonly string[]): string | undefined {
    const word = this.#tokens[this.#at]?.toUpperCase();
    if (word === undefined || !wanted.includes(word)) return undefined;
    this.#at++;
    return word;
  }

  #expect(wanted: string): string {
    if (this.#take(wanted) === undefined) throw this.#unexpected();
    return wanted;
  }

  #unexpected(): AmqpError {
    const token = this.#tokens[this.#at];
    return invalid(token === undefined ? 'it ends too early' : `'${token}' is unexpected`);
  }
}

function literalOf(token: string): Operand {
  const quote = token.charAt(0);
  if (quote === "'" || quote === '"') return token.slice(1, -1).replaceAll(quote + quote, quote);
  if (/^0x/i.test(token)) return Buffer.from(token.slice(2), 'hex');
  return /^\d+$/.test(token) ? BigInt(token) : Number(token);
}

function operandOf(field: Value | undefined): Operand {
  const decimal = field && decimalText(field);
  if (decimal !== undefined) return /^-?\d+$/.test(decimal) ? BigInt(decimal) : Number(decimal);
  const { type, value } = field ?? {};
  if (typeof value === 'number') return type === 'float' || type === 'double' ? value : BigInt(value);
  return typeof value !== 'object' || Buffer.isBuffer(value) ? value : undefined;
}

function not(value: Operand): Operand {
  return typeof value === 'boolean' ? !value : undefined;
}

function negated(expression: Expression): Expression {
  return (scope) => not(expression(scope));
}

function and(left: Operand, right: Operand): Operand {
  if (left === false || right === false) return false;
  return left === true && right === true ? true : undefined;
}

function isNumber(value: Operand): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

/** Negative, zero or positive. Undefined for values that cannot be compared. */
function orderOf(left: Operand, right: Operand): number | undefined {
  if (left === undefined || right === undefined || Number.isNaN(left) || Number.isNaN(right))
    return undefined;
  if (Buffer.isBuffer(left)) return Buffer.isBuffer(right) ? left.compare(right) : undefined;
  if (isNumber(left) && isNumber(right)) return left < right ? -1 : Number(left > right);
  if (typeof left === 'string' && typeof right === 'string') return left < right ? -1 : Number(left > right);
  return typeof left === 'boolean' && typeof right === 'boolean' ? Number(left) - Number(right) : undefined;
}

function compare(operator: string, left: Operand, right: Operand): Operand {
  const order = orderOf(left, right);
  if (order === undefined) return undefined;
  if (operator === '<>' || operator === '!=') return order !== 0;
  if (typeof left === 'boolean' && operator !== '=') return undefined;
  return operator.includes(order === 0 ? '=' : order < 0 ? '<' : '>');
}

function calculate(operator: string, left: Operand, right: Operand): Operand {
  if (!isNumber(left) || !isNumber(right)) return undefined;
  if ((operator === '/' || operator === '%') && Number(right) === 0) return undefined;
  const isWhole = typeof left === 'bigint' && typeof right === 'bigint';
  // The operators work alike on two numbers and on two bigints.
  const [a, b] = (isWhole ? [left, right] : [Number(left), Number(right)]) as [number, number];
  if (operator === '+') return a + b;
  if (operator === '-') return a - b;
  if (operator === '*') return a * b;
  return operator === '/' ? a / b : a % b;
}
