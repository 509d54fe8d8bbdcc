import { ExpansionBudget } from '../../../input/files/expansion.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { NotKnown, notKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import { isEqual, kindOf, unified, withKind } from './collection-kinds.ts';
import { callFunction } from './functions/index.ts';
import { calculate, compare, isArithmetic, negated, PLAN_HINT } from './numbers.ts';
import { SPLAT_ITEM, type Expression, type ForExpression } from './syntax/expression.ts';
import type { Attribute, Position } from './syntax/outline.ts';
import type { ParseSource } from './syntax/parser-thread.ts';
import { Syntax } from './syntax/syntax.ts';
import { alsoNeeding, isDeployed, UnknownJson } from './unknowns.ts';
import {
  Deferred,
  entriesOf,
  EvaluationError,
  fail,
  flagOf,
  isList,
  known,
  listOf,
  mapOf,
  numberOf,
  numericOf,
  convertToString,
  ValueSet,
  type Value,
} from './values.ts';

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

const COMPARISONS: Readonly<Record<string, (order: number) => boolean>> = {
  greaterThan: (order) => order > 0,
  greaterThanOrEqual: (order) => order >= 0,
  lessThan: (order) => order < 0,
  lessThanOrEqual: (order) => order <= 0,
};

/** Computes expressions. Exceeding a limit throws ContentError, and a syntax error throws FileError. */
export class Evaluator {
  readonly budget = new ExpansionBudget('expressions');
  readonly syntax: Syntax;
  /** The root module's folder, from which the functions read files. */
  readonly folder: string;
  readonly #note: (line: string) => void;
  #depth = 0;
  /** The attribute that is being computed. */
  #at: Position | undefined;
  /** Whether the value is on its way into JSON, where 1 and "1" differ. A provider converts its own arguments. */
  #isEncoding = false;

  constructor(parse: ParseSource, folder: string, note: (line: string) => void) {
    this.#note = note;
    this.syntax = new Syntax(parse, this.budget);
    this.folder = folder;
  }

  /** The value of an attribute. Its errors become NotKnown, so a `try` elsewhere cannot take them for a missing value. */
  attribute(attribute: Attribute, scope: Scope, convert = (value: Value): Value => value): Value {
    const outer = this.#at;
    this.#at = attribute;
    try {
      return convert(this.evaluate(attribute.expression(), scope));
    } catch (error) {
      if (error instanceof EvaluationError) return new NotKnown(`${error.message} (${placeOf(attribute)})`);
      if (error instanceof NotKnown) return error;
      throw error;
    } finally {
      this.#at = outer;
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

  /** Like `#item`, for an expression that Terraform may never compute. Undefined if it fails. */
  #unused(expression: Expression, scope: Scope): Value | undefined {
    try {
      return this.#item(expression, scope);
    } catch (error) {
      if (!(error instanceof EvaluationError)) throw error;
      this.budget.spend(ERROR_STEPS);
      return undefined;
    }
  }

  /** Throws `unknown`, together with the parameters that the expressions which wait for it would need. */
  #giveUp(unknown: NotKnown, waiting: readonly (Expression | undefined)[], scope: Scope): never {
    const values = waiting.map((one) => (one && this.#unused(one, scope)) ?? null);
    throw alsoNeeding(unknown, values, this.budget);
  }

  /** The values of expressions that must all be known. */
  #all(expressions: readonly Expression[], scope: Scope): Value[] {
    return expressions.map((expression, at) => {
      const value = this.#item(expression, scope);
      return value instanceof NotKnown ? this.#giveUp(value, expressions.slice(at + 1), scope) : value;
    });
  }

  #compute(expression: Expression, scope: Scope): Value {
    switch (expression.kind) {
      case 'literal':
        return expression.value;
      case 'name':
        return scope(expression.name);
      case 'index': {
        const collection = this.#item(expression.of, scope);
        if (collection instanceof NotKnown && !isDeployed(collection))
          this.#giveUp(collection, [expression.key], scope);
        return itemAt(collection, this.evaluate(expression.key, scope));
      }
      case 'splat':
        return this.#splat(this.#item(expression.of, scope), expression.each, scope);
      case 'list':
        return withKind(
          'structural',
          expression.items.map((item) => this.#item(item, scope)),
        );
      case 'template': {
        const texts = this.#all(expression.items, scope).map(convertToString);
        for (const text of texts) this.budget.spendChars(text.length);
        return texts.join('');
      }
      case 'object': {
        const entries = expression.entries.map(
          ([key, item]) => [convertToString(this.evaluate(key, scope)), this.#item(item, scope)] as const,
        );
        return withKind('structural', new Map(entries));
      }
      case 'conditional':
        return this.#conditional(expression, scope);
      case 'operation':
        return this.#operation(expression.operator, expression.items, scope);
      case 'for':
        return this.#for(expression, scope);
      case 'call':
        return this.#call(expression, scope);
    }
  }

  #splat(source: Value, each: Expression, scope: Scope): Value {
    const valueOf = (item: Value): Value => this.#item(each, scopeWith(scope, SPLAT_ITEM, item));
    // The user can give one item of a list that only a deployment has.
    if (isDeployed(source)) return [known(valueOf(source.at(0)))];
    const items = isList(source) ? listOf(source) : known(source) === null ? [] : [source];
    return withKind(kindOf(source), items.map(valueOf));
  }

  /** Terraform converts the result to a type that the other result could have too, so `true ? 1 : "a"` is "1". */
  #conditional({ test, yes, no }: Extract<Expression, { kind: 'conditional' }>, scope: Scope): Value {
    const flag = this.#item(test, scope);
    if (flag instanceof NotKnown) this.#giveUp(flag, [yes, no], scope);
    const [chosen, other] = flagOf(flag) ? [yes, no] : [no, yes];
    const value = this.evaluate(chosen, scope);
    if (value === null || typeof value === 'string' || value instanceof Deferred) return value;
    const alternative = this.#unused(other, scope) ?? null;
    if (alternative instanceof NotKnown && this.#isEncoding && this.#at !== undefined)
      this.#note(
        `${placeOf(this.#at)}: Polymq cannot be sure of the type of a conditional in jsonencode, because its other result is unknown. If that is a string, Terraform writes a string too. ${PLAN_HINT}`,
      );
    return unified([value, alternative], this.budget)[0] ?? null;
  }

