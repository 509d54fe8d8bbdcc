import * as v from 'valibot';
import {
  declarationsSetting,
  inDev,
  optionalPortSetting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../kit/schemas/settings.js';
import { filledText, structure, tableOf, whole } from '../kit/schemas/shapes.js';
import { PARTITIONS_MAX } from './topics/names.js';

export const DEFAULT_PORT = 9092;
export const DEFAULT_TLS_PORT = 9093;

const configValue = v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String));

export const topicDefinition = structure({
  name: filledText,
  partitions: v.optional(whole(1, PARTITIONS_MAX)),
  configs: v.optional(tableOf(configValue)),
});
export type TopicDefinition = v.InferOutput<typeof topicDefinition>;

const kafka = v.object({
  enable: inDev(switchSetting('Serve the Kafka protocol.'), true),
  port: optionalPortSetting(DEFAULT_PORT, 'Port of Kafka without TLS.'),
  tlsPort: optionalPortSetting(
    DEFAULT_TLS_PORT,
    'Port of Kafka over TLS, which is open only with a certificate.',
  ),
  advertisedHost: textSetting(
    '',
    'The host that clients are told to connect to. Empty: the address that the client has connected to.',
  ),
  advertisedPort: wholeSetting(
    [0, 65_535],
    0,
    'The port that clients are told to connect to. 0: the port that the client has connected to.',
  ),
  maxConnections: wholeSetting([1], 1_000, 'Open connections on each port. Further ones are closed.'),
  maxTopics: wholeSetting([1], 10_000, 'Number of topics.'),
  maxPartitions: wholeSetting([1], 50_000, 'Partitions of all topics together.'),
  maxRequestBytes: wholeSetting(
    [1024, 2 ** 30],
    100 * 2 ** 20,
    'Size of one request. A larger one closes its connection.',
  ),
  maxMessageBytes: wholeSetting(
    [0, 100 * 2 ** 20],
    1_048_588,
    'Size of one record batch after compression, for topics without their own `max.message.bytes`.',
  ),
  autoCreateTopicsEnable: switchSetting('Create a missing topic when a client asks for its metadata.', true),
  numPartitions: wholeSetting(
    [1, PARTITIONS_MAX],
    1,
    'Partitions of a topic that is created without a number.',
  ),
  retentionMs: wholeSetting(
    [-1],
    7 * 24 * 3_600_000,
    'How long records are kept, for topics without their own `retention.ms`. -1: for ever.',
  ),
  maxGroups: wholeSetting([1], 10_000, 'Consumer groups, with the empty ones that still have offsets.'),
  groupInitialRebalanceDelayMs: inDev(
    wholeSetting(
      [0, 300_000],
      3_000,
      'How long an empty classic group waits for further members after the first has joined.',
    ),
    0,
  ),
  groupMinSessionTimeoutMs: wholeSetting(
    [1],
    6_000,
    'The lowest `session.timeout.ms` of a member of a classic group.',
  ),
  groupMaxSessionTimeoutMs: wholeSetting(
    [1, 2 ** 31 - 1],
    1_800_000,
    'The highest `session.timeout.ms` of a member of a classic group.',
  ),
  offsetsRetentionMs: wholeSetting(
    [1],
    7 * 24 * 3_600_000,
    'How long a group without members keeps its offsets.',
  ),
  topics: declarationsSetting(topicDefinition, 'Topics to create at every start.'),
});

export const settings = v.object({ connectors: v.object({ kafka }) });

export type KafkaConfig = v.InferOutput<typeof kafka>;
