import { inSlices } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import { pauseReason } from '../../connectors/kit/delivery/run-as-user.ts';
import { NATIVE_KINDS, type KindDescription } from '../../connectors/kit/resources/resource-kinds.ts';
import {
  isVisible,
  showsChannel,
  type ResourceManager,
} from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource, ResourceLink, ResourceRouting } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { QueueStats } from '../../core/queue-stats-types.ts';
import { blockedOf } from '../groups/message-groups.ts';
import type { GroupFacts } from '../services.ts';
import type { Rates } from '../history/series.ts';
import type { Json } from '../api/responses/json.ts';
import { pausedAtOf } from '../pauses/paused.ts';
import { aliasResources } from './aliases.ts';
import { partitionsOfReader, totalLag } from './reader-lag.ts';
import { STRAY_QUEUE, strayQueues } from './stray-queues.ts';
import type { Caller, ResourceServiceParts } from './types.ts';

/** Resources that are read before the event loop gets a turn. */
const RESOURCES_PER_TURN = 500;

/** A queue has all but `events`, a log has `events`, `bytes`, `consumers` and `inRate`, other topics have `inRate`, a route has `backlog` and `inRate`, and a reader has `lag`, `consumers` and `idleMs`. */
export type ResourceStats = Json<'ResourceStats'>;

/** The resources of all connectors and the aliases, with their stats, as one caller may see them during one request. */
export class ResourceView {
  readonly parts: ResourceServiceParts;
  readonly manager: ResourceManager;
  readonly client: Client;
  readonly #host: string;
  readonly #groupFacts = new Map<ChannelName, GroupFacts>();
  readonly #ratesOf: (key: string) => Rates;

  private constructor(
    parts: ResourceServiceParts,
    caller: Caller,
    manager: ResourceManager,
    ratesOf: (key: string) => Rates,
  ) {
    this.parts = parts;
    this.manager = manager
      .with(aliasResources(parts.broker, manager))
      .with(strayQueues(parts.broker, manager));
    this.client = parts.gate.clientOf(caller.clientId, caller.origin);
    this.#host = caller.host;
    this.#ratesOf = ratesOf;
  }

  static async open(parts: ResourceServiceParts, caller: Caller): Promise<ResourceView> {
    const [manager, ratesOf] = await Promise.all([
      parts.open(),
      parts.history.rates(),
      parts.broker.refresh([]),
    ]);
    return new ResourceView(parts, caller, manager, ratesOf);
  }

  descriptionOf(kind: string): KindDescription {
    return this.manager.collection(kind).description;
  }

  /** The kinds whose resources subscribe or bind to those of this kind. */
  subscriberKindsOf(kind: string): readonly string[] {
    if (this.descriptionOf(kind).role === 'queue') return [];
    const isSibling = (other: string): boolean => other !== kind && protocolOf(other) === protocolOf(kind);
    return this.manager.kinds.filter((other) => {
      const { linksTo, edge, role, subscribesTo } = this.descriptionOf(other);
      return (
        isSibling(other) &&
        linksTo.includes(kind) &&
        (edge !== undefined || subscribesTo === kind || role === 'queue' || role === 'reader')
      );
    });
  }

  /** Whether queues of this kind are deleted without a connector. `polymq send` creates native queues also while theirs is off. */
  isPlainQueue(kind: string): boolean {
    return (
      kind === STRAY_QUEUE ||
      (kind === NATIVE_KINDS.queue && this.manager.collection(kind).operations === undefined)
    );
  }

  /** What its connector can do, whatever the access rules say. */
  actionsOf(kind: string, role: Resource['role']): Json<'ResourceKind'>['actions'] {
    const { operations, publish, readers, description } = this.manager.collection(kind);
    const can = {
      create: operations !== undefined && description.fields.length > 0,
      update: operations?.update !== undefined,
      delete: operations !== undefined || this.isPlainQueue(kind),
      purge: role === 'queue' || operations?.purge !== undefined,
      publish: publish !== undefined,
      'reset-offsets': readers !== undefined,
    };
    return (Object.keys(can) as (keyof typeof can)[]).filter((action) => can[action]);
  }

  /** The visible resources of these kinds, in batches. The event loop gets a turn between batches. */
  async *batches(kinds: readonly string[]): AsyncIterable<readonly Resource[]> {
    for (const kind of kinds) {
      const collection = this.manager.collection(kind);
      let batch: Resource[] = [];
      let read = 0;
      for (const resource of collection.each?.() ?? collection.list('')) {
        if (resource !== undefined && isVisible(resource, this.client)) batch.push(resource);
        if (++read % RESOURCES_PER_TURN !== 0) continue;
        yield batch;
        batch = [];
        await nextTurn();
      }
      yield batch;
      await nextTurn();
    }
  }

