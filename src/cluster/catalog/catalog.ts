import type { Log } from '../../base/log.js';
import type { ChannelName } from '../../core/channel-name.js';
import { HOME, type Neighbours } from '../../core/ports/neighbours.js';
import type { Site } from '../../core/ports/placement.js';
import { AliasTable } from '../../core/queue/alias-table.js';
import { RegistryStore } from '../../core/registry/registry-store.js';
import { queueOfSubChannel, resolveAlias, type AliasedNames } from '../../core/sub-channel-names.js';
import type { RegistryEntry } from '../../core/registry/types.js';
import { CHANNEL_KINDS, FIRST_CHANNEL_ID, type ChannelKind, type ChannelRecord } from './records.js';

/** One thing that holds from now on; without its last part, that there is no such thing. Plain JSON. */
export type Fact =
  | { readonly of: 'record'; readonly kind: string; readonly key: string; readonly is?: RecordState }
  | { readonly of: 'alias'; readonly key: ChannelName; readonly is?: ChannelName }
  | { readonly of: ChannelKind; readonly key: ChannelName; readonly is?: ChannelRecord };

type RecordState = Pick<RegistryEntry, 'value' | 'version'>;

/** A channel that was made, changed or deleted. */
export interface ChannelNews {
  readonly kind: ChannelKind;
  readonly name: ChannelName;
  readonly was: ChannelRecord | undefined;
  readonly is: ChannelRecord | undefined;
}

/** What a node knows of the whole cluster: the registry, the aliases, and which channel is where. */
export class Catalog {
  readonly registry = new RegistryStore();
  readonly aliases = new AliasTable();
  readonly channels = {
    queue: new Map<ChannelName, ChannelRecord<'queue'>>(),
    log: new Map<ChannelName, ChannelRecord<'log'>>(),
  } as const;
  /** Sub-channel marks in use, with the number of queues that have them. */
  readonly #marks = new Map<string, number>();
  readonly #names: AliasedNames = {
    marks: () => this.#marks.keys(),
    hasMark: (name, mark) => this.channels.queue.get(name)?.settings.subChannelMarks.includes(mark) === true,
    aliasTarget: (alias) => this.aliases.get(alias),
    exists: (name) => this.channels.queue.has(name) || this.channels.log.has(name),
  };
  readonly #watchers = new Set<(news: ChannelNews) => void>();
  readonly #log: Log;
  /** Called when a name has come to mean another channel. */
  aliasesChanged = (): void => undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  /** The real name behind an alias; a sub-channel of an alias is a sub-channel of what it stands for. */
  resolve(name: ChannelName): ChannelName {
    return this.aliases.size === 0 ? name : resolveAlias(name, this.#names);
  }

  /** The queue that a real name means, or is a sub-channel of; undefined when there is none. */
  baseOf(real: ChannelName): ChannelName | undefined {
    return this.channels.queue.has(real) ? real : queueOfSubChannel(real, this.#names);
  }

  /** Of a real name. */
  queueAt(real: ChannelName): ChannelRecord<'queue'> | undefined {
    const { queue } = this.channels;
    return queue.get(real) ?? queue.get(this.baseOf(real) ?? real);
  }

  /** Of any name. */
  find(kind: ChannelKind, name: ChannelName): ChannelRecord | undefined {
    const real = this.resolve(name);
    return kind === 'queue' ? this.queueAt(real) : this.channels.log.get(real);
  }

  partitionOf(site: Site): number {
    if (site === 'home') return HOME;
    const record = 'queue' in site ? this.find('queue', site.queue) : this.find('log', site.log);
    return record?.partition ?? HOME;
  }

  /** By name. */
  names(kind: ChannelKind, prefix: string): readonly ChannelName[] {
    return [...this.channels[kind].keys()].filter((name) => name.startsWith(prefix)).sort();
  }

  /** `seen` hears of each channel before the registry's watchers hear of what came with it. Returns the un-watch. */
  watchChannels(seen: (news: ChannelNews) => void): () => void {
    this.#watchers.add(seen);
    return () => void this.#watchers.delete(seen);
  }

  /** All of them hold before any watcher hears of one. */
  apply(facts: readonly Fact[]): void {
    const news: ChannelNews[] = [];
    for (const fact of facts) {
      if (fact.of === 'record') this.#setRecord(fact.kind, fact.key, fact.is);
      else if (fact.of !== 'alias') news.push(this.#setChannel(fact.of, fact.key, fact.is));
      else if (fact.is === undefined) this.aliases.delete(fact.key);
      else this.aliases.set(fact.key, fact.is);
    }
    for (const one of news) for (const seen of [...this.#watchers]) seen(one);
    for (const fact of facts) {
      if (fact.of !== 'record') continue;
      const { kind, key } = fact;
      this.registry.notify(kind, key, (caught) => {
        this.#log.error('Internal error in a registry watcher', { kind, key, error: String(caught) });
      });
    }
    if (facts.some(({ of }) => of === 'alias')) this.aliasesChanged();
  }

  /** These facts are all there is. Watchers hear of what differs, and of nothing else. */
  replace(all: readonly Fact[]): void {
    const before = new Map([...this.facts()].map((fact) => [subjectOf(fact), fact]));
    const differing = all.filter((fact) => {
      const known = before.get(subjectOf(fact));
      before.delete(subjectOf(fact));
      return known === undefined || JSON.stringify(known.is) !== JSON.stringify(fact.is);
    });
    const gone = [...before.values()].map(({ is: _, ...subject }): Fact => subject);
    this.apply([...gone, ...differing]);
  }

  *facts(): Generator<Fact> {
    for (const of of CHANNEL_KINDS) for (const [key, is] of this.channels[of]) yield { of, key, is };
    for (const { alias, channel } of this.aliases.list()) yield { of: 'alias', key: alias, is: channel };
    for (const entry of this.registry.all()) yield recordFact(entry);
  }

  #setRecord(kind: string, key: string, state: RecordState | undefined): void {
    // Its memory is counted where the record is stored.
    if (state === undefined) this.registry.remove(kind, key);
    else this.registry.put({ kind, key, ...state }, 0);
  }

  #setChannel(kind: ChannelKind, name: ChannelName, is: ChannelRecord | undefined): ChannelNews {
    const channels = this.channels[kind] as Map<ChannelName, ChannelRecord>;
    const was = channels.get(name);
    if (is === undefined) channels.delete(name);
    else channels.set(name, is);
    this.#countMarks(was, -1);
    this.#countMarks(is, 1);
    return { kind, name, was, is };
  }

  #countMarks(record: ChannelRecord | undefined, by: number): void {
    if (record === undefined || !('subChannelMarks' in record.settings)) return;
    for (const mark of record.settings.subChannelMarks) {
      const count = (this.#marks.get(mark) ?? 0) + by;
      if (count > 0) this.#marks.set(mark, count);
      else this.#marks.delete(mark);
    }
  }
}

/** What a partition knows of its neighbours by the catalog. */
export function knownBy(
  catalog: Catalog,
): Pick<Neighbours, 'resolve' | 'queueAt' | 'logAt' | 'firstChannelId'> {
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

function subjectOf(fact: Fact): string {
  return JSON.stringify([fact.of, fact.of === 'record' ? fact.kind : '', fact.key]);
}
