import type { RegistryView } from '../../../core/registry/types.ts';
import { ENTITY_KIND } from '../entities/names.ts';

/** Tells links of changes to their entities. A change costs nothing for the links of other entities. */
export class EntityWatch {
  readonly #registry: RegistryView;
  readonly #listeners = new Map<string, Set<() => void>>();
  #unwatch: (() => void) | undefined;

  constructor(registry: RegistryView) {
    this.#registry = registry;
  }

  /** Returns the function that removes the listener. */
  add(key: string, changed: () => void): () => void {
    this.#unwatch ??= this.#registry.watch(ENTITY_KIND, (one) => {
      for (const listener of this.#listeners.get(one) ?? []) queueMicrotask(listener);
    });
    const listeners = this.#listeners.getOrInsertComputed(key, () => new Set());
    listeners.add(changed);
    return () => {
      if (!listeners.delete(changed) || listeners.size > 0) return;
      this.#listeners.delete(key);
      if (this.#listeners.size > 0) return;
      this.#unwatch?.();
      this.#unwatch = undefined;
    };
  }
}
