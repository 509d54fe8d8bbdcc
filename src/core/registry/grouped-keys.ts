import { SortedKeys } from '../../base/sorted-keys.ts';
import type { RegistryEntry, RegistryIndex } from './types.ts';

/** The contents of one `RegistryIndex`: the keys of each group, sorted. */
export class GroupedKeys {
  readonly #index: RegistryIndex;
  readonly #groups = new Map<string, SortedKeys>();
  readonly #groupOfKey = new Map<string, string>();

  constructor(index: RegistryIndex) {
    this.#index = index;
  }

  put(entry: RegistryEntry): void {
    this.remove(entry.key);
    const group = this.#index.groupOf(entry);
    if (group === undefined) return;
    const keys = this.#groups.getOrInsertComputed(group, () => new SortedKeys());
    keys.add(entry.key);
    this.#groupOfKey.set(entry.key, group);
  }

  remove(key: string): void {
    const group = this.#groupOfKey.get(key);
    if (group === undefined) return;
    this.#groupOfKey.delete(key);
    const keys = this.#groups.get(group);
    keys?.delete(key);
    if (keys?.isEmpty === true) this.#groups.delete(group);
  }

  count(group: string): number {
    return this.#groups.get(group)?.size ?? 0;
  }

  keys(group: string, from: string): Iterable<string> {
    return this.#groups.get(group)?.from(from) ?? [];
  }
}
