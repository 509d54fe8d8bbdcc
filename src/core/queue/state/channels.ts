import type { ChannelName } from '../../channel-name.js';
import { channelNameFault } from '../../channel-name.js';
import type { CoreContext } from '../../core-context.js';
import { BrokerError } from '../../errors.js';
import { ChannelKind, writeOpenChannel } from '../../records/records.js';
import { EntryWriter } from '../../records/entry-writer.js';
import type { Neighbours } from '../../ports/peer-partitions.js';
import { resolveAlias, type AliasedNames } from '../../group-names.js';
import { AliasTable } from './alias-table.js';
import type { Family, Queue } from './grouped-queue.js';
import type { Post } from '../enqueue/outbox-port.js';
import type { QueueSettings } from '../../queue-types.js';
import { DEFAULT_QUEUE_SETTINGS } from '../../queue-types.js';

/** Allocates channel ids, which queues and logs share. */
export class ChannelIds {
  next = 1;
  readonly #neighbours: Neighbours | undefined;

  constructor(neighbours?: Neighbours) {
    this.#neighbours = neighbours;
  }

  take(): number {
    this.next = Math.max(this.next, this.#neighbours?.firstChannelId() ?? 1);
    return this.next++;
  }
}

const OPENING_ARENA_BYTES = 64 * 1024;

/** A queue with all its message groups, or `only` one group, named because groups come and go. */
export interface ConsumePlace {
  readonly family: Family;
  readonly only: ChannelName | undefined;
}

/** Finds queues and message groups by name or alias, and creates them on first use. */
export class Channels {
  readonly #core: CoreContext;
  readonly ids: ChannelIds;
  // A separate writer, because a channel may be created while another entry is being written.
  readonly #writer = new EntryWriter(OPENING_ARENA_BYTES);
  readonly aliases = new AliasTable();
  /** Set only when there are peer partitions. */
  post: Post | undefined;
  /** The logs by their real names. The log service sets this. */
  logs: ReadonlyMap<string, unknown> | undefined;
  readonly #names: AliasedNames;

  constructor(core: CoreContext, ids: ChannelIds) {
    this.#core = core;
    this.ids = ids;
    this.#names = {
      ...core.queues.directory.names,
      aliasTarget: (alias) => this.aliases.get(alias),
      exists: (name) => core.queues.byName.get(name)?.isSubChannel === false || this.logs?.has(name) === true,
    };
  }

  /** The real name behind an alias. A group of an alias resolves to that group of the alias's target. */
  resolve(name: ChannelName): ChannelName {
    const { neighbours } = this.#core;
    if (neighbours !== undefined) return neighbours.resolve(name);
    return this.aliases.size === 0 ? name : resolveAlias(name, this.#names);
  }

  find(name: ChannelName): Queue | undefined {
    return this.#core.queues.byName.get(name) ?? this.#core.queues.byName.get(this.resolve(name));
  }

  /** The queue to send to. Creates message groups on demand, and queues if asked. Throws `not-found`. */
  forArrival(name: ChannelName, createMissing: boolean): Queue {
    const found = this.find(name);
    if (found !== undefined) return found;
    const real = this.resolve(name);
    const family = this.#core.queues.directory.familyOf(real);
    if (family !== undefined) return this.#openSubChannel(real, family);
    if (!createMissing) throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    return this.open(real, DEFAULT_QUEUE_SETTINGS);
  }

  /** The queue, or the single message group, that `name` selects for consuming. Throws `not-found`. */
  forConsumer(name: ChannelName, createMissing: boolean): ConsumePlace {
    const found = this.find(name);
    if (found !== undefined)
      return { family: found.family, only: found.isSubChannel ? found.name : undefined };
    const real = this.resolve(name);
    const family = this.#core.queues.directory.familyOf(real);
    if (family !== undefined) return { family, only: real };
    if (!createMissing) throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    return { family: this.open(real, DEFAULT_QUEUE_SETTINGS).family, only: undefined };
  }

  /** Creates a queue at once, and journals it ahead of any record that refers to it. */
  open(name: ChannelName, settings: QueueSettings): Queue {
    const queue = this.create(name, settings);
    if (settings.durable) this.#record(queue, 0, JSON.stringify(settings));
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
    const fault = channelNameFault(name);
    if (fault !== undefined) throw new BrokerError('invalid-argument', fault);
    if (this.#core.queues.byId.size >= this.#core.limits.queuesMax + this.#core.limits.subChannelsMax) {
      throw new BrokerError(
        'limit',
        `Cannot create queue '${name}': the broker has reached its limit of channels`,
      );
    }
    return this.#core.queues.createQueue(this.ids.take(), name, settings);
  }

  #openSubChannel(name: ChannelName, family: Family): Queue {
    const { queues, limits, pipeline } = this.#core;
    const fault = channelNameFault(name);
    if (fault !== undefined) throw new BrokerError('invalid-argument', fault);
    if (queues.byId.size - queues.directory.families >= limits.subChannelsMax) {
      throw new BrokerError(
        'limit',
        `Cannot add a message group to queue '${family.base.name}': too many groups across all queues (limit ${limits.subChannelsMax})`,
      );
    }
    const free = queues.directory.freeIds.pop();
    // The removals that emptied the id's previous group must be journaled before the id is reused.
    if (free !== undefined) pipeline.flushSide();
    const queue = queues.directory.createSubChannel(free ?? this.ids.take(), name, family);
    // A non-durable group is journaled only to record that it has taken over a used id.
    if (family.settings.durable || free !== undefined) this.#record(queue, family.base.id, '');
    return queue;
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
