/** `SET` keeps the type of a property that exists, and converts the new value as .NET's `Convert.ChangeType` does. */
import { parseTime, parseTimeSpan } from '../ticks.ts';
import type { IntegerType, Present } from './values.ts';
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

const RUNTIME_NAMES: Readonly<Record<string, string>> = {
  sbyte: 'SByte',
  byte: 'Byte',
  short: 'Int16',
  ushort: 'UInt16',
  int: 'Int32',
  uint: 'UInt32',
  long: 'Int64',
  ulong: 'UInt64',
  float: 'Single',
  double: 'Double',
  decimal: 'Decimal',
  bool: 'Boolean',
  string: 'String',
  char: 'Char',
};

const REAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;

function invalidCast(value: Present, like: Present): EvaluationError {
  const [from, to] = [value, like].map(typeName).map((name) => {
    const runtimeName = RUNTIME_NAMES[name];
    return runtimeName === undefined ? name : `System.${runtimeName}`;
  });
  return new EvaluationError(`Invalid cast from '${String(from)}' to '${String(to)}'.`);
}

const badFormat = (): EvaluationError => new EvaluationError('Input string was not in a correct format.');
const unrecognized = (type: string): EvaluationError =>
  new EvaluationError(`String was not recognized as a valid ${type}.`);

function roundHalfToEven(value: number): number {
  const rounded = Math.round(value);
  return rounded - value === 0.5 && rounded % 2 !== 0 ? rounded - 1 : rounded;
}

function toInteger(value: Present, type: IntegerType): Present | undefined {
  let whole: bigint | undefined;
  if (typeof value === 'string') {
    if (!/^[+-]?\d{1,40}$/.test(value.trim())) throw badFormat();
    whole = BigInt(value.trim());
  } else if (typeof value === 'boolean') whole = BigInt(value);
  else if (isInteger(value)) whole = value.value;
  else if (!isReal(value)) return undefined;
  else if (Number.isFinite(value.value)) whole = BigInt(roundHalfToEven(value.value));
  if (whole === undefined || !fits(type, whole))
    throw new EvaluationError(
      `Value was either too large or too small for an ${String(RUNTIME_NAMES[type])}.`,
    );
  return { type, value: whole };
}

function toReal(value: Present): number | undefined {
  if (typeof value === 'string' && !REAL.test(value.trim())) throw badFormat();
  if (typeof value !== 'object') return Number(value);
  return isNumber(value) ? Number(value.value) : undefined;
}

function toBoolean(value: Present): boolean | undefined {
  if (typeof value === 'boolean') return value;
  if (typeof value !== 'string') return isNumber(value) ? Number(value.value) !== 0 : undefined;
  const text = value.trim().toLowerCase();
  if (text !== 'true' && text !== 'false') throw unrecognized('Boolean');
  return text === 'true';
}

function convert(value: Present, like: Present): Present | undefined {
  if (typeof like === 'string') return toText(value);
  if (typeof like === 'boolean') return toBoolean(value);
  if (typeof value === 'object' && value.type === like.type) return value;
  if (isInteger(like)) return toInteger(value, like.type);
  if (isReal(like)) {
    const real = toReal(value);
    return real === undefined
      ? undefined
      : { type: like.type, value: like.type === 'float' ? Math.fround(real) : real };
  }
  if (isTemporal(like)) {
    const isSpan = like.type === 'TimeSpan';
    if (typeof value !== 'string')
      return isTemporal(value) && !isSpan && value.type !== 'TimeSpan'
        ? { type: like.type, value: value.value }
        : undefined;
    const ticks = (isSpan ? parseTimeSpan : parseTime)(value.trim());
    if (ticks === undefined) throw unrecognized(like.type);
    return { type: like.type, value: ticks };
  }
  if (typeof value !== 'string') return undefined;
  if (like.type === 'Guid') return parseGuid(value);
  return like.type === 'Uri' || (like.type === 'char' && value.length === 1)
    ? { type: like.type, value }
    : undefined;
}

/** `value` in the type that `like` has. */
export function convertLike(value: Present, like: Present): Present {
  const converted = convert(value, like);
  if (converted === undefined) throw invalidCast(value, like);
  return converted;
}