  /** Calls `each` for every link of these relations from a visible resource to `target`. */
  async linksTo(
    target: Resource,
    relations: readonly ResourceLink['relation'][],
    each: (owner: Resource, link: ResourceLink) => void,
  ): Promise<void> {
    for (const kind of this.manager.kinds) {
      if (!this.descriptionOf(kind).linksTo.includes(target.kind)) continue;
      const collection = this.manager.collection(kind);
      for (const relation of relations) {
        const owners = collection.linkedTo?.(relation, target) ?? collection.each?.() ?? collection.list('');
        await inSlices(owners, (owner) => {
          if (owner === undefined || !isVisible(owner, this.client)) return;
          for (const link of routingOf(owner).links)
            if (link.relation === relation && link.id === target.id && link.kind === target.kind)
              each(owner, link);
        });
      }
    }
  }

  /** Fetches what `statsOf` needs of these resources: the facts about their groups, and in a cluster their counts. */
  async refresh(resources: readonly Resource[]): Promise<void> {
    await Promise.all(resources.flatMap(({ flow }) => flow?.refresh?.() ?? []));
    await this.parts.broker.refresh([...new Set(resources.flatMap((one) => channelsOf(this.manager, one)))]);
    const queues: QueueStats[] = [];
    await inSlices(resources, (resource) => {
      const stats = this.#queueStatsOf(resource);
      if (stats !== undefined && !this.#groupFacts.has(stats.channel)) queues.push(stats);
    });
    for (const [queue, facts] of await this.parts.groups.factsOf(queues)) this.#groupFacts.set(queue, facts);
  }

  #queueStatsOf({ role, channel, usesLog }: Resource): QueueStats | undefined {
    return role === 'queue' && !usesLog ? this.parts.broker.queueStats(channel) : undefined;
  }

  /** The group header of a queue whose messages do not have it, if the caller may read them. */
  missingHeaderOf(resource: Resource): { readonly header: string; readonly seen: number } | undefined {
    const { channel } = resource;
    const seen = resource.role === 'queue' ? this.#groupFacts.get(channel)?.withoutHeader : undefined;
    if (seen === undefined || !this.client.may({ kind: 'queue', access: 'read', channel })) return undefined;
    const header = this.#queueStatsOf(resource)?.settings.groupKey?.attribute;
    return header === undefined ? undefined : { header, seen };
  }

  historyKeyOf(resource: Resource): string {
    if (resource.partitions !== undefined) return `parts:${resource.channel}`;
    if (!hasChannel(resource)) return `${resource.kind}:${resource.id}`;
    return `${resource.usesLog ? 'log' : 'queue'}:${this.parts.broker.resolve(resource.channel)}`;
  }

  statsOf(resource: Resource): ResourceStats {
    const pausedAt = pausedAtOf(this.parts.broker, resource);
    const figures = this.#figuresOf(resource);
    return pausedAt === undefined ? figures : { ...figures, pausedAt };
  }

  #figuresOf(resource: Resource): ResourceStats {
    const { broker, clock } = this.parts;
    const { inRate, outRate, deadLetterRate } = this.#ratesOf(this.historyKeyOf(resource));
    if (resource.usesLog) {
      const logs = channelsOf(this.manager, resource).map((log) => broker.logStats(log));
      const sum = (name: 'events' | 'bytes' | 'subscriptions'): number =>
        logs.reduce((total, stats) => total + (stats?.[name] ?? 0), 0);
      const partitions = resource.partitions && logs.length;
      return {
        events: sum('events'),
        bytes: sum('bytes'),
        consumers: sum('subscriptions'),
        partitions,
        inRate,
      };
    }
    if (resource.role === 'reader') return this.#readerStats(resource);
    if (resource.flow !== undefined) return { backlog: resource.flow.backlog(), inRate };
    if (resource.role !== 'queue') return this.manager.collection(resource.kind).publish ? { inRate } : {};
    const stats = broker.queueStats(resource.channel, true);
    if (stats === undefined) return {};
    const { ready, delayed, inFlight, bytes, activity } = stats;
    const consumers = stats.consumers + stats.waiters;
    const since = (time = 0): number | undefined =>
      time === 0 ? undefined : Math.max(0, clock.now() - time);
    const oldestAgeMs = since(activity?.oldestEnqueuedAt) ?? 0;
    const idleMs = consumers > 0 ? 0 : since(activity?.lastReceiveAt);
    return {
      ready,
      blocked: blockedOf(stats, this.#groupFacts),
      delayed,
      inFlight,
      sent: stats.sent + (stats.movedIn ?? 0),
      delivered: stats.delivered,
      acknowledged: stats.acknowledged,
      returned: stats.returned,
      deadLetters: this.#deadLettersOf(resource),
      bytes,
      consumers,
      oldestAgeMs,
      idleMs,
      inRate,
      outRate,
      deadLetterRate,
    };
  }

