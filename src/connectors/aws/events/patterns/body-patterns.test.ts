import { deflateSync, gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { runAtOnce } from '../../../../base/slices.ts';
import { compileBodyPattern } from './body-patterns.ts';

const ORDER = '{"city":"Köln","total":500}';
const LARGE = `"items":[${'{"a":1},'.repeat(140_000)}0]`;
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

function verdictOn(
  body: string | Buffer,
  pattern: object = { total: [{ numeric: ['>', 100] }] },
  isEncoded = false,
) {
  const verdict = runAtOnce(compileBodyPattern(JSON.stringify(pattern))(Buffer.from(body), () => isEncoded));
  return verdict === undefined ? 'passes' : typeof verdict === 'string' ? 'filtered' : verdict.cannotTell;
}

it.each<[string, (json: string) => string | Buffer]>([
  ['a byte order mark', (json) => `\ufeff${json}`],
  ['Latin-1', (json) => Buffer.from(json, 'latin1')],
  ['much white space', (json) => ' '.repeat(5000) + json],
  ['a long number', (json) => json.replace('500', '12345678901234567890123')],
  ['large other members', (json) => `\ufeff{${LARGE},${json.slice(1).replace('total', '\\u0074otal')}`],
])('reads JSON with %s', (_, write) => {
  expect(verdictOn(write(ORDER))).toBe('passes');
  expect(verdictOn(write(ORDER.replace('500', '5')))).toBe('filtered');
});

it.each(['', 'text', '[INFO] started', `[${ORDER}]`, '500', '<total>500</total>'])('filters %j', (body) => {
  expect(verdictOn(body)).toBe('filtered');
});

it.each([
  ['gzip', gzipSync(ORDER), 'compressed'],
  ['zlib', deflateSync(ORDER), 'compressed'],
  ['gzip in Base64', gzipSync(ORDER).toString('base64'), 'Base64'],
  ["a schema's prefix", `\0\0\0\0\x01${ORDER}`, '`decode`'],
  ['truncated JSON', ORDER.slice(0, -1), 'truncated'],
  ['large truncated JSON', `{"total":1,${LARGE}`, 'truncated'],
  ["Python's NaN", '{"total":500,"rate":NaN}', 'invalid'],
  ['a long number at the bound', '{"total":100.00000000000000000001}', 'too many digits'],
  ['a Markdown fence', ['```json', ORDER, '```'].join('\n'), 'invalid'],
  ['deep JSON', `{"total":500,"a":${'['.repeat(300)}${']'.repeat(300)}}`, '256 levels'],
])('cannot tell for %s', (_, body, reason) => {
  expect(verdictOn(body)).toContain(reason);
});

it.each([ORDER, `\ufeff${ORDER}`, ` ${ORDER}`, '{"total":5}', `{"total":5,${LARGE}}`].map(utf16))(
  'cannot tell for JSON in UTF-16: %#',
  (body) => {
    for (const ordered of [body, Buffer.from(body).swap16()])
      expect(verdictOn(ordered)).toMatch(/binary|invalid/);
  },
);

it('cannot tell if a mismatch may be due to the encoding', () => {
  expect(verdictOn(Buffer.from(ORDER, 'latin1'), { city: ['Köln'] })).toContain('not UTF-8');
  expect(verdictOn('text', undefined, true)).toContain('content encoding');
});

it('finds nested and dotted names in a large body', () => {
  expect(verdictOn(`{"x":[{"no":0,"y.z":1}],${LARGE}}`, { x: { y: { z: [1] } } })).toBe('passes');
});
