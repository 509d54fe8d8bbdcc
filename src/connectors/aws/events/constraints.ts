import { ArnShape, RuleDescriptionShape, RuleNameShape } from '../models/gen/events.ts';
import type { ModelShape } from '../models/shape.ts';
import {
  checkBounds,
  checkText,
  describeSize,
  describeViolation,
  MISSING,
  placeOf,
  summarizeViolations,
  type BrokenRule,
} from '../models/violations.ts';
import { optionalInteger, optionalText, type Input } from '../shared/calls/input.ts';
import { invalid } from '../shared/events-errors.ts';

type Rules = Omit<ModelShape, 'type'>;

/** All names, ARNs and descriptions are read by these shapes. What their own shapes add is left to the point `aws-request-model`. */
export const NAME = RuleNameShape;
export const ARN = ArnShape;
export const DESCRIPTION = RuleDescriptionShape;

/** Reads parameters by the constraints of AWS's service model, and collects the violations. */
export class Constraints {
  readonly #input: Input;
  readonly #prefix: string;
  readonly #violations: string[];

  constructor(input: Input, prefix = '', violations: string[] = []) {
    this.#input = input;
    this.#prefix = prefix;
    this.#violations = violations;
  }

  /** For a structure inside the input. `place` is its path as errors give it, such as `targets.1.member`. */
  within(input: Input, place: string): Constraints {
    return new Constraints(input, `${this.#prefix}${place}.`, this.#violations);
  }

  optional(name: string, rules: Rules): string | undefined {
    const value = optionalText(this.#input, name);
    if (value !== undefined)
      this.#report(name, rules.isSecret === true ? '****' : value, checkText(value, rules));
    return value;
  }

  text(name: string, rules: Rules): string {
    const value = this.optional(name, rules);
    if (value === undefined) this.#report(name, undefined, [MISSING]);
    return value ?? '';
  }

  integer(name: string, rules: Rules): number | undefined {
    const value = optionalInteger(this.#input, name);
    if (value !== undefined) this.#report(name, String(value), checkBounds(value, 'value', rules));
    return value;
  }

  /** Checks the length of a list. */
  size(name: string, { length }: readonly unknown[], rules: Rules): void {
    this.#report(name, describeSize(length), checkBounds(length, 'length', rules));
  }

  #report(name: string, value: string | undefined, rules: readonly BrokenRule[]): void {
    for (const broken of rules)
      this.#violations.push(describeViolation(this.#prefix + placeOf(name), value, broken));
  }

  /** Throws ValidationException if there were violations. */
  end(): void {
    if (this.#violations.length > 0) throw invalid(summarizeViolations(this.#violations));
  }
}

/** Reads parameters, and throws ValidationException with all their violations. */
export function checked<T>(input: Input, read: (constraints: Constraints) => T): T {
  const constraints = new Constraints(input);
  const result = read(constraints);
  constraints.end();
  return result;
}

/** The last second of the year 9999. */
const SECONDS_MAX = 253_402_300_799;

/** Reads a timestamp, which JSON gives in seconds or as ISO 8601 text. Returns Unix ms. */
export function optionalTime(input: Input, name: string): number | undefined {
  const value = input[name];
  if (value === undefined || value === null) return undefined;
  const seconds = typeof value === 'string' ? Date.parse(value) / 1000 : value;
  if (typeof seconds !== 'number' || !(seconds >= 0 && seconds <= SECONDS_MAX))
    throw invalid(
      `Parameter ${name} is not valid. Reason: It must be a time between the years 1970 and 9999.`,
    );
  return Math.round(seconds * 1000);
}

/** A timestamp of a response. */
export function secondsOf(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000;
}
