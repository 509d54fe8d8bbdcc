import { expect, it } from 'vitest';
import { isNetworkProblem } from './connect-errors.ts';

it.each([
  ['ENOTFOUND', true],
  ['EAI_AGAIN', true],
  ['EHOSTUNREACH', true],
  ['CERT_HAS_EXPIRED', false],
  ['ERR_TLS_CERT_ALTNAME_INVALID', false],
])('an error caused by %s is a network problem: %s', (code, expected) => {
  const cause = Object.assign(new Error(code), { code });
  expect(isNetworkProblem(new Error('cannot connect', { cause }))).toBe(expected);
});
