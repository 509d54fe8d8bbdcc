import { expect, it } from 'vitest';
import { isRetryableInGrpc } from './grpc.ts';
import { statusOfText } from './native-codes.ts';

it.for([
  ['this node is no longer the leader', true],
  ['nack message with seq 7 failed, this node is no longer the leader', true],
  ['Error 409: server is in shutdown mode', true],
  ['This node is not the leader of the partition', true],
  ['This node cannot reach the leader of the controller partition. Try again', true],
  ['the disk is nearly full (see STORE_MIN_FREE_BYTES)', true],
  ['memory is nearly full (see STORE_MEMORY_MAX_BYTES)', true],
  ['NATS cannot keep up with writes', true],
  ["the journal's NATS stream is nearly full (see NATS_MAX_BYTES and the NATS account's max_file)", true],
  ['NATS is not responding', true],
  ['Leadership is moving to another node. Try again', true],
  ["Queue 'jobs' is full", false],
  ['Every checkpoint of the journal in NATS is damaged', false],
  ["Message 7 of the journal's stream is damaged", false],
  ['Internal error', false],
  ['A text that nothing declares, such as try again', false],
  ['Error 108: invalid channel value, no white spaces are allowed', false],
] as const)('decides by its code whether the refusal "%s" is retried: %s', ([text, isRetryable]) => {
  expect(isRetryableInGrpc({ code: statusOfText(text) })).toBe(isRetryable);
});
