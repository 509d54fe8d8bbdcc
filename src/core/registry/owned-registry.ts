import { notLeader, type Leadership } from '../ports/leadership.ts';
import type { RegistryEntry, RegistryIndex, RegistryView } from './types.ts';

/** A leader's registry. Reads fail while leadership is in doubt, since another node may have changed it. */
export class OwnedRegistry implements RegistryView {
  readonly #registry: RegistryView;
  readonly #leadership: Leadership;

  constructor(registry: RegistryView, leadership: Leadership) {
    this.#registry = registry;
    this.#leadership = leadership;
  }

  /** The same entries, for a caller that checks the leadership itself. */
  static unchecked(registry: RegistryView): RegistryView {
    return registry instanceof OwnedRegistry ? registry.#registry : registry;
  }

  get<T>(kind: string, key: string): RegistryEntry<T> | undefined {
    this.#check();
    return this.#registry.get(kind, key);
  }

  list<T>(kind: string): readonly RegistryEntry<T>[] {
    this.#check();
    return this.#registry.list(kind);
  }

  scan<T>(kind: string, from: string, prefix?: string): Iterable<RegistryEntry<T>> {
    this.#check();
    return this.#registry.scan(kind, from, prefix);
  }

  scanGroup<T>(index: RegistryIndex, group: string, from?: string): Iterable<RegistryEntry<T>> {
    this.#check();
    return this.#registry.scanGroup(index, group, from);
  }

  countGroup(index: RegistryIndex, group: string): number {
    this.#check();
    return this.#registry.countGroup(index, group);
  }

  count(kind: string): number {
    this.#check();
    return this.#registry.count(kind);
  }

  hasKinds(prefix: string): boolean {
    this.#check();
    return this.#registry.hasKinds(prefix);
  }

  /** Needs no check: watchers see only commits, and only a leader can commit. */
  watch(kind: string, seen: (key: string, entry: RegistryEntry | undefined) => void): () => void {
    return this.#registry.watch(kind, seen);
  }

  #check(): void {
    if (!this.#leadership.held) throw notLeader();
  }
}
