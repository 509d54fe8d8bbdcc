import { LinkedMap } from '../../base/linked-map.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { LogStats } from '../../core/log-types.ts';
import type { QueueStats, RefreshOptions } from '../../core/queue-stats-types.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import { CHANNEL_KINDS, type ChannelKind } from '../catalog/records.ts';
import type { OwnPartition } from '../partitions/own-partition.ts';
import { BRIEFLY, REPEATABLE, type CallOptions, type Routes } from './route.ts';

/** The most message groups of other nodes whose stats are cached. The oldest are evicted first. */
const GROUPS_MAX = 50_000;

const EMPTY_QUEUE = {
  ready: 0,
  delayed: 0,
  inFlight: 0,
  bytes: 0,
  subChannels: 0,
  consumers: 0,
  waiters: 0,
  firstSequence: 0,
  lastSequence: 0,
  sent: 0,
  delivered: 0,
  acknowledged: 0,
  expired: 0,
  deadLettered: 0,
} as const;
const EMPTY_LOG = { firstSequence: 1, lastSequence: 0, events: 0, bytes: 0, subscriptions: 0 } as const;

export interface CountsParts {
  readonly access: CatalogAccess;
  readonly routes: Routes;
  /** Returns the channel's partition if this node leads it and has already created the channel. */
  readonly ledPartitionOf: (kind: ChannelKind, channel: ChannelName) => OwnPartition | undefined;
}

/**
 * Provides the stats of all channels. They are exact for the channels that this node leads. For the others, they are
 * what the leader reported at the last `refresh`.
 */
export class Counts {
  readonly #parts: CountsParts;
  readonly #reported = { queue: new Map<ChannelName, QueueStats>(), log: new Map<ChannelName, LogStats>() };
  readonly #groups = new LinkedMap<ChannelName, QueueStats>();

  constructor(parts: CountsParts) {
    this.#parts = parts;
    parts.access.catalog.watchChannels(({ kind, name, was, is }) => {
      if (is?.incarnation !== was?.incarnation) this.#reported[kind].delete(name);
    });
  }

  queueStats(name: ChannelName, withActivity?: boolean): QueueStats | undefined {
    const own = this.#parts.ledPartitionOf('queue', name);
    if (own !== undefined) return own.broker.queueStats(name, withActivity);
    const { catalog } = this.#parts.access;
    const channel = catalog.resolve(name);
    const settings = catalog.queueAt(channel)?.settings;
    if (settings === undefined) return undefined;
    const stats = catalog.channels.queue.has(channel)
      ? { ...(this.#reported.queue.get(channel) ?? EMPTY_QUEUE), channel, settings }
      : this.#groups.get(channel);
    return stats === undefined || withActivity === true ? stats : { ...stats, activity: undefined };
  }

  logStats(name: ChannelName): LogStats | undefined {
    const own = this.#parts.ledPartitionOf('log', name);
    if (own !== undefined) return own.broker.logStats(name);
    const { catalog } = this.#parts.access;
    const channel = catalog.resolve(name);
    const settings = catalog.channels.log.get(channel)?.settings;
    if (settings === undefined) return undefined;
    const reported = this.#reported.log.get(channel);
    // Only the leader knows the limits that a log inherits.
    if (reported !== undefined && settings.inherited === true) return reported;
    return { ...(reported ?? EMPTY_LOG), channel, settings };
  }

  /** See `Broker.refresh`. */
  refresh(names: readonly ChannelName[], options?: RefreshOptions): Promise<void> | undefined {
    const asking = this.#askLeaders(names, options?.waitsForLeader);
    if (options?.skipsWrites === true) return asking;
    const { ledPartitionOf } = this.#parts;
    const led = new Set(
      names.flatMap((name) => ledPartitionOf('queue', name) ?? ledPartitionOf('log', name) ?? []),
    );
    const writes = [...led].flatMap(({ broker }) => broker.refresh(names) ?? []);
    return writes.length === 0 ? asking : Promise.all([asking, Promise.all(writes)]).then(() => undefined);
  }

  #askLeaders(names: readonly ChannelName[], waitsForLeader = false): Promise<void> | undefined {
    const { access } = this.#parts;
    if (access.isCurrent && this.#elsewhere(names).size === 0) return undefined;
    const options = waitsForLeader ? REPEATABLE : { ...REPEATABLE, ...BRIEFLY };
    return access.pass(async () => {
      const asked = new Set<number>();
      // A partition that was local at first may have moved by the time the answers arrive, so check again.
      for (;;) {
        const left = [...this.#elsewhere(names)].filter(([partition]) => !asked.has(partition));
        if (left.length === 0) return;
        for (const [partition] of left) asked.add(partition);
        await Promise.all(left.map(([partition, some]) => this.#ask(partition, [...some], options)));
      }
    }, options);
  }

  /** Returns the resolved names of the channels that this node does not lead, by partition. */
  #elsewhere(names: readonly ChannelName[]): ReadonlyMap<number, ReadonlySet<ChannelName>> {
    const { access, ledPartitionOf } = this.#parts;
    const found = new Map<number, Set<ChannelName>>();
    for (const name of names) {
      for (const kind of CHANNEL_KINDS) {
        const record = access.catalog.find(kind, name);
        const own = ledPartitionOf(kind, name);
        if (record === undefined || (own?.leadership.held === true && !own.awaitsConsumers(name))) continue;
        found.getOrInsertComputed(record.partition, () => new Set()).add(access.catalog.resolve(name));
      }
    }
    return found;
  }

  async #ask(partition: number, names: readonly ChannelName[], options: CallOptions): Promise<void> {
    const { queues, logs } = await this.#parts.routes.run(partition, (one) => one.stats(names), options);
    const { catalog } = this.#parts.access;
    for (const name of names) if (catalog.queueAt(name)?.partition === partition) this.#groups.delete(name);
    for (const stats of queues) {
      if (catalog.channels.queue.has(stats.channel)) this.#reported.queue.set(stats.channel, stats);
      else this.#groups.set(stats.channel, stats);
    }
    for (const stats of logs)
      if (catalog.channels.log.has(stats.channel)) this.#reported.log.set(stats.channel, stats);
    this.#groups.trim(GROUPS_MAX);
  }
}
