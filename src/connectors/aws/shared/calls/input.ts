import { COMMON_ERRORS, invalidParameterValue } from '../errors.ts';
import { AwsError } from '../../wire/error.ts';

/** A request's parameters, in the same structure for both protocols. Their types are not checked yet. */
export type Input = Readonly<Record<string, unknown>>;

function wrongType(name: string, expected: string): AwsError {
  return new AwsError(COMMON_ERRORS.serialization, `The value of ${name} must be ${expected}.`);
}

export function optionalText(input: Input, name: string): string | undefined {
  const value = input[name];
  if (value === undefined || value === null) return undefined;
  if (typeof value !== 'string') throw wrongType(name, 'a string');
  return value;
}

/** Reads an integer. The Query protocol and some clients send it as a string. */
export function optionalInteger(input: Input, name: string): number | undefined {
  const value = input[name];
  if (value === undefined || value === null || value === '') return undefined;
  if (typeof value === 'number' && Number.isInteger(value)) return value;
  if (typeof value === 'string') {
    if (/^-?\d{1,15}$/.test(value)) return Number(value);
    throw invalidParameterValue(
      `Value ${value} for parameter ${name} is invalid. Reason: Must be an integer.`,
    );
  }
  throw wrongType(name, 'an integer');
}

export function optionalStructure(input: Input, name: string): Input | undefined {
  const value = input[name];
  if (value === undefined || value === null) return undefined;
  return structureOf(value, name);
}

export function structureOf(value: unknown, name: string): Input {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw wrongType(name, 'a structure');
  return value as Input;
}

/** An absent list is an empty one. */
export function listOf(input: Input, name: string): readonly unknown[] {
  const value = input[name];
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw wrongType(name, 'a list');
  return value;
}

export function textsOf(input: Input, name: string): readonly string[] {
  const list = listOf(input, name);
  for (const item of list) if (typeof item !== 'string') throw wrongType(name, 'a list of strings');
  return list as readonly string[];
}

/** Reads a map of strings, in the order given. An absent map is an empty one. */
export function textMapOf(input: Input, name: string): ReadonlyMap<string, string> {
  const out = new Map<string, string>();
  for (const [key, value] of Object.entries(optionalStructure(input, name) ?? {})) {
    if (typeof value !== 'string') throw wrongType(name, 'a map of strings');
    out.set(key, value);
  }
  return out;
}
