import * as v from 'valibot';
import type { ListEntry } from '../kit/access/credential-list.ts';
import { declaredBindings, declaredExchanges, declaredQueues, inlineDefinitions } from './schema.ts';
import { allowListSetting } from '../../transport/outgoing/allow-list-setting.ts';
import {
  choiceSetting,
  commaListSetting,
  devVariable,
  inDev,
  inStrictMode,
  listSetting,
  portSetting,
  presetSetting,
  relaxedInDev,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { RABBITMQ_4_DEFAULTS, RABBITMQ_VERSIONS, RULES, UNVERSIONED } from './rabbitmq-versions.ts';
import { filledText, structure, textLike } from '../../input/schemas/shapes.ts';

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
  enable: inDev(switchSetting('Serve AMQP 0-9-1, the protocol of RabbitMQ clients.'), true),
  amqp10Enable: switchSetting('Also serve AMQP 1.0 as RabbitMQ 4 has it, on the same ports.', true),
  port: portSetting(5672, 'Port for AMQP without TLS.'),
  tlsPort: portSetting(
    5671,
    'Port for AMQP over TLS, opened when a server certificate is configured. `CONNECTORS_AMQP_PORT` then stays closed ' +
      'unless `SECURITY_ALLOW_PLAIN` is true.',
  ),
  maxFrameSize: wholeSetting(
    [8192, 1_048_576],
    131_072,
    'Maximum frame size in bytes that is offered to clients.',
  ),
  channelMax: wholeSetting([1, 65_535], 2047, 'Maximum number of open AMQP channels per connection.'),
  maxConnections: wholeSetting([0], 1000, 'Maximum number of open connections. 0 means no limit.'),
  heartbeatSeconds: wholeSetting(
    [0, 65_535],
    60,
    "Heartbeat interval in seconds that is proposed to clients. The client's choice takes effect.",
  ),
  maxMessageSize: inStrictMode(
    wholeSetting(
      [1, 536_870_912],
      UNVERSIONED.defaults.maxMessageSize,
      'Maximum size of a message body in bytes.',
    ),
    RABBITMQ_4_DEFAULTS.maxMessageSize,
    ['rabbitmq-message-size'],
  ),
  defaultVhost: setting(
    textLike(/^[A-Za-z0-9_-]{1,64}$/, '1 to 64 letters, digits, hyphens or underscores'),
    'default',
    'Name that stands for the virtual host `/` in channel names, as in `amqp.default.orders`.',
  ),
  maxUnacked: wholeSetting(
    [1, 10_000_000],
    100_000,
    'Maximum number of unacknowledged messages for a consumer that sets no prefetch count.',
  ),
  strictNames: relaxedInDev(
    switchSetting(
      'Refuse queue names that contain `;`, `:`, `*`, `>` or white space. When false, these characters are ' +
        'percent-encoded in the channel name.',
      true,
    ),
    false,
  ),
  maxPendingBytes: wholeSetting(
    [65_536],
    16_777_216,
    'Maximum bytes that one connection may have published but not yet stored. At the limit, the broker pauses reading ' +
      'from that connection.',
  ),
  users: listSetting(
    structure({
      name: v.pipe(
        v.string(),
        v.regex(
          /^[^\s,=]{1,255}$/,
          'must be 1 to 255 characters, without white space, commas or equals signs',
        ),
      ),
      password: v.pipe(v.string(), v.nonEmpty('must not be empty')),
    }),
    'Users with full permissions, each with `name` and `password`. As text: `name=password,…`. If there are none here ' +
      'and none were created through the management API, passwords are not checked and every client is accepted.',
    { secret: true },
  ),
  initialUser: devVariable(
    textSetting(
      '',
      'One more user with full permissions. `guest` if only `CONNECTORS_AMQP_INITIAL_PASSWORD` is set.',
    ),
    { name: 'RABBITMQ_DEFAULT_USER', warns: true },
  ),
  initialPassword: devVariable(
    textSetting('', 'Password of `CONNECTORS_AMQP_INITIAL_USER`. `guest` if only the user is set.', {
      secret: true,
    }),
    { name: 'RABBITMQ_DEFAULT_PASS', warns: true },
  ),
  initialVhost: devVariable(textSetting('', 'A virtual host to create at every start.'), {
    name: 'RABBITMQ_DEFAULT_VHOST',
    warns: true,
  }),
  consumerTimeoutMs: wholeSetting(
    [0],
    0,
    'Milliseconds that a consumer has to acknowledge a delivery before the message is requeued. 0 means no limit. The ' +
      '`x-consumer-timeout` argument of a queue or a consumer overrides it. From `CONNECTORS_AMQP_RABBITMQ_VERSION` 4.3 on, only quorum queues have one.',
  ),
  managementEnable: relaxedInDev(
    switchSetting(
      "Serve RabbitMQ's management HTTP API, which rabbitmqadmin, autoscalers and definitions imports use.",
    ),
    true,
  ),
  managementPort: portSetting(15_672, 'Port of the management API.'),
  rabbitmqMetrics: choiceSetting(
    ['off', 'aggregated', 'per-object', 'detailed'],
    'off',
    "Add [RabbitMQ's metrics](migrate/rabbitmq.md#keep-your-dashboards) to `/metrics`, in the form of that endpoint of its Prometheus plug-in.",
  ),
  definitionsFile: setting(
    v.string(),
    '',
    "Path of a RabbitMQ definitions file, or of a folder of them, whose entries are [declared](reference/amqp.md#declare-definitions). It is the counterpart of RabbitMQ's `load_definitions`.",
    { alsoAt: 'connectors.amqp.definitions' },
  ),
  // RabbitMQ's image turns this off too, because a container's clients never come from its loopback.
  guestLoopbackOnly: inDev(
    switchSetting("Let AMQP's user `guest` log in only from a loopback address, as RabbitMQ does.", true),
    false,
  ),
  // A shovel in a copy of production's definitions would move production's messages into a developer's memory store.
  shovelAllow: allowListSetting('shovels may connect to', 'loopback'),
  spreadVhosts: commaListSetting(
    v.string(),
    '',
    'Comma-separated virtual hosts whose new queues are spread over the partitions of a [cluster](cluster.md). `*` means all, and `-NAME` leaves one out. If it is empty, that means all in a cluster that began with `NATS_INITIAL_NODES`, and otherwise none. In such a virtual host, a transaction is refused if it acknowledges messages of several partitions.',
  ),
  webSocketEnable: switchSetting('Serve AMQP over WebSocket, for browsers.'),
  webSocketPort: portSetting(15_678, 'Port for AMQP over WebSocket (subprotocol `amqp`).'),
  serverProduct: setting(
    filledText,
    'RabbitMQ',
    'Product name reported to clients when they connect. Some clients, such as kombu, choose features by it.',
  ),
  serverCapabilities: commaListSetting(
    textLike(/^[\w.-]{1,128}(,[\w.-]{1,128})*$/, 'a comma-separated list of capability names'),
    CAPABILITIES.join(','),
    'Comma-separated capabilities reported to clients when they connect. A capability that is left out still works ' +
      'for clients that use it.',
  ),
  rabbitmqVersion: presetSetting(
    RABBITMQ_VERSIONS,
    (version) => RULES[version].defaults,
    '[The version of RabbitMQ](reference/amqp.md#choose-a-version-of-rabbitmq) whose behaviour Polymq follows, such as the priorities and delays of quorum queues. ' +
      'It also supplies the defaults of `CONNECTORS_AMQP_SERVER_VERSION`, `CONNECTORS_AMQP_MAX_MESSAGE_SIZE`, `CONNECTORS_AMQP_QUORUM_DELIVERY_LIMIT` and `CONNECTORS_AMQP_RABBITMQ4_STRICT`. ' +
      'If it is not set, programs for RabbitMQ 3 keep working, and Polymq warns once when a message or imported definitions rely on a later version.',
  ),
  serverVersion: setting(
    textLike(/^\d+\.\d+\.\d+$/, 'three numbers with dots, such as 3.13.7'),
    UNVERSIONED.defaults.serverVersion,
    'RabbitMQ version reported to clients when they connect. Some clients choose features by it. From 4.3.0, a nack does not count ' +
      'towards a delivery limit, and strict mode refuses the deprecated features that RabbitMQ 4.3 turned off.',
  ),
  defaultQueueType: choiceSetting(
    ['classic', 'quorum', 'stream'],
    'classic',
    'Type of durable queues that are declared without `x-queue-type`, unless their virtual host has its own default.',
  ),
  quorumDeliveryLimit: inStrictMode(
    wholeSetting(
      [-1, 1_000_000],
      UNVERSIONED.defaults.quorumDeliveryLimit,
      'Number of redeliveries after which a quorum queue drops or dead-letters a message, unless an argument or a policy ' +
        'sets its delivery limit. -1 means no limit. RabbitMQ 4 uses 20.',
    ),
    RABBITMQ_4_DEFAULTS.quorumDeliveryLimit,
    ['rabbitmq-delivery-limit'],
  ),
  rabbitmq4Strict: inStrictMode(
    switchSetting(
      'Follow RabbitMQ 4 where that can break programs written for RabbitMQ 3: refuse a `frame_max` below 8192, omit ' +
        '`x-delivery-count` from a first `basic.get`, and do not return a mandatory direct reply whose requester has left.',
      UNVERSIONED.defaults.rabbitmq4Strict,
    ),
    RABBITMQ_4_DEFAULTS.rabbitmq4Strict,
    ['rabbitmq-frame-max'],
  ),
  inlineDefinitions,
  exchanges: declaredExchanges,
  queues: declaredQueues,
  bindings: declaredBindings,
});

