/** Comparison and arithmetic with the implicit conversions of C#. */
import { TIME_MAX, TIME_MIN } from '../ticks.ts';
import type { Integer, IntegerType, Present, Real, Temporal, Value } from './values.ts';
import {
  EvaluationError,
  fits,
  isInteger,
  isNumber,
  isReal,
  isTemporal,
  parseGuid,
  toText,
  typeName,
} from './values.ts';

export type Comparison = '==' | '!=' | '<' | '<=' | '>' | '>=';
export type Arithmetic = '+' | '-' | '*' | '/' | '%';

const SIGNED: ReadonlySet<string> = new Set(['sbyte', 'short', 'int', 'long']);

function mismatch(operator: string, left: Present, right: Present): EvaluationError {
  return new EvaluationError(
    `Operator '${operator}' cannot be applied to operands of type '${typeName(left)}' and '${typeName(right)}'`,
  );
}

const overflow = (): EvaluationError => new EvaluationError('Arithmetic operation resulted in an overflow.');
const divisionByZero = (): EvaluationError => new EvaluationError('Attempted to divide by zero.');

/** The type in which two numbers are combined, if C# has one. */
function promote(left: Integer | Real, right: Integer | Real): IntegerType | Real['type'] | undefined {
  const { type: one } = left;
  const { type: other } = right;
  const hasBinaryReal = one === 'double' || other === 'double' || one === 'float' || other === 'float';
  if (one === 'decimal' || other === 'decimal') return hasBinaryReal ? undefined : 'decimal';
  if (hasBinaryReal) return one === 'double' || other === 'double' ? 'double' : 'float';
  const isSigned = SIGNED.has(one) || SIGNED.has(other);
  if (one === 'ulong' || other === 'ulong') return isSigned ? undefined : 'ulong';
  if (one === 'long' || other === 'long') return 'long';
  if (one === 'uint' || other === 'uint') return isSigned ? 'long' : 'uint';
  return 'int';
}

function asReal(type: string, number: Integer | Real): number {
  return type === 'float' ? Math.fround(Number(number.value)) : Number(number.value);
}

function order<T extends number | bigint>(operator: Comparison, left: T, right: T): boolean {
  switch (operator) {
    case '==':
      return left === right;
    case '!=':
      return left !== right;
    case '<':
      return left < right;
    case '<=':
      return left <= right;
    case '>':
      return left > right;
    case '>=':
      return left >= right;
  }
}

/** Whether two values that have no order are equal, or `undefined` if their types cannot be compared. */
function areEqual(left: Present, right: Present): boolean | undefined {
  if (typeof left !== 'object') {
    if (typeof right === 'object') return areEqual(right, left);
    return typeof left === typeof right ? left === right : undefined;
  }
  if (typeof right === 'object') return left.type === right.type ? left.value === right.value : undefined;
  return left.type === 'Guid' && typeof right === 'string' ? areEqual(left, parseGuid(right)) : undefined;
}

export function compare(operator: Comparison, left: Value, right: Value): boolean {
  if (left === null || right === null)
    return operator === '==' ? left === right : operator === '!=' && left !== right;
  if (isNumber(left) && isNumber(right)) {
    const type = promote(left, right);
    if (type === undefined) throw mismatch(operator, left, right);
    if (isInteger(left) && isInteger(right)) return order(operator, left.value, right.value);
    return order(operator, asReal(type, left), asReal(type, right));
  }
  if (isTemporal(left) && isTemporal(right) && (left.type === 'TimeSpan') === (right.type === 'TimeSpan'))
    return order(operator, left.value, right.value);
  const isEqual = operator === '==' || operator === '!=' ? areEqual(left, right) : undefined;
  if (isEqual === undefined) throw mismatch(operator, left, right);
  return isEqual === (operator === '==');
}

/** Equality for correlation filters, where values of different kinds are simply not equal. */
export function isSame(left: Value, right: Value): boolean {
  if (left === null || right === null || typeof left !== 'object' || typeof right !== 'object')
    return left === right;
  // The JavaScript SDK picks a number's AMQP type by its size, and the filter's type by other rules.
  if (isNumber(left) && isNumber(right))
    return isInteger(left) && isInteger(right)
      ? left.value === right.value
      : Number(left.value) === Number(right.value);
  return left.value === right.value && (left.type === right.type || [left, right].every(isTime));
}

const isTime = (value: Present): boolean => isTemporal(value) && value.type !== 'TimeSpan';

function calculateIntegers(operator: Arithmetic, left: bigint, right: bigint): bigint {
  if (operator === '+') return left + right;
  if (operator === '-') return left - right;
  if (operator === '*') return left * right;
  if (right === 0n) throw divisionByZero();
  return operator === '/' ? left / right : left % right;
}

function calculateReals(operator: Arithmetic, left: number, right: number): number {
  if (operator === '+') return left + right;
  if (operator === '-') return left - right;
  if (operator === '*') return left * right;
  return operator === '/' ? left / right : left % right;
}

function calculateNumbers(operator: Arithmetic, left: Integer | Real, right: Integer | Real): Present {
  const type = promote(left, right);
  if (type === undefined) throw mismatch(operator, left, right);
  if (type === 'float' || type === 'double' || type === 'decimal') {
    const value = calculateReals(operator, asReal(type, left), asReal(type, right));
    if (type === 'decimal' && !Number.isFinite(value))
      throw Number(right.value) === 0 ? divisionByZero() : overflow();
    return { type, value: type === 'float' ? Math.fround(value) : value };
  }
  const value = calculateIntegers(operator, BigInt(left.value), BigInt(right.value));
  if (!fits(type, value)) throw overflow();
  return { type, value };
}

function calculateTimes(operator: Arithmetic, left: Temporal, right: Temporal): Present {
  const isSpanAdded = right.type === 'TimeSpan' && (operator === '+' || operator === '-');
  if (!isSpanAdded && !(operator === '-' && isTime(left))) throw mismatch(operator, left, right);
  const type = isSpanAdded ? left.type : 'TimeSpan';
  const value = calculateIntegers(operator, left.value, right.value);
  if (type === 'TimeSpan' ? !fits('long', value) : value < TIME_MIN || value > TIME_MAX) throw overflow();
  return { type, value };
}

export function calculate(operator: Arithmetic, left: Value, right: Value): Value {
  if (operator === '+' && (typeof left === 'string' || typeof right === 'string'))
    return toText(left ?? '') + toText(right ?? '');
  if (left === null || right === null) return null;
  if (isNumber(left) && isNumber(right)) return calculateNumbers(operator, left, right);
  if (isTemporal(left) && isTemporal(right)) return calculateTimes(operator, left, right);
  throw mismatch(operator, left, right);
}

export function applySign(operator: '+' | '-', operand: Value): Value {
  if (operand === null) return null;
  if (isReal(operand)) return operator === '+' ? operand : { type: operand.type, value: -operand.value };
  if (isInteger(operand) && (operator === '+' || operand.type !== 'ulong'))
    return operator === '+' ? operand : calculateNumbers('-', { type: 'int', value: 0n }, operand);
  if (isTemporal(operand) && operand.type === 'TimeSpan')
    return calculateTimes(operator, { type: 'TimeSpan', value: 0n }, operand);
  throw new EvaluationError(
    `Operator '${operator}' cannot be applied to operand of type '${typeName(operand)}'`,
  );
}
