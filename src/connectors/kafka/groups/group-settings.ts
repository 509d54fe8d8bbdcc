// The settings of groups. As in Kafka, they can be set before their group exists, and they outlast it.
import { isDeepStrictEqual } from 'node:util';
import type { Broker } from '../../../core/broker-api.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { Change, RegistryView } from '../../../core/registry/types.ts';
import type { KafkaConfig } from '../config.ts';
import { topicNameProblem } from '../topics/names.ts';
import {
  BOOLEAN,
  checkedConfigs,
  int,
  invalidConfig,
  oneOf,
  type SettingTable,
  type TopicConfigs,
  type ValueRule,
} from '../topics/topic-settings.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { GROUP_LIMITS, requireGroupId } from './limits.ts';
import { ownerChanges, type DeadLetterChoice, type DeadLetterOwner } from './dead-letter-owners.ts';

/** By group id. They are in the catalog, because the leader of every log needs them. */
export const GROUP_CONFIG_KIND = 'kafka.group-config';
export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';
export const DEAD_LETTER_COPIES = 'errors.deadletterqueue.copy.record.enable';

const BY_DURATION =
  /^by_duration:P(?=.)(?:(\d{1,9})D)?(?:T(?=.)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,12}(?:\.\d{0,9})?)S)?)?$/i;
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1_000];

const OFFSET_RESET: ValueRule = {
  type: 'string',
  expected: 'earliest, latest, or by_duration: with an ISO 8601 duration such as PT1H',
  accepts: (value) => value === 'earliest' || value === 'latest' || BY_DURATION.test(value),
};
const TOPIC_NAME: ValueRule = {
  type: 'string',
  expected: "empty, or a topic name that does not start with '__'",
  accepts: (value) => value === '' || (!value.startsWith('__') && topicNameProblem(value) === undefined),
};

/** The rule, Kafka's default, and whether Kafka has the broker setting `group.NAME`. */
const ROWS = {
  'consumer.assignment.interval.ms': [int(0), '1000', true],
  'consumer.heartbeat.interval.ms': [int(1), '5000', true],
  'consumer.session.timeout.ms': [int(1), '45000', true],
  [DEAD_LETTER_COPIES]: [BOOLEAN, 'false', false],
  [DEAD_LETTER_TOPIC]: [TOPIC_NAME, '', false],
  'share.assignment.interval.ms': [int(0), '1000', true],
  'share.auto.offset.reset': [OFFSET_RESET, 'latest', false],
  'share.delivery.count.limit': [int(2, GROUP_LIMITS.deliveriesMax), '5', true],
  'share.heartbeat.interval.ms': [int(1), '5000', true],
  'share.isolation.level': [oneOf('read_committed', 'read_uncommitted'), 'read_uncommitted', false],
  'share.partition.max.record.locks': [int(100, GROUP_LIMITS.recordLocksMax), '2000', true],
  'share.record.lock.duration.ms': [int(1_000, GROUP_LIMITS.lockMsMax), '30000', true],
  'share.renew.acknowledge.enable': [BOOLEAN, 'true', false],
  'share.session.timeout.ms': [int(1), '45000', true],
} as const;

export const GROUP_SETTINGS: SettingTable = {
  owner: 'group',
  settings: new Map(
    Object.entries(ROWS).map(([name, [rule, fallback, isInherited]]) => [
      name,
      { ...rule, default: fallback, brokerName: isInherited ? `group.${name}` : undefined },
    ]),
  ),
  defaultOf(name, config) {
    if (name.endsWith('.heartbeat.interval.ms')) return String(config.groupConsumerHeartbeatIntervalMs);
    if (name.endsWith('.session.timeout.ms')) return String(config.groupConsumerSessionTimeoutMs);
    return ROWS[name as keyof typeof ROWS][1];
  },
};

export interface SettingSources {
  readonly registry: RegistryView;
  readonly config: KafkaConfig;
}

/** The settings that a group overrides. */
export function groupConfigs(registry: RegistryView, groupId: string): TopicConfigs {
  return registry.get<TopicConfigs>(GROUP_CONFIG_KIND, groupId)?.value ?? {};
}

export function groupSetting(
  { registry, config }: SettingSources,
  groupId: string,
  name: keyof typeof ROWS,
): string {
  return groupConfigs(registry, groupId)[name] ?? GROUP_SETTINGS.defaultOf(name, config);
}

/** What a request or a declaration that sets these values does to the group's dead letters. */
export function deadLetterChoiceOf(
  named: Readonly<Record<string, string | null | undefined>>,
  owner: DeadLetterOwner | undefined,
): DeadLetterChoice {
  return {
    namesTopic: (named[DEAD_LETTER_TOPIC]?.trim() ?? '') !== '',
    turnsCopiesOn: named[DEAD_LETTER_COPIES]?.trim().toLowerCase() === 'true',
    owner,
  };
}

/** Undefined unless the value of `share.auto.offset.reset` is a duration. */
export function resetDurationMs(value: string): number | undefined {
  const parts = BY_DURATION.exec(value);
  return parts === null
    ? undefined
    : UNITS_MS.reduce((sum, unitMs, i) => sum + unitMs * Number(parts[i + 1] ?? 0), 0);
}

/** Changes the settings of groups. It checks no access rules. */
export class GroupSettings implements SettingSources {
  readonly registry: RegistryView;
  readonly config: KafkaConfig;
  readonly #broker: Broker;

  constructor(config: KafkaConfig, ownBroker: Broker) {
    this.config = config;
    this.registry = ownBroker.registry;
    this.#broker = ownBroker;
  }

  /** `edit` is called again if another request changes the settings first. */
  update(
    groupId: string,
    edit: (configs: TopicConfigs) => TopicConfigs,
    choice: DeadLetterChoice,
    validateOnly = false,
  ): Promise<void> {
    const { registry, config } = this;
    return retryOnConflict(this.#broker, async () => {
      requireGroupId(groupId);
      const { value: old = {}, version: expected = 0 } =
        registry.get<TopicConfigs>(GROUP_CONFIG_KIND, groupId) ?? {};
      const value = checkedConfigs(Object.entries(edit(old)), GROUP_SETTINGS);
      for (const type of ['consumer', 'share']) this.#requireHeartbeatsInTime(type, value);
      const owners = ownerChanges(registry, groupId, value[DEAD_LETTER_TOPIC] ?? '', choice);
      if (owners.length === 0 && isDeepStrictEqual(value, old)) return;
      if (expected === 0 && registry.count(GROUP_CONFIG_KIND) >= config.maxGroups)
        throw new KafkaError(
          ErrorCode.POLICY_VIOLATION,
          `At most ${config.maxGroups} groups may have settings. Delete those of one, or raise CONNECTORS_KAFKA_MAX_GROUPS.`,
        );
      const entry = { kind: GROUP_CONFIG_KIND, key: groupId, expected };
      const isEmpty = Object.keys(value).length === 0;
      const change: Change = isEmpty ? { do: 'remove', ...entry } : { do: 'put', ...entry, value };
      if (!validateOnly) await this.#broker.change([change, ...owners]);
    });
  }

  #requireHeartbeatsInTime(type: string, configs: TopicConfigs): void {
    const session = `${type}.session.timeout.ms`;
    const heartbeat = `${type}.heartbeat.interval.ms`;
    const msOf = (name: string): number =>
      Number(configs[name] ?? GROUP_SETTINGS.defaultOf(name, this.config));
    if ((session in configs || heartbeat in configs) && msOf(session) <= msOf(heartbeat))
      throw invalidConfig(`${session} must be greater than ${heartbeat}.`);
  }
}
