import { SortedKeys } from '../../base/sorted-keys.ts';
import { GroupedKeys } from './grouped-keys.ts';
import type { RegistryEntry, RegistryIndex, RegistryView } from './types.ts';

/** Memory overhead per entry, and the ratio of a value's memory to the length of its JSON. */
const ENTRY_BYTES = 256;
const VALUE_FACTOR = 3;

type Seen = (key: string, entry: RegistryEntry | undefined) => void;

/** The entries of one kind. */
class Kind {
  readonly entries = new Map<string, RegistryEntry>();
  readonly keys = new SortedKeys();
  readonly indexes = new Map<RegistryIndex, GroupedKeys>();
}

/** The committed state of the connectors' resources, in memory. */
export class RegistryStore implements RegistryView {
  readonly #kinds = new Map<string, Kind>();
  readonly #watchers = new Map<string, Set<Seen>>();
  /** JSON bytes of each entry's value. */
  readonly #sizes = new Map<RegistryEntry, number>();
  #bytes = 0;

  /** About how much memory the entries take. */
  get memoryBytes(): number {
    return this.#sizes.size * ENTRY_BYTES + this.#bytes * VALUE_FACTOR;
  }

  get<T>(kind: string, key: string): RegistryEntry<T> | undefined {
    // Only the connector that defines a kind writes it, and it knows the type.
    return this.#kinds.get(kind)?.entries.get(key) as RegistryEntry<T> | undefined;
  }

  list<T>(kind: string): readonly RegistryEntry<T>[] {
    return [...this.scan<T>(kind, '')];
  }

  *scan<T>(kind: string, from: string, prefix = ''): Generator<RegistryEntry<T>> {
    for (const key of this.#kinds.get(kind)?.keys.from(from > prefix ? from : prefix) ?? []) {
      if (!key.startsWith(prefix)) return;
      yield this.get(kind, key) as RegistryEntry<T>;
    }
  }

  *scanGroup<T>(index: RegistryIndex, group: string, from = ''): Generator<RegistryEntry<T>> {
    for (const key of this.#grouped(index)?.keys(group, from) ?? [])
      yield this.get(index.kind, key) as RegistryEntry<T>;
  }

  countGroup(index: RegistryIndex, group: string): number {
    return this.#grouped(index)?.count(group) ?? 0;
  }

  /** An index is built when it is first used. */
  #grouped(index: RegistryIndex): GroupedKeys | undefined {
    const kind = this.#kinds.get(index.kind);
    return kind?.indexes.getOrInsertComputed(index, () => {
      const grouped = new GroupedKeys(index);
      for (const entry of kind.entries.values()) grouped.put(entry);
      return grouped;
    });
  }

  count(kind: string): number {
    return this.#kinds.get(kind)?.entries.size ?? 0;
  }

  hasKinds(prefix: string): boolean {
    return [...this.#kinds].some(([kind, { entries }]) => kind.startsWith(prefix) && entries.size > 0);
  }

  watch(kind: string, seen: Seen): () => void {
    const watchers = this.#watchers.getOrInsertComputed(kind, () => new Set());
    watchers.add(seen);
    return () => void watchers.delete(seen);
  }

  /** `size`: characters of its value as JSON. */
  put(entry: RegistryEntry, size: number): void {
    const kind = this.#kinds.getOrInsertComputed(entry.kind, () => new Kind());
    this.#forget(kind.entries.get(entry.key));
    this.#sizes.set(entry, size);
    this.#bytes += size;
    kind.entries.set(entry.key, entry);
    kind.keys.add(entry.key);
    for (const grouped of kind.indexes.values()) grouped.put(entry);
  }

  remove(kindName: string, key: string): void {
    const kind = this.#kinds.get(kindName);
    if (kind === undefined) return;
    this.#forget(kind.entries.get(key));
    kind.entries.delete(key);
    kind.keys.delete(key);
    for (const grouped of kind.indexes.values()) grouped.remove(key);
  }

  #forget(entry: RegistryEntry | undefined): void {
    if (entry === undefined) return;
    this.#bytes -= this.#sizes.get(entry) ?? 0;
    this.#sizes.delete(entry);
  }

  /** Calls the kind's watchers with the key's current entry. `failed` gets any error that they throw. */
  notify(kind: string, key: string, failed: (caught: unknown) => void): void {
    for (const seen of [...(this.#watchers.get(kind) ?? [])]) {
      try {
        seen(key, this.get(kind, key));
      } catch (caught) {
        failed(caught);
      }
    }
  }

  *all(): Generator<RegistryEntry> {
    for (const { entries } of this.#kinds.values()) yield* entries.values();
  }
}
