import { describe, expect, it } from 'vitest';
import { compileSelector, SELECTOR_LIMITS } from './selector.ts';
import { of, type Value } from './types/value.ts';

const FIELDS = new Map<string, Value>([
  ['colour', of.string("red's 100%")],
  ['long', of.string('a'.repeat(65_536))],
  ['lines', of.string('😀\n!')],
  ['size', of.int(7)],
  ['big', of.ulong(2n ** 63n)],
  ['weight', of.double(2.5)],
  ['urgent', of.boolean(true)],
  ['bytes', of.binary(Buffer.from([1, 255]))],
  ['odd name]', of.int(1)],
]);

/** Three-valued: a selector is unknown if neither it nor its negation matches. */
function truthOf(text: string): boolean | undefined {
  const matches = (selector: string): boolean =>
    compileSelector(selector)({ field: (name) => FIELDS.get(name), now: 1_000 });
  return matches(text) ? true : matches(`NOT (${text})`) ? false : undefined;
}

describe('a selector', () => {
  it('has one budget for its LIKE tests, beyond which they are unknown', () => {
    const costly = `long LIKE '%${'a'.repeat(4000)}b'`;
    expect(truthOf(costly)).toBeUndefined();
    expect(truthOf(`${costly} OR urgent`)).toBe(true);
    expect(truthOf("long LIKE '%b%'")).toBe(false);
    expect(truthOf(Array(20).fill("long LIKE '%b%'").join(' OR '))).toBeUndefined();
  });

  it('matches any code point with a wildcard', () => {
    const patterns = ['___', '%!', '😀%', '____', '%____'];
    expect(patterns.map((one) => truthOf(`lines LIKE '${one}' ESCAPE '!'`))).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
  });

  it.each<[string, boolean | undefined]>([
    ["colour = 'red''s 100%' and urgent", true],
    ['size / 2 = 3 AND size / 2.0 = 3.5 AND size % 4 = 3', true],
    ['1 + 2 * -size = -13', true],
    ['size >= 7 AND size <= 7 AND size <> 8 AND weight < size', true],
    ['size > 7 OR size != 7', false],
    ['big > 9223372036854775807', true],
    ['size BETWEEN 1 AND 7 AND weight NOT BETWEEN 3 AND 4', true],
    ['size IN (1, 7) AND size NOT IN (2)', true],
    ["colour LIKE 'r_d%!%' ESCAPE '!'", true],
    ["colour LIKE '%d'", false],
    ['missing IS NULL AND size IS NOT NULL', true],
    ['bytes = 0x01ff AND [odd name]]] = 1 AND UTC() = 1e3', true],
    ['urgent OR missing = 1', true],
    ['NOT urgent AND missing = 1', false],
    ['missing = 1', undefined],
    ['missing IN (1)', undefined],
    ["size = '7'", undefined],
    ["size LIKE '7'", undefined],
    ['size / 0 = 1', undefined],
    ['urgent > FALSE', undefined],
  ])('%s is %s', (text, truth) => {
    expect(truthOf(text)).toBe(truth);
  });

  it.each([
    ['', 'ends too early'],
    ['size >', 'ends too early'],
    ['size 7', "'7' is unexpected"],
    ['size # 7', "'# 7' is unexpected"],
    ['size NOT 7', "'7' is unexpected"],
    ["a LIKE 'a' ESCAPE ''", 'one character'],
    ['('.repeat(SELECTOR_LIMITS.tokens + 1), `${SELECTOR_LIMITS.tokens} tokens`],
    ['a'.repeat(SELECTOR_LIMITS.characters + 1), `${SELECTOR_LIMITS.characters} characters`],
  ])('is refused if it is malformed or too long (%#)', (text, problem) => {
    expect(() => compileSelector(text)).toThrow(problem);
  });
});
