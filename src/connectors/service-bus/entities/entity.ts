import type { ChannelName } from '../../../core/channel-name.ts';
import type { RegistryIndex, RegistryView } from '../../../core/registry/types.ts';
import { entityNotFound, ServiceBusError } from '../errors.ts';
import type { Rule } from '../rules/rule.ts';
import { DURATION, type RIGHTS, type STATUSES } from './definitions.ts';
import { channelOf, DEAD_LETTERS, ENTITY_KIND, SUBSCRIPTIONS, TRANSFER_DEAD_LETTERS } from './names.ts';

/** The largest duration of .NET, which stands for "never". */
export const UNLIMITED = 'P10675199DT2H48M5.4775807S';
/** Longer durations count as unlimited. */
const FINITE_MS_MAX = 1_000 * 365 * 86_400_000;

export type EntityKind = 'queue' | 'topic' | 'subscription';

/** A shared access key of one queue or topic. */
export interface AuthorizationRule {
  readonly keyName: string;
  readonly primaryKey: string;
  readonly secondaryKey: string;
  readonly rights: readonly (typeof RIGHTS)[number][];
}

/** Every entity has all settings, and those that do not apply to its kind keep their defaults. Durations are in ISO 8601. */
export interface EntitySettings {
  readonly status: (typeof STATUSES)[number];
  readonly defaultMessageTimeToLive: string;
  readonly autoDeleteOnIdle: string;
  readonly enableBatchedOperations: boolean;
  readonly userMetadata: string;
  readonly requiresDuplicateDetection: boolean;
  readonly duplicateDetectionHistoryTimeWindow: string;
  readonly maxSizeInMegabytes: number;
  /** 0: the connector's setting applies. */
  readonly maxMessageSizeInKilobytes: number;
  readonly enablePartitioning: boolean;
  readonly enableExpress: boolean;
  readonly supportOrdering: boolean;
  readonly lockDuration: string;
  readonly maxDeliveryCount: number;
  readonly requiresSession: boolean;
  readonly deadLetteringOnMessageExpiration: boolean;
  readonly deadLetteringOnFilterEvaluationExceptions: boolean;
  /** The path of a queue or topic; '' = none. */
  readonly forwardTo: string;
  readonly forwardDeadLetteredMessagesTo: string;
  readonly authorizationRules: readonly AuthorizationRule[];
}

export const DEFAULT_SETTINGS: EntitySettings = {
  status: 'Active',
  defaultMessageTimeToLive: UNLIMITED,
  autoDeleteOnIdle: UNLIMITED,
  enableBatchedOperations: true,
  userMetadata: '',
  requiresDuplicateDetection: false,
  duplicateDetectionHistoryTimeWindow: 'PT10M',
  maxSizeInMegabytes: 1_024,
  maxMessageSizeInKilobytes: 0,
  enablePartitioning: false,
  enableExpress: false,
  supportOrdering: true,
  lockDuration: 'PT1M',
  maxDeliveryCount: 10,
  requiresSession: false,
  deadLetteringOnMessageExpiration: false,
  deadLetteringOnFilterEvaluationExceptions: true,
  forwardTo: '',
  forwardDeadLetteredMessagesTo: '',
  authorizationRules: [],
};

/** An entity in the registry. */
export interface EntityRecord {
  readonly kind: EntityKind;
  /** As it was spelled at its creation: `Orders`, or `Events/Subscriptions/Audit`. */
  readonly path: string;
  /** Tells it from an earlier entity with the same path. */
  readonly id: string;
  readonly settings: EntitySettings;
  /** Empty unless it is a subscription. */
  readonly rules: readonly Rule[];
  readonly createdAt: number;
  readonly updatedAt: number;
  /** A recent use that the stats of its queue may not show. Only an entity with `autoDeleteOnIdle` has it. */
  readonly usedAt?: number;
}

/** A record with what follows from it. An entity keeps its identity until it is changed, so it can be the key of a cache. */
export interface Entity extends EntityRecord {
  readonly key: string;
  readonly version: number;
  /** Its core queue. That of a topic holds the messages that have not been copied to the subscriptions yet. */
  readonly channel: ChannelName;
  /** A topic has neither of these. The second is created when it is first needed. */
  readonly deadLetters: ChannelName;
  readonly transferDeadLetters: ChannelName;
  readonly lockMs: number;
  /** 0 = unlimited. */
  readonly timeToLiveMs: number;
}