export type AmqpConfig = v.InferOutput<typeof amqpConfigSchema>;

/** Limits that are not configurable. */
export const AMQP_LIMITS = {
  /** Time a client has to answer connection.close before its socket is cut. */
  closeTimeoutMs: 3_000,
  /** How long a refused login without `authentication_failure_close` is kept waiting. */
  loginPenaltyMs: 3_000,
  /** Bytes in a socket's own buffer above which no new deliveries are asked for. */
  socketBufferBytes: 1024 * 1024,
  /**
   * A connection that publishes this much in one iteration of the event loop waits behind the other
   * publishers. That is two full reads.
   */
  publishBytesPerTick: 96 * 1024,
  /** Delivered bytes of one consumer that may wait to be written out. */
  consumerWindowBytes: 1024 * 1024,
  /** Bytes in a requester's socket above which replies to it are dropped. */
  replyBufferBytes: 16 * 1024 * 1024,
  /** Commands of one connection that wait behind a slow one, in bytes, before it is read no further. */
  waitingCommandBytes: 1024 * 1024,
  /**
   * The maximum number of virtual hosts. One is created whenever a client connects to a new name.
   */
  vhosts: 10_000,
  /** The policies of a virtual host, to which only an administrator or a user with the tag `policymaker` can add more. */
  teamPolicies: 250,
  /** The queues of one node that have series of their own among RabbitMQ's metrics. */
  queuesWithSeries: 5_000,
  /** Consumers on one channel. */
  consumersPerChannel: 10_000,
  /** Publishes of one read are handed over in batches of at most this many messages and body bytes. */
  batchMessages: 5_000,
  batchBytes: 8 * 1024 * 1024,
  /** A publish that reaches more queues than this, or comes to more bytes over all of them, is stored as a fan-out of its own. */
  widePublish: 5_000,
  widePublishBytes: 128 * 1024 * 1024,
  /** Messages of one transaction, and body bytes in all transactions of one connection. */
  transactionMessages: 10_000,
  transactionBytes: 128 * 1024 * 1024,
  /** The interval between retries of a publish that the broker refused for lack of space. */
  blockedRetryMs: 100,
  /** How long a stop waits for room for a connection's publishes. No consumer is left by then, so only a slow disk can still make some. */
  blockedLeaveMs: 2000,
  /** The minimum interval between two heartbeat checks of a connection. */
  heartbeatTickMsMin: 250,
} as const;

