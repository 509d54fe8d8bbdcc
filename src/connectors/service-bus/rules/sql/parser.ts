/** A recursive-descent parser for SQL filters and actions. It refuses what Azure refuses when a rule is created. */
import { BrokerError } from '../../../../core/errors.ts';
import { SYSTEM_PROPERTIES } from '../system-properties.ts';
import { compileLike } from './like.ts';
import type { Arithmetic, Comparison } from './operators.ts';
import type { Predicate, Property, Scalar, Statement, Test } from './syntax.ts';
import { readToken, syntaxError, type Token } from './tokens.ts';
import { fits, type Value } from './values.ts';

/** How deep parentheses, function calls, signs and `NOT` may be nested. */
export const NESTING_MAX = 128;

const COMPARISONS: Readonly<Record<string, Comparison>> = {
  '=': '==',
  '<>': '!=',
  '!=': '!=',
  '<': '<',
  '<=': '<=',
  '>': '>',
  '>=': '>=',
};
const CONSTANTS: Readonly<Record<string, Value>> = { TRUE: true, FALSE: false, NULL: null };

/** After an opening parenthesis in a filter, either can follow. */
type Either = Predicate | Scalar;

const constant = (value: Value): Scalar => ({ kind: 'constant', value });

export class SqlParser {
  readonly #text: string;
  readonly #parameter: (name: string) => Value;
  #token: Token;
  #previousEnd = 0;
  #depth = 0;

  constructor(text: string, parameter: (name: string) => Value) {
    this.#text = text;
    this.#parameter = parameter;
    this.#token = readToken(text, 0);
  }

  filter(): Predicate {
    const predicate = this.#asPredicate(this.#junction('or'));
    this.#expect('EOF', 'AND, or OR, or EOF');
    return predicate;
  }