/** 0 for a duration that stands for "never". */
export function millisecondsOf(duration: string): number {
  const match = DURATION.exec(duration);
  if (match === null)
    throw new ServiceBusError(
      'com.microsoft:argument-error',
      `'${duration.slice(0, 100)}' is not an ISO 8601 duration.`,
    );
  const ms = [604_800_000, 86_400_000, 3_600_000, 60_000, 1_000].reduce(
    (sum, unit, i) => sum + unit * Number(match[i + 1] ?? 0),
    0,
  );
  return ms > FINITE_MS_MAX ? 0 : Math.max(1, Math.round(ms));
}

export const BY_KIND: RegistryIndex = {
  kind: ENTITY_KIND,
  groupOf: ({ value }) => (value as EntityRecord).kind,
};

/** Groups subscriptions by the key of their topic. */
export const BY_TOPIC: RegistryIndex = {
  kind: ENTITY_KIND,
  groupOf: ({ key }) => splitSubscriptionPath(key)?.topic,
};

const entities = new WeakMap<EntityRecord, Entity>();

export function entityOf({
  key,
  value,
  version,
}: {
  readonly key: string;
  readonly value: EntityRecord;
  readonly version: number;
}): Entity {
  let entity = entities.get(value);
  if (entity?.version !== version) {
    entity = {
      ...value,
      key,
      version,
      channel: channelOf(key),
      deadLetters: channelOf(key + DEAD_LETTERS),
      transferDeadLetters: channelOf(key + TRANSFER_DEAD_LETTERS),
      lockMs: millisecondsOf(value.settings.lockDuration),
      timeToLiveMs: millisecondsOf(value.settings.defaultMessageTimeToLive),
    };
    entities.set(value, entity);
  }
  return entity;
}

export function recordOf({
  kind,
  path,
  id,
  settings,
  rules,
  createdAt,
  updatedAt,
  usedAt,
}: Entity): EntityRecord {
  return { kind, path, id, settings, rules, createdAt, updatedAt, ...(usedAt !== undefined && { usedAt }) };
}

/** A partitioned entity has 16 partitions in Azure, and each has the size that was asked for. */
export function totalMegabytesOf({ maxSizeInMegabytes, enablePartitioning }: EntitySettings): number {
  return maxSizeInMegabytes * (enablePartitioning ? 16 : 1);
}

/** Azure reads a tilde in the name of a queue or a topic as a slash, because some of its APIs cannot carry one. */
export const withSlashes = (name: string): string => name.replaceAll('~', '/');

export function findEntity(registry: RegistryView, path: string): Entity | undefined {
  const entry = registry.get<EntityRecord>(ENTITY_KIND, path.toLowerCase());
  return entry && entityOf(entry);
}

export function requireEntity(registry: RegistryView, path: string): Entity {
  const entity = findEntity(registry, path);
  if (entity === undefined) throw entityNotFound(path);
  return entity;
}

/** Sorted by name. */
export function subscriptionsOf(registry: RegistryView, topic: Entity): readonly Entity[] {
  const prefix = topic.key + SUBSCRIPTIONS;
  return Array.from(registry.scan<EntityRecord>(ENTITY_KIND, prefix, prefix), entityOf);
}

export function subscriptionPath(topic: string, name: string): string {
  return `${topic}/Subscriptions/${name}`;
}

/** Undefined for the path of a queue or topic. */
export function splitSubscriptionPath(
  path: string,
): { readonly topic: string; readonly name: string } | undefined {
  const at = path.toLowerCase().lastIndexOf(SUBSCRIPTIONS);
  return at < 0 ? undefined : { topic: path.slice(0, at), name: path.slice(at + SUBSCRIPTIONS.length) };
}

/** Throws if the entity's status forbids the operation. */
export function requireEnabled({ path, settings: { status } }: Entity, operation: 'Send' | 'Receive'): void {
  if (status === 'Disabled' || status === `${operation}Disabled`)
    throw new ServiceBusError(
      'com.microsoft:entity-disabled',
      `Messaging entity '${path}' is currently disabled: its status is ${status}.`,
    );
}