/** RabbitMQ's default user. */
export const GUEST = 'guest';

/** The users of the configuration, with the initial one first. As in RabbitMQ, its missing name or password defaults to `guest`. */
export function listedUsers({
  initialUser,
  initialPassword,
  users,
  guestLoopbackOnly,
}: AmqpConfig): readonly ListEntry[] {
  // The other dialects of the port would let `guest` in from anywhere.
  const listed = users.map((user): ListEntry =>
    user.name === GUEST && guestLoopbackOnly ? { ...user, reach: 'limited' } : user,
  );
  if (initialUser === '' && initialPassword === '') return listed;
  return [{ name: initialUser || GUEST, password: initialPassword || GUEST, reach: 'private' }, ...listed];
}

/** Ends the channel of a virtual host's delayed messages that have no queue yet. In a client's queue, a colon is refused or encoded. */
export const DELAYS_SUFFIX = '.exchanges:delays';

/** `byDefault` is the cluster's own choice, which applies while the setting is empty. */
export function spreadsVhost({ spreadVhosts }: AmqpConfig, name: string, byDefault: boolean): boolean {
  if (spreadVhosts === '') return byDefault;
  const entries = spreadVhosts.split(',').map((entry) => entry.trim());
  return !entries.includes(`-${name}`) && (entries.includes('*') || entries.includes(name));
}

/** Begins the name of a queue in which a shovel collects the messages of an exchange. */
export const COPY_QUEUE_PREFIX = 'polymq-shovel-';
