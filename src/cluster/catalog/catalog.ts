import type { Log } from '../../base/log.ts';
import type { Steps } from '../../base/slices.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { CONTROLLER, type PeerPartitions } from '../../core/ports/peer-partitions.ts';
import { ON_CONTROLLER, type RoutingTarget } from '../../core/ports/placement.ts';
import { AliasTable } from '../../core/queue/state/alias-table.ts';
import { RegistryStore } from '../../core/registry/registry-store.ts';
import { queueOfGroup, resolveAlias, resolveFirstPart, type AliasedNames } from '../../core/group-names.ts';
import { CHANNEL_NAMES, type RegistryEntry } from '../../core/registry/types.ts';
import { findDifferences } from './differences.ts';
import type { Fact, RecordState } from './facts.ts';
import { CHANNEL_KINDS, FIRST_CHANNEL_ID, type ChannelKind, type ChannelRecord } from './records.ts';
import { SLICE_ENTRIES } from './slicing.ts';
import { CatalogVersion } from './version.ts';
import { partitionOfKey } from '../keyed/keys.ts';

/** A channel that was created, changed or deleted. */
export interface ChannelUpdate {
  readonly kind: ChannelKind;
  readonly name: ChannelName;
  readonly was: ChannelRecord | undefined;
  readonly is: ChannelRecord | undefined;
}

/** Applies prepared differences at once, and notifies their watchers. Does nothing and returns false if the catalog has changed since. */
export type Replacement = () => boolean;

