import { describe, expect, it } from 'vitest';
import { editableLines } from './editable-text.ts';
import { bytes, count, duration, rate, shellWord } from './format.ts';
import { jsonTokens } from './json.ts';
import { linkTo, routeOf } from './route.ts';

const pretty = (text: string): string =>
  jsonTokens(text)
    .map((token) => token.text)
    .join('');

describe('formatting', () => {
  it('shortens counts, sizes, durations and rates', () => {
    expect([count(1234567), bytes(0), bytes(1536), bytes(3 * 1024 ** 3)]).toEqual([
      '1,234,567',
      '0 B',
      '1.5 KiB',
      '3 GiB',
    ]);
    expect([12, 59_000, 120_000, 3_600_000, 90_000_000].map(duration)).toEqual([
      '12 ms',
      '59 s',
      '2 min',
      '1 h',
      '1 d 1 h',
    ]);
    expect([rate(undefined), rate(0.5), rate(12345.6)]).toEqual(['–', '0.5/s', '12,346/s']);
  });

  it('quotes a name that a shell would interpret', () => {
    expect(['sqs.orders', "a b'$(c)"].map(shellWord)).toEqual(['sqs.orders', `'a b'\\''$(c)'`]);
  });
});

describe('JSON bodies', () => {
  it('are indented as JSON.stringify indents them', () => {
    const value = { a: [1, { b: 'x"{,:}\\' }, [], {}], c: null, 'd e': true };
    expect(pretty(JSON.stringify(value))).toBe(JSON.stringify(value, undefined, 2));
  });

  it('keep numbers, escapes, key order and repeated keys as they were sent', () => {
    expect(pretty('{"2":1234567890123456789,"1":1.10,"1":1e400,"e":"\\u00e9"}')).toBe(
      '{\n  "2": 1234567890123456789,\n  "1": 1.10,\n  "1": 1e400,\n  "e": "\\u00e9"\n}',
    );
  });

  it.each(['{no', '12', '', '{"a":1} b'])('leave the text %j unchanged', (text) => {
    expect(pretty(text)).toBe(text);
  });
});

describe('links', () => {
  it.each(['a.b', 'with space/and # and % and ?'])('lead back to the name %s and its parameters', (name) => {
    expect(routeOf(linkTo('queues', name, { search: name, page: '' }))).toEqual({
      page: 'queues',
      name,
      params: { search: name },
    });
  });

  it('tolerate a broken escape', () => {
    expect(routeOf('#/logs/%E0%A4%A')).toEqual({ page: 'logs', name: '%E0%A4%A', params: {} });
  });
});

describe('editing a text', () => {
  it.each(['a\nb\\n', 'a\r\nb\r\n', 'a\rb', 'a\r\nb\nc\r', '\ufeffa', '\n\r\u0000a\\r\u0085\\u0041'])(
    'changes only what was edited in %j',
    (text) => {
      const { shown, read } = editableLines(text);
      expect(shown).not.toMatch(/(?!\n)[\p{Cc}\ufeff]/u);
      expect(read(shown.replace('a', 'z'))).toBe(text.replace('a', 'z'));
    },
  );

  it('refuses an unknown escape', () => {
    expect(() => editableLines('\r').read('C:\\data')).toThrow('\\d is not an escape');
  });
});
