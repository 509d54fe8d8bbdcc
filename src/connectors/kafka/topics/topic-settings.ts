import { closestName } from '../../../input/files/suggest.ts';
import type { KafkaConfig } from '../config.ts';
import { ErrorCode, KafkaError, quoted } from '../wire/errors.ts';

/** The settings that a topic overrides, by Kafka's names. */
export type TopicConfigs = Readonly<Record<string, string>>;

export type SettingType = 'boolean' | 'string' | 'int' | 'long' | 'double' | 'list';

export interface ValueRule {
  readonly type: SettingType;
  /** Completes the sentence "It must be …". */
  readonly expected: string;
  accepts(value: string): boolean;
}

export interface TopicSetting extends ValueRule {
  readonly default: string;
  /** The broker setting that gives its default in Kafka. */
  readonly brokerName: string | undefined;
}

/** The settings of topics, or those of groups. */
export interface SettingTable {
  readonly owner: 'topic' | 'group';
  readonly settings: ReadonlyMap<string, TopicSetting>;
  defaultOf(name: string, config: KafkaConfig): string;
}

/** The names and values of one topic's settings together. */
const CONFIGS_CHARS_MAX = 16 * 1024;
const INT_MAX = 2n ** 31n - 1n;
const LONG_MAX = 2n ** 63n - 1n;
const NEVER = String(LONG_MAX);

function whole(type: SettingType, min: bigint, max: bigint): ValueRule {
  return {
    type,
    expected: `a whole number between ${min} and ${max}`,
    accepts: (value) => /^[+-]?\d{1,30}$/.test(value) && BigInt(value) >= min && BigInt(value) <= max,
  };
}

export const int = (min: number, max = Number(INT_MAX)): ValueRule => whole('int', BigInt(min), BigInt(max));
const long = (min: number): ValueRule => whole('long', BigInt(min), LONG_MAX);
export const oneOf = (...choices: string[]): ValueRule => ({
  type: 'string',
  expected: `one of ${choices.join(', ')}`,
  accepts: (value) => choices.includes(value),
});
export const BOOLEAN: ValueRule = {
  type: 'boolean',
  expected: 'true or false',
  accepts: (value) => /^(true|false)$/i.test(value),
};
const RATIO: ValueRule = {
  type: 'double',
  expected: 'a number between 0 and 1',
  accepts: (value) => /^\+?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(value) && Number(value) <= 1,
};
const POLICIES: ValueRule = {
  type: 'list',
  expected: "delete, compact or 'compact,delete'",
  accepts: (value) => itemsOf(value).every((one) => one === 'delete' || one === 'compact'),
};
const REPLICAS: ValueRule = {
  type: 'list',
  expected: "'*' or a list of partition:broker pairs",
  accepts: (value) => value === '*' || itemsOf(value).every((one) => /^(\d+:\d+)?$/.test(one)),
};
const GZIP_LEVEL: ValueRule = {
  type: 'int',
  expected: '-1 or a whole number between 1 and 9',
  accepts: (value) => /^(-1|[1-9])$/.test(value),
};
const NO_TIERS: ValueRule = {
  type: 'boolean',
  expected: 'false, because Polymq has no tiered storage',
  accepts: (value) => /^false$/i.test(value),
};
const CODECS = oneOf('uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer');

