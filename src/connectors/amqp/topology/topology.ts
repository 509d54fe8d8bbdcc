import type { Clock } from '../../../base/clock.ts';
import { silentLog, type Log } from '../../../base/log.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { IgnoredSettings } from '../mapping/ignored-settings.ts';
import type { QueueChannelMapping } from '../mapping/queue-channel.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { RabbitMqRules } from '../rabbitmq-versions.ts';
import { hasRoute } from '../../../core/queue-state.ts';
import { creationOf, deletionOf, isDurable, updateOf } from './channel-settings.ts';
import { sameTable } from './headers-match.ts';
import { followResources, followVhosts } from './followed-records.ts';
import { bindingNames, covers, exchangeLock, queueLock, removalNames, policyLock } from './lock-names.ts';
import { type Names, NameLocks } from './name-locks.ts';
import { Policies } from './policies.ts';
import { type Removal, removalOf } from './removal.ts';
import {
  bindingChange,
  bindingKey,
  EXCHANGE_KIND,
  exchangeChange,
  QUEUE_KIND,
  queueChange,
  ORPHANED_KIND,
  resourceKey,
} from './records.ts';
import { recorded, UNSHARED, type Sharing } from './sharing.ts';
import {
  type Binding,
  type Destination,
  type Exchange,
  type ExchangeDefinition,
  type BridgeQueue,
  type Queue,
  type QueueDefinition,
  isDelayed,
} from '../model/types.ts';
import type { Vhost } from './vhost.ts';
import { Traffic } from '../model/message-counts.ts';
import { Vhosts } from './vhosts.ts';
import { InternalSubscriptions } from './internal-subscriptions.ts';
import type { Change } from '../../../core/registry/types.ts';
import type { IdSource } from '../../../base/ids.ts';
import { hasOrphanedBindings, removeOrphanedBindings, type OrphanedRecord } from './orphaned-bindings.ts';
import { consumedRecords } from './transient.ts';

export interface TopologyParts {
  readonly broker: Broker;
  readonly mapping: QueueChannelMapping;
  readonly clock: Clock;
  readonly log?: Log;
  /** Names the internal subscriptions of routes. A copy of the topology has none. */
  readonly ids?: IdSource;
  /** The default of quorum queues. */
  readonly quorumDeliveryLimit?: number;
  readonly rules?: RabbitMqRules;
  readonly strict?: StrictMode;
  readonly bridgeQueue?: BridgeQueue | undefined;
  /** The bindings that a new exchange has from its first moment, besides those of routes. */
  readonly awaitedBindings?: (vhost: Vhost, exchange: ExchangeDefinition) => readonly Binding[];
}

/** A change is confirmed when the promises of all watchers have resolved. */
interface TopologyWatcher {
  /** Any node has created or deleted the queue, or changed its effective arguments. */
  onQueueChanged?(queue: Queue): void;
  onBound?(vhost: Vhost, binding: Binding, isRepeated: boolean): Promise<void> | undefined;
  /** This node has created or deleted a delayed exchange, or deleted the virtual host. */
  onDelaysChanged?(vhost: Vhost, isDeleted: boolean): Promise<void>;
}

export interface QueueDeletion {
  /** Selects among the named queues. Evaluated again once they are locked. */
  readonly where: (queue: Queue) => boolean;
  readonly check?: (() => void) | undefined;
  readonly ifEmpty?: boolean;
  /** With `ifEmpty`: unacknowledged messages do not count. */
  readonly dropsLeased?: boolean;
  /** Selects auto-delete exchanges that stay although they lose their last binding. */
  readonly keepsExchange?: ((name: string) => boolean) | undefined;
  /** Gets the number of ready and delayed messages that went with the queues. */
  readonly onCounted?: ((count: number) => void) | undefined;
  /** Fetches what `where` and `check` need from other nodes, once the queues are locked. Its changes join the deletion. */
  readonly prepare?: (() => Promise<readonly Change[]>) | undefined;
}

/**
 * Exchanges, queues and bindings of all virtual hosts. Durable ones are registry entries, written in the same change as
 * the channel they belong to, and followed by watching the registry; others live in this process only, unless a cluster shares them.
 */
