import { isDeepStrictEqual } from 'node:util';
import type { Authority } from '../../../core/access/authority.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { ACCESSES } from '../../../core/access/resource.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ServiceBusConfig } from '../config.ts';
import { entityNotFound, ServiceBusError } from '../errors.ts';
import { defaultRule, type Rule } from '../rules/rule.ts';
import { checkEntityStrictly } from '../strict/entity-rules.ts';
import { checkPath, checkSettings } from './checks.ts';
import { countMessages, requireEmpty, type MessageCounts } from './counts.ts';
import { creationOf, deletionOf } from './changes.ts';
import { checkRules } from './rule-lists.ts';
import {
  BY_KIND,
  BY_TOPIC,
  DEFAULT_SETTINGS,
  entityOf,
  findEntity,
  requireEntity,
  splitSubscriptionPath,
  subscriptionPath,
  subscriptionsOf,
  type Entity,
  type EntityKind,
  type EntityRecord,
  type EntitySettings,
} from './entity.ts';
import { channelOf, ENTITY_KIND } from './names.ts';
import { DEAD_LETTER_QUEUE_SETTINGS, queueSettingsOf } from './queue-settings.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { ENTITY_CHANGE } from '../access/rights.ts';
import { untilSubscribed, attachInternalSubscriptions } from '../../kit/resources/attach-subscriptions.ts';
import type { Change } from '../../../core/registry/types.ts';

const SUBSCRIPTIONS_PER_TOPIC_MAX = 2_000;
/** How many subscriptions of a topic are deleted in one change. */
const DELETIONS_PER_CHANGE = 100;

export interface EntityChanges {
  readonly settings?: Partial<EntitySettings> | undefined;
  /** Replaces all rules of a subscription. */
  readonly rules?: readonly Rule[] | undefined;
}

/** An entity's own keys can send and receive, so only a client that may do both can see or change them. */
export function mayUseKeys(client: Client, { channel }: Entity): boolean {
  return ACCESSES.every((access) => client.may({ kind: 'queue', access, channel }));
}

/** Creates, changes and deletes entities. Each method checks the client's access rules. */
export class Entities {
  readonly #config: ServiceBusConfig;
  readonly #context: ServerContext;
  /** Creations wait for each other, so that simultaneous ones cannot pass a limit. */
  #lastCreation: Promise<unknown> = Promise.resolve();

  constructor(config: ServiceBusConfig, context: ServerContext) {
    this.#config = config;
    this.#context = context;
  }

  async create(client: Authority, kind: EntityKind, path: string, changes: EntityChanges): Promise<Entity> {
    checkPath(kind, path);
    requireNeeds(client, ENTITY_CHANGE.entity, path);
    const creation = this.#lastCreation.then(() => this.#create(client, kind, path, changes));
    this.#lastCreation = creation.catch(() => undefined);
    return this.#onEveryNode(path, creation);
  }

  /** A client goes on when it is told that its entity or rule exists, so every node must have it by then. */
  confirmed(path: string): Promise<void> | undefined {
    return this.#context.placement.confirmed(path.toLowerCase());
  }

