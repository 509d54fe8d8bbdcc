import { describe, expect, it } from 'vitest';
import { OWN_TEXTS } from '../error-texts.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { searched } from './channel-search.ts';

const names = ['a.1', 'a.2', 'b(1'];

describe('a search for channels', () => {
  it('is a regular expression, or a substring if it is not a valid one', () => {
    expect(searched(names, '^a')).toEqual(['a.1', 'a.2']);
    expect(searched(names, '2$')).toEqual(['a.2']);
    expect(searched(names, 'b(')).toEqual(['b(1']);
  });

  it('answers a pattern that makes other engines backtrack, and refuses one that exceeds the step limit', () => {
    const long = [`${'a'.repeat(60)}!`];
    expect(searched(long, '^(a+)+$')).toEqual([]);
    expect(searched(long, String.raw`^(a+)+\1$`)).toBe(OWN_TEXTS.searchTooSlow);
  });

  it('limits the length of the pattern', () => {
    expect(searched(names, 'a'.repeat(NATIVE_LIMITS.searchLengthMax + 1))).toBe(OWN_TEXTS.searchTooLong);
  });
});