  /** How long a queue has been without any consumer, and how long it has had ready messages. Infinity if that is not known. */
  absenceOf({ role, channel }: Resource): { readonly unusedMs: number; readonly readyMs: number } {
    const { broker, clock } = this.parts;
    const activity = role === 'queue' ? broker.queueStats(channel, true)?.activity : undefined;
    const since = (time = 0): number => (time === 0 ? Infinity : clock.now() - time);
    return {
      unusedMs: since(activity?.lastUsedAt),
      readyMs: since(activity?.readySince),
    };
  }

  #deadLettersOf({ deadLetterQueues = [] }: Resource): number | undefined {
    const visible = deadLetterQueues.filter((queue) => this.client.sees('queue', queue));
    if (visible.length === 0) return undefined;
    const all = visible.flatMap((queue) => this.parts.broker.queueStats(queue) ?? []);
    return all.reduce((sum, { ready, delayed, inFlight }) => sum + ready + delayed + inFlight, 0);
  }

  #readerStats(reader: Resource): ResourceStats {
    const { broker, clock } = this.parts;
    const partitions = partitionsOfReader(this.manager, reader).filter(({ log }) =>
      this.client.sees('log', log),
    );
    const lastCommit = partitions.reduce((latest, { committedAt = 0 }) => Math.max(latest, committedAt), 0);
    return {
      ...totalLag(broker, partitions),
      consumers: reader.progress?.().memberCount ?? 0,
      idleMs: lastCommit === 0 ? undefined : Math.max(0, clock.now() - lastCommit),
    };
  }

  /** Why a resource that moves or delivers messages does not. */
  whyWaiting({ runAsUser, flow }: Resource): string | undefined {
    const { gate } = this.parts;
    return (gate.enabled ? pauseReason(gate, runAsUser?.()) : undefined) ?? flow?.problem();
  }

  /** What lists and details have in common. */
  summaryOf(resource: Resource): Json<'ResourceSummary'> {
    const { kind, id, type, name, role, channel } = resource;
    const { definition, links, addresses: own } = resource.describe();
    const addresses = {
      ...own,
      // A connector that advertises no address knows itself only as localhost.
      ...(own?.['url'] !== undefined && {
        url: own['url'].replace(/(?<=:\/\/)localhost(?=[:/])/, () => this.#host),
      }),
      ...(this.descriptionOf(kind).hasFullNames === true && { name: definition['name'] as string }),
    };
    const names = {
      kind,
      id,
      type,
      protocol: protocolOf(kind),
      name,
      role: shownRole(role),
      ...(showsChannel(resource) && { channel }),
    };
    const nextTimes = resource.nextTimes?.(this.parts.clock.now()).slice();
    const waiting = resource.flow?.isPaused === true ? undefined : this.whyWaiting(resource);
    return { ...names, definition, addresses, links, stats: this.statsOf(resource), waiting, nextTimes };
  }
}

/** The protocol of `sqs-queue` is `sqs`. */
export function protocolOf(kind: string): string {
  return kind.split('-', 1)[0] ?? kind;
}

/** A role as responses show it. Only a look-up by channel name finds an `internal` queue; a view's collections have none. */
export function shownRole<Role extends string>(role: Role): Exclude<Role, 'internal'> {
  return role as Exclude<Role, 'internal'>;
}

export function routingOf(resource: Resource): ResourceRouting {
  return resource.routing?.() ?? resource.describe();
}

export function matches({ name, id, channel }: Resource, hasText: (text: string) => boolean): boolean {
  return hasText(name) || hasText(channel) || hasText(id);
}

/** The queues and logs that its stats come from. */
function channelsOf(manager: ResourceManager, resource: Resource): readonly ChannelName[] {
  if (resource.progress !== undefined) return partitionsOfReader(manager, resource).map(({ log }) => log);
  return (
    resource.flow?.channels ??
    resource.partitions?.() ??
    (hasChannel(resource) ? [resource.channel, ...(resource.deadLetterQueues ?? [])] : [])
  );
}

function hasChannel({ role, usesLog }: Resource): boolean {
  return role === 'queue' || usesLog;
}
