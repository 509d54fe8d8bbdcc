/** The descriptions of queues, topics and subscriptions. */
import type { IdSource } from '../../../base/ids.ts';
import type { MessageCounts } from '../entities/counts.ts';
import { RIGHTS, STATUSES } from '../entities/definitions.ts';
import {
  DEFAULT_SETTINGS,
  totalMegabytesOf,
  type AuthorizationRule,
  type Entity,
  type EntityKind,
  type EntitySettings,
} from '../entities/entity.ts';
import { formatIsoDuration, parseIsoDuration } from '../rules/ticks.ts';
import {
  childOf,
  childrenOf,
  element,
  elements,
  nameOf,
  SERVICE_BUS_NAMESPACES,
  readChildText,
  timeText,
  type Content,
  type XmlElement,
} from './xml.ts';
import { badArgument } from '../errors.ts';

const names = (text: string): readonly string[] => text.trim().split(/\s+/);

/** The elements of each description in Azure's order. Those that are settings have the setting's name with a capital. */
const DESCRIPTIONS: Readonly<
  Record<EntityKind, { readonly name: string; readonly elements: readonly string[] }>
> = {
  queue: {
    name: 'QueueDescription',
    elements: names(`
      LockDuration MaxSizeInMegabytes RequiresDuplicateDetection RequiresSession DefaultMessageTimeToLive
      DeadLetteringOnMessageExpiration DuplicateDetectionHistoryTimeWindow MaxDeliveryCount EnableBatchedOperations
      SizeInBytes MessageCount IsAnonymousAccessible AuthorizationRules Status ForwardTo UserMetadata CreatedAt
      UpdatedAt AccessedAt SupportOrdering CountDetails AutoDeleteOnIdle EnablePartitioning EntityAvailabilityStatus
      ForwardDeadLetteredMessagesTo EnableExpress MaxMessageSizeInKilobytes`),
  },
  topic: {
    name: 'TopicDescription',
    elements: names(`
      DefaultMessageTimeToLive MaxSizeInMegabytes RequiresDuplicateDetection DuplicateDetectionHistoryTimeWindow
      EnableBatchedOperations SizeInBytes FilteringMessagesBeforePublishing IsAnonymousAccessible AuthorizationRules
      Status UserMetadata CreatedAt UpdatedAt AccessedAt SupportOrdering CountDetails SubscriptionCount
      AutoDeleteOnIdle EnablePartitioning EntityAvailabilityStatus EnableSubscriptionPartitioning EnableExpress
      MaxMessageSizeInKilobytes SqlFilterCount CorrelationFilterCount`),
  },
  subscription: {
    name: 'SubscriptionDescription',
    elements: names(`
      LockDuration RequiresSession DefaultMessageTimeToLive DeadLetteringOnMessageExpiration
      DeadLetteringOnFilterEvaluationExceptions MessageCount MaxDeliveryCount EnableBatchedOperations Status ForwardTo
      CreatedAt UpdatedAt AccessedAt CountDetails UserMetadata ForwardDeadLetteredMessagesTo AutoDeleteOnIdle
      EntityAvailabilityStatus`),
  },
};

const DURATIONS: readonly string[] = [
  'lockDuration',
  'defaultMessageTimeToLive',
  'duplicateDetectionHistoryTimeWindow',
  'autoDeleteOnIdle',
];
const TARGETS: readonly string[] = ['forwardTo', 'forwardDeadLetteredMessagesTo'];
const NEVER = '0001-01-01T00:00:00Z';
const KEY_BYTES = 32;

function settingOf(name: string): keyof EntitySettings | undefined {
  const setting = name.charAt(0).toLowerCase() + name.slice(1);
  return setting in DEFAULT_SETTINGS ? (setting as keyof EntitySettings) : undefined;
}

export function kindOf(description: XmlElement): EntityKind | undefined {
  return (['queue', 'topic', 'subscription'] as const).find(
    (kind) => DESCRIPTIONS[kind].name === nameOf(description),
  );
}

function invalid(name: string, text: string, expected: string): Error {
  return badArgument(`${name} is '${text.slice(0, 100)}', but must be ${expected}.`);
}

function oneOf<T extends string>(name: string, text: string, choices: readonly T[]): T {
  const choice = choices.find((one) => one.toLowerCase() === text.toLowerCase());
  if (choice === undefined) throw invalid(name, text, `one of ${choices.join(', ')}`);
  return choice;
}

function readAuthorizationRule(rule: XmlElement, ids: IdSource): AuthorizationRule {
  const key = (name: string): string =>
    readChildText(rule, name) ?? Buffer.from(ids.bytes(KEY_BYTES)).toString('base64');
  const rights = childrenOf(childOf(rule, 'Rights')).map(({ text }) =>
    oneOf('AccessRights', text.trim(), RIGHTS),
  );
  return {
    keyName: readChildText(rule, 'KeyName') ?? '',
    primaryKey: key('PrimaryKey'),
    secondaryKey: key('SecondaryKey'),
    rights: [...new Set(rights)],
  };
}

/**
 * SDKs send a forwarding target as a URL. Its host is ignored, as that of a token is. The Java SDK takes a URL with the scheme `sb`
 * for a name, and puts its own endpoint in front of it.
 */
