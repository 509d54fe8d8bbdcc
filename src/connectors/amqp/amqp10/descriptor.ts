import type { DialectDescription, Greeting } from '../../../transport/amqp10/sharing/description.ts';

/** The name under which the connector takes the AMQP 1.0 connections of both its ports. */
export const AMQP10_LISTENER = 'amqp10';

/** The one node that clients are told of. */
export const NODE = 'polymq@localhost';
export const VHOST_PREFIX = 'vhost:';
export const VOLATILE_QUEUE = 'rabbitmq:volatile-queue';

/** RabbitMQ's clients refuse a version below 4, and turn on filters and direct reply-to by it. */
const OLDEST_VERSION = '4.2.0';

const OWN_ADDRESS = /^\/(?:management$|queue$|(?:exchanges?|queues?|topic|amq\/queue)\/)/;

/** `version` is Polymq's, and `serverVersion` the one of RabbitMQ that AMQP 0-9-1 announces. */
export function greetingOf(version: string, serverVersion: string): Greeting {
  const [major = 0, minor = 0] = serverVersion.split('.').map(Number);
  return {
    capabilities: ['LINK_PAIR_V1_0', 'ANONYMOUS-RELAY'],
    properties: {
      product: 'RabbitMQ',
      version: major > 4 || (major === 4 && minor >= 2) ? serverVersion : OLDEST_VERSION,
      platform: `Polymq ${version}`,
      cluster_name: 'polymq',
      node: NODE,
    },
  };
}

export function describeDialect(version: string, serverVersion: string): DialectDescription {
  return {
    name: 'rabbitmq',
    listeners: { amqp: AMQP10_LISTENER, amqps: AMQP10_LISTENER },
    claims: ({ address, capabilities }) => OWN_ADDRESS.test(address) || capabilities.includes(VOLATILE_QUEUE),
    claimsHostname: (hostname) => hostname.startsWith(VHOST_PREFIX),
    greeting: greetingOf(version, serverVersion),
  };
}