  action(): Statement[] {
    const statements: Statement[] = [];
    do {
      if (this.#accept('REMOVE')) statements.push({ kind: 'remove', target: this.#property() });
      else {
        this.#expect('SET', statements.length === 0 ? 'SET, or REMOVE' : 'SET, or REMOVE, or EOF');
        const target = requireSystemProperty(this.#property(), 'settable');
        this.#expect('=');
        statements.push({ kind: 'set', target, value: this.#scalar() });
      }
      this.#accept(';');
    } while (!this.#accept('EOF'));
    return statements;
  }

  #next(): Token {
    const token = this.#token;
    this.#previousEnd = token.end;
    this.#token = readToken(this.#text, token.end);
    return token;
  }

  #accept(kind: string): boolean {
    if (this.#token.kind !== kind) return false;
    this.#next();
    return true;
  }

  #expect(kind: string, expected = quoted(kind)): Token {
    if (this.#token.kind !== kind) throw this.#unexpected(expected);
    return this.#next();
  }

  #unexpected(expected: string): BrokerError {
    const details = `syntax error, unexpected ${quoted(this.#token.kind)}, expecting ${expected}`;
    return syntaxError(this.#text, this.#token, details);
  }

  #nested<T>(parse: () => T): T {
    if (++this.#depth > NESTING_MAX)
      throw syntaxError(
        this.#text,
        this.#token,
        `The expression is nested more than ${NESTING_MAX} levels deep.`,
      );
    const result = parse();
    this.#depth--;
    return result;
  }

  #asPredicate(node: Either): Predicate {
    if ('source' in node) return node;
    throw this.#unexpected('a comparison');
  }

  #asScalar(node: Either): Scalar {
    if ('source' in node) throw this.#unexpected('a value where a condition was given');
    return node;
  }

  #finish(start: number, test: Test, isNegated = false): Predicate {
    const source = this.#text.slice(start, this.#previousEnd);
    const predicate = { ...test, source };
    return isNegated ? { kind: 'not', operand: predicate, source } : predicate;
  }

  #junction(kind: 'and' | 'or'): Either {
    const { start } = this.#token;
    const keyword = kind.toUpperCase();
    const operand = (): Either => (kind === 'or' ? this.#junction('and') : this.#negation());
    const first = operand();
    if (this.#token.kind !== keyword) return first;
    const operands = [this.#asPredicate(first)];
    while (this.#accept(keyword)) operands.push(this.#asPredicate(operand()));
    return this.#finish(start, { kind, operands });
  }

  #negation(): Either {
    const { start } = this.#token;
    if (this.#accept('NOT')) {
      const operand = this.#asPredicate(this.#nested(() => this.#negation()));
      return this.#finish(start, { kind: 'not', operand });
    }
    if (!this.#accept('EXISTS')) return this.#test();
    this.#expect('(');
    const left = requireSystemProperty(this.#property(), 'gettable');
    this.#expect(')');
    return this.#finish(start, { kind: 'exists', left });
  }

  #test(): Either {
    const { start } = this.#token;
    const left = this.#sum();
    if ('source' in left) return left;
    const operator = COMPARISONS[this.#token.kind];
    if (operator !== undefined) {
      this.#next();
      return this.#finish(start, { kind: 'compare', operator, left, right: this.#scalar() });
    }
    if (left.kind === 'property' && this.#accept('IS')) {
      const isNegated = this.#accept('NOT');
      this.#expect('NULL');
      return this.#finish(start, { kind: 'null', left }, isNegated);
    }
    const isNegated = this.#accept('NOT');
    if (this.#accept('LIKE')) return this.#finish(start, this.#like(left), isNegated);
    if (this.#accept('IN'))
      return this.#finish(start, { kind: 'in', left, items: this.#list(false) }, isNegated);
    if (isNegated) throw this.#unexpected('IN, or LIKE');
    return left;
  }

  #like(left: Scalar): Test {
    const text = (): Scalar => {
      const token = this.#token;
      const node = this.#scalar();
      if (node.kind === 'constant' && typeof node.value !== 'string')
        throw syntaxError(this.#text, token, 'The pattern and the escape character of LIKE must be strings.');
      return node;
    };
    const pattern = text();
    const escape = this.#accept('ESCAPE') ? text() : constant('');
    const isFixed = pattern.kind === 'constant' && escape.kind === 'constant';
    const compiled = isFixed ? compileLike(pattern.value as string, escape.value as string) : undefined;
    return { kind: 'like', left, pattern, escape, compiled };
  }

  #list(mayBeEmpty: boolean): Scalar[] {
    this.#expect('(');
    if (mayBeEmpty && this.#accept(')')) return [];
    const items: Scalar[] = [];
    do items.push(this.#nested(() => this.#scalar()));
    while (this.#accept(','));
    this.#expect(')', "')', or ','");
    return items;
  }

  #scalar(): Scalar {
    return this.#asScalar(this.#sum());
  }

  #sum(): Either {
    return this.#chain(['+', '-'], () => this.#chain(['*', '/', '%'], () => this.#signed()));
  }

  #chain(operators: readonly string[], operand: () => Either): Either {
    let node = operand();
    while (operators.includes(this.#token.kind)) {
      const left = this.#asScalar(node);
      const operator = this.#next().kind as Arithmetic;
      node = { kind: 'arithmetic', operator, left, right: this.#asScalar(operand()) };
    }
    return node;
  }

  #signed(): Either {
    const operator = this.#token.kind;
    if (operator !== '+' && operator !== '-') return this.#primary();
    this.#next();
    return { kind: 'sign', operator, operand: this.#asScalar(this.#nested(() => this.#signed())) };
  }

  #primary(): Either {
    const token = this.#token;
    if (token.kind === 'IDENTIFIER') {
      const isCall = readToken(this.#text, token.end).kind === '(';
      return isCall ? this.#call() : requireSystemProperty(this.#property(), 'gettable');
    }
    if (this.#accept('(')) {
      const inner = this.#nested(() => this.#junction('or'));
      this.#expect(')', 'source' in inner ? "')', or AND, or OR" : "')'");
      return inner;
    }
    const value = this.#literal(token);
    this.#next();
    return constant(value);
  }

  #literal(token: Token): Value {
    if (token.kind === 'STRING') return token.value;
    if (token.kind === 'PARAMETER') return this.#parameter(token.value);
    if (token.kind === 'DOUBLE') {
      if (Number.isFinite(Number(token.value))) return { type: 'double', value: Number(token.value) };
      throw syntaxError(this.#text, token, 'Value was either too large or too small for a Double.');
    }
    if (token.kind === 'INTEGER') {
      if (fits('long', BigInt(token.value))) return { type: 'long', value: BigInt(token.value) };
      throw syntaxError(this.#text, token, 'Value was either too large or too small for an Int64.');
    }
    const value = CONSTANTS[token.kind];
    if (value === undefined) throw this.#unexpected('a value');
    return value;
  }

  #call(): Scalar {
    const token = this.#next();
    const name = token.value.toLowerCase();
    if (!['newid', 'property', 'p'].includes(name)) {
      const details = `The specified function name (${token.value}) is unknown. Make sure the function name is correct.`;
      throw syntaxError(this.#text, token, details);
    }
    const items = this.#list(true);
    const wanted = name === 'newid' ? 0 : 1;
    if (items.length !== wanted) {
      const details = `The '${name}' function expects ${wanted} argument(s), but ${items.length} argument(s) was/were specified.`;
      throw syntaxError(this.#text, token, details);
    }
    return items[0] === undefined ? { kind: 'newid' } : { kind: 'lookup', name: items[0] };
  }

  #property(): Property {
    const first = this.#expect('IDENTIFIER');
    const scope = this.#accept('.') ? first.value.toLowerCase() : undefined;
    if (scope !== undefined && scope !== 'sys' && scope !== 'user')
      throw syntaxError(this.#text, first, `The specified scope (${first.value}) is not supported.`);
    const name = scope === undefined ? first.value : this.#expect('IDENTIFIER').value;
    return { kind: 'property', isSystem: scope === 'sys', name, key: name.toLowerCase() };
  }
}

function quoted(kind: string): string {
  return /^[A-Z]/.test(kind) ? kind : `'${kind}'`;
}

function requireSystemProperty(property: Property, use: 'gettable' | 'settable'): Property {
  const isUsable = (key: string): boolean =>
    use === 'gettable' ? SYSTEM_PROPERTIES.has(key) : SYSTEM_PROPERTIES.get(key)?.write !== undefined;
  if (!property.isSystem || isUsable(property.key)) return property;
  const names = [...SYSTEM_PROPERTIES].filter(([key]) => isUsable(key)).map(([, { name }]) => name);
  throw new BrokerError(
    'invalid-argument',
    `The specified property ${property.name} does not exist, or it is not a ${use} property of a message. ` +
      `The ${use} system properties are ${names.join(', ')}.`,
  );
}
