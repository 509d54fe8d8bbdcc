import { expect, it } from 'vitest';
import { AccessPolicy } from '../../../core/access/policy.ts';
import { policyWithUsers } from './rights.ts';

const policy = policyWithUsers(
  (name) => (name === 'group:shop' ? { read: ['orders'] } : undefined),
  {
    ownChannels: (user) => [`own.${user}`],
    expressionOf: () => undefined,
  },
  new AccessPolicy([{ clientId: 'ann', channel: 'filed', kinds: ['queue'], accesses: ['read'] }]),
);

it.each([
  ['ann\0group:shop', 'orders', true],
  ['ann\0group:shop', 'filed', true],
  ['ann\0group:shop', 'own.ann', true],
  ['*\0group:shop', 'own.ann', false],
  ['ann\0group:other', 'orders', false],
  // The principals of users that were imported from RabbitMQ end with two separators.
  ['ann\0group:shop\0\0', 'orders', false],
  ['ann\0\0', 'filed', false],
])('the principal %j has a right to %s: %s', (principal, channel, expected) => {
  expect(policy.grantsOf(principal).of(channel) !== 0).toBe(expected);
});
