import type { Clock, Timer } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { DeletionHold } from '../../core/ports/deletion-holds.ts';
import type { CatalogAccess } from './catalog-access.ts';
import { HOLD_KIND } from './records.ts';

export const HOLD_LIMITS: { readonly ageMs: number } = {
  /**
   * Any node ends a deletion hold that it has seen for this long. If the deleting node was only slow, it must then check its
   * condition again.
   */
  ageMs: 5_000,
};

/** The pause after a release has failed. */
const RETRY_MS = 100;

interface HeldNamesParts {
  readonly access: CatalogAccess;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly onEnded: () => void;
}

interface Hold {
  readonly names: readonly string[];
  readonly ended: PromiseWithResolvers<void>;
  timer: Timer;
}

/**
 * Tracks the deletion holds in the catalog. They are stored as registry entries, so they also apply to a partition's next
 * leader. See `DeletionHolds`.
 */
export class HeldNames {
  readonly #parts: HeldNamesParts;
  readonly #byKey = new Map<string, Hold>();
  readonly #byName = new Map<string, readonly Hold[]>();
  readonly #unwatch: () => void;

  /** The catalog must still be empty. */
  constructor(parts: HeldNamesParts) {
    this.#parts = parts;
    this.#unwatch = parts.access.catalog.registry.watch(HOLD_KIND, (key, entry) => {
      if (entry === undefined) {
        this.#forget(key);
        // The other watchers of this change go first.
        queueMicrotask(parts.onEnded);
      } else if (!this.#byKey.has(key)) this.#add(key, entry.value as string[]);
    });
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  ended(name: string): Promise<void> | undefined {
    return this.#byName.get(name)?.[0]?.ended.promise;
  }

  async take(names: readonly string[]): Promise<DeletionHold> {
    const key = this.#parts.ids.uuid();
    try {
      await this.#parts.access.change([{ do: 'put', kind: HOLD_KIND, key, value: names }]);
    } catch (caught) {
      // Remove the hold in case it was stored. A departing controller may have stored it, even if this node has not seen it
      // yet.
      void this.#remove(key);
      throw caught;
    }
    return {
      end: { do: 'remove', kind: HOLD_KIND, key, expected: 1 },
      isHeld: () => this.#byKey.has(key),
      release: () => this.#release(key),
    };
  }

  close(): void {
    this.#unwatch();
    for (const key of this.#byKey.keys()) this.#forget(key);
  }

  async #release(key: string): Promise<void> {
    if (this.#byKey.has(key)) await this.#remove(key);
  }

  async #remove(key: string): Promise<void> {
    await this.#parts.access.change([{ do: 'remove', kind: HOLD_KIND, key }]).catch(() => undefined);
    const hold = this.#byKey.get(key);
    hold?.timer.cancel();
    if (hold !== undefined) hold.timer = this.#releaseAfter(RETRY_MS, key);
  }

  #releaseAfter(ms: number, key: string): Timer {
    return this.#parts.clock.after(ms, () => void this.#release(key));
  }

  #add(key: string, names: readonly string[]): void {
    const hold: Hold = {
      names,
      ended: Promise.withResolvers(),
      timer: this.#releaseAfter(HOLD_LIMITS.ageMs, key),
    };
    this.#byKey.set(key, hold);
    for (const name of names) this.#byName.set(name, [...(this.#byName.get(name) ?? []), hold]);
  }

  #forget(key: string): void {
    const hold = this.#byKey.get(key);
    if (hold === undefined) return;
    this.#byKey.delete(key);
    for (const name of hold.names) {
      const others = this.#byName.get(name)?.filter((one) => one !== hold) ?? [];
      if (others.length === 0) this.#byName.delete(name);
      else this.#byName.set(name, others);
    }
    hold.timer.cancel();
    hold.ended.resolve();
  }
}
