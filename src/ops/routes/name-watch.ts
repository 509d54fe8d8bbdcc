import { CHANNEL_NAMES } from '../../core/registry/types.ts';
import type { RouteParts } from './parts.ts';

type Listener = () => void;

/** Tells of a change to a resource only those who have asked for its channel or its id. */
export class NameWatch {
  readonly #listeners = new Map<string, Set<Listener>>();
  readonly #names = new Map<Listener, readonly string[]>();
  readonly #unwatch: (() => void)[];

  constructor({ broker: { registry }, manager }: RouteParts) {
    const changed = (name: string): void => {
      for (const listener of [...(this.#listeners.get(name) ?? [])]) listener();
    };
    this.#unwatch = [registry.watch(CHANNEL_NAMES, changed)];
    for (const kind of manager.kinds) {
      const collection = manager.collection(kind);
      const { registryKind, internalSubscription, watch } = collection.routeEndpoint ?? {};
      if (watch !== undefined) this.#unwatch.push(watch(changed));
      if (internalSubscription?.joinKind !== undefined)
        this.#unwatch.push(registry.watch(internalSubscription.joinKind, changed));
      if (registryKind === undefined) continue;
      const unwatch = registry.watch(registryKind, (id, entry) => {
        if (entry === undefined) changed(id);
        else if (entry.version === 1) changed(collection.get(id)?.channel ?? id);
      });
      this.#unwatch.push(unwatch);
    }
  }

  /** Replaces the listener's names. It may be called in the middle of a change, so it must only schedule its work. */
  listen(listener: Listener, names: readonly string[]): void {
    for (const name of this.#names.get(listener) ?? []) {
      const listeners = this.#listeners.get(name);
      if (listeners?.delete(listener) === true && listeners.size === 0) this.#listeners.delete(name);
    }
    for (const name of names) this.#listeners.getOrInsertComputed(name, () => new Set()).add(listener);
    if (names.length === 0) this.#names.delete(listener);
    else this.#names.set(listener, names);
  }

  stop(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
  }
}
