import * as v from 'valibot';
import type { DialectDescription } from '../../../transport/amqp10/sharing/description.ts';
import {
  choiceSetting,
  inDev,
  optionalPortSetting,
  switchSetting,
  wholeSetting,
} from '../../../input/schemas/settings.ts';

export const AMQP10_LISTENER = 'native-amqp10';
export const AMQP10_PORT = 5672;
export const PATTERNS = ['queues', 'events', 'events-store', 'commands', 'queries'] as const;
export const DYNAMIC_PREFIX = '_amqp10.tmp.';

/** Settings of AMQP 1.0 as KubeMQ has it: `CONNECTORS_AMQP10_…`. */
export const amqp10ConfigSchema = v.object({
  enable: inDev(
    switchSetting(
      "Serve the native channels over AMQP 1.0, with KubeMQ's addresses. It needs `GRPC_ENABLE` or `REST_ENABLE`.",
    ),
    true,
  ),
  port: optionalPortSetting(
    AMQP10_PORT,
    "A port for KubeMQ's dialect alone. While `CONNECTORS_AMQP_PORT` is open, the dialect is served there, and this port opens only if it is set to another number.",
  ),
  defaultDialect: choiceSetting(
    ['rabbitmq', 'kubemq', 'service-bus'],
    'rabbitmq',
    "The dialect of AMQP 1.0 on `CONNECTORS_AMQP_PORT` that checks logins and gets the addresses which several could mean, such as bare names. The default is `kubemq` if [KubeMQ's variables](migrate/kubemq.md#enable-the-connectors) have enabled AMQP 1.0.",
  ),
  defaultPattern: choiceSetting(
    PATTERNS,
    'queues',
    "The kind of channel that a bare name stands for in KubeMQ's dialect.",
  ),
  maxFrameSize: wholeSetting(
    [512, 1_048_576],
    131_072,
    'Maximum frame size in bytes that is offered to clients.',
  ),
  maxMessageSize: wholeSetting([1, 536_870_912], 104_857_600, 'Maximum size of a message in bytes.'),
  sessionMax: wholeSetting([1, 65_535], 256, 'Maximum number of sessions on a connection.'),
  maxConnections: wholeSetting([0], 1000, 'Maximum number of open connections. 0 means no limit.'),
  idleTimeoutSeconds: wholeSetting(
    [0, 86_400],
    120,
    'Seconds after which a silent client is disconnected. 0 means no limit.',
  ),
  maxUnsettledPerLink: wholeSetting(
    [1, 65_536],
    1024,
    'Maximum number of unsettled messages on a link, in either direction.',
  ),
  defaultRpcTimeoutSeconds: wholeSetting([1, 86_400], 30, 'Timeout of a command or query that has no `ttl`.'),
  rpcMaxPending: wholeSetting(
    [1, 65_536],
    512,
    'Maximum number of commands and queries of a connection that wait for replies.',
  ),
});

export type Amqp10Config = v.InferOutput<typeof amqp10ConfigSchema>;

const OWN_ADDRESS = new RegExp(`^/?(?:${PATTERNS.join('|')}|responses)/`);

/** RabbitMQ's dialect has dynamic nodes only with a capability. */
export const DIALECT: DialectDescription = {
  name: 'kubemq',
  listeners: { amqp: AMQP10_LISTENER, amqps: AMQP10_LISTENER },
  claims: ({ address, isDynamic, capabilities }) =>
    OWN_ADDRESS.test(address) ||
    address.startsWith(DYNAMIC_PREFIX) ||
    (isDynamic && capabilities.length === 0),
};
