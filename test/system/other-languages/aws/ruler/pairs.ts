import type { Random } from '../../../../support/harness/random.ts';

/* Patterns and events are built as text, so that they can have long numbers and repeated keys. */

const KEYS = ['a', 'b', 'c'];
const TEXTS = ['', 'a', 'ab', 'AB', 'abc', 'b', 'é', 'É', '5', 'true', 'a*', 'a b', 'a"b', 'a\\b'].map(
  (text) => JSON.stringify(text),
);
const ADDRESSES = ['"10.0.0.1"', '"10.0.1.1"', '"2001:db8::1"', '"2001:DB8:0:0:0:0:0:1"', '"2001:db9::1"'];
const NUMBERS = [
  '0',
  '-0.0',
  '5',
  '5.0',
  '5e0',
  '-5',
  '0.000248',
  '0.000249',
  '1e-9',
  '1e10',
  '9007199254740992',
];
const LONG_NUMBERS = [
  '9007199254740993',
  '1234567890123456788',
  '1234567890123456789',
  '0.10000000000000000001',
];
const NETWORKS = ['"10.0.0.0/24"', '"10.0.0.0/23"', '"10.0.0.1/32"', '"2001:db8::/32"', '"2001:db8::1/128"'];
const WILDCARDS = ['*', 'a*', '*b', 'a*c', '*b*', 'a\\*', 'a\\\\b', 'a**', 'ab'].map((text) =>
  JSON.stringify(text),
);
const SCALARS = [...TEXTS, ...ADDRESSES, ...NUMBERS, ...LONG_NUMBERS, 'true', 'false', 'null'];

/** Generates pairs of a pattern and an event. */
export class Pairs {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** One field, with every operator and every kind of value. */
  ofOperators(): readonly [string, string] {
    const value = (): string => this.#pick(SCALARS);
    const event = this.#random.chance(0.3) ? `[${this.#list(0, 3, value)}]` : value();
    return [`{"a":[${this.#list(1, 2, () => this.#rule())}]}`, `{"a":${event}}`];
  }

  /** Few values, in nested objects and arrays, with `$or` and repeated fields. */
  ofStructures(): readonly [string, string] {
    const element = (): string => this.#object(1);
    return [
      `{"r":${this.#pattern(2)}}`,
      `{"r":${this.#random.chance(0.7) ? `[${this.#list(1, 3, element)}]` : element()}}`,
    ];
  }

  #rule(): string {
    const text = (): string => this.#pick(TEXTS);
    const number = (): string => this.#pick(this.#random.chance(0.1) ? LONG_NUMBERS : NUMBERS);
    const oneOrList = (make: () => string): string =>
      this.#random.chance(0.5) ? make() : `[${this.#list(1, 2, make)}]`;
    return this.#pick([
      () => this.#pick(SCALARS),
      () => `{"${this.#pick(['prefix', 'suffix', 'exactly', 'equals-ignore-case'])}":${text()}}`,
      () => `{"${this.#pick(['prefix', 'suffix'])}":{"equals-ignore-case":${text()}}}`,
      () => `{"wildcard":${this.#pick(WILDCARDS)}}`,
      () => `{"cidr":${this.#pick(NETWORKS)}}`,
      () => `{"exists":${this.#pick(['true', 'false'])}}`,
      () => `{"numeric":["${this.#pick(['<', '<=', '=', '>', '>='])}",${number()}]}`,
      () => `{"numeric":["${this.#pick(['>', '>='])}",${number()},"${this.#pick(['<', '<='])}",${number()}]}`,
      () => `{"anything-but":${oneOrList(() => this.#pick([text, number])())}}`,
      () =>
        `{"anything-but":{"${this.#pick(['prefix', 'suffix', 'equals-ignore-case'])}":${oneOrList(text)}}}`,
      () => `{"anything-but":{"wildcard":${oneOrList(() => this.#pick(WILDCARDS))}}}`,
    ])();
  }

  #pattern(depth: number): string {
    const rule = (): string =>
      this.#pick(['1', '2', '{"exists":true}', '{"exists":false}', '{"exists":false}']);
    const member = (): string => {
      if (depth > 0 && this.#random.chance(0.2))
        return `"$or":[${this.#list(2, 3, () => this.#pattern(depth - 1))}]`;
      const isNested = depth > 0 && this.#random.chance(0.25);
      return `"${this.#pick([...KEYS, 'a.b'])}":${isNested ? this.#pattern(depth - 1) : `[${this.#list(1, 2, rule)}]`}`;
    };
    return `{${this.#list(1, 3, member)}}`;
  }

  #object(depth: number): string {
    const value = (): string => {
      if (depth === 0 || this.#random.chance(0.6)) return this.#pick(['1', '1', '2', 'null', '[1,2]', '[]']);
      return this.#random.chance(0.4)
        ? this.#object(depth - 1)
        : `[${this.#list(1, 3, () => this.#object(depth - 1))}]`;
    };
    const keys = KEYS.filter(() => this.#random.chance(0.6));
    return `{${keys.map((key) => `"${key}":${value()}`).join()}}`;
  }

  #list(least: number, most: number, make: () => string): string {
    return Array.from({ length: least + this.#random.below(most - least + 1) }, make).join();
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)] as T;
  }
}
