import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { escapeJson, isPlainJson } from './json-text.ts';

function compare(text: string): void {
  const bytes = Buffer.from(text);
  const expected = JSON.stringify(text).slice(1, -1);
  expect(escapeJson(bytes).toString()).toBe(expected);
  expect(isPlainJson(bytes)).toBe(expected === text && bytes.length === text.length);
}

it('matches JSON.stringify for every character at every position in a 32-bit word', () => {
  for (let code = 0; code < 0x200; code++)
    for (let at = 0; at < 10; at++) compare('x'.repeat(at) + String.fromCharCode(code) + 'x'.repeat(9 - at));
});

it('matches JSON.stringify for any text, also across a chunk boundary', async () => {
  const text = fc.oneof(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary-ascii' }), fc.string());
  const lead = fc.oneof(fc.nat(8), fc.integer({ min: 16_370, max: 16_390 }));
  await fc.assert(
    fc.property(lead, text, (count, rest) => compare('x'.repeat(count) + rest)),
    { numRuns: 500 },
  );
  compare('\u0001'.repeat(40_000));
});
