import { keepingNumbers, stringifyExactJson } from '../../../../base/exact-json.ts';
import type { Change, RegistryEntry } from '../../../../core/registry/types.ts';
import { nameOfKey, prefixOfKey } from '../../../kit/access/namespaces.ts';
import { keyOf, namespaceOf } from '../../shared/namespaces.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { onArchive, TO_CREATE_ARCHIVE, TO_LIST_ARCHIVES } from '../access.ts';
import { busKeyOf, namedBus, namedBusKey } from '../buses.ts';
import { ARN, checked, DESCRIPTION, secondsOf } from '../constraints.ts';
import { ArchiveNameShape, RetentionDaysShape } from '../../models/gen/events.ts';
import { alreadyExists, invalid, notFound } from '../../shared/events-errors.ts';
import { archiveChannel, busArn, busChannel, eventsArn, ruleKey } from '../../event-model/events/names.ts';
import { changing, ownEntries, sees } from '../operation.ts';
import { checkPattern } from '../patterns/pattern.ts';
import {
  ARCHIVE_KIND,
  REPLAY_KIND,
  RULE_KIND,
  type ArchiveRecord,
  type ReplayRecord,
  type RuleRecord,
} from '../../event-model/events/records.ts';
import { ruleCreation } from '../rules.ts';
import { checkPatternStrictly } from '../strict-checks.ts';
import type { AwsContext } from '../../shared/context.ts';
import { FixedFields } from '../../../kit/declared/declared-kinds.ts';
import { isSameState } from '../../../kit/declared/states.ts';

/* An archive is a log, and a managed rule on its bus that appends the matching events to it. */

const DAY_MS = 24 * 60 * 60 * 1000;
const RETENTION_DAYS_MAX = 100_000;
const ARCHIVE_NAME = { ...ArchiveNameShape, pattern: '[\\.\\-_A-Za-z0-9]*[\\-_A-Za-z0-9]' };
const BUS_DELETED =
  'The event bus was deleted. This archive keeps its events, but gets none from a new bus of that name. Create another archive for those.';

type Archive = RegistryEntry<ArchiveRecord>;

function namedKey({ input, services }: Call): string {
  return keyOf(
    services.config,
    checked(input, (the) => the.text('ArchiveName', ARCHIVE_NAME)),
  );
}

function namedArchive(call: Call): Archive {
  const key = namedKey(call);
  const archive = call.services.broker.registry.get<ArchiveRecord>(ARCHIVE_KIND, key);
  if (archive === undefined) throw notFound(`Archive ${nameOfKey(key)} does not exist.`);
  return archive;
}

/** The settings that the request lists. */
function readSettings({ input, services }: Call): Partial<ArchiveRecord> {
  const settings = checked(input, (the) => ({
    description: the.optional('Description', DESCRIPTION),
    retentionDays: the.integer('RetentionDays', { ...RetentionDaysShape, max: RETENTION_DAYS_MAX }),
    pattern: optionalText(input, 'EventPattern'),
  }));
  if (settings.pattern) {
    checkPattern(settings.pattern);
    checkPatternStrictly(services, `archive ${String(input['ArchiveName'])}`, settings.pattern);
  }
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}

function managedRuleName(key: string): string {
  return `Events-Archive-${nameOfKey(key)}`;
}

/** Replayed events have `replay-name`, which keeps them out of the archive. */
function managedRule({ config }: AwsContext, key: string, { pattern }: ArchiveRecord): RuleRecord {
  return {
    pattern: stringifyExactJson({
      ...(pattern ? keepingNumbers(JSON.parse(pattern) as object, pattern) : {}),
      'replay-name': [{ exists: false }],
    }),
    state: 'ENABLED',
    archive: key,
    targets: [{ Id: managedRuleName(key), Arn: `arn:aws:events:${namespaceOf(config, key).region}:::` }],
    tags: {},
  };
}

/** The archive's rule, unless it was deleted with its bus. */
function ruleOf({ broker }: AwsContext, { key, value }: Archive): RegistryEntry<RuleRecord> | undefined {
  const rule = broker.registry.get<RuleRecord>(RULE_KIND, ruleKey(value.bus, managedRuleName(key)));
  return rule?.value.archive === key ? rule : undefined;
}

function stateOf(services: AwsContext, archive: Archive): 'ENABLED' | 'DISABLED' {
  return ruleOf(services, archive) === undefined ? 'DISABLED' : 'ENABLED';
}

function summaryOf(services: AwsContext, archive: Archive): object {
  const { key, value } = archive;
  const stats = services.broker.logStats(archiveChannel(key));
  const state = stateOf(services, archive);
  return {
    ArchiveName: nameOfKey(key),
    EventSourceArn: busArn(services.config, value.bus),
    State: state,
    StateReason: state === 'DISABLED' ? BUS_DELETED : undefined,
    RetentionDays: value.retentionDays,
    SizeBytes: stats?.bytes ?? 0,
    EventCount: stats?.events ?? 0,
    CreationTime: secondsOf(value.createdAt),
  };
}

