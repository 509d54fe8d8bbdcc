import { assume, unordered } from '../copy.ts';
import type { Kind } from '../model.ts';
import { amqpRefuses } from './amqp.ts';
import { sqsRefuses } from './aws.ts';
import { nativeRefuses } from './native.ts';
import { ROUTE_KINDS } from './routes.ts';

const ALIAS = {
  role: 'alias',
  generate: (dice) => ({
    to: dice.some('sqs-queue', 'amqp-queue', 'native-queue', 'servicebus-queue', 'pubsub-subscription'),
  }),
  check(self, model) {
    const real = model.get(self.to);
    assume(model.kind(real.name).protocol !== model.kind(self.name).protocol, 'an alias joins two protocols');
    assume(
      !real.isGrouped && !real.idleMinutes && !real.maxLength && !real.delayMinutes && !real.to,
      'the real queue is plain',
    );
  },
  accept(self, copy, model) {
    assume(!copy.ttlMinutes && !copy.delayMinutes, 'a message through an alias has no timers');
    assume(model.all('amqp-policy').length === 0, 'no policy applies');
    const real = model.get(self.to);
    model.store(real, { ...(real.groups ? unordered(copy) : copy), isAliased: true });
  },
} satisfies Partial<Kind>;

export const CROSS_PROTOCOL_KINDS: Readonly<Record<string, Kind>> = {
  ...ROUTE_KINDS,

  'native-alias': {
    ...ALIAS,
    protocol: 'native',
    senders: ['native'],
    receivers: ['native'],
    channel: ({ name }) => name,
    refuses: nativeRefuses,
  },
  'sqs-alias': {
    ...ALIAS,
    protocol: 'aws',
    senders: ['sqs'],
    receivers: ['sqs'],
    channel: ({ name }) => `sqs.${name}`,
    define: ({ name }) => ({ name }),
    refuses: sqsRefuses,
  },
  'pubsub-alias': {
    ...ALIAS,
    protocol: 'pubsub',
    receivers: ['pubsub'],
    generate: (dice) => ({ ...ALIAS.generate(dice), from: dice.some('pubsub-topic') }),
    channel: ({ name }) => `gcp.sub.${name}`,
    define: ({ name, from }) => ({ name, topic: from, ackDeadlineSeconds: 300 }),
    offer: (self, copy, model) => ALIAS.accept(self, unordered(copy), model),
  },
  'amqp-alias': {
    ...ALIAS,
    protocol: 'amqp',
    senders: ['amqp'],
    receivers: ['amqp'],
    channel: ({ name }) => `amqp.default.${name}`,
    define: ({ name }) => ({ name }),
    refuses: amqpRefuses,
  },
};
