import { expect, it } from 'vitest';
import { fromBase64, fromCanonicalBase64 } from './base64.ts';

/** Every text of up to five of these characters. */
const TEXTS = [1, 2, 3, 4, 5].reduce(
  (texts) => ['', ...texts.flatMap((text) => Array.from('AQb/=-_ \né', (char) => text + char))],
  [''],
);

it("takes exactly RFC 4648's standard alphabet, with whole padding or none", () => {
  const grammar = /^(?:[A-Za-z\d+/]{4})*(?:[A-Za-z\d+/]{2}(?:==)?|[A-Za-z\d+/]{3}=?)?$/;
  const expected = (text: string) => (grammar.test(text) ? Buffer.from(text, 'base64') : undefined);
  expect(TEXTS.filter((text) => fromBase64(text)?.toHex() !== expected(text)?.toHex())).toEqual([]);
});

it('takes as canonical exactly what an encoder writes', () => {
  const isCanonical = (text: string): boolean => Buffer.from(text, 'base64').toString('base64') === text;
  expect(
    TEXTS.filter((text) => (fromCanonicalBase64(text)?.toBase64() === text) !== isCanonical(text)),
  ).toEqual([]);
  expect(['YQ', 'YR==', 'YQ==\n'].map(fromCanonicalBase64)).toEqual([undefined, undefined, undefined]);
});
