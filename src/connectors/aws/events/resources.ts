import type { ChannelName } from '../../../core/channel-name.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { nameOfKey, prefixOfKey } from '../../kit/access/namespaces.ts';
import { endpointName } from '../../../transport/outgoing/post-events.ts';
import {
  linkTo,
  registryCollection,
  type ConnectorResources,
  type Definition,
  type Endpoint,
  type Resource,
  type ResourceLink,
  type ResourceRouting,
} from '../../kit/resources/resources.ts';
import { isListed } from '../shared/access/ownership.ts';
import { hideUnlisted } from '../shared/access/trace-mentions.ts';
import type { AwsConfig } from '../config/config.ts';
import { queueKeyOfArn } from '../shared/names.ts';
import { configFor, configOfKey, namespaceOf } from '../shared/namespaces.ts';
import { nextTimesOf, timetableOfRule } from '../event-model/timing/timetable.ts';
import { API_DESTINATION, EVENT_ARCHIVE, EVENT_BUS, EVENT_RULE } from './declared/kinds.ts';
import { declaredTarget } from './declared/targets.ts';
import {
  ARCHIVE_PREFIX,
  archiveChannel,
  BUS_PREFIX,
  busArn,
  busChannel,
  destinationResource,
  eventsArn,
  partsOfRuleKey,
  ruleArn,
} from '../event-model/events/names.ts';
import { destinationRunAs, ownedRule, ruleRunAs } from '../event-model/events/owners.ts';
import {
  ARCHIVE_KIND,
  BUS_KIND,
  DESTINATION_KIND,
  RULE_KIND,
  type ArchiveRecord,
  type BusRecord,
  type DestinationRecord,
  type RuleRecord,
} from '../event-model/events/records.ts';
import { destinationOf, type TargetDescription } from '../event-model/target.ts';

const KIND_OF_DESTINATION = {
  queue: 'sqs-queue',
  topic: 'sns-topic',
  bus: 'eventbridge-bus',
  'api-destination': 'eventbridge-destination',
} as const;

/** The buses, rules, archives and API destinations in the registry. Connections are left out, because they hold secrets. */
export function eventResources(registry: RegistryView, config: AwsConfig): ConnectorResources {
  const buses = registryCollection<BusRecord>(registry, BUS_KIND, (key, record) => bus(config, key, record));
  const rules = registryCollection<RuleRecord>(registry, RULE_KIND, (key, record) =>
    rule(config, key, record),
  );
  const archives = registryCollection<ArchiveRecord>(registry, ARCHIVE_KIND, (key, record) =>
    archive(config, key, record),
  );
  const destinations = registryCollection<DestinationRecord>(registry, DESTINATION_KIND, (key, record) =>
    destination(config, key, record),
  );
  const hiddenInTrace = hideUnlisted(BUS_PREFIX, function* rulesOf(channel) {
    for (const { key, value } of registry.scan<RuleRecord>(RULE_KIND, '')) {
      const { bus: busKey, name } = partsOfRuleKey(key);
      if (busChannel(busKey) !== channel) continue;
      const names = [`rule ${name}`, ...value.targets.map(({ Arn }) => Arn)];
      yield { owned: ownedRule(config, key, value), names };
    }
  });
  return {
    collections: [
      { kind: 'eventbridge-bus', description: EVENT_BUS, ...buses },
      { kind: 'eventbridge-rule', description: EVENT_RULE, hasSchedules: true, hiddenInTrace, ...rules },
      { kind: 'eventbridge-archive', description: EVENT_ARCHIVE, ...archives },
      { kind: 'eventbridge-destination', description: API_DESTINATION, ...destinations },
    ],
    find(channel: ChannelName) {
      if (channel.startsWith(ARCHIVE_PREFIX)) return archives.get(channel.slice(ARCHIVE_PREFIX.length));
      return channel.startsWith(BUS_PREFIX) ? buses.get(channel.slice(BUS_PREFIX.length)) : undefined;
    },
  };
}

function declaredName(config: AwsConfig, key: string): Definition {
  return { name: nameOfKey(key), ...(prefixOfKey(key) !== '' && namespaceOf(config, key)) };
}

