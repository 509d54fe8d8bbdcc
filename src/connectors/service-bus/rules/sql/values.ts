/** The values of the SQL language. Azure evaluates rules with C#'s operators, so these are .NET's types. */
import { formatTime, formatTimeSpan } from '../ticks.ts';

export const INTEGER_RANGES = {
  sbyte: [-128n, 127n],
  byte: [0n, 255n],
  short: [-32_768n, 32_767n],
  ushort: [0n, 65_535n],
  int: [-(2n ** 31n), 2n ** 31n - 1n],
  uint: [0n, 2n ** 32n - 1n],
  long: [-(2n ** 63n), 2n ** 63n - 1n],
  ulong: [0n, 2n ** 64n - 1n],
} as const;

export type IntegerType = keyof typeof INTEGER_RANGES;

export interface Integer {
  readonly type: IntegerType;
  readonly value: bigint;
}

export interface Real {
  readonly type: 'float' | 'double' | 'decimal';
  readonly value: number;
}

/** `value` counts ticks. */
export interface Temporal {
  readonly type: 'DateTime' | 'DateTimeOffset' | 'TimeSpan';
  readonly value: bigint;
}

/** A value that can only be tested for equality. `object` stands for binary data and collections. */
interface Opaque {
  readonly type: 'Guid' | 'Uri' | 'char' | 'MessageState' | 'object';
  readonly value: string;
}

export type Present = string | boolean | Integer | Real | Temporal | Opaque;

/** `null` is an ordinary value that equals itself. A missing user property is `undefined`, which means unknown. */
export type Value = Present | null;

/** A rule cannot be evaluated for one message. The texts are Azure's where they are known. */
export class EvaluationError extends Error {
  constructor(message: string) {
    // A filter can fail for every message and subscription, and nobody reads these stack traces.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.name = 'EvaluationError';
  }
}

export function isInteger(value: Present): value is Integer {
  return typeof value === 'object' && value.type in INTEGER_RANGES;
}

export function isReal(value: Present): value is Real {
  return typeof value === 'object' && typeof value.value === 'number';
}

export function isNumber(value: Present): value is Integer | Real {
  return isReal(value) || isInteger(value);
}

export function isTemporal(value: Present): value is Temporal {
  return typeof value === 'object' && typeof value.value === 'bigint' && !isInteger(value);
}

export function fits(type: IntegerType, value: bigint): boolean {
  const [least, most] = INTEGER_RANGES[type];
  return value >= least && value <= most;
}

/** The name of the value's type as C# writes it. */
export function typeName(value: Present): string {
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'bool';
  return /^[A-Z]/.test(value.type) ? `System.${value.type}` : value.type;
}

/** The text that `LIKE`, `+` and a conversion to a string see. */
export function toText(value: Present): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  if (isTemporal(value))
    return value.type === 'TimeSpan' ? formatTimeSpan(value.value) : formatTime(value.value);
  return String(value.type === 'float' ? Number(value.value.toPrecision(7)) : value.value);
}

const GUID = /^[{(]?([\da-f]{8})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{12})[)}]?$/i;

export function parseGuid(text: string): Present {
  const match = GUID.exec(text.trim());
  if (match === null)
    throw new EvaluationError(
      'Guid should contain 32 digits with 4 dashes (xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx).',
    );
  return { type: 'Guid', value: match.slice(1).join('-').toLowerCase() };
}
