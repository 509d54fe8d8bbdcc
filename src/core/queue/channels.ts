import type { LogSettings } from '../log-types.ts';
import type { ChannelName } from '../channel-name.ts';
import { channelNameProblem } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import { ChannelKind, writeOpenChannel } from '../records/records.ts';
import { EntryWriter } from '../records/entry-writer.ts';
import type { PeerPartitions } from '../ports/peer-partitions.ts';
import { resolveAlias, resolveFirstPart, type AliasedNames } from '../group-names.ts';
import { AliasTable } from './state/alias-table.ts';
import type { GroupedQueue } from './state/grouped-queue.ts';
import type { Queue } from './state/queue.ts';
import type { OutboxPort } from './enqueue/outbox-port.ts';
import type { QueueSettings } from '../queue-types.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../queue-types.ts';

/** Allocates channel ids, which queues and logs share. */
export class ChannelIds {
  next = 1;
  readonly #peerPartitions: PeerPartitions | undefined;

  constructor(peerPartitions?: PeerPartitions) {
    this.#peerPartitions = peerPartitions;
  }

  take(): number {
    this.next = Math.max(this.next, this.#peerPartitions?.firstChannelId() ?? 1);
    return this.next++;
  }
}

const OPENING_ARENA_BYTES = 64 * 1024;

/** A queue with all its message groups, or `only` one group, named because groups come and go. */
export interface ConsumePlace {
  readonly groupedQueue: GroupedQueue;
  readonly only: ChannelName | undefined;
}

/** Finds queues and message groups by name or alias, and creates them on first use. */
export class Channels {
  /** The queues and logs whose deletion is being written, with its end. A message that enters one is deleted with it. */
  readonly beingDeleted = new Map<ChannelName, Promise<void>>();
  readonly #core: CoreContext;
  readonly ids: ChannelIds;
  // A separate writer, because a channel may be created while another entry is being written.
  readonly #writer = new EntryWriter(OPENING_ARENA_BYTES);
  readonly aliases = new AliasTable();
  /** Set only when there are peer partitions. */
  outboxPort: OutboxPort | undefined;
  /** The logs by their real names. The log service sets this. */
  logs: ReadonlyMap<string, { readonly settings: LogSettings }> | undefined;
  readonly #names: AliasedNames;

  constructor(core: CoreContext, ids: ChannelIds) {
    this.#core = core;
    this.ids = ids;
    this.#names = {
      ...core.queues.directory.names,
      aliasTarget: (alias) => this.aliases.get(alias),
      exists: (name) => core.queues.byName.get(name)?.isGroup === false || this.logs?.has(name) === true,
      isBatchLog: (name) => this.logs?.get(name)?.settings.batchFormat !== undefined,
    };
  }

