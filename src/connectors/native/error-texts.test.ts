import { expect, it } from 'vitest';
import { TEXTS } from './error-texts.ts';

/**
 * A second copy of the texts that clients and KubeMQ's SDK tests compare, so that nobody corrects
 * them by accident. The doubled and trailing spaces and the wrong words are KubeMQ's.
 */
const NUMBERED: Readonly<Record<number, string>> = {
  101: 'invalid clientID value, cannot be empty',
  102: 'invalid channel value, cannot be empty',
  107: 'invalid channel value, no wildcards are allowed',
  108: 'invalid channel value, no white spaces are allowed',
  109: 'invalid set timeout value, cannot be 0 or negative',
  110: 'invalid message, cannot be empty',
  111: 'invalid subscription type, cannot be undefined or 0',
  112: 'invalid subscription type start at sequence value, cannot by 0 or negative',
  113: 'invalid subscription type start at time value, cannot by 0 or negative',
  114: 'invalid subscription type start at time delta value, cannot by 0 or negative',
  115: 'invalid request, cannot be empty',
  116: 'invalid cache ttl value, cannot be 0 or negative',
  117: 'invalid request id, cannot be empty',
  118: 'event store parameters were set but subscribe type is not event store',
  119: 'invalid channel value, cannot end with `.`',
  120: 'invalid queue name value, cannot be empty, contains wildcards ,white spaces and end with dot',
  122: 'max messages should be between 1 and max message setting in kubemq config  ',
  123: 'cannot ack the current message',
  124: 'no active message to ack',
  125: 'ack sequence cannot be 0 or negative',
  126: 'no active message to send',
  127: 'invalid visibility time, cannot be negative or exceed setting in kubemq config',
  128: 'subscription to queue is already active',
  129: 'current visibility timer expired',
  130: 'error during send message to queue',
  131: 'invalid queue message',
  132: 'invalid stream queue messages request type',
  133: 'invalid expiration seconds, exceed max expiration seconds setting in kubemq config',
  134: 'invalid max received count, cannot be negative or exceed max receive count setting in kubemq config',
  135: 'invalid delay seconds, exceed max delay seconds setting in kubemq config',
  136: 'invalid wait timeout, value cannot be negative or exceed max wait timeout seconds setting in kubemq config',
  137: 'no active message to reject',
  138: 'no new message in queue, wait time expired',
  205: 'connection was closed by server',
  206: 'invalid request type',
  207: 'invalid subscribe type',
  301: 'timeout for request message',
  409: 'server is in shutdown mode',
  412: 'access denied to resource',
  421: 'authentication verification failed, ',
};

const OTHERS = [
  'empty messages batch',
  'no messages to send',
  'transaction is completed or transaction id not found',
  'request unknown',
  'cannot requeue messages with empty channel destination ',
];

it("the error texts match KubeMQ's exactly", () => {
  const numbered = Object.entries(NUMBERED).map(([number, text]) => `Error ${number}: ${text}`);
  expect(Object.values(TEXTS).sort()).toEqual([...numbered, ...OTHERS].sort());
});