export class Topology {
  readonly #broker: Broker;
  readonly mapping: QueueChannelMapping;
  readonly vhosts: Vhosts;
  /** By RabbitMQ's names of the protocols. As there, STOMP counts as AMQP 0-9-1. */
  readonly traffic = { amqp091: new Traffic(), amqp10: new Traffic() };
  readonly policies: Policies;
  readonly ignored: IgnoredSettings;
  readonly bridgeQueue: BridgeQueue | undefined;
  readonly sharing: Sharing;
  readonly #parts: TopologyParts;
  readonly #log: Log;
  readonly #locks: NameLocks;
  readonly #internalSubscriptions: InternalSubscriptions | undefined;
  readonly #watchers: TopologyWatcher[] = [];
  readonly #unwatch: (() => void)[] = [];

  constructor(parts: TopologyParts, sharing = UNSHARED) {
    const { broker, mapping, ids, bridgeQueue, log = silentLog, quorumDeliveryLimit = -1 } = parts;
    const internalSubscriptions = ids && new InternalSubscriptions(broker, { mapping, sharing }, ids);
    this.#parts = parts;
    this.#broker = broker;
    this.#log = log;
    this.#locks = new NameLocks(sharing.locks);
    this.#internalSubscriptions = internalSubscriptions;
    this.mapping = mapping;
    this.sharing = sharing;
    this.bridgeQueue = bridgeQueue;
    this.ignored = new IgnoredSettings(log);
    this.vhosts = new Vhosts(broker, {
      mapping,
      sharing,
      bridgeQueue,
      internalSubscriptions,
      quorumDeliveryLimit,
      rules: parts.rules,
      strict: parts.strict,
    });
    this.policies = new Policies({
      broker,
      clusterLocks: sharing.locks,
      vhost: (name) => this.vhosts.recorded(name),
      onChanged: (queue) => this.#reportQueue(queue),
    });
  }

  watch(watcher: TopologyWatcher): void {
    this.#watchers.push(watcher);
  }

  /** Reads the registry and follows it from then on. */
  start(): void {
    const { registry } = this.#broker;
    this.#unwatch.push(...followVhosts(registry, (name) => this.vhosts.recorded(name)));
    this.vhosts.recorded('/');
    this.#unwatch.push(
      ...this.policies.start(this.#log, this.ignored),
      ...followResources(registry, {
        node: this.sharing.node,
        vhost: (name) => this.vhosts.recorded(name),
        putQueue: (vhost, definition) => this.#putQueue(vhost, definition),
        removeQueue: (vhost, name) => this.#removeQueue(vhost, name),
      }),
    );
  }

  stop(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
  }

  hasRoute({ channel }: Queue): boolean {
    return hasRoute(this.#broker, channel);
  }

  /** Deletes a virtual host with all its queues and exchanges. `/` is emptied only. */
  async deleteVhost(vhost: Vhost): Promise<void> {
    await this.deleteQueues(vhost, [...vhost.queues.keys()], { where: () => true });
    for (const exchange of [...vhost.exchanges.values()]) {
      if (!exchange.name.startsWith('amq.')) await this.deleteExchange(vhost, exchange);
    }
    for (const side of ['user', 'operator'] as const) {
      for (const { name } of vhost.policies.all(side)) await this.policies.remove(vhost, side, name);
    }
    await this.vhosts.removeRecord(vhost);
    await this.#reportDelays(vhost, true);
    this.vhosts.forget(vhost);
  }

  /** Records a use of the queue, which restarts its `x-expires` idle time. */
  touch(queue: Queue): void {
    queue.usedAt = this.#parts.clock.now();
  }

  /** The channel of a queue; 406 when the name cannot be mapped. */
  channelOf(vhost: Pick<Vhost, 'name'>, queue: string): QueueDefinition['channel'] {
    return this.mapping.channelOf(this.mapping.vhostSegment(vhost.name), queue);
  }

  /**
   * Creates a queue and its channel unless the queue exists by now, and returns the queue that has
   * the name afterwards. `define` gets the number of queues, including those being created, and
   * returns the definition or throws. The messages and settings of an existing channel (an alias, or
   * one of another protocol) are not changed.
   */
  async createQueue(
    vhost: Vhost,
    { name, exclusiveTo }: Pick<QueueDefinition, 'name' | 'exclusiveTo'>,
    define: (queues: number) => QueueDefinition,
  ): Promise<Queue> {
    // Listed before it exists, because its connection may end at any moment.
    vhost.exclusiveNames.add(exclusiveTo, name);
    try {
      return await this.#locks.run(
        { exclusive: [queueLock(vhost, name)], shared: [policyLock(vhost)] },
        async (fence) => {
          const known = vhost.queues.get(name);
          if (known !== undefined) return known;
          const removing = this.#removeOrphans(vhost, { kind: 'queue', name }, fence);
          if (removing !== undefined) await removing;
          const definition = define(vhost.queueCount);
          this.mapping.noteNew(vhost.name, name);
          const release = vhost.expectQueue(name);
          return this.#makeQueue(vhost, definition, fence).finally(release);
        },
      );
    } finally {
      if (vhost.queues.get(name)?.exclusiveTo !== exclusiveTo) vhost.exclusiveNames.delete(exclusiveTo, name);
    }
  }

