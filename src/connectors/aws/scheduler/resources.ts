import type { ChannelName } from '../../../core/channel-name.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { nameOfKey, prefixOfKey } from '../../kit/access/namespaces.ts';
import {
  linkTo,
  registryCollection,
  type Definition,
  type Endpoint,
  type Resource,
  type ResourceCollection,
  type ResourceLink,
  type ResourceRouting,
} from '../../kit/resources/resources.ts';
import { isListed } from '../shared/access/ownership.ts';
import type { AwsConfig } from '../config/config.ts';
import { DELIVERY_QUEUE_KIND } from '../event-model/events/records.ts';
import { destinationOf } from '../event-model/target.ts';
import { queueKeyOfArn } from '../shared/names.ts';
import { configFor, namespaceOf } from '../shared/namespaces.ts';
import { definitionOf } from './declared/definitions.ts';
import { SCHEDULE, SCHEDULE_GROUP } from './declared/kinds.ts';
import {
  DEFAULT_GROUP,
  groupArn,
  GROUP_PREFIX,
  groupChannel,
  groupOfChannel,
  partsOfScheduleKey,
  scheduleArn,
  scheduleKey,
} from '../event-model/scheduler/names.ts';
import { hideUnlisted } from '../shared/access/trace-mentions.ts';
import { ownedSchedule, scheduleRunAs } from '../event-model/scheduler/owners.ts';
import {
  findGroup,
  GROUP_KIND,
  SCHEDULE_KIND,
  type GroupRecord,
  type ScheduleRecord,
} from '../event-model/scheduler/records.ts';
import { sendingsOf } from '../event-model/scheduler/targets.ts';
import { nextTimesOf, timetableOfSchedule } from '../event-model/timing/timetable.ts';

/** The kinds of resources, by the kind of a target's destination. */
const TARGET_KINDS: Readonly<Record<string, string>> = {
  queue: 'sqs-queue',
  topic: 'sns-topic',
  bus: 'eventbridge-bus',
};

/** The schedules and their groups in the registry. The default group is found by its name, and listed once it has tags. */
export function schedulerCollections(
  registry: RegistryView,
  config: AwsConfig,
): readonly ResourceCollection[] {
  const groups = registryCollection<GroupRecord>(registry, GROUP_KIND, (key, record) =>
    group(config, key, record),
  );
  const schedules = registryCollection<ScheduleRecord>(registry, SCHEDULE_KIND, (key, record) =>
    schedule(config, key, record),
  );
  const get = (key: string): Resource | undefined => {
    const entry = findGroup(registry, key);
    return entry && group(config, key, entry.value);
  };
  const hiddenInTrace = hideUnlisted(GROUP_PREFIX, function* schedulesOf(channel) {
    const prefix = scheduleKey(groupOfChannel(channel), '');
    for (const { key, value } of registry.scan<ScheduleRecord>(SCHEDULE_KIND, prefix)) {
      if (!key.startsWith(prefix)) return;
      const names = [`schedule ${key.slice(prefix.length)}`, value.settings.Target.Arn];
      yield { owned: ownedSchedule(config, key, value), names };
    }
  });
  return [
    { kind: 'scheduler-group', description: SCHEDULE_GROUP, ...groups, get },
    { kind: 'scheduler-schedule', description: SCHEDULE, hasSchedules: true, hiddenInTrace, ...schedules },
  ];
}

/** The queue of a group's pending deliveries. */
export function groupQueue(
  registry: RegistryView,
  config: AwsConfig,
  channel: ChannelName,
): Resource | undefined {
  if (registry.get(DELIVERY_QUEUE_KIND, channel) === undefined) return undefined;
  const entry = findGroup(registry, groupOfChannel(channel));
  const queueDeletion = 'It holds the pending deliveries of a schedule group, and is deleted with the group.';
  return entry && { ...group(config, entry.key, entry.value), role: 'internal', queueDeletion };
}

function namespaceFields(config: AwsConfig, group: string): Definition {
  return prefixOfKey(group) === '' ? {} : { ...namespaceOf(config, group) };
}

function group(config: AwsConfig, key: string, record: GroupRecord): Resource {
  return {
    kind: 'scheduler-group',
    id: key,
    type: SCHEDULE_GROUP.type,
    name: key,
    channel: groupChannel(key),
    role: 'route',
    usesLog: false,
    // A group has no edges, so it would only fill the topology.
    routing: () => ({ links: [], isBuiltIn: true }),
    describe: () => ({
      definition: { name: nameOfKey(key), ...namespaceFields(config, key), tags: record.tags },
      addresses: { arn: groupArn(configFor(config, record), key) },
      links: [],
    }),
  };
}

function schedule(config: AwsConfig, key: string, record: ScheduleRecord): Resource {
  const { group, name } = partsOfScheduleKey(key);
  const { settings } = record;
  const routing = (): ResourceRouting => {
    const links: ResourceLink[] = [];
    const endpoints: Endpoint[] = [];
    const arns = new Set(
      sendingsOf(settings.Target, namespaceOf(config, group)).map(({ target }) => target.Arn),
    );
    for (const arn of arns) {
      const { kind, key: id } = destinationOf(config, arn);
      const linked = TARGET_KINDS[kind];
      if (linked !== undefined) links.push({ relation: 'target', kind: linked, id });
      else endpoints.push({ kind: kind === 'function' ? kind : 'endpoint', name: id, relation: 'push' });
    }
    links.push(
      ...linkTo(
        'dead-letter',
        'sqs-queue',
        queueKeyOfArn(config, settings.Target.DeadLetterConfig?.Arn ?? ''),
      ),
    );
    return {
      links,
      endpoints,
      filter: settings.ScheduleExpression,
      inactive: settings.State === 'DISABLED' ? 'disabled' : undefined,
    };
  };
  return {
    kind: 'scheduler-schedule',
    id: key,
    type: SCHEDULE.type,
    name: nameOfKey(group) === DEFAULT_GROUP ? name : `${nameOfKey(group)}/${name}`,
    channel: groupChannel(group),
    isVisibleTo: (client) =>
      client.sees('queue', groupChannel(group)) && isListed(client, () => ownedSchedule(config, key, record)),
    runAsUser: () => scheduleRunAs(config, key, record),
    role: 'route',
    usesLog: false,
    routing,
    plan: { inputs: [settings.Target.Input ?? ''], timeZone: settings.ScheduleExpressionTimezone },
    nextTimes: (now) => nextTimesOf(timetableOfSchedule(record), now),
    describe: () => ({
      definition: {
        name,
        group: nameOfKey(group),
        ...namespaceFields(config, group),
        ...definitionOf(config, group, settings),
      },
      addresses: { arn: scheduleArn(configFor(config, record), key) },
      links: routing().links,
    }),
  };
}