export const createArchive = changing('CreateArchive', TO_CREATE_ARCHIVE, async (call) => {
  const { services, input } = call;
  const { broker, config, clock } = services;
  const key = namedKey(call);
  checked(input, (the) => the.text('EventSourceArn', ARN));
  const bus = namedBus(call, 'EventSourceArn');
  if (prefixOfKey(bus.key) !== prefixOfKey(key))
    throw invalid(
      'Parameter EventSourceArn is not valid. Reason: The event bus is in another account or region.',
    );
  const value = { bus: bus.key, createdAt: clock.now(), retentionDays: 0, ...readSettings(call) };
  const name = managedRuleName(key);
  if (broker.registry.get(ARCHIVE_KIND, key) !== undefined)
    throw alreadyExists(`Archive ${nameOfKey(key)} already exists.`);
  if (broker.registry.get(RULE_KIND, ruleKey(bus.key, name)) !== undefined)
    throw alreadyExists(`Rule ${name} already exists.`);
  await broker.change([
    { do: 'put', kind: ARCHIVE_KIND, key, value, expected: 0 },
    ...ruleCreation(services, bus, name, managedRule(services, key, value)),
    {
      do: 'create-log',
      channel: archiveChannel(key),
      settings: { retentionMs: value.retentionDays * DAY_MS },
      at: { queue: busChannel(bus.key) },
    },
  ]);
  return {
    ArchiveArn: eventsArn(config, 'archive', key),
    State: 'ENABLED',
    CreationTime: secondsOf(value.createdAt),
  };
});

export const updateArchive = changing('UpdateArchive', onArchive('manage'), async (call) => {
  const settings = readSettings(call);
  if (Object.keys(settings).length === 0)
    throw invalid('At least one of EventPattern, RetentionDays or Description must be provided.');
  const archive = namedArchive(call);
  return storeArchive(call, archive, { ...archive.value, ...settings });
});

/** Gives an archive exactly the settings that CreateArchive would. EventBridge has no such operation. */
export const replaceArchive = changing('UpdateArchive', onArchive('manage'), async (call) => {
  const archive = namedArchive(call);
  const { bus, createdAt } = archive.value;
  // An archive whose bus was deleted gets no events from a new bus of that name.
  if (namedBusKey(call, 'EventSourceArn') !== bus || ruleOf(call.services, archive) === undefined)
    throw new FixedFields(['bus']);
  const value = { bus, createdAt, retentionDays: 0, ...readSettings(call) };
  if (!isSameState(value, archive.value)) await storeArchive(call, archive, value);
});

/** Changes an archive's record together with its log and its rule. */
async function storeArchive({ services }: Call, archive: Archive, value: ArchiveRecord): Promise<object> {
  const { key } = archive;
  const rule = ruleOf(services, archive);
  const changes: Change[] = [
    { do: 'put', kind: ARCHIVE_KIND, key, value, expected: archive.version },
    {
      do: 'update-log',
      channel: archiveChannel(key),
      settings: { retentionMs: value.retentionDays * DAY_MS },
    },
  ];
  if (rule !== undefined)
    changes.push({
      do: 'put',
      kind: RULE_KIND,
      key: rule.key,
      value: managedRule(services, key, value),
      expected: rule.version,
    });
  await services.broker.change(changes);
  return {
    ArchiveArn: eventsArn(services.config, 'archive', key),
    State: stateOf(services, archive),
    CreationTime: secondsOf(value.createdAt),
  };
}

/** Deletes the archive with its events, its rule and its replays. */
export const deleteArchive = changing('DeleteArchive', onArchive('manage'), async (call) => {
  const { broker } = call.services;
  const archive = namedArchive(call);
  const replays = broker.registry
    .list<ReplayRecord>(REPLAY_KIND)
    .filter(({ value }) => value.archive === archive.key);
  const dependents = [ruleOf(call.services, archive) ?? [], replays].flat();
  await broker.change([
    { do: 'remove', kind: ARCHIVE_KIND, key: archive.key, expected: archive.version },
    ...dependents.map(({ kind, key }): Change => ({ do: 'remove', kind, key })),
    { do: 'delete-log', channel: archiveChannel(archive.key) },
  ]);
});

const describeArchive: ServiceOperation = {
  name: 'DescribeArchive',
  access: onArchive('any'),
  async run(call) {
    const { services } = call;
    const archive = namedArchive(call);
    await services.broker.refresh([archiveChannel(archive.key)]);
    return {
      ...summaryOf(services, archive),
      ArchiveArn: eventsArn(services.config, 'archive', archive.key),
      Description: archive.value.description,
      EventPattern: archive.value.pattern || undefined,
    };
  },
};

const listArchives: ServiceOperation = {
  name: 'ListArchives',
  access: TO_LIST_ARCHIVES,
  async run(call) {
    const { services, input } = call;
    const [source, state] = [optionalText(input, 'EventSourceArn'), optionalText(input, 'State')];
    const { items, nextToken } = ownEntries<ArchiveRecord>(
      call,
      ARCHIVE_KIND,
      (archive) =>
        sees(call, busChannel(archive.value.bus)) &&
        (source === undefined || busKeyOf(services.config, source) === archive.value.bus) &&
        (state === undefined || state === stateOf(services, archive)),
    );
    // The archives of a deleted bus can still be listed.
    if (source !== undefined && items.length === 0) namedBus(call, 'EventSourceArn');
    await services.broker.refresh(items.map(({ key }) => archiveChannel(key)));
    return { Archives: items.map((archive) => summaryOf(services, archive)), NextToken: nextToken };
  },
};

export const ARCHIVE_OPERATIONS = [
  createArchive,
  updateArchive,
  deleteArchive,
  describeArchive,
  listArchives,
];
