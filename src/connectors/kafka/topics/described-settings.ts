import type { KafkaConfig } from '../config.ts';
import type { DescribedListener } from '../network/described-listener.ts';
import {
  defaultOf,
  TOPIC_SETTINGS,
  TOPIC_TABLE,
  type SettingType,
  type TopicConfigs,
} from './topic-settings.ts';

/** Kafka's numbers for where a value comes from, and for its type. */
const FROM_OWNER = { topic: 1, group: 8 };
const FROM_BROKER = 4;
const FROM_DEFAULT = 5;
const TYPES: Readonly<Record<SettingType, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
};

interface Synonym {
  readonly name: string;
  readonly value: string;
  readonly source: number;
}

/** A setting as DescribeConfigs and CreateTopics show it. */
export interface DescribedSetting {
  readonly name: string;
  readonly value: string;
  readonly readOnly: boolean;
  readonly isDefault: boolean;
  readonly configSource: number;
  readonly configType: number;
  readonly documentation: null;
  /** The values that could apply, by precedence. */
  readonly synonyms: readonly Synonym[];
}

/** The value that applies, and with `fallback` Kafka's default, if that is another. */
function synonymsOf(name: string, value: string, fallback: string): Synonym[] {
  const builtIn = { name, value: fallback, source: FROM_DEFAULT };
  return value === fallback ? [builtIn] : [{ name, value, source: FROM_BROKER }, builtIn];
}

function described(
  name: string,
  type: SettingType,
  value: string,
  synonyms: readonly Synonym[],
): DescribedSetting {
  const configSource = synonyms[0]?.source ?? FROM_DEFAULT;
  const isDefault = configSource === FROM_DEFAULT;
  return {
    name,
    value,
    readOnly: false,
    isDefault,
    configSource,
    configType: TYPES[type],
    documentation: null,
    synonyms,
  };
}

export function describeSettings(
  configs: TopicConfigs,
  config: KafkaConfig,
  table = TOPIC_TABLE,
): DescribedSetting[] {
  return Array.from(table.settings, ([name, { type, brokerName, default: fallback }]) => {
    const [own, inherited] = [configs[name], table.defaultOf(name, config)];
    return described(name, type, own ?? inherited, [
      ...(own === undefined ? [] : [{ name, value: own, source: FROM_OWNER[table.owner] }]),
      ...(brokerName === undefined ? [] : synonymsOf(brokerName, inherited, fallback)),
    ]);
  });
}

type BrokerRow = readonly [
  name: string,
  type: SettingType,
  fallback: string,
  value?: string | number | boolean,
];

/** The defaults of topics, and the settings that Kafka Streams, Connect, Spring and user interfaces read. */
export function describeBrokerSettings(
  nodeId: number,
  config: KafkaConfig,
  listener: DescribedListener,
): DescribedSetting[] {
  const { retentionMs } = config;
  const rows: readonly BrokerRow[] = [
    ['advertised.listeners', 'list', '', listener.advertised],
    ['auto.create.topics.enable', 'boolean', 'true', config.autoCreateTopicsEnable],
    ['broker.id', 'int', '-1', nodeId],
    ['connections.max.idle.ms', 'long', '600000'],
    ['default.replication.factor', 'int', '1'],
    ['delete.topic.enable', 'boolean', 'true'],
    ['fetch.max.bytes', 'int', '57671680'],
    ['group.initial.rebalance.delay.ms', 'int', '3000', config.groupInitialRebalanceDelayMs],
    ['group.max.session.timeout.ms', 'int', '1800000', config.groupMaxSessionTimeoutMs],
    ['group.min.session.timeout.ms', 'int', '6000', config.groupMinSessionTimeoutMs],
    ['listener.security.protocol.map', 'string', '', listener.protocolMap],
    ['listeners', 'list', 'PLAINTEXT://:9092', listener.bound],
    ['log.cleaner.enable', 'boolean', 'true'],
    [
      'log.retention.hours',
      'int',
      '168',
      retentionMs < 0 ? -1 : Math.min(Math.ceil(retentionMs / 3_600_000), 2 ** 31 - 1),
    ],
    ['max.connections', 'int', '2147483647', config.maxConnections],
    ['node.id', 'int', '-1', nodeId],
    ['num.partitions', 'int', '1', config.numPartitions],
    ['offsets.retention.minutes', 'int', '10080', Math.ceil(config.offsetsRetentionMs / 60_000)],
    ['offsets.topic.replication.factor', 'int', '3', 1],
    ['socket.request.max.bytes', 'int', '104857600', config.maxRequestBytes],
    ['transaction.max.timeout.ms', 'int', '900000', config.transactionMaxTimeoutMs],
    ['transaction.state.log.min.isr', 'int', '2', 1],
    ['transaction.state.log.replication.factor', 'int', '3', 1],
    ...[...TOPIC_SETTINGS].flatMap(([name, { type, brokerName, default: fallback }]): BrokerRow[] =>
      brokerName === undefined ? [] : [[brokerName, type, fallback, defaultOf(name, config)]],
    ),
  ];
  return rows.map(([name, type, fallback, given = fallback]) => {
    const value = String(given);
    return { ...described(name, type, value, synonymsOf(name, value, fallback)), readOnly: true };
  });
}
