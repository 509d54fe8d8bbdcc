import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { KindDescription } from '../../kit/resources/resource-kinds.ts';
import type {
  Onward,
  ConnectorResources,
  Definition,
  Resource,
  ResourceCollection,
  ResourceLink,
} from '../../kit/resources/resources.ts';
import {
  BY_KIND,
  DEFAULT_SETTINGS,
  entityOf,
  findEntity,
  splitSubscriptionPath,
  subscriptionsOf,
  UNLIMITED,
  type Entity,
  type EntityKind,
  type EntityRecord,
  type EntitySettings,
} from '../entities/entity.ts';
import { ENTITY_KIND, keyOfChannel, PREFIX } from '../entities/names.ts';
import type { Rule } from '../rules/rule.ts';
import { DEAD_LETTER_QUEUE, DESCRIPTIONS, KIND_OF, QUEUE, RULE, SUBSCRIPTION, TOPIC } from './kinds.ts';
import { FORMAT } from './message-format.ts';
import { definitionOfRule, filterText } from './rule-definitions.ts';
import { decodeSections } from '../messages/body-decoder.ts';
import { readAddress } from '../entities/channel-addresses.ts';

/** Separates an entity's key from the rest of an id. It sorts before every character of a key, so ids have the order of their entities. */
const PART = ',';
const TRANSFER = `${PART}transfer`;
/** How many entities are read at a time. */
const ENTITIES_PER_READ = 200;

export function ruleId(subscriptionPath: string, name: string): string {
  return (subscriptionPath + PART + name).toLowerCase();
}

/** The key of the entity that a resource belongs to. */
export function keyOfId(id: string): string {
  return (id.split(PART, 1)[0] ?? '').toLowerCase();
}

/** The entities in the registry, with their dead-letter queues and rules. */
export function storedResources(broker: Broker): ConnectorResources {
  const { registry } = broker;
  const itself = (entity: Entity): readonly Resource[] => [entityResource(registry, entity)];
  const deadLetters = (entity: Entity): readonly Resource[] => deadLetterResources(broker, entity);
  const collection = (
    kind: string,
    description: KindDescription,
    of: EntityKind | undefined,
    resourcesOf: (entity: Entity) => readonly Resource[],
  ): ResourceCollection => ({
    kind,
    description,
    *list(from) {
      for (const entity of entitiesFrom(registry, of, keyOfId(from))) yield* resourcesOf(entity);
    },
    get(id) {
      const entity = findEntity(registry, keyOfId(id));
      if (entity === undefined || (of !== undefined && entity.kind !== of)) return undefined;
      return resourcesOf(entity).find((one) => one.id === id.toLowerCase());
    },
  });
  const find = (channel: ChannelName): Resource | undefined => {
    const entity = channel.startsWith(PREFIX)
      ? findEntity(registry, keyOfChannel(channel.slice(PREFIX.length)))
      : undefined;
    if (entity === undefined) return undefined;
    return (entity.channel === channel ? itself : deadLetters)(entity).find((one) => one.channel === channel);
  };
  const withChannels = (one: ResourceCollection): ResourceCollection => ({
    ...one,
    format: FORMAT,
    named: (name) =>
      [find((PREFIX + name.toLowerCase()) as ChannelName) ?? []]
        .flat()
        .filter(({ kind }) => kind === one.kind),
  });
  return {
    collections: [
      withChannels(collection(QUEUE, DESCRIPTIONS.queue, 'queue', itself)),
      withChannels(collection(TOPIC, DESCRIPTIONS.topic, 'topic', itself)),
      withChannels(collection(SUBSCRIPTION, DESCRIPTIONS.subscription, 'subscription', itself)),
      withChannels(collection(DEAD_LETTER_QUEUE, DESCRIPTIONS.deadLetters, undefined, deadLetters)),
      collection(RULE, DESCRIPTIONS.rule, 'subscription', (entity) =>
        entity.rules.map((rule) => ruleResource(entity, rule)).sort((a, b) => (a.id < b.id ? -1 : 1)),
      ),
    ],
    find,
    decoders: [decodeSections],
    readAddress: (text) => readAddress(registry, text),
  };
}

/** Reads a few entities at a time, so that the registry may change while the caller pauses. */
function* entitiesFrom(
  registry: RegistryView,
  kind: EntityKind | undefined,
  first: string,
): Iterable<Entity> {
  for (let from = first; ;) {
    const page: Entity[] = [];
    for (const entry of kind === undefined
      ? registry.scan<EntityRecord>(ENTITY_KIND, from)
      : registry.scanGroup<EntityRecord>(BY_KIND, kind, from))
      if (page.push(entityOf(entry)) === ENTITIES_PER_READ) break;
    yield* page;
    const last = page[ENTITIES_PER_READ - 1];
    if (last === undefined) return;
    from = last.key + PART;
  }
}

