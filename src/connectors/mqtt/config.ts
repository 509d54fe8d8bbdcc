import * as v from 'valibot';
import {
  alsoAt,
  choiceSetting,
  declarationsSetting,
  inDev,
  listSetting,
  optionalPortSetting,
  replacing,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { filledText, structure, tableOf, whole } from '../../input/schemas/shapes.ts';

export const DEFAULT_PORTS = { plain: 1883, tls: 8883, webSocket: 8083 } as const;

/** The Session Expiry Interval of a session that never expires, and the highest of any interval. */
export const NEVER = 0xffff_ffff;
/** The packet identifiers that each of a client's two kinds of deliveries has: those from its own queue, and those from shared ones. */
export const PACKET_IDS = 32_767;

const MIB = 1024 * 1024;
const qos = v.optional(whole(0, 2));

export const sessionDefinition = structure({
  name: filledText,
  subscriptions: v.optional(v.array(structure({ filter: filledText, qos }))),
  expirySeconds: v.optional(whole(1, NEVER)),
  user: v.optional(filledText),
});

export const shareDefinition = structure({ name: filledText, filter: filledText });

export const retainedDefinition = structure({
  name: filledText,
  payload: v.optional(filledText),
  payloadBase64: v.optional(v.pipe(filledText, v.base64('must be Base64'))),
  qos,
  contentType: v.optional(v.string()),
  userProperties: v.optional(tableOf(v.string())),
});

const capabilities = v.object({
  maxPacketSizeBytes: wholeSetting([1024, 128 * MIB], 4 * MIB, 'Size of one packet from a client.'),
  receiveMaximum: wholeSetting(
    [1, 65_535],
    1024,
    'QoS 1 and 2 messages that an MQTT 5 client may publish before it waits for their acknowledgements.',
  ),
  maxInflight: wholeSetting(
    [1, PACKET_IDS],
    200,
    'Unacknowledged QoS 1 and 2 messages on their way to one client. An MQTT 5 client can ask for fewer.',
  ),
  topicAliasMaximum: wholeSetting([0, 1024], 32, 'Topic aliases of one connection, in each direction.'),
  maxKeepAliveSeconds: wholeSetting(
    [0, 65_535],
    0,
    'The longest keep-alive. MQTT 5 clients that ask for a longer one, or for none, are given this one. 0 means no limit.',
  ),
  maxSessionExpirySeconds: wholeSetting(
    [0, NEVER],
    NEVER,
    `How long the session of a disconnected client is kept at most. ${NEVER} means for ever.`,
  ),
  maxMessageExpirySeconds: wholeSetting(
    [0, NEVER],
    0,
    'How long a queued or retained message is kept at most. 0 means no limit.',
  ),
});

const KUBEMQ = 'With CONNECTORS_MQTT_MAPPING=kubemq:';

const mqtt = v.object({
  enable: inDev(switchSetting('Serve MQTT 3.1, 3.1.1 and 5.'), true),
  port: optionalPortSetting(DEFAULT_PORTS.plain, 'Port of MQTT without TLS.'),
  tlsPort: optionalPortSetting(
    DEFAULT_PORTS.tls,
    'Port of MQTT over TLS, which is open when there is a certificate.',
  ),
  wsEnable: switchSetting('Serve MQTT over WebSocket too.', true),
  wsPort: optionalPortSetting(DEFAULT_PORTS.webSocket, 'Port of MQTT over WebSocket, on any path.'),
  users: listSetting(
    structure({ name: filledText, password: filledText }),
    'Users, each with `name` and `password`. As text: `name=password,…`. If there is one, every MQTT client must log in. They do not ' +
      'protect the other ports; that needs AUTHENTICATION_ENABLE.',
    { secret: true },
  ),
  maxConnections: wholeSetting([1], 20_000, 'Open connections on each port. Further ones are closed.'),
  maxSessions: wholeSetting(
    [1],
    100_000,
    'Sessions, connected or not. Shared subscriptions have the same limit.',
  ),
  maxSubscriptions: wholeSetting([1, 10_000], 5000, 'Subscriptions of one session.'),
  maxQueuedMessages: wholeSetting(
    [1],
    100_000,
    'Messages that wait for one session or shared subscription. Newer ones are dropped for it.',
  ),
  maxQueuedBytes: wholeSetting([1], 64 * MIB, 'The same limit for the bytes of their payloads.'),
  maxBufferedBytes: wholeSetting(
    [1024],
    8 * MIB,
    'Bytes that wait for one connection to read them. Above it, QoS 0 messages are dropped for that client, and others stay queued.',
  ),
  maxRetainedMessages: wholeSetting(
    [1],
    100_000,
    'Retained messages. A publish that would add one more is refused.',
  ),
  maxRetainedBytes: wholeSetting([1], 256 * MIB, 'The same limit for their bytes, which are held in memory.'),
  capabilities,
  exchange: textSetting(
    '',
    "The AMQP topic exchange that MQTT's topics are joined with in both directions, as by RabbitMQ's MQTT plug-in. That uses `amq.topic`. Empty means none.",
  ),
  vhost: textSetting('/', 'The virtual host of CONNECTORS_MQTT_EXCHANGE.'),
  mapping: choiceSetting(
    ['standard', 'kubemq'],
    'standard',
    "With `kubemq`, the topics under `queues/`, `store/`, `events/`, `commands/` and `queries/` are the native API's channels. That is the default if one of KubeMQ's own variables is set, such as `CONNECTORSMQTT_ENABLE`.",
  ),
  defaultPattern: choiceSetting(
    ['events', 'store', 'none', 'mqtt'],
    'events',
    `${KUBEMQ} what other topics are. \`none\` refuses them, and with \`mqtt\` they stay ordinary topics.`,
  ),
  subBuffSize: wholeSetting(
    [1, 100_000],
    100,
    `${KUBEMQ} events that are kept for a subscriber that reads too slowly.`,
  ),
  queueAckTimeoutSeconds: wholeSetting([1, 43_200], 30, `${KUBEMQ} how long a queue waits for a PUBACK.`),
  rpcTimeoutSeconds: wholeSetting(
    [1, 3600],
    30,
    `${KUBEMQ} how long a command or a query waits for its reply.`,
  ),
  rpcMaxPending: wholeSetting([1], 1024, `${KUBEMQ} commands and queries that wait for their replies.`),
  sessions: declarationsSetting(
    sessionDefinition,
    'Persistent sessions to declare. They collect messages before their clients have connected.',
  ),
  sharedSubscriptions: declarationsSetting(
    shareDefinition,
    'Shared subscriptions to declare. They collect messages also while they have no subscriber.',
  ),
  retained: declarationsSetting(
    retainedDefinition,
    'Retained messages to declare. Each is set if its topic has none, and when its entry changes.',
  ),
});

// KubeMQ's variables begin with CONNECTORSMQTT_.
export const settings = v.object({
  connectors: v.object({ mqtt: replacing(alsoAt(mqtt, 'connectorsmqtt'), 'mosquitto') }),
});

export type MqttConfig = v.InferOutput<typeof mqtt>;
export type SessionDefinition = v.InferOutput<typeof sessionDefinition>;
export type ShareDefinition = v.InferOutput<typeof shareDefinition>;
export type RetainedDefinition = v.InferOutput<typeof retainedDefinition>;