  async #makeQueue(vhost: Vhost, definition: QueueDefinition, fence: readonly Change[]): Promise<Queue> {
    const made = vhost.resolve(definition);
    const { sharing } = this;
    // A cluster's locks end with a broken link, and two connections must never both own an exclusive queue.
    const record = {
      ...queueChange(vhost.name, definition, sharing.node),
      ...(sharing.isShared && { expected: 0 }),
    };
    await this.#broker.change([
      ...creationOf(this.#broker, vhost, definition, { ...made, sharing }),
      ...recorded(sharing, isDurable(definition), record),
      ...fence,
    ]);
    this.#applyOwn(() => this.#putQueue(vhost, definition));
    const queue = vhost.queues.get(definition.name);
    if (queue === undefined)
      throw new BrokerError('unavailable', `Queue '${definition.name}' was deleted meanwhile. Try again`);
    vhost.churn.queuesCreated++;
    // A policy may have changed meanwhile.
    if (!sameTable(queue.effective, made.effective)) {
      await this.#broker.change(updateOf(this.#broker, vhost, queue));
    }
    return queue;
  }

  /**
   * Resolves when the pending creation or deletion under this lock has finished. Undefined if none
   * is pending.
   */
  settles(lock: string): Promise<void> | undefined {
    return this.#locks.exclusiveHolder(lock) ?? this.sharing.holdEnded(lock);
  }

  /** Resolves when each of these queues is deleted, or no deletion of it is pending. Undefined if that is so already. */
  deletionsSettle(vhost: Vhost, queues: readonly Queue[]): Promise<void> | undefined {
    for (const { name, channel, alive } of queues) {
      const pending = alive
        ? (this.settles(queueLock(vhost, name)) ?? this.sharing.holdEnded(channel))
        : undefined;
      if (pending !== undefined) return pending.then(() => this.deletionsSettle(vhost, queues));
    }
    return undefined;
  }

  /**
   * Deletes a queue. `check` runs once the queue is locked and may throw to refuse. With `ifEmpty`, the call rejects with `precondition` if
   * the queue has messages by then.
   */
  async deleteQueue(vhost: Vhost, queue: Queue, options: Omit<QueueDeletion, 'where'> = {}): Promise<void> {
    await this.deleteQueues(vhost, [queue.name], { where: (found) => found === queue, ...options });
  }

  /**
   * Deletes queues in one change, with their messages, their bindings and the auto-delete exchanges that lose their last binding. All names are
   * locked before this returns, so a later declaration waits for the deletion and then creates a new queue.
   */
  async deleteQueues(vhost: Vhost, names: readonly string[], options: QueueDeletion): Promise<void> {
    if (names.length === 0) return;
    const { where, check, prepare, onCounted, ifEmpty = false, dropsLeased = false } = options;
    const selected = (): Queue[] =>
      [...new Set(names)].flatMap((name) => vhost.queues.get(name) ?? []).filter(where);
    const ends = (): Destination[] => selected().map(({ name }) => ({ kind: 'queue', name }));
    const own = { exclusive: names.map((name) => queueLock(vhost, name)), prepare };
    await this.#remove(
      vhost,
      own,
      () => removalOf(vhost, { ends: ends(), isKept: options.keepsExchange }, this.sharing),
      async (gone) => {
        const queues = selected();
        if (queues.length === 0) return;
        check?.();
        const changes = queues.flatMap((queue) => [
          ...deletionOf(this.#broker, queue, { ifEmpty, dropsLeased, isCounted: onCounted !== undefined }),
          ...recorded(this.sharing, isDurable(queue), {
            do: 'remove',
            kind: QUEUE_KIND,
            key: resourceKey(vhost.name, queue.name),
          }),
          ...consumedRecords(this.#broker.registry, vhost.name, queue.name).map(({ kind, key }): Change => ({
            do: 'remove',
            kind,
            key,
          })),
        ]);
        const results = await this.#broker.change([...changes, ...gone.changes]);
        onCounted?.(
          changes.reduce((sum, one, i) => sum + (one.do === 'delete-queue' ? (results[i] ?? 0) : 0), 0),
        );
        this.#applyOwn(() => {
          gone.apply();
          for (const { name } of queues) this.#removeQueue(vhost, name);
        });
      },
    );
  }

  /** An exchange that `isRestored` gets its former bindings back, so no route is bound to it. */
  async createExchange(
    vhost: Vhost,
    exchange: ExchangeDefinition,
    { isRestored = false } = {},
  ): Promise<void> {
    const internalSubscriptions = isRestored ? undefined : this.#internalSubscriptions;
    await this.#locks.run({ exclusive: [exchangeLock(vhost, exchange.name)] }, async (fence) => {
      if (vhost.exchanges.has(exchange.name)) return;
      const removing = this.#removeOrphans(vhost, { kind: 'exchange', name: exchange.name }, fence);
      if (removing !== undefined) await removing;
      const awaited = isRestored ? [] : (this.#parts.awaitedBindings?.(vhost, exchange) ?? []);
      const record = recorded(this.sharing, exchange.durable, exchangeChange(vhost.name, exchange));
      if (record.length > 0) {
        await this.#broker.change([
          ...record,
          ...(internalSubscriptions?.changesFor(vhost, exchange) ?? []),
          ...awaited.flatMap((one) => recorded(this.sharing, one.durable, bindingChange(vhost.name, one))),
          ...fence,
        ]);
      } else {
        const attaching = internalSubscriptions?.attachTransient(vhost, exchange);
        if (attaching !== undefined) await attaching;
      }
      this.#applyOwn(() => {
        vhost.putExchange(exchange);
        for (const binding of awaited) vhost.putBinding(binding);
      });
      this.ignored.check('exchange argument', exchange.arguments.keys(), {
        vhost: vhost.name,
        exchange: exchange.name,
      });
    });
    if (isDelayed(exchange)) await this.#reportDelays(vhost);
    // A route may run on another node.
    if (this.sharing.isShared)
      await internalSubscriptions?.untilSubscribed(vhost, exchange.name, this.#parts.clock);
  }

  /**
   * Deletes an exchange with all bindings from and to it. `check` runs once the exchange is locked,
   * because it may have gained bindings by then, and may throw to refuse.
   */
  async deleteExchange(vhost: Vhost, exchange: Exchange, check?: () => void): Promise<void> {
    const { name } = exchange;
    const removal = (): Removal => removalOf(vhost, { ends: [{ kind: 'exchange', name }] }, this.sharing);
    await this.#remove(vhost, { exclusive: [exchangeLock(vhost, name)] }, removal, async (gone) => {
      if (vhost.exchanges.get(name) !== exchange) return;
      check?.();
      const record = { do: 'remove', kind: EXCHANGE_KIND, key: resourceKey(vhost.name, name) } as const;
      const changes = [...gone.changes, ...recorded(this.sharing, exchange.durable, record)];
      if (changes.length > 0) await this.#broker.change(changes);
      this.#applyOwn(() => {
        gone.apply();
        vhost.removeExchange(name);
      });
    });
    if (isDelayed(exchange)) await this.#reportDelays(vhost);
  }

  /**
   * Creates a binding unless it exists. `define` runs again under the lock, and throws if the
   * source or the destination is gone.
   */
  async bind(vhost: Vhost, define: () => Binding): Promise<void> {
    const wanted = define();
    const names = bindingNames(vhost, wanted);
    const create = async (fence: readonly Change[]): Promise<void> => {
      const binding = define();
      if (vhost.findBinding(binding) !== undefined) return;
      if (binding.durable || this.sharing.isShared)
        await this.#broker.change([
          ...recorded(this.sharing, binding.durable, bindingChange(vhost.name, binding)),
          ...fence,
        ]);
      this.#applyOwn(() => vhost.putBinding(binding));
    };
    // A client that reconnects repeats its bindings, and must not wait for the controller's locks to do so.
    const isSettled =
      vhost.findBinding(wanted) !== undefined &&
      [...names.exclusive, ...(names.shared ?? [])].every((lock) => this.settles(lock) === undefined);
    await (isSettled
      ? this.sharing.confirmed(bindingKey(vhost.name, wanted))
      : this.#locks.run(names, create));
    await this.reportBinding(vhost, wanted, isSettled);
  }

  /** Tells the watchers of a binding that a client has asked for, on this node or another. */
  async reportBinding(vhost: Vhost, binding: Binding, isRepeated = false): Promise<void> {
    for (const watcher of this.#watchers) await watcher.onBound?.(vhost, binding, isRepeated);
  }

  async #reportDelays(vhost: Vhost, isDeleted = false): Promise<void> {
    for (const watcher of this.#watchers) await watcher.onDelaysChanged?.(vhost, isDeleted);
  }

  #reportQueue(queue: Queue): void {
    for (const watcher of this.#watchers) watcher.onQueueChanged?.(queue);
  }

  /** Removes a binding if it is there, and its source when that was its last one and it is auto-delete. */
  async unbind(vhost: Vhost, wanted: Binding): Promise<void> {
    const removal = (): Removal => {
      const known = vhost.findBinding(wanted);
      return removalOf(vhost, { bindings: known === undefined ? [] : [known] }, this.sharing);
    };
    await this.#remove(vhost, bindingNames(vhost, wanted), removal, async (gone) => {
      if (gone.sources.size > 0 && gone.changes.length > 0) await this.#broker.change(gone.changes);
      this.#applyOwn(gone.apply);
    });
  }

  /**
   * Locks `own` and the exchanges that lose bindings, then removes what `removal` returns. If the removal has grown while it waited for the
   * locks, it queues up again before it releases them, so that no declaration finds the names unlocked in between.
   */
  async #remove(
    vhost: Vhost,
    own: Names & Pick<QueueDeletion, 'prepare'>,
    removal: () => Removal,
    remove: (gone: Removal) => Promise<void>,
  ): Promise<void> {
    const held = removalNames(vhost, own, removal());
    let retry: Promise<void> | undefined;
    await this.#locks.run(held, async (fence) => {
      const prepared = own.prepare === undefined ? [] : await own.prepare();
      const gone = removal();
      if (covers(held, removalNames(vhost, own, gone))) {
        await remove({ ...gone, changes: [...gone.changes, ...prepared, ...fence] });
        for (const end of gone.orphaning)
          await this.#removeOrphans(vhost, end, fence)?.catch(this.#warnOfOrphans);
        if (gone.exchanges.some(isDelayed)) await this.#reportDelays(vhost);
      } else retry = this.#remove(vhost, own, removal, remove);
    });
    await retry;
  }

  /** Finishes the deletions that were interrupted while their bindings were being removed. It does not reject. */
  async finishDeletions(): Promise<void> {
    for (const { value } of this.#broker.registry.list<OrphanedRecord>(ORPHANED_KIND)) {
      const vhost = this.vhosts.recorded(value.vhost);
      const lock = (value.kind === 'queue' ? queueLock : exchangeLock)(vhost, value.name);
      await this.#locks
        .run({ exclusive: [lock] }, async (fence) => this.#removeOrphans(vhost, value, fence))
        .catch(this.#warnOfOrphans);
    }
  }

  /** Undefined if no deletion of this name has left bindings. */
  #removeOrphans(vhost: Vhost, end: Destination, fence: readonly Change[]): Promise<void> | undefined {
    const parts = { broker: this.#broker, sharing: this.sharing };
    return hasOrphanedBindings(this.#broker, vhost, end)
      ? removeOrphanedBindings(parts, vhost, end, fence)
      : undefined;
  }

  readonly #warnOfOrphans = (error: unknown): void =>
    this.#log.warn(
      'Failed to remove the bindings of a deleted AMQP queue or exchange. The next start removes them',
      { error },
    );

  /**
   * Applies a stored change to this node's memory, unless the registry's watchers do that for every definition. In a cluster, the answer to a
   * change can arrive after a later change by another node, which it must not undo.
   */
  #applyOwn(apply: () => unknown): void {
    if (!this.sharing.isShared) apply();
  }

  #removeQueue(vhost: Vhost, name: string): void {
    const queue = vhost.queues.get(name);
    vhost.removeQueue(name);
    if (queue !== undefined) this.#reportQueue(queue);
  }

  #putQueue(vhost: Vhost, definition: QueueDefinition): Queue {
    const known = vhost.queues.get(definition.name);
    if (known !== undefined) return known;
    const queue = vhost.putQueue(definition);
    this.ignored.checkQueue(vhost.name, queue);
    this.#reportQueue(queue);
    return queue;
  }
}