export function forwardingLinks(registry: RegistryView, path: string): readonly ResourceLink[] {
  if (path === '') return [];
  return [
    {
      relation: 'target',
      kind: findEntity(registry, path)?.kind === 'topic' ? TOPIC : QUEUE,
      id: path.toLowerCase(),
    },
  ];
}

function topicLink({ key }: Entity): ResourceLink {
  return { relation: 'source', kind: TOPIC, id: splitSubscriptionPath(key)?.topic ?? '' };
}

function deadLettersOnward(registry: RegistryView, { settings }: Entity): Onward | undefined {
  const path = settings.forwardDeadLetteredMessagesTo;
  const target = path === '' ? undefined : findEntity(registry, path);
  if (target?.kind !== 'topic' || subscriptionsOf(registry, target).length > 0) return undefined;
  return { obstacle: `they are forwarded to the topic '${target.path}', which has no subscription` };
}

function entityResource(registry: RegistryView, entity: Entity): Resource {
  const { kind, key, path, channel, settings } = entity;
  const outgoing = (): readonly ResourceLink[] =>
    kind === 'topic'
      ? []
      : [
          ...forwardingLinks(registry, settings.forwardTo),
          { relation: 'dead-letter', kind: DEAD_LETTER_QUEUE, id: key },
        ];
  return {
    kind: KIND_OF[kind],
    id: key,
    type: DESCRIPTIONS[kind].type,
    name: path,
    channel,
    role: kind === 'topic' ? 'topic' : 'queue',
    usesLog: false,
    deadLetterQueues: kind === 'topic' ? undefined : [entity.deadLetters, entity.transferDeadLetters],
    subscriptionCount: kind === 'topic' ? () => subscriptionsOf(registry, entity).length : undefined,
    queueDeletion: `Delete the ${kind} with a Service Bus administration client, or as a resource.`,
    // A subscription's rules are its edges from the topic.
    routing: () => ({ links: outgoing(), onward: () => deadLettersOnward(registry, entity) }),
    describe: () => ({
      definition: definitionOf(entity),
      links: kind === 'subscription' ? [topicLink(entity), ...outgoing()] : outgoing(),
    }),
  };
}

/** Has the settings of the kind's form, except those that stand for "none". */
function definitionOf({ kind, path, settings, rules }: Entity): Definition {
  const shown = DESCRIPTIONS[kind].fields.flatMap(({ path: [name = ''] }) => {
    const value = name in DEFAULT_SETTINGS ? settings[name as keyof EntitySettings] : '';
    return value === '' || value === 0 || value === UNLIMITED ? [] : [[name, value] as const];
  });
  const names = kind === 'subscription' ? splitSubscriptionPath(path) : { name: path };
  return {
    ...names,
    ...Object.fromEntries(shown),
    ...(kind === 'subscription' && { rules: rules.map(definitionOfRule) }),
  };
}

function deadLetterResources(broker: Broker, entity: Entity): readonly Resource[] {
  const { kind, key, path, settings } = entity;
  if (kind === 'topic') return [];
  const resource = (id: string, channel: ChannelName, name: string, forwardTo: string): Resource => {
    const links = forwardingLinks(broker.registry, forwardTo);
    return {
      kind: DEAD_LETTER_QUEUE,
      id,
      type: DESCRIPTIONS.deadLetters.type,
      name,
      channel,
      role: 'queue',
      usesLog: false,
      queueDeletion: `It is deleted with its ${kind}.`,
      routing: () => ({ links, isBuiltIn: true }),
      describe: () => ({ definition: {}, links }),
    };
  };
  const ordinary = resource(
    key,
    entity.deadLetters,
    `${path}/$DeadLetterQueue`,
    settings.forwardDeadLetteredMessagesTo,
  );
  if (broker.queueStats(entity.transferDeadLetters) === undefined) return [ordinary];
  return [
    ordinary,
    resource(key + TRANSFER, entity.transferDeadLetters, `${path}/$Transfer/$DeadLetterQueue`, ''),
  ];
}

function ruleResource(subscription: Entity, rule: Rule): Resource {
  const { key, path, channel } = subscription;
  const links: readonly ResourceLink[] = [
    topicLink(subscription),
    { relation: 'target', kind: SUBSCRIPTION, id: key },
  ];
  return {
    kind: RULE,
    id: ruleId(key, rule.name),
    type: DESCRIPTIONS.rule.type,
    name: `${path}/Rules/${rule.name}`,
    channel,
    role: 'route',
    usesLog: false,
    routing: () => ({
      links,
      filter: filterText(rule),
      inactive: ['Disabled', 'SendDisabled'].includes(subscription.settings.status) ? 'disabled' : undefined,
    }),
    describe() {
      const { topic, name } = splitSubscriptionPath(path) ?? {};
      return { definition: { topic, subscription: name, ...definitionOfRule(rule) }, links };
    },
  };
}