function pathOfTarget(name: string, text: string): string {
  const path = text
    .replace(/^(?:[a-z]+:\/\/[^/]*(?:\/|$)){1,2}/i, '')
    .split('/')
    .filter((segment) => segment !== '');
  if (path.length === 0) throw invalid(name, text, 'the name or the URL of a queue or topic');
  return path.join('/');
}

function readSetting(setting: keyof EntitySettings, name: string, text: string): unknown {
  if (setting === 'status') return oneOf(name, text, STATUSES);
  if (TARGETS.includes(setting)) return pathOfTarget(name, text);
  if (DURATIONS.includes(setting)) {
    const ticks = parseIsoDuration(text);
    if (ticks === undefined || ticks <= 0n)
      throw invalid(name, text, 'a positive ISO 8601 duration, such as PT30S');
    return formatIsoDuration(ticks);
  }
  if (typeof DEFAULT_SETTINGS[setting] === 'boolean')
    return ['true', '1'].includes(oneOf(name, text, ['true', 'false', '1', '0']));
  if (!/^-?\d{1,15}$/.test(text)) throw invalid(name, text, 'a whole number');
  return Number(text);
}

/** The settings that the description gives. As in Azure, read-only and unknown elements are ignored. */
export function readSettings(
  kind: EntityKind,
  description: XmlElement,
  ids: IdSource,
): Partial<EntitySettings> {
  const settings: Record<string, unknown> = {};
  for (const name of DESCRIPTIONS[kind].elements) {
    const setting = settingOf(name);
    const given = childOf(description, name);
    if (setting === undefined || given === undefined) continue;
    if (setting === 'authorizationRules')
      settings[setting] = childrenOf(given).map((rule) => readAuthorizationRule(rule, ids));
    else if (setting === 'userMetadata') settings[setting] = given.text;
    else if (given.text.trim() !== '') settings[setting] = readSetting(setting, name, given.text.trim());
  }
  return settings;
}

function writeAuthorizationRule({ keyName, primaryKey, secondaryKey, rights }: AuthorizationRule): string {
  const fields = elements({
    ClaimType: 'SharedAccessKey',
    ClaimValue: 'None',
    Rights: rights.map((right) => element('AccessRights', right)),
    KeyName: keyName,
    PrimaryKey: primaryKey,
    SecondaryKey: secondaryKey,
  });
  return element('AuthorizationRule', fields, { 'i:type': 'SharedAccessAuthorizationRule' });
}

/** What a description shows besides the entity's record. */
export interface EntityState {
  readonly host: string;
  readonly counts: MessageCounts;
  /** 0 = never. */
  readonly accessedAt: number;
  /** The subscriptions of a topic. */
  readonly subscriptions: readonly Entity[];
  readonly showsKeys: boolean;
  readonly defaultMessageKilobytes: number;
}

function writeSetting(settings: EntitySettings, setting: keyof EntitySettings, state: EntityState): Content {
  const value = settings[setting];
  if (typeof value === 'object') return state.showsKeys ? value.map(writeAuthorizationRule) : [];
  if (setting === 'maxSizeInMegabytes') return totalMegabytesOf(settings);
  if (setting === 'maxMessageSizeInKilobytes' && value === 0) return state.defaultMessageKilobytes;
  if (typeof value !== 'string') return value;
  if (value === '') return undefined;
  if (TARGETS.includes(setting)) return `sb://${state.host}/${value}`;
  // The configuration may count in weeks, which .NET cannot read.
  const ticks = DURATIONS.includes(setting) ? parseIsoDuration(value) : undefined;
  return ticks === undefined ? value : formatIsoDuration(ticks);
}

function writeCounts(counts: MessageCounts): string {
  const details = elements({
    'd2p1:ActiveMessageCount': counts.active,
    'd2p1:DeadLetterMessageCount': counts.deadLetters,
    'd2p1:ScheduledMessageCount': counts.scheduled,
    'd2p1:TransferMessageCount': counts.transfers,
    'd2p1:TransferDeadLetterMessageCount': counts.transferDeadLetters,
  });
  return element('CountDetails', details, {
    'xmlns:d2p1': 'http://schemas.microsoft.com/netservices/2011/06/servicebus',
  });
}

export function writeEntity({ kind, settings, createdAt, updatedAt }: Entity, state: EntityState): string {
  const { counts, accessedAt, subscriptions } = state;
  const rules = subscriptions.flatMap((subscription) => subscription.rules);
  const correlationFilters = rules.filter(({ filter }) => filter.kind === 'correlation').length;
  const readOnly: Readonly<Record<string, Content>> = {
    SizeInBytes: counts.bytes,
    MessageCount: counts.total,
    CreatedAt: timeText(createdAt),
    UpdatedAt: timeText(updatedAt),
    AccessedAt: accessedAt === 0 ? NEVER : timeText(accessedAt),
    SubscriptionCount: subscriptions.length,
    SqlFilterCount: rules.length - correlationFilters,
    CorrelationFilterCount: correlationFilters,
    EntityAvailabilityStatus: 'Available',
    IsAnonymousAccessible: false,
    FilteringMessagesBeforePublishing: false,
    EnableSubscriptionPartitioning: false,
  };
  const children = DESCRIPTIONS[kind].elements.map((name) => {
    if (name === 'CountDetails') return writeCounts(counts);
    const setting = settingOf(name);
    return element(name, setting === undefined ? readOnly[name] : writeSetting(settings, setting, state));
  });
  return element(DESCRIPTIONS[kind].name, children, SERVICE_BUS_NAMESPACES);
}