/** A node's view of the whole cluster: the registry, the aliases, and each channel's partition. */
export class Catalog {
  readonly registry = new RegistryStore();
  readonly aliases = new AliasTable();
  readonly channels = {
    queue: new Map<ChannelName, ChannelRecord<'queue'>>(),
    log: new Map<ChannelName, ChannelRecord<'log'>>(),
  } as const;
  /** The group separators in use, each with the number of queues that use it. */
  readonly #separators = new Map<string, number>();
  /** The number of queues and logs, by partition. */
  readonly #channelCounts = new Map<number, number>();
  readonly #names: AliasedNames = {
    separators: () => this.#separators.keys(),
    hasSeparator: (name, separator) =>
      this.channels.queue.get(name)?.settings.subChannelMarks.includes(separator) === true,
    aliasTarget: (alias) => this.aliases.get(alias),
    exists: (name) => this.channels.queue.has(name) || this.channels.log.has(name),
    isBatchLog: (name) => this.channels.log.get(name)?.settings.batchFormat !== undefined,
  };
  readonly #watchers = new Set<(update: ChannelUpdate) => void>();
  readonly #log: Log;
  readonly sliceEntries: number;
  #version = new CatalogVersion();
  #writes = 0;
  /** False until the first complete copy. Until then, the node serves nothing. */
  #isLoaded = false;
  /**
   * The pending notifications of watchers, one for each slice of the first copy. If a copy is interrupted, the next copy
   * sends them.
   */
  readonly #unannounced: (() => void)[] = [];
  /** Called when an alias is set or removed. */
  aliasesChanged = (): void => undefined;
  /** Called with the key of each registry entry that is written or removed, before any watcher. */
  recordChanged: (key: string) => void = () => undefined;

  constructor(log: Log, sliceEntries = SLICE_ENTRIES) {
    this.#log = log;
    this.sliceEntries = sliceEntries;
  }

  get version(): CatalogVersion {
    return this.#version;
  }

  /** Rises with each write, so that work which has paused can tell whether the catalog is still the same. */
  get writes(): number {
    return this.#writes;
  }

  /** Resolves an alias. A message group of an alias resolves to that group of the alias's target. */
  resolve(name: ChannelName): ChannelName {
    return resolveFirstPart(this.aliases.size === 0 ? name : resolveAlias(name, this.#names), this.#names);
  }

  /** The queue of a resolved name, which may be one of its message groups. Undefined if there is none. */
  baseOf(real: ChannelName): ChannelName | undefined {
    return this.channels.queue.has(real) ? real : queueOfGroup(real, this.#names);
  }

  /** The record of the queue for a resolved queue or message group name. */
  queueAt(real: ChannelName): ChannelRecord<'queue'> | undefined {
    const { queue } = this.channels;
    return queue.get(real) ?? queue.get(this.baseOf(real) ?? real);
  }

  /** The record for any name, including an alias. */
  find(kind: ChannelKind, name: ChannelName): ChannelRecord | undefined {
    const real = this.resolve(name);
    return kind === 'queue' ? this.queueAt(real) : this.channels.log.get(real);
  }

  partitionOf(target: RoutingTarget): number {
    if (target === ON_CONTROLLER) return CONTROLLER;
    if ('key' in target) return partitionOfKey(this.registry, target.key);
    if ('partition' in target) return target.partition;
    const record = 'queue' in target ? this.find('queue', target.queue) : this.find('log', target.log);
    return record?.partition ?? CONTROLLER;
  }

  /** The number of queues and logs in a partition. */
  channelCount(partition: number): number {
    return this.#channelCounts.get(partition) ?? 0;
  }

  /** The channel names with this prefix, sorted. */
  names(kind: ChannelKind, prefix: string): readonly ChannelName[] {
    return [...this.channels[kind].keys()].filter((name) => name.startsWith(prefix)).sort();
  }

  /** Calls `seen` for each changed channel, before the registry's watchers. Returns an unwatch function. */
  watchChannels(seen: (update: ChannelUpdate) => void): () => void {
    this.#watchers.add(seen);
    return () => void this.#watchers.delete(seen);
  }

  /** Applies all the updates before notifying any watcher. */
  apply(facts: readonly Fact[]): void {
    this.#announce(facts, this.#write(facts, this.#version));
  }

  /** Without `version`, the caller must have brought the version up to date. */
  #write(facts: readonly Fact[], version?: CatalogVersion): readonly ChannelUpdate[] {
    const updates: ChannelUpdate[] = [];
    this.#writes++;
    for (const fact of facts) {
      version?.update(fact, this.stateOf(fact));
      if (fact.of === 'record') this.recordChanged(fact.key);
      if (fact.of === 'record') this.#setRecord(fact.kind, fact.key, fact.is);
      else if (fact.of !== 'alias') updates.push(this.#setChannel(fact.of, fact.key, fact.is));
      else if (fact.is === undefined) this.aliases.delete(fact.key);
      else this.aliases.set(fact.key, fact.is);
    }
    return updates;
  }

  #announce(facts: readonly Fact[], updates: readonly ChannelUpdate[]): void {
    for (const one of updates) for (const seen of [...this.#watchers]) seen(one);
    for (const fact of facts) {
      this.#notify(fact.of === 'record' ? fact.kind : CHANNEL_NAMES, fact.key);
      const whole = fact.of === 'log' ? this.channels.log.get(fact.key)?.settings.partOf : undefined;
      if (whole !== undefined) this.#notify(CHANNEL_NAMES, whole);
    }
    if (facts.some(({ of }) => of === 'alias')) this.aliasesChanged();
  }

  #notify(kind: string, key: string): void {
    this.registry.notify(kind, key, (caught) => {
      this.#log.error('Internal error in a registry watcher', { kind, key, error: String(caught) });
    });
  }

  /** Prepares to replace the whole catalog or its `buckets`, one slice in each step. Undefined if something else wrote meanwhile. */
  *prepare(facts: Iterable<Fact>, buckets?: ReadonlySet<number>): Steps<Replacement | undefined> {
    let writes = this.#writes;
    const { slices, version } = yield* findDifferences(this, facts, buckets);
    // Write the first copy slice by slice, instead of all at once at the end. Every entry differs in that copy, and nothing
    // relies on the catalog yet.
    for (const slice of this.#isLoaded || slices.length === 1 ? [] : slices.splice(0)) {
      yield;
      if (writes !== this.#writes) return undefined;
      const updates = this.#write(slice, this.#version);
      this.#unannounced.push(() => this.#announce(slice, updates));
      writes = this.#writes;
    }
    while (this.#unannounced.length > 0) {
      yield;
      this.#unannounced.shift()?.();
    }
    if (writes !== this.#writes) return undefined;
    return () => {
      if (writes !== this.#writes) return false;
      const rest = slices.flat();
      this.#isLoaded = true;
      this.#version = version;
      this.#announce(rest, this.#write(rest));
      return true;
    };
  }

  /** The present state of the entry that a fact is about. */
  stateOf(fact: Fact): Fact['is'] {
    if (fact.of === 'alias') return this.aliases.get(fact.key);
    if (fact.of !== 'record') return this.channels[fact.of].get(fact.key);
    const entry = this.registry.get(fact.kind, fact.key);
    return entry && recordFact(entry).is;
  }

  /** The iteration may pause. It then still lists every entry that has not changed meanwhile. */
  *facts(): Generator<Fact> {
    for (const of of CHANNEL_KINDS) for (const [key, is] of this.channels[of]) yield { of, key, is };
    for (const [alias, is] of this.aliases) yield { of: 'alias', key: alias as ChannelName, is };
    for (const entry of this.registry.all()) yield recordFact(entry);
  }

  #setRecord(kind: string, key: string, state: RecordState | undefined): void {
    // The size is 0 because the partition that stores the record accounts for its memory.
    if (state === undefined) this.registry.remove(kind, key);
    else this.registry.put({ kind, key, ...state }, 0);
  }

  #setChannel(kind: ChannelKind, name: ChannelName, is: ChannelRecord | undefined): ChannelUpdate {
    const channels = this.channels[kind] as Map<ChannelName, ChannelRecord>;
    const was = channels.get(name);
    if (is === undefined) channels.delete(name);
    else channels.set(name, is);
    if (was !== undefined) this.#channelCounts.set(was.partition, this.channelCount(was.partition) - 1);
    if (is !== undefined) this.#channelCounts.set(is.partition, this.channelCount(is.partition) + 1);
    this.#countSeparators(was, -1);
    this.#countSeparators(is, 1);
    return { kind, name, was, is };
  }

  #countSeparators(record: ChannelRecord | undefined, by: number): void {
    if (record === undefined || !('subChannelMarks' in record.settings)) return;
    for (const separator of record.settings.subChannelMarks) {
      const count = (this.#separators.get(separator) ?? 0) + by;
      if (count > 0) this.#separators.set(separator, count);
      else this.#separators.delete(separator);
    }
  }
}

/** The catalog lookups through which a partition finds channels on its peer partitions. */
export function knownBy(
  catalog: Catalog,
): Pick<PeerPartitions, 'resolve' | 'queueAt' | 'logAt' | 'firstChannelId'> {
  return {
    resolve: (name) => catalog.resolve(name),
    queueAt: (name) => catalog.queueAt(name),
    logAt: (name) => catalog.channels.log.get(name),
    firstChannelId: () =>
      catalog.registry.get<number>(FIRST_CHANNEL_ID.kind, FIRST_CHANNEL_ID.key)?.value ?? 1,
  };
}

export function recordFact({ kind, key, value, version }: RegistryEntry): Fact {
  return { of: 'record', kind, key, is: { value, version } };
}
