import { ADVANCED, field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.ts';
import { exchangeTypesOf } from '../model/types.ts';

const protocolName = 'AMQP 0-9-1';

const NAME = field('name', 'text', 'Up to 255 bytes. Names that start with amq. are reserved.', KEY_FIELD);
const VHOST = field('vhost', 'text', 'The virtual host.', { default: '/', fixed: true });
const DURABLE = field('durable', 'boolean', 'Survives a restart of the broker.', { default: true });
const milliseconds = { min: 0, unit: 'milliseconds' } as const;

export const AMQP_EXCHANGE: KindDescription = {
  protocolName,
  type: 'AMQP exchange',
  role: 'route',
  linksTo: ['amqp-exchange'],
  fields: [
    NAME,
    field('type', 'choice', 'How it routes messages.', {
      choices: exchangeTypesOf({ hasModulusHash: true }),
      default: 'direct',
    }),
    VHOST,
    DURABLE,
    field('arguments.alternate-exchange', 'text', 'Gets the messages that match no binding.', {
      references: 'amqp-exchange',
    }),
    field('arguments.x-delayed-type', 'choice', 'How an x-delayed-message exchange routes.', {
      ...ADVANCED,
      choices: ['direct', 'fanout', 'topic', 'headers'],
    }),
    field('autoDelete', 'boolean', 'Is deleted with its last binding.', { ...ADVANCED, default: false }),
    field('internal', 'boolean', 'Takes messages only from other exchanges.', {
      ...ADVANCED,
      default: false,
    }),
  ],
};

export const AMQP_QUEUE: KindDescription = {
  protocolName,
  type: 'AMQP queue',
  role: 'queue',
  linksTo: ['amqp-exchange', 'amqp-queue'],
  fields: [
    NAME,
    VHOST,
    DURABLE,
    field('arguments.x-queue-type', 'choice', 'A stream keeps its messages after they are read.', {
      choices: ['classic', 'quorum', 'stream'],
      default: 'classic',
    }),
    field(
      'arguments.x-dead-letter-exchange',
      'text',
      'Gets rejected and expired messages. amq.default is the default exchange.',
      {
        references: 'amqp-exchange',
      },
    ),
    field(
      'arguments.x-dead-letter-routing-key',
      'text',
      'Replaces the routing key of dead letters. Without an exchange, it names the queue that gets them.',
    ),
    field(
      'arguments.x-message-ttl',
      'number',
      'How long a message may wait before it expires.',
      milliseconds,
    ),
    field('arguments.x-max-length', 'number', 'The most ready messages.', { ...ADVANCED, min: 0 }),
    field('arguments.x-overflow', 'choice', 'What happens when the queue is full.', {
      ...ADVANCED,
      choices: ['drop-head', 'reject-publish', 'reject-publish-dlx'],
      default: 'drop-head',
    }),
    field('arguments.x-max-priority', 'number', 'The highest message priority.', {
      ...ADVANCED,
      min: 0,
      max: 255,
    }),
    field(
      'arguments.x-delivery-limit',
      'number',
      'Quorum queues: the most redeliveries of a message.',
      ADVANCED,
    ),
    field('arguments.x-expires', 'number', 'The queue is deleted when it is unused for this long.', {
      ...ADVANCED,
      ...milliseconds,
      min: 1,
    }),
    field('arguments.x-single-active-consumer', 'boolean', 'Delivers to one consumer at a time.', {
      ...ADVANCED,
      default: false,
    }),
    field('autoDelete', 'boolean', 'Is deleted when its last consumer leaves.', {
      ...ADVANCED,
      default: false,
    }),
  ],
};

export const AMQP_BINDING: KindDescription = {
  protocolName,
  type: 'AMQP binding',
  role: 'route',
  linksTo: ['amqp-exchange', 'amqp-queue'],
  edge: 'binding',
  fields: [
    field('source', 'text', 'The exchange that messages come from.', {
      ...KEY_FIELD,
      references: 'amqp-exchange',
    }),
    field('destination', 'text', 'The queue or exchange that they go to.', {
      ...KEY_FIELD,
      references: 'amqp-queue',
    }),
    field('destinationType', 'choice', 'What the destination is.', {
      choices: ['queue', 'exchange'],
      default: 'queue',
    }),
    field(
      'routingKey',
      'text',
      'The binding key. In a topic exchange, * matches one word and # any number of words.',
    ),
    VHOST,
    field('arguments', 'json', 'For a headers exchange: x-match and the headers to match.', ADVANCED),
  ],
};
