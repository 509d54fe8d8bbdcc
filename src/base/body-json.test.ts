import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { BODY_JSON_LIMITS, exceededLength, holdParsed, readBodyJson } from './body-json.ts';
import { pruneJson } from './json-scan.ts';
import { runAtOnce } from './slices.ts';

it('names the limit that a body exceeds, without parsing it', () => {
  const { valuesMax, charsMax } = BODY_JSON_LIMITS;
  expect(readBodyJson(`[${','.repeat(valuesMax)}`)).toMatchObject({
    reason: expect.stringContaining(`${valuesMax} values`),
  });
  expect(readBodyJson('['.repeat(257))).toMatchObject({ reason: 'is nested deeper than 256 levels' });
  expect(exceededLength(charsMax + 1)?.reason).toContain(`${charsMax} characters`);
});

it.each([
  ['dense JSON again', `[${'{},'.repeat(2000)}0]`, 1],
  ['ordinary JSON only once', JSON.stringify({ text: 'x'.repeat(6000) }), 0],
])('parses %s after an await', async (_, text, parses) => {
  const parse = vi.fn((json: string): unknown => JSON.parse(json));
  const value: unknown = JSON.parse(text);
  const held = holdParsed(value, text, parse);
  expect(held()).toBe(value);
  await Promise.resolve();
  expect([held(), held()]).toEqual([value, value]);
  expect(parse).toHaveBeenCalledTimes(parses);
});

it('prunes exactly the unwanted members of any JSON', async () => {
  const isWanted = (name: string): boolean => name.length % 2 === 0;
  await fc.assert(
    fc.property(fc.jsonValue(), fc.nat(1), (value, indent) => {
      const text = JSON.stringify({ a: value, bb: value, c: value }, null, indent);
      const expected: unknown = JSON.parse(text, function (this: unknown, name, one: unknown) {
        return Array.isArray(this) || isWanted(name) ? one : undefined;
      });
      expect(JSON.stringify(JSON.parse(String(runAtOnce(pruneJson(Buffer.from(text), isWanted)))))).toBe(
        JSON.stringify(expected),
      );
    }),
    { numRuns: 300 },
  );
});
