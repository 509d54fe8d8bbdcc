/** Evaluates syntax trees from left to right, in three-valued logic: `undefined` is unknown. */
import type { IdSource } from '../../../../base/ids.ts';
import { isLike } from '../../../../base/like.ts';
import type { StepBudget } from '../../../../base/step-budget.ts';
import { SYSTEM_PROPERTIES, type SystemFields } from '../system-properties.ts';
import { compileLike } from './like.ts';
import { applySign, calculate, compare } from './operators.ts';
import type { Predicate, Scalar } from './syntax.ts';
import { EvaluationError, toText, typeName, type Value } from './values.ts';

/** A message property may have 32 KiB, so a longer string is of no use. */
export const STRING_CHARS_MAX = 32_768;

export interface Scope {
  readonly system: SystemFields;
  /** The user property with this name in lower case. */
  user(key: string): Value | undefined;
  readonly ids: IdSource;
  /** Pays for the work that grows with the message's values. The length of the expression bounds all other work. */
  readonly budget: StepBudget;
}

function combine(node: Extract<Scalar, { kind: 'arithmetic' }>, scope: Scope): Value | undefined {
  const left = valueOf(node.left, scope);
  const right = left === undefined ? undefined : valueOf(node.right, scope);
  if (left === undefined || right === undefined) return undefined;
  const result = calculate(node.operator, left, right);
  if (typeof result !== 'string') return result;
  if (result.length > STRING_CHARS_MAX)
    throw new EvaluationError(`A string cannot be longer than ${STRING_CHARS_MAX} characters.`);
  scope.budget.spend(result.length);
  return result;
}

export function valueOf(node: Scalar, scope: Scope): Value | undefined {
  switch (node.kind) {
    case 'constant':
      return node.value;
    case 'property':
      return node.isSystem ? SYSTEM_PROPERTIES.get(node.key)?.read(scope.system) : scope.user(node.key);
    case 'newid':
      return { type: 'Guid', value: scope.ids.uuid() };
    case 'lookup': {
      const name = valueOf(node.name, scope);
      if (name === undefined || name === null) return undefined;
      if (typeof name !== 'string')
        throw new EvaluationError(
          `The 'property' function expects a string, but was given a '${typeName(name)}'.`,
        );
      scope.budget.spend(name.length);
      return scope.user(name.toLowerCase());
    }
    case 'sign': {
      const operand = valueOf(node.operand, scope);
      return operand === undefined ? undefined : applySign(node.operator, operand);
    }
    case 'arithmetic':
      return combine(node, scope);
  }
}

function testLike(node: Extract<Predicate, { kind: 'like' }>, scope: Scope): boolean | undefined {
  const left = valueOf(node.left, scope);
  if (left === undefined) return undefined;
  let { compiled } = node;
  if (compiled === undefined) {
    const pattern = valueOf(node.pattern, scope);
    const escape = valueOf(node.escape, scope);
    if (pattern === undefined || escape === undefined) return undefined;
    if (pattern === null) return false;
    scope.budget.spend(toText(pattern).length);
    compiled = compileLike(toText(pattern), toText(escape ?? ''));
  }
  return left !== null && isLike(toText(left), compiled, scope.budget);
}

function testIn(node: Extract<Predicate, { kind: 'in' }>, scope: Scope): boolean | undefined {
  const left = valueOf(node.left, scope);
  if (left === undefined) return undefined;
  let result: false | undefined = false;
  for (const item of node.items) {
    const right = valueOf(item, scope);
    if (right === undefined) result = undefined;
    else if (compare('==', left, right)) return true;
  }
  return result;
}

export function truthOf(node: Predicate, scope: Scope): boolean | undefined {
  switch (node.kind) {
    case 'compare': {
      const left = valueOf(node.left, scope);
      const right = left === undefined ? undefined : valueOf(node.right, scope);
      return left === undefined || right === undefined ? undefined : compare(node.operator, left, right);
    }
    case 'in':
      return testIn(node, scope);
    case 'like':
      return testLike(node, scope);
    case 'null':
      return (valueOf(node.left, scope) ?? null) === null;
    case 'exists':
      return valueOf(node.left, scope) !== undefined;
    case 'not': {
      const truth = truthOf(node.operand, scope);
      return truth === undefined ? undefined : !truth;
    }
    case 'and':
    case 'or': {
      const decisive = node.kind === 'or';
      let result: boolean | undefined = !decisive;
      for (const operand of node.operands) {
        const truth = truthOf(operand, scope);
        if (truth === decisive) return decisive;
        if (truth === undefined) result = undefined;
      }
      return result;
    }
  }
}