  #call({ name, items, expands }: Extract<Expression, { kind: 'call' }>, scope: Scope): Value {
    if (name === 'try' || name === 'can') return this.#try(name, items, scope);
    const wasEncoding = this.#isEncoding;
    this.#isEncoding ||= name === 'jsonencode';
    try {
      const values = items.map((item) => this.#item(item, scope));
      const result = orUnknown(() =>
        callFunction(name, expands ? [...values.slice(0, -1), ...listOf(values.at(-1))] : values, this),
      );
      // The deployed value that `lookup` returns asks for a part of its first argument, instead of the whole.
      if (!(result instanceof NotKnown) || name === 'lookup') return result;
      const unknown = alsoNeeding(result, values, this.budget);
      return name === 'jsonencode' && values[0] instanceof Map
        ? new UnknownJson(unknown, values[0])
        : unknown;
    } finally {
      this.#isEncoding = wasEncoding;
    }
  }

  #operation(operator: string, items: readonly Expression[], scope: Scope): Value {
    if (operator === 'logicalAnd' || operator === 'logicalOr') {
      // One operand can decide, even if the other is unknown.
      const deciding = operator === 'logicalOr';
      const unknown: NotKnown[] = [];
      for (const item of items) {
        const value = this.#item(item, scope);
        if (value instanceof NotKnown) unknown.push(value);
        else if (flagOf(value) === deciding) return deciding;
      }
      return unknown[0] === undefined ? !deciding : alsoNeeding(unknown[0], unknown, this.budget);
    }
    const [a = null, b = null] = this.#all(items, scope);
    if (operator === 'logicalNot') return !flagOf(a);
    if (operator === 'negate') return negated(numericOf(a));
    if (operator === 'equal' || operator === 'notEqual')
      return isEqual(a, b, this.budget) === (operator === 'equal');
    if (operator === 'divide' && numericOf(b) === 0) fail('division by zero');
    if (isArithmetic(operator)) return calculate(operator, numericOf(a), numericOf(b));
    return (
      COMPARISONS[operator]?.(compare(numericOf(a), numericOf(b))) ??
      notKnown(`the operator ${operator} is not supported`)
    );
  }

  #for(expression: ForExpression, outer: Scope): Value {
    const { keyName, valueName, key, value, condition } = expression;
    const scopeOf = (index: Value, item: Value): Scope =>
      scopeWith(scopeWith(outer, keyName, index), valueName, item);
    const collection = this.#item(expression.collection, outer);
    if (collection instanceof NotKnown) {
      const item = new NotKnown(collection.message);
      this.#giveUp(collection, [key, value, condition], scopeOf(item, item));
    }
    const list: Value[] = [];
    const groups = new Map<string, Value[]>();
    for (const [index, item] of entriesOf(collection)) {
      const scope = scopeOf(index, item);
      if (condition !== undefined && !flagOf(this.evaluate(condition, scope))) continue;
      const name = key && convertToString(this.evaluate(key, scope));
      if (name === undefined) list.push(this.#item(value, scope));
      else if (!groups.has(name)) groups.set(name, withKind('structural', [this.#item(value, scope)]));
      else if (expression.isGrouped) groups.get(name)?.push(this.#item(value, scope));
      else fail('a for expression gives the same key twice');
    }
    if (key === undefined) return withKind('structural', list);
    return withKind(
      'structural',
      expression.isGrouped ? groups : new Map([...groups].map(([name, [only = null]]) => [name, only])),
    );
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
  if (isDeployed(collection)) return collection.at(typeof key === 'number' ? key : convertToString(key));
  if (collection instanceof Deferred) return collection.get(convertToString(key));
  if (collection instanceof ValueSet) fail('a set has no indexes');
  const item = isList(collection)
    ? listOf(collection)[numberOf(key)]
    : mapOf(collection).get(convertToString(key));
  if (item !== undefined) return item;
  fail(
    isList(collection)
      ? 'an index is beyond the end of its list'
      : `a map has no key '${convertToString(key)}'`,
  );
}