const ROWS: readonly (readonly [name: string, rule: ValueRule, fallback: string, brokerName?: string])[] = [
  ['cleanup.policy', POLICIES, 'delete', 'log.cleanup.policy'],
  ['compression.gzip.level', GZIP_LEVEL, '-1', 'compression.gzip.level'],
  ['compression.lz4.level', int(1, 17), '9', 'compression.lz4.level'],
  ['compression.type', CODECS, 'producer', 'compression.type'],
  ['compression.zstd.level', int(-131_072, 22), '3', 'compression.zstd.level'],
  ['delete.retention.ms', long(0), '86400000', 'log.cleaner.delete.retention.ms'],
  ['errors.deadletterqueue.group.enable', BOOLEAN, 'false'],
  ['file.delete.delay.ms', long(0), '60000', 'log.segment.delete.delay.ms'],
  ['flush.messages', long(1), NEVER, 'log.flush.interval.messages'],
  ['flush.ms', long(0), NEVER, 'log.flush.interval.ms'],
  ['follower.replication.throttled.replicas', REPLICAS, ''],
  ['index.interval.bytes', int(0), '4096', 'log.index.interval.bytes'],
  ['leader.replication.throttled.replicas', REPLICAS, ''],
  ['local.retention.bytes', long(-2), '-2', 'log.local.retention.bytes'],
  ['local.retention.ms', long(-2), '-2', 'log.local.retention.ms'],
  ['max.compaction.lag.ms', long(1), NEVER, 'log.cleaner.max.compaction.lag.ms'],
  ['max.decompressed.message.bytes', int(1, 2_147_483_639), '2147483639', 'max.decompressed.message.bytes'],
  ['max.message.bytes', int(0), '1048588', 'message.max.bytes'],
  ['message.timestamp.after.max.ms', long(0), '3600000', 'log.message.timestamp.after.max.ms'],
  ['message.timestamp.before.max.ms', long(0), NEVER, 'log.message.timestamp.before.max.ms'],
  [
    'message.timestamp.type',
    oneOf('CreateTime', 'LogAppendTime'),
    'CreateTime',
    'log.message.timestamp.type',
  ],
  ['min.cleanable.dirty.ratio', RATIO, '0.5', 'log.cleaner.min.cleanable.ratio'],
  ['min.compaction.lag.ms', long(0), '0', 'log.cleaner.min.compaction.lag.ms'],
  ['min.insync.replicas', int(1), '1', 'min.insync.replicas'],
  ['preallocate', BOOLEAN, 'false', 'log.preallocate'],
  ['remote.copy.lag.bytes', long(-1), '-1', 'log.remote.copy.lag.bytes'],
  ['remote.copy.lag.ms', long(-1), '0', 'log.remote.copy.lag.ms'],
  ['remote.log.copy.disable', BOOLEAN, 'false'],
  ['remote.log.delete.on.disable', BOOLEAN, 'false'],
  ['remote.storage.enable', NO_TIERS, 'false'],
  ['retention.bytes', whole('long', -LONG_MAX - 1n, LONG_MAX), '-1', 'log.retention.bytes'],
  ['retention.ms', long(-1), '604800000', 'log.retention.ms'],
  ['segment.bytes', int(2 ** 20), '1073741824', 'log.segment.bytes'],
  ['segment.index.bytes', int(4), '10485760', 'log.index.size.max.bytes'],
  ['segment.jitter.ms', long(0), '0', 'log.roll.jitter.ms'],
  ['segment.ms', long(1), '604800000', 'log.roll.ms'],
  ['unclean.leader.election.enable', BOOLEAN, 'false', 'unclean.leader.election.enable'],
];

/** The topic settings of Kafka 4.4. `topicRulesOf` reads those that have an effect. The others are only stored. */
export const TOPIC_SETTINGS: ReadonlyMap<string, TopicSetting> = new Map(
  ROWS.map(([name, rule, fallback, brokerName]) => [name, { ...rule, default: fallback, brokerName }]),
);

export const TOPIC_TABLE: SettingTable = { owner: 'topic', settings: TOPIC_SETTINGS, defaultOf };

export function itemsOf(list: string): string[] {
  return list.trim() === '' ? [] : list.split(',').map((one) => one.trim());
}

/** The value of a setting for a topic that does not override it. */
export function defaultOf(name: string, config: KafkaConfig): string {
  if (name === 'retention.ms') return String(config.retentionMs);
  if (name === 'max.message.bytes') return String(config.maxMessageBytes);
  return settingOf(name).default;
}

/** Throws INVALID_CONFIG for an unknown name. */
export function settingOf(name: string, { owner, settings } = TOPIC_TABLE): TopicSetting {
  const setting = settings.get(name);
  if (setting !== undefined) return setting;
  const closest = closestName(name.slice(0, 100), settings.keys());
  const hint = closest === undefined ? '' : ` Did you mean ${closest}?`;
  throw invalidConfig(`Unknown ${owner} config name: ${quoted(name)}.${hint}`);
}

/** The settings as they are stored: without surrounding spaces, and with booleans in lower case. Throws INVALID_CONFIG. */
export function checkedConfigs(
  entries: Iterable<readonly [name: string, value: string]>,
  table = TOPIC_TABLE,
): TopicConfigs {
  const configs: Record<string, string> = {};
  let chars = 0;
  for (const [name, given] of entries) {
    const setting = settingOf(name, table);
    chars += name.length + given.length;
    if (chars > CONFIGS_CHARS_MAX)
      throw invalidConfig(
        `The settings of a ${table.owner} may have at most ${CONFIGS_CHARS_MAX} characters.`,
      );
    const value = given.trim();
    if (!setting.accepts(value))
      throw invalidConfig(
        `Invalid value ${quoted(given)} for configuration ${name}: it must be ${setting.expected}.`,
      );
    if (setting.type === 'list') configs[name] = [...new Set(itemsOf(value))].join(',');
    else configs[name] = setting.type === 'boolean' ? value.toLowerCase() : value;
  }
  if (BigInt(configs['min.compaction.lag.ms'] ?? 0) > BigInt(configs['max.compaction.lag.ms'] ?? NEVER))
    throw invalidConfig('min.compaction.lag.ms must not be greater than max.compaction.lag.ms.');
  return configs;
}

export function invalidConfig(message: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_CONFIG, message);
}
