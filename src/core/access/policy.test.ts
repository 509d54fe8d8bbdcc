import { expect, it } from 'vitest';
import { AccessPolicy } from './policy.ts';

it.each([
  ['invoices|sqs\\.orders', false],
  ['^sqs\\.(a|b)$', false],
  ['sqs\\.[|(]x|sns\\.a\\|b', false],
  ['invoices|amqp\\.shop\\.a', true],
  ['sqs\\.[(]|amqp.*', true],
  ['(sqs|amqp)\\..*', true],
  ['s?amqp.*', true],
  ['sqs)|(shop', true],
])('tells whether the rule %s can reach a prefix: %s', (channel, reaches) => {
  const policy = new AccessPolicy([{ clientId: 'a', channel, kinds: ['queue'], accesses: ['read'] }]);
  expect(policy.grantsOf('a').reaches('amqp.shop.')).toBe(reaches);
});
