import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { quoteForBash, splitLine } from './shell-words.ts';

describe('splitLine', () => {
  it.each([
    ['polymq ', ['polymq'], '', ''],
    ['polymq  a\\ b "c d"e', ['polymq', 'a b'], 'c de', ''],
    ["polymq '' 'it", ['polymq', ''], 'it', "'"],
    ['polymq "a\\"\\b', ['polymq'], 'a"\\b', '"'],
    ['polymq a\\', ['polymq'], 'a', ''],
    ['polymq \\\n a', ['polymq'], 'a', ''],
    ['polymq $A "${A}x" \'$A\' \\$A ~/f a~/', ['polymq', '1 2', '1 2x', '$A', '$A', '/h/f'], 'a~/', ''],
    ['polymq "$(date)"', ['polymq'], '$(date)', ''],
  ])('splits %j', (line, words, current, quote) => {
    expect(splitLine(line, { A: '1 2', HOME: '/h' })).toEqual({ words, current, quote });
  });

  it('reads escapes inside single quotes only for fish', () => {
    expect(splitLine("'a\\'b", {}, true)).toMatchObject({ current: "a'b", quote: "'" });
    expect(splitLine("'a\\'b", {})).toMatchObject({ current: 'a\\b', quote: '' });
  });
});

describe('quoteForBash', () => {
  it('leaves ordinary names as they are', () => {
    expect(quoteForBash('a.b-c_d/é:1,2', '')).toBe('a.b-c_d/é:1,2');
  });

  it('writes any name as one word that reads back the same', async () => {
    const names = fc.string({ unit: fc.constantFrom(...'aA $`"\'\\!~/(){};#*'.split('')), minLength: 1 });
    const check = fc.property(names, fc.constantFrom('', "'", '"' as const), (name, quote) => {
      const text = quoteForBash(name, quote);
      const inserted = `${text.startsWith(quote) ? '' : quote}${text}${text.endsWith(quote) ? '' : quote}`;
      expect(splitLine(inserted, {})).toEqual({ words: [], current: name, quote: '' });
    });
    await fc.assert(check, { seed: 1, numRuns: 500 });
  });
});