  async #onEveryNode(path: string, change: Promise<Entity>): Promise<Entity> {
    try {
      return await change;
    } catch (caught) {
      if (caught instanceof ServiceBusError && caught.condition === 'com.microsoft:entity-already-exists')
        await this.confirmed(path);
      throw caught;
    }
  }

  async #create(client: Authority, kind: EntityKind, path: string, changes: EntityChanges): Promise<Entity> {
    const { ownBroker, clock, ids } = this.#context;
    return retryOnConflict(ownBroker, async () => {
      if (findEntity(ownBroker.registry, path) !== undefined)
        throw new ServiceBusError(
          'com.microsoft:entity-already-exists',
          `The messaging entity '${path}' already exists.`,
        );
      this.#requireNoAlias(path);
      const parts = kind === 'subscription' ? splitSubscriptionPath(path) : undefined;
      const topic = parts && this.#topicToSubscribeTo(client, parts.topic);
      this.#requireRoom(path, topic);
      const now = clock.now();
      const record: EntityRecord = {
        kind,
        path: topic === undefined || parts === undefined ? path : subscriptionPath(topic.path, parts.name),
        id: ids.uuid(),
        settings: { ...DEFAULT_SETTINGS, ...changes.settings },
        rules: topic === undefined ? [] : (changes.rules ?? [defaultRule(now)]),
        createdAt: now,
        updatedAt: now,
      };
      const entity = entityOf({ key: path.toLowerCase(), value: record, version: 1 });
      this.#check(client, entity);
      const internalSubscriptions = kind === 'topic' ? topicInternalSubscriptions(this.#context, entity) : [];
      await ownBroker.change([...creationOf(entity, record, topic), ...internalSubscriptions]);
      if (kind === 'topic')
        await untilSubscribed(
          { broker: ownBroker, clock },
          { kind: 'servicebus-topic', id: entity.key, channel: entity.channel },
        );
      client.noteChange(`create-${kind}`, entity.channel);
      return entity;
    });
  }

  /** A subscription gives its readers the topic's messages, so creating one needs read access to the topic. */
  #topicToSubscribeTo(client: Authority, path: string): Entity {
    requireNeeds(client, ENTITY_CHANGE.topic, path);
    const topic = findEntity(this.#context.ownBroker.registry, path);
    if (topic?.kind !== 'topic') throw entityNotFound(path);
    return topic;
  }

  /** Locks, deferral and transactions need an entity's own queue, with its dead-letter queue in the same partition. */
  #requireNoAlias(path: string): void {
    const channel = channelOf(path.toLowerCase());
    const real = this.#context.ownBroker.resolve(channel);
    if (real !== channel)
      throw new ServiceBusError(
        'amqp:not-allowed',
        `'${channel}' is an alias, and a Service Bus entity must be the real queue. Remove the alias, create the entity, and make ` +
          "the other protocol's name its alias, or use a route.",
      );
  }

  #requireRoom(path: string, topic: Entity | undefined): void {
    const { registry } = this.#context.ownBroker;
    const { maxEntities, maxSubscriptions } = this.#config;
    const refuse = (limit: string): never => {
      throw new ServiceBusError('amqp:resource-limit-exceeded', `Cannot create '${path}': ${limit}.`);
    };
    const countOf = (kind: EntityKind): number => registry.countGroup(BY_KIND, kind);
    if (topic === undefined && countOf('queue') + countOf('topic') >= maxEntities)
      refuse(`there are ${maxEntities} queues and topics already (CONNECTORS_SERVICE_BUS_MAX_ENTITIES)`);
    if (topic !== undefined && countOf('subscription') >= maxSubscriptions)
      refuse(
        `there are ${maxSubscriptions} subscriptions already (CONNECTORS_SERVICE_BUS_MAX_SUBSCRIPTIONS)`,
      );
    if (topic !== undefined && registry.countGroup(BY_TOPIC, topic.key) >= SUBSCRIPTIONS_PER_TOPIC_MAX)
      refuse(`a topic can have ${SUBSCRIPTIONS_PER_TOPIC_MAX} subscriptions`);
  }

  /** `before` is absent for a new entity. */
  #check(client: Authority, entity: Entity, before?: Entity): void {
    const { authorizationRules } = before?.settings ?? DEFAULT_SETTINGS;
    if (!isDeepStrictEqual(entity.settings.authorizationRules, authorizationRules))
      requireNeeds(client, ENTITY_CHANGE.keys, entity.path);
    // Rules select the topic's messages, so changing them needs the same access as subscribing does.
    const topic = splitSubscriptionPath(entity.key)?.topic;
    if (topic !== undefined && entity.rules !== before?.rules)
      requireNeeds(client, ENTITY_CHANGE.topic, topic);
    checkSettings(entity, before?.settings);
    checkRules(entity.path, entity.rules, before?.rules);
    this.#checkForwarding(client, entity, before?.settings ?? DEFAULT_SETTINGS);
    checkEntityStrictly(this.#context.strict, this.#context.ownBroker.registry, entity, before);
  }

  /**
   * Forwarding redirects messages, so a new target needs read access to the source and write access to the target. As in Azure, an
   * existing queue may name itself, and the limit on hops ends the cycle.
   */
  #checkForwarding(client: Authority, entity: Entity, before: EntitySettings): void {
    for (const setting of ['forwardTo', 'forwardDeadLetteredMessagesTo'] as const) {
      const path = entity.settings[setting];
      if (path === '' || path === before[setting]) continue;
      const channel = setting === 'forwardTo' ? entity.channel : entity.deadLetters;
      requireNeeds(client, ENTITY_CHANGE.forwarding, { channel, to: path });
      const target = findEntity(this.#context.ownBroker.registry, path);
      if (target === undefined || target.kind === 'subscription')
        throw new ServiceBusError(
          'com.microsoft:argument-error',
          `The ${setting} setting of '${entity.path}' must name an existing queue or topic, but is '${path.slice(0, 300)}'.`,
        );
    }
  }

  /** `changesOf` may be called more than once, each time with the current entity. */
  async update(
    client: Authority,
    path: string,
    changesOf: (entity: Entity) => EntityChanges,
  ): Promise<Entity> {
    const { ownBroker, clock } = this.#context;
    requireNeeds(client, ENTITY_CHANGE.entity, path);
    const updating = retryOnConflict(ownBroker, async () => {
      const before = requireEntity(ownBroker.registry, path);
      const { settings, rules = before.rules } = changesOf(before);
      const { kind, id, createdAt, key, channel, version } = before;
      const record = {
        kind,
        path: before.path,
        id,
        settings: { ...before.settings, ...settings },
        rules,
        createdAt,
        updatedAt: clock.now(),
      };
      const entity = entityOf({ key, value: record, version: version + 1 });
      this.#check(client, entity, before);
      await ownBroker.change([
        { do: 'put', kind: ENTITY_KIND, key, value: record, expected: version },
        { do: 'update-queue', channel, settings: queueSettingsOf(record) },
      ]);
      client.noteChange(`update-${kind}`, channel);
      return entity;
    });
    return this.#onEveryNode(path, updating);
  }

  /** Deletes the entity with its messages, and a topic with its subscriptions. `isIdle`: fails with `precondition` if a send comes first. */
  async delete(client: Authority, path: string, { isIdle = false, ifEmpty = false } = {}): Promise<void> {
    const { ownBroker } = this.#context;
    requireNeeds(client, ENTITY_CHANGE.entity, path);
    await retryOnConflict(ownBroker, async () => {
      const entity = requireEntity(ownBroker.registry, path);
      const subscriptions = subscriptionsOf(ownBroker.registry, entity);
      const changesOf = (one: Entity): readonly Change[] => {
        // Messages that nobody receives do not keep a subscription alive, but they do keep its topic.
        const mustBeIdle = isIdle && entity.kind !== 'subscription';
        const ifLastSequence = mustBeIdle ? ownBroker.queueStats(one.channel)?.lastSequence : undefined;
        return deletionOf(one).map((change) =>
          change.do === 'delete-queue'
            ? {
                ...change,
                ifEmpty,
                ...(ifLastSequence !== undefined && change.channel === one.channel && { ifLastSequence }),
              }
            : change,
        );
      };
      const all = [...subscriptions, entity].map(changesOf);
      // A refusal in a later change would leave a topic with only some of its subscriptions.
      if (ifEmpty && all.length > DELETIONS_PER_CHANGE) await requireEmpty(ownBroker, subscriptions);
      for (let i = 0; i < all.length; i += DELETIONS_PER_CHANGE)
        await ownBroker.change(all.slice(i, i + DELETIONS_PER_CHANGE).flat());
      client.noteChange(`delete-${entity.kind}`, entity.channel);
    });
  }

  /** It checks no rights. */
  countsOf(entity: Entity): Promise<MessageCounts> {
    return countMessages(this.#context.ownBroker, entity);
  }

  /** Creates the transfer dead-letter queue of a queue or subscription, which few entities ever need. */
  async ensureTransferDeadLetters(entity: Entity): Promise<void> {
    const { ownBroker } = this.#context;
    if (ownBroker.queueStats(entity.transferDeadLetters) !== undefined) return;
    await retryOnConflict(ownBroker, async () => {
      const entry = ownBroker.registry.get<EntityRecord>(ENTITY_KIND, entity.key);
      if (entry === undefined) throw entityNotFound(entity.path);
      const at = { queue: entity.channel };
      // Writing the entity again keeps the queue from outliving a simultaneous deletion.
      await ownBroker.change([
        { do: 'put', kind: ENTITY_KIND, key: entity.key, value: entry.value, expected: entry.version },
        {
          do: 'create-queue',
          channel: entity.transferDeadLetters,
          settings: DEAD_LETTER_QUEUE_SETTINGS,
          ifMissing: true,
          at,
        },
      ]);
    });
  }
}

/** Subscribes the routes that wait for a new topic. */
function topicInternalSubscriptions(
  { ownBroker: broker, clock, ids }: ServerContext,
  topic: Entity,
): readonly Change[] {
  const source = { kind: 'servicebus-topic', id: topic.key, channel: topic.channel };
  return attachInternalSubscriptions({ broker, ids }, source, (name) => {
    const now = clock.now();
    const value: EntityRecord = {
      kind: 'subscription',
      path: subscriptionPath(topic.path, name),
      id: ids.uuid(),
      settings: DEFAULT_SETTINGS,
      rules: [defaultRule(now)],
      createdAt: now,
      updatedAt: now,
    };
    const entity = entityOf({ key: value.path.toLowerCase(), value, version: 1 });
    // The batch writes the topic already.
    const changes = creationOf(entity, value, topic).filter(
      (one) => one.do !== 'put' || one.key !== topic.key,
    );
    return { queue: entity.channel, changes };
  });
}
