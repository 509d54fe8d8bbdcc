import { ExpansionBudget } from '../../../input/files/expansion.js';
import { ContentError } from '../../../input/files/problem.js';
import { NotKnown, notKnown, orUnknown } from '../../../connectors/kit/not-known.js';
import { callFunction } from './functions/index.js';
import { SPLAT_ITEM, type Expression, type ForExpression } from './syntax/expression.js';
import type { Attribute, Position } from './syntax/outline.js';
import type { ParseSource } from './syntax/parser-thread.js';
import { Syntax } from './syntax/syntax.js';
import {
  Deferred,
  entriesOf,
  EvaluationError,
  fail,
  flagOf,
  identityOf,
  isList,
  known,
  listOf,
  mapOf,
  numberOf,
  textOf,
  ValueSet,
  type Value,
} from './values.js';

/** Expressions and references that wait for each other. It keeps the evaluation within the stack. */
const DEPTH_MAX = 400;
/** The steps that an error or an unknown value costs. */
const ERROR_STEPS = 20;

/** Resolves the first name of a reference. Throws NotKnown. */
export type Scope = (name: string) => Value;

export function scopeWith(outer: Scope, name: string, value: Value): Scope {
  return (wanted) => (wanted === name ? value : outer(wanted));
}

export const placeOf = ({ file, line }: Position): string => `${file}:${line}`;

const ARITHMETIC: Readonly<Record<string, (a: number, b: number) => Value>> = {
  add: (a, b) => a + b,
  subtract: (a, b) => a - b,
  multiply: (a, b) => a * b,
  divide: (a, b) => (b === 0 ? fail('division by zero') : a / b),
  modulo: (a, b) => (b === 0 ? a : a % b),
  greaterThan: (a, b) => a > b,
  greaterThanOrEqual: (a, b) => a >= b,
  lessThan: (a, b) => a < b,
  lessThanOrEqual: (a, b) => a <= b,
};

/** Computes expressions. Exceeding a limit throws ContentError, and a syntax error throws FileError. */
export class Evaluator {
  readonly budget = new ExpansionBudget('expressions');
  readonly syntax: Syntax;
  /** The root module's folder, from which the functions read files. */
  readonly folder: string;
  #depth = 0;

  constructor(parse: ParseSource, folder: string) {
    this.syntax = new Syntax(parse, this.budget);
    this.folder = folder;
  }

  /** The value of an attribute. Its errors become NotKnown, so a `try` elsewhere cannot take them for a missing value. */
  attribute(attribute: Attribute, scope: Scope, convert = (value: Value): Value => value): Value {
    try {
      return convert(this.evaluate(attribute.expression(), scope));
    } catch (error) {
      if (error instanceof EvaluationError) return new NotKnown(`${error.message} (${placeOf(attribute)})`);
      if (error instanceof NotKnown) return error;
      throw error;
    }
  }

