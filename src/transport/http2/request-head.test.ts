import { describe, expect, it } from 'vitest';
import { requestHead, type RequestHead } from './request-head.ts';

const VALID = { ':method': 'POST', ':scheme': 'http', ':path': '/', ':authority': 'localhost' };

const headOf = (pseudo: Record<string, string>, ...rest: string[]): RequestHead | undefined =>
  requestHead({ fields: [...Object.entries(pseudo).flat(), ...rest], isTooLarge: false });

describe('the head of an HTTP/2 request', () => {
  it.each(Object.keys(VALID))('is malformed with NUL, CR or LF in %s', (name) => {
    expect(headOf({ ...VALID, [name]: '/ab' })).toBeDefined();
    for (const character of '\0\r\n') expect(headOf({ ...VALID, [name]: `/a${character}b` })).toBeUndefined();
  });
});
