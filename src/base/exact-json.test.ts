import { expect, it } from 'vitest';
import { keepingNumbers, parseExactJson, stringifyExactJson } from './exact-json.ts';

it('keeps large integers exact, and leaves strings and other numbers alone', () => {
  const text =
    '[9007199254740993,-9007199254740993,9007199254740991,0.1234567890123456,"\\"9007199254740993"]';
  const value = parseExactJson(text);
  expect(value).toEqual([
    9007199254740993n,
    -9007199254740993n,
    9007199254740991,
    0.1234567890123456,
    '"9007199254740993',
  ]);
  expect(stringifyExactJson(value)).toBe(text);
});

it('rejects a large integer where JSON allows no number', () => {
  expect(() => parseExactJson('{9007199254740993:1}')).toThrow(SyntaxError);
});

it('writes kept numbers as they were written, until they are changed', () => {
  const text = '{"a":1.10,"b":[{"__proto__":1E400},"1.10",9007199254740993,null]}';
  const value = keepingNumbers(JSON.parse(text) as { a: number }, text);
  expect(value).toEqual(JSON.parse(text));
  expect(stringifyExactJson(value)).toBe(text);
  value.a = 2;
  expect(stringifyExactJson(value)).toBe(text.replace('1.10', '2'));
});