function bus(config: AwsConfig, key: string, { settings, tags }: BusRecord): Resource {
  return {
    kind: 'eventbridge-bus',
    id: key,
    type: EVENT_BUS.type,
    name: key,
    channel: busChannel(key),
    role: 'topic',
    usesLog: false,
    queueDeletion:
      'It holds the pending deliveries of the bus. Delete the bus with DeleteEventBus (aws events delete-event-bus).',
    describe: () => ({
      definition: { ...declaredName(config, key), description: settings['Description'], tags },
      addresses: { arn: busArn(config, key) },
      links: [],
    }),
  };
}

/** Where targets lead in the topology. */
function routingOfTargets(
  config: AwsConfig,
  targets: readonly TargetDescription[],
): Required<Pick<ResourceRouting, 'links' | 'endpoints'>> {
  const links = new Map<string, ResourceLink>();
  const endpoints = new Map<string, Endpoint>();
  for (const { Arn, DeadLetterConfig } of targets) {
    const { kind, key } = destinationOf(config, Arn);
    if (kind === 'function' || kind === 'other')
      endpoints.set(key, { kind: kind === 'other' ? 'endpoint' : kind, name: key, relation: 'push' });
    else links.set(`${kind} ${key}`, { relation: 'target', kind: KIND_OF_DESTINATION[kind], id: key });
    for (const link of linkTo('dead-letter', 'sqs-queue', queueKeyOfArn(config, DeadLetterConfig?.Arn ?? '')))
      links.set(link.id, link);
  }
  return { links: [...links.values()], endpoints: [...endpoints.values()] };
}

function rule(config: AwsConfig, key: string, record: RuleRecord): Resource {
  const { bus: busKey, name } = partsOfRuleKey(key);
  const { pattern, schedule, description, tags } = record;
  const targets = record.archive === undefined ? record.targets : [];
  const routing = (): ResourceRouting => {
    const { links, endpoints } = routingOfTargets(configOfKey(config, busKey), targets);
    const own = [
      ...linkTo('source', 'eventbridge-bus', busKey),
      ...linkTo('target', 'eventbridge-archive', record.archive),
    ];
    return {
      links: [...own, ...links],
      endpoints,
      inactive: record.state === 'DISABLED' ? 'disabled' : undefined,
    };
  };
  return {
    kind: 'eventbridge-rule',
    id: key,
    type: EVENT_RULE.type,
    name,
    channel: busChannel(busKey),
    isVisibleTo: (client) =>
      client.sees('queue', busChannel(busKey)) && isListed(client, () => ownedRule(config, key, record)),
    runAsUser: () => ruleRunAs(config, key, record),
    role: 'route',
    usesLog: false,
    routing,
    ...(schedule !== undefined && {
      plan: { inputs: targets.map(({ Input = '' }) => Input), timeZone: 'UTC' },
      nextTimes: (now) => nextTimesOf(timetableOfRule(record), now),
    }),
    describe: () => ({
      definition: {
        bus: busKey,
        name,
        pattern,
        schedule,
        enabled: record.state !== 'DISABLED',
        description,
        targets: targets.map((target) => declaredTarget(configOfKey(config, busKey), busKey, target)),
        tags,
      },
      addresses: { arn: ruleArn(configFor(config, record), key) },
      links: routing().links,
    }),
  };
}

function archive(
  config: AwsConfig,
  key: string,
  { bus: busKey, pattern, retentionDays, description }: ArchiveRecord,
): Resource {
  return {
    kind: 'eventbridge-archive',
    id: key,
    type: EVENT_ARCHIVE.type,
    name: key,
    channel: archiveChannel(key),
    role: 'topic',
    usesLog: true,
    describe: () => ({
      definition: {
        name: nameOfKey(key),
        bus: busKey,
        pattern: pattern || undefined,
        retentionDays,
        description,
      },
      addresses: { arn: eventsArn(config, 'archive', key) },
      links: [],
    }),
  };
}

function destination(config: AwsConfig, key: string, record: DestinationRecord): Resource {
  const { endpoint: url, method, ratePerSecond, description, id } = record;
  return {
    kind: 'eventbridge-destination',
    id: key,
    type: API_DESTINATION.type,
    name: key,
    channel: destinationResource(key),
    runAsUser: () => destinationRunAs(key, record),
    role: 'route',
    usesLog: false,
    routing: () => ({
      links: [],
      endpoints: [{ kind: 'endpoint', name: endpointName(url), relation: 'push' }],
    }),
    describe: () => ({
      definition: { ...declaredName(config, key), url, method, ratePerSecond, description },
      addresses: { arn: `${eventsArn(config, 'api-destination', key)}/${id}` },
      links: [],
    }),
  };
}
