import { optionalInteger, optionalText, type Input } from '../shared/calls/input.js';
import { invalid } from '../shared/events-errors.js';

/** Characters of a value that an error repeats. */
const SHOWN_CHARS_MAX = 300;

interface TextRules {
  readonly min?: number;
  readonly max: number;
  /** A regular expression for the whole text, as AWS's errors quote it. */
  readonly pattern?: string;
  readonly oneOf?: readonly string[];
  /** Errors do not repeat the value. */
  readonly isSecret?: boolean;
}

export const NAME: TextRules = { min: 1, max: 64, pattern: '[\\.\\-_A-Za-z0-9]+' };
export const ARN: TextRules = { min: 1, max: 1600 };
export const DESCRIPTION: TextRules = { max: 512 };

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

  optional(name: string, { min = 0, max, pattern, oneOf, isSecret }: TextRules): string | undefined {
    const value = optionalText(this.#input, name);
    if (value === undefined) return undefined;
    const violate = (rule: string): void => this.violate(name, isSecret === true ? '****' : value, rule);
    if (pattern !== undefined && !new RegExp(`^(?:${pattern})$`).test(value.slice(0, max + 1)))
      violate(`satisfy regular expression pattern: ${pattern}`);
    if (oneOf !== undefined && !oneOf.includes(value))
      violate(`satisfy enum value set: [${oneOf.join(', ')}]`);
    else if (value.length < min) violate(`have length greater than or equal to ${min}`);
    else if (value.length > max) violate(`have length less than or equal to ${max}`);
    return value;
  }

  text(name: string, rules: TextRules): string {
    const value = this.optional(name, rules);
    if (value === undefined) this.violate(name, undefined, 'not be null');
    return value ?? '';
  }

  integer(name: string, min: number, max: number): number | undefined {
    const value = optionalInteger(this.#input, name);
    if (value === undefined) return undefined;
    if (value < min) this.violate(name, String(value), `have value greater than or equal to ${min}`);
    if (value > max) this.violate(name, String(value), `have value less than or equal to ${max}`);
    return value;
  }

  /** Checks the length of a required list. */
  size(name: string, list: readonly unknown[], max: number): void {
    if (list.length === 0) this.violate(name, '[]', 'have length greater than or equal to 1');
    if (list.length > max)
      this.violate(name, `[${list.length} items]`, `have length less than or equal to ${max}`);
  }

  violate(name: string, value: string | undefined, rule: string): void {
    const shown = value === undefined ? 'null' : `'${value.slice(0, SHOWN_CHARS_MAX)}'`;
    const place = this.#prefix + name.charAt(0).toLowerCase() + name.slice(1);
    this.#violations.push(`Value ${shown} at '${place}' failed to satisfy constraint: Member must ${rule}`);
  }

  /** Throws ValidationException if there were violations. */
  end(): void {
    const count = this.#violations.length;
    if (count > 0)
      throw invalid(
        `${count} validation error${count === 1 ? '' : 's'} detected: ${this.#violations.join('; ')}`,
      );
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
