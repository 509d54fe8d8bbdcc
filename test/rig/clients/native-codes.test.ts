import { expect, it } from 'vitest';
import { isRetryableInGrpc } from './grpc.js';
import { statusOfText } from './native-codes.js';

it.for([
  ['this node is no longer the leader', true],
  ['nack message with seq 7 failed, this node is no longer the leader', true],
  ['Error 409: server is in shutdown mode', true],
  ['Every checkpoint of the journal in NATS is damaged', false],
  ["Message 7 of the journal's stream is damaged", false],
  ['Internal error', false],
  ['A text that nothing declares', false],
  ['Error 108: invalid channel value, no white spaces are allowed', false],
] as const)('decides by its code whether the refusal "%s" is retried: %s', ([text, isRetryable]) => {
  expect(isRetryableInGrpc({ code: statusOfText(text) })).toBe(isRetryable);
});
