import { describe, expect, it } from 'vitest';
import { escapeLine, escapeLines } from './terminal-text.ts';

describe('text for a terminal', () => {
  it.each(['0000', '0007', '0008', '000d', '001b', '007f', '009b', '061c', '200f', '202e', '2028', '2066'])(
    'shows U+%s as an escape',
    (hex) => {
      const text = `a${String.fromCharCode(parseInt(hex, 16))}b`;
      expect([escapeLine(text), escapeLines(text)]).toEqual([`a\\u${hex}b`, `a\\u${hex}b`]);
    },
  );

  it('keeps ordinary text in any script', () => {
    const text = 'Grüße שלום 日本語 👩\u200d💻 \\n';
    expect(escapeLine(text)).toBe(text);
  });

  it('keeps tabs and line ends only where several lines are expected', () => {
    expect(escapeLines('a\tb\nc\r\n')).toBe('a\tb\nc\r\n');
    expect(escapeLine('a\tb\n')).toBe('a\\u0009b\\u000a');
  });

  it('does not change the value of JSON', () => {
    const value = { id: '\u001b\u009b\\\u202e' };
    expect(JSON.parse(escapeLines(JSON.stringify(value)))).toEqual(value);
  });
});
