import { isDeepStrictEqual } from 'node:util';
import { nextTurn } from '../../../base/turn.ts';
import type { PartitionStore } from '../../../core/ports/partition-state.ts';
import type { RegistryView } from '../../../core/registry/types.ts';

/** A batch takes no further write once it has this many changes. */
const BATCH_CHANGES_MAX = 1_000;

/** A registry change without a condition, which can therefore share a batch with any other. */
export type EntryChange =
  | { readonly do: 'put'; readonly kind: string; readonly key: string; readonly value: unknown }
  | { readonly do: 'remove'; readonly kind: string; readonly key: string };

/** The changes of one atomic write. It keeps each entry's last change, and only if that differs from the registry. */
export class Batch {
  readonly changes = new Map<string, EntryChange>();
  readonly #registry: RegistryView;

  constructor(registry: RegistryView) {
    this.#registry = registry;
  }

  /** The value that an entry will have after this batch. */
  get(kind: string, key: string): unknown {
    const change = this.changes.get(`${kind} ${key}`);
    if (change === undefined) return this.#registry.get(kind, key)?.value;
    return change.do === 'put' ? change.value : undefined;
  }

  /** The keys with this prefix that exist now or after this batch. */
  keys(kind: string, prefix: string): Set<string> {
    const keys = new Set(Array.from(this.#registry.scan(kind, '', prefix), ({ key }) => key));
    for (const change of this.changes.values())
      if (change.kind === kind && change.key.startsWith(prefix)) keys.add(change.key);
    return keys;
  }

  add(change: EntryChange): void {
    const { kind, key } = change;
    const value = change.do === 'put' ? change.value : undefined;
    if (isDeepStrictEqual(value, this.#registry.get(kind, key)?.value)) this.changes.delete(`${kind} ${key}`);
    else this.changes.set(`${kind} ${key}`, change);
  }

  remove(kind: string, keys: Iterable<string>): void {
    for (const key of keys) this.add({ do: 'remove', kind, key });
  }
}

/** Sees a batch before it is written, and returns what to do once it is durable. */
type Observer = (changes: readonly EntryChange[]) => (() => void) | undefined;

/** Writes to the registry in the order of the calls. The writes that arrive during one batch share the next. */
export class RegistryWriter {
  readonly #broker: Pick<PartitionStore, 'registry' | 'change'>;
  readonly #observe: Observer;
  readonly #waiting: {
    readonly fill: (batch: Batch) => void;
    readonly done: PromiseWithResolvers<undefined>;
  }[] = [];
  #running: Promise<void> | undefined;

  constructor(broker: Pick<PartitionStore, 'registry' | 'change'>, observe: Observer) {
    this.#broker = broker;
    this.#observe = observe;
  }

  /** Calls `fill` when all earlier batches have ended, and resolves when its changes are durable. */
  write(fill: (batch: Batch) => void): Promise<void> {
    const done = Promise.withResolvers<undefined>();
    this.#waiting.push({ fill, done });
    this.#running ??= this.#run();
    return done.promise;
  }

  async settled(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      // This gathers the writes of one tick, and leaves a moment without a pending change, which a backup needs.
      await nextTurn();
      await this.#writeBatch();
    }
    this.#running = undefined;
  }

  async #writeBatch(): Promise<void> {
    const batch = new Batch(this.#broker.registry);
    const taken: PromiseWithResolvers<undefined>[] = [];
    try {
      while (batch.changes.size < BATCH_CHANGES_MAX) {
        const next = this.#waiting.shift();
        if (next === undefined) break;
        taken.push(next.done);
        next.fill(batch);
      }
      const changes = [...batch.changes.values()];
      const whenDurable = this.#observe(changes);
      if (changes.length > 0) await this.#broker.change(changes);
      whenDurable?.();
      for (const done of taken) done.resolve(undefined);
    } catch (caught) {
      for (const done of taken) done.reject(caught);
    }
  }
}