  /** The real name behind an alias. A group of an alias resolves to that group of the alias's target. */
  resolve(name: ChannelName): ChannelName {
    const { peerPartitions } = this.#core;
    if (peerPartitions !== undefined) return peerPartitions.resolve(name);
    return resolveFirstPart(this.aliases.size === 0 ? name : resolveAlias(name, this.#names), this.#names);
  }

  find(name: ChannelName): Queue | undefined {
    return this.#core.queues.byName.get(name) ?? this.#core.queues.byName.get(this.resolve(name));
  }

  /** Whether any partition has this queue. */
  exists(name: ChannelName): boolean {
    return (this.outboxPort === undefined ? this.find(name) : this.outboxPort.settingsOf(name)) !== undefined;
  }

  /** Whether any partition is deleting this channel. The deletion may still fail. */
  isBeingDeleted(name: ChannelName): boolean {
    return this.beingDeleted.has(this.resolve(name)) || this.outboxPort?.isBeingDeleted(name) === true;
  }

  /** Marks a channel as being deleted. Returns the function to call when the deletion is durable or has failed. */
  beginDeletion(name: ChannelName): () => void {
    const ended = Promise.withResolvers<undefined>();
    this.beingDeleted.set(name, ended.promise);
    return () => {
      this.beingDeleted.delete(name);
      ended.resolve(undefined);
    };
  }

  /**
   * If a deletion of one of these targets is being written, returns a promise for its end. An operation that removes a
   * message in order to store it there must wait for that and start over, because a later refusal would lose the message.
   */
  deletionOf(targets: readonly { readonly channel: ChannelName }[] = []): Promise<void> | undefined {
    if (this.beingDeleted.size === 0) return undefined;
    for (const { channel } of targets) {
      const real = this.resolve(channel);
      const base = this.#core.queues.directory.groupedQueueOf(real)?.base.name ?? real;
      const deletion = this.beingDeleted.get(real) ?? this.beingDeleted.get(base);
      if (deletion !== undefined) return deletion;
    }
    return undefined;
  }

  /** The queue to send to. Creates message groups on demand, and queues if asked. Throws `not-found`. */
  forEnqueue(name: ChannelName, createMissing: boolean): Queue {
    const found = this.find(name);
    if (found !== undefined) return found;
    const real = this.resolve(name);
    const groupedQueue = this.#core.queues.directory.groupedQueueOf(real);
    if (groupedQueue !== undefined) return this.#openGroup(real, groupedQueue);
    if (!createMissing) throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    return this.open(real, DEFAULT_QUEUE_SETTINGS);
  }

  /** The queue, or the single message group, that `name` selects for consuming. Throws `not-found`. */
  forConsumer(name: ChannelName, createMissing: boolean): ConsumePlace {
    const found = this.find(name);
    if (found !== undefined)
      return { groupedQueue: found.groupedQueue, only: found.isGroup ? found.name : undefined };
    const real = this.resolve(name);
    const groupedQueue = this.#core.queues.directory.groupedQueueOf(real);
    if (groupedQueue !== undefined) return { groupedQueue, only: real };
    if (!createMissing) throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    return { groupedQueue: this.open(real, DEFAULT_QUEUE_SETTINGS).groupedQueue, only: undefined };
  }

  /** Creates a queue at once, and journals it ahead of any record that refers to it. */
  open(name: ChannelName, settings: QueueSettings): Queue {
    const queue = this.create(name, settings);
    if (settings.durable) this.#record(queue, 0, JSON.stringify(settings));
    this.#core.onChannelOpened?.(name);
    return queue;
  }

  /** Like `open`, for an internal queue, to which no limit applies. */
  openInternal(name: ChannelName): Queue {
    const queue = this.#core.queues.createQueue(this.ids.take(), name, DEFAULT_QUEUE_SETTINGS);
    this.#record(queue, 0, JSON.stringify(DEFAULT_QUEUE_SETTINGS));
    return queue;
  }

  /** Creates a queue in memory. The caller journals it. */
  create(name: ChannelName, settings: QueueSettings): Queue {
    const fault = channelNameProblem(name);
    if (fault !== undefined) throw new BrokerError('invalid-argument', fault);
    if (this.#core.queues.byId.size >= this.#core.limits.queuesMax + this.#core.limits.messageGroupsMax) {
      throw new BrokerError(
        'limit',
        `Cannot create queue '${name}': the broker has reached its limit of channels`,
      );
    }
    return this.#core.queues.createQueue(this.ids.take(), name, settings);
  }

  #openGroup(name: ChannelName, groupedQueue: GroupedQueue): Queue {
    const { queues, limits, pipeline } = this.#core;
    const fault = channelNameProblem(name);
    if (fault !== undefined) throw new BrokerError('invalid-argument', fault);
    if (queues.byId.size - queues.directory.groupedQueues >= limits.messageGroupsMax) {
      throw new BrokerError(
        'limit',
        `Cannot add a message group to queue '${groupedQueue.base.name}': too many groups across all queues (limit ${limits.messageGroupsMax})`,
      );
    }
    const free = queues.directory.freeIds.pop();
    // The removals that emptied the id's previous group must be journaled before the id is reused.
    if (free !== undefined) pipeline.flushDeferred();
    const queue = queues.directory.createGroup(free ?? this.ids.take(), name, groupedQueue);
    // A non-durable group is journaled only to record that it has taken over a used id.
    if (groupedQueue.settings.durable || free !== undefined) this.#record(queue, groupedQueue.base.id, '');
    return queue;
  }

  /**
   * Creates a group of a queue with a `groupKey`. It needs no journal record, and no limit applies, because it only holds
   * messages that were already admitted.
   */
  openKeyedGroup(groupedQueue: GroupedQueue, key: string | null): Queue {
    const { directory } = this.#core.queues;
    return directory.createKeyedGroup(directory.freeIds.pop() ?? this.ids.take(), groupedQueue, key);
  }

  #record(queue: Queue, baseId: number, settings: string): void {
    const w = this.#writer;
    w.begin(64 + queue.name.length * 3 + settings.length * 3);
    writeOpenChannel(w, { id: queue.id, kind: ChannelKind.queue, name: queue.name, baseId, settings });
    // Keeps the channel alive until its record is written, since replay needs it to find the messages.
    queue.arriving++;
    this.#core.pipeline.appendLasting(w, () => {
      queue.arriving--;
      this.#core.queues.dropIfEmpty(queue);
    });
  }
}