  /** Throws NotKnown if the value as a whole is unknown, or EvaluationError. */
  evaluate(expression: Expression, scope: Scope): Value {
    this.budget.spend(1);
    try {
      if (++this.#depth > DEPTH_MAX)
        throw new ContentError(`expressions and references are nested more than ${DEPTH_MAX} levels deep`);
      return known(this.#compute(expression, scope));
    } finally {
      this.#depth--;
    }
  }

  #item(expression: Expression, scope: Scope): Value {
    const value = orUnknown(() => this.evaluate(expression, scope));
    if (value instanceof NotKnown) this.budget.spend(ERROR_STEPS);
    return value;
  }

  #compute(expression: Expression, scope: Scope): Value {
    const evaluate = (inner: Expression): Value => this.evaluate(inner, scope);
    switch (expression.kind) {
      case 'literal':
        return expression.value;
      case 'name':
        return scope(expression.name);
      case 'index':
        return itemAt(evaluate(expression.of), evaluate(expression.key));
      case 'splat': {
        const source = evaluate(expression.of);
        const items = isList(source) ? listOf(source) : source === null ? [] : [source];
        return items.map((item) => this.#item(expression.each, scopeWith(scope, SPLAT_ITEM, item)));
      }
      case 'list':
        return expression.items.map((item) => this.#item(item, scope));
      case 'template': {
        const texts = expression.items.map((item) => textOf(evaluate(item)));
        for (const text of texts) this.budget.spendChars(text.length);
        return texts.join('');
      }
      case 'object':
        return new Map(
          expression.entries.map(([key, item]) => [textOf(evaluate(key)), this.#item(item, scope)]),
        );
      case 'conditional':
        return evaluate(flagOf(evaluate(expression.test)) ? expression.yes : expression.no);
      case 'operation':
        return this.#operation(expression.operator, expression.items, scope);
      case 'for':
        return this.#for(expression, scope);
      case 'call': {
        const { name, items, expands } = expression;
        if (name === 'try' || name === 'can') return this.#try(name, items, scope);
        const values = items.map((item) => this.#item(item, scope));
        return callFunction(
          name,
          expands ? [...values.slice(0, -1), ...listOf(values.at(-1))] : values,
          this,
        );
      }
    }
  }

  #operation(operator: string, items: readonly Expression[], scope: Scope): Value {
    if (operator === 'logicalAnd' || operator === 'logicalOr') {
      // One operand can decide, even if the other is unknown.
      const deciding = operator === 'logicalOr';
      let unknown: NotKnown | undefined;
      for (const item of items) {
        const value = this.#item(item, scope);
        if (value instanceof NotKnown) unknown ??= value;
        else if (flagOf(value) === deciding) return deciding;
      }
      return unknown ?? !deciding;
    }
    const [a, b] = items.map((item) => this.evaluate(item, scope));
    if (operator === 'logicalNot') return !flagOf(a);
    if (operator === 'negate') return -numberOf(a);
    if (operator === 'equal' || operator === 'notEqual') {
      const isScalar = a === null || b === null || typeof a !== 'object' || typeof b !== 'object';
      const isEqual = isScalar ? a === b : identityOf(a, this.budget) === identityOf(b, this.budget);
      return isEqual === (operator === 'equal');
    }
    return (
      ARITHMETIC[operator]?.(numberOf(a), numberOf(b)) ??
      notKnown(`the operator ${operator} is not supported`)
    );
  }

  #for(expression: ForExpression, outer: Scope): Value {
    const { keyName, valueName, key, value, condition } = expression;
    const list: Value[] = [];
    const groups = new Map<string, Value[]>();
    for (const [index, item] of entriesOf(this.evaluate(expression.collection, outer))) {
      const scope = scopeWith(scopeWith(outer, keyName, index), valueName, item);
      if (condition !== undefined && !flagOf(this.evaluate(condition, scope))) continue;
      const name = key && textOf(this.evaluate(key, scope));
      if (name === undefined) list.push(this.#item(value, scope));
      else if (!groups.has(name)) groups.set(name, [this.#item(value, scope)]);
      else if (expression.isGrouped) groups.get(name)?.push(this.#item(value, scope));
      else fail('a for expression gives the same key twice');
    }
    if (key === undefined) return list;
    return expression.isGrouped ? groups : new Map([...groups].map(([name, [only = null]]) => [name, only]));
  }

  #try(name: 'try' | 'can', items: readonly Expression[], scope: Scope): Value {
    for (const item of items) {
      try {
        const value = this.evaluate(item, scope);
        return name === 'can' ? true : value;
      } catch (error) {
        if (!(error instanceof EvaluationError)) throw error;
        this.budget.spend(ERROR_STEPS);
      }
    }
    return name === 'can' ? false : fail('every argument of try fails');
  }
}

function itemAt(collection: Value, key: Value): Value {
  if (collection instanceof Deferred) return collection.get(textOf(key));
  if (collection instanceof ValueSet) fail('a set has no indexes');
  const item = isList(collection) ? listOf(collection)[numberOf(key)] : mapOf(collection).get(textOf(key));
  if (item !== undefined) return item;
  fail(isList(collection) ? 'an index is beyond the end of its list' : `a map has no key '${textOf(key)}'`);
}
