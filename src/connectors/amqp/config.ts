import * as v from 'valibot';
import { declaredBindings, declaredExchanges, declaredQueues } from './declared/schema.js';
import {
  choiceSetting,
  listSetting,
  portSetting,
  setting,
  switchSetting,
  wholeSetting,
} from '../kit/shapes/settings.js';
import { filledText, structure, textLike } from '../kit/shapes/shapes.js';

const CAPABILITIES: readonly string[] = [
  'publisher_confirms',
  'exchange_exchange_bindings',
  'basic.nack',
  'consumer_cancel_notify',
  'connection.blocked',
  'consumer_priorities',
  'authentication_failure_close',
  'per_consumer_qos',
  'direct_reply_to',
];

/** Settings of the AMQP 0-9-1 connector: `CONNECTORS_AMQP_…`. */
export const amqpConfigSchema = v.object({
  enable: switchSetting('Serve AMQP 0-9-1.'),
  port: portSetting(5672, 'Port; 0 takes a free one.'),
  tlsPort: portSetting(
    5671,
    'Port for TLS, when the broker has a certificate (`SECURITY_…`). `CONNECTORS_AMQP_PORT` is then closed unless ' +
      '`SECURITY_ALLOW_PLAIN` is set.',
  ),
  maxFrameSize: wholeSetting([8192, 1_048_576], 131_072, 'Largest frame, in bytes, offered to clients.'),
  channelMax: wholeSetting([1, 65_535], 2047, 'Open channels of one connection.'),
  maxConnections: wholeSetting([0], 1000, 'Open connections; 0 = no bound.'),
  heartbeatSeconds: wholeSetting([0, 65_535], 60, 'Heartbeat offered to clients; what they answer is used.'),
  maxMessageSize: wholeSetting([1, 536_870_912], 104_857_600, 'Largest message body, in bytes.'),
  defaultVhost: setting(
    textLike(/^[A-Za-z0-9_-]{1,64}$/, 'letters, digits, - and _, at most 64'),
    'default',
    'Segment of the channel name that stands for the virtual host "/".',
  ),
  maxUnacked: wholeSetting(
    [1, 10_000_000],
    100_000,
    'Unacknowledged messages of one consumer that set no prefetch.',
  ),
  strictNames: switchSetting(
    'Refuse queue names with ; : * > or white space. False: percent-encode them in the channel name.',
    true,
  ),
  maxPendingBytes: wholeSetting(
    [65_536],
    16_777_216,
    'Published bytes of one connection that wait for the store before it is read no further.',
  ),
  users: listSetting(
    structure({
      name: v.pipe(v.string(), v.regex(/^[^\s,=]{1,255}$/, 'is not legal')),
      password: v.pipe(v.string(), v.nonEmpty('is empty')),
    }),
    'Users that may log in and do everything. As text: `name=password,…`. Empty, and none made by the management ' +
      'API: passwords are not checked and everybody may come in.',
    { secret: true },
  ),
  consumerTimeoutMs: wholeSetting(
    [0],
    0,
    'Time a consumer has to acknowledge a delivery before it is given back; 0 = no bound. `x-consumer-timeout` of a ' +
      'queue or consumer wins.',
  ),
  managementEnable: switchSetting(
    "Serve RabbitMQ's management HTTP API: rabbitmqadmin, autoscalers, definitions files.",
  ),
  managementPort: portSetting(15_672, 'Port of the management API.'),
  webSocketEnable: switchSetting('Serve AMQP over WebSocket, for browsers.'),
  webSocketPort: portSetting(15_678, 'Port for AMQP over WebSocket (subprotocol `amqp`).'),
  serverProduct: setting(
    filledText,
    'RabbitMQ',
    'Product in the greeting; kombu and others choose features by it.',
  ),
  serverCapabilities: setting(
    textLike(/^[\w.-]{1,128}(,[\w.-]{1,128})*$/, 'names with commas between them'),
    CAPABILITIES.join(','),
    'Capabilities in the greeting. One that is left out is still served to a client that uses it.',
  ),
  serverVersion: setting(
    textLike(/^\d+\.\d+\.\d+$/, 'three numbers with dots, such as 3.13.7'),
    '3.13.7',
    'RabbitMQ version in the greeting; clients choose features by it.',
  ),
  defaultQueueType: choiceSetting(
    ['classic', 'quorum', 'stream'],
    'classic',
    'What durable queues become that are declared without `x-queue-type`, in virtual hosts that have no default queue type of ' +
      'their own.',
  ),
  exchanges: declaredExchanges,
  queues: declaredQueues,
  bindings: declaredBindings,
});

export type AmqpConfig = v.InferOutput<typeof amqpConfigSchema>;

/** Bounds that are no settings. */
export const AMQP_LIMITS = {
  /** Time for a client to get from the TCP connection to connection.open. */
  handshakeTimeoutMs: 10_000,
  /** Time a client has to answer connection.close before its socket is cut. */
  closeTimeoutMs: 3_000,
  /** How long a refused login without `authentication_failure_close` is kept waiting. */
  loginPenaltyMs: 3_000,
  /** Bytes in a socket's own buffer above which no new deliveries are asked for. */
  socketBufferBytes: 1024 * 1024,
  /** Delivered bytes of one consumer that may wait to be written out. */
  consumerWindowBytes: 1024 * 1024,
  /** Bytes in a requester's socket above which replies to it are dropped. */
  replyBufferBytes: 16 * 1024 * 1024,
  /** Commands of one connection that wait behind a slow one, in bytes, before it is read no further. */
  waitingCommandBytes: 1024 * 1024,
  /** Virtual hosts: they come into being when a client connects to them. */
  vhosts: 10_000,
  /** Consumers on one channel. */
  consumersPerChannel: 10_000,
  /** Publishes of one read are handed over in batches of at most this many messages and body bytes. */
  batchMessages: 5_000,
  batchBytes: 8 * 1024 * 1024,
  /** A publish that reaches more queues than this, or comes to more bytes over all of them, is handed over in several batches. */
  widePublish: 5_000,
  widePublishBytes: 128 * 1024 * 1024,
  /** Messages of one transaction, and body bytes in all transactions of one connection. */
  transactionMessages: 10_000,
  transactionBytes: 128 * 1024 * 1024,
  /** How often a publish that was refused for lack of space is tried again. */
  blockedRetryMs: 100,
  /** Time between two looks at what a connection with heartbeats has sent and received, at least. */
  heartbeatTickMsMin: 250,
} as const;
