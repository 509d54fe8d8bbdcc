import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import { notLeader } from '../../core/ports/leadership.ts';
import type {
  KeyedState,
  PartitionRecords,
  PartitionStore,
  RecordChange,
} from '../../core/ports/partition-state.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { RegistryEntry, RegistryView } from '../../core/registry/types.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import { pause } from '../held-calls.ts';
import { MOVE_KIND, moveIn, partitionOfKey, type Move } from './keys.ts';
import { recordSlices, type Selection } from './record-slices.ts';

const RETRY_MS = 200;
/** The attempt whose failure is logged. Earlier failures are expected during a change of leader. */
const LOGGED_FAILURE = 10;
/** All partitions of a node move their records at once, so each takes this part of a slice of the catalog. */
const SLICE_PART = 1 / 2;
/** The changes of `derive` in one write. Each may be as large as a record can be. */
const DERIVED_CHANGES_MAX = 16;

export interface StateHostParts {
  readonly access: CatalogAccess;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}

/** The work for one leadership of one partition. */
interface Task {
  readonly store: PartitionStore;
  readonly moveId: string | undefined;
  close?: () => void;
}

/**
 * Moves one `KeyedState` out of the catalog, and opens it in the partitions that this node leads. A new leader can repeat each step:
 * 1. The controller's leader adds the derived records, and says so in the catalog.
 * 2. A partition's leader copies its share from its own copy of the catalog, and says so in the partition.
 * 3. It serves the records, and removes them from the catalog.
 */
export class StateHost {
  readonly #parts: StateHostParts;
  readonly #partitions: PartitionRecords;
  readonly #state: KeyedState;
  readonly #catalog: RegistryView;
  readonly #tasks = new Map<number, Task>();

  constructor(parts: StateHostParts, partitions: PartitionRecords, state: KeyedState) {
    this.#parts = parts;
    this.#partitions = partitions;
    this.#state = state;
    this.#catalog = parts.access.catalog.registry;
  }

  /** Call it when a leadership or a move may have changed. */
  update(): void {
    const move = moveIn(this.#catalog, this.#state.name);
    for (const [partition, task] of this.#tasks)
      if (task.store !== this.#partitions.storeOf(partition) || task.moveId !== move?.id) this.#end(task);
    for (const partition of move === undefined ? [CONTROLLER] : this.#partitions.keyedPartitions()) {
      const store = this.#partitions.storeOf(partition);
      if (store === undefined || this.#tasks.has(partition)) continue;
      const task: Task = { store, moveId: move?.id };
      this.#tasks.set(partition, task);
      void this.#repeat(task, () => (move === undefined ? this.#prepare(task) : this.#takeOver(task, move)));
    }
  }

  stop(): void {
    for (const task of this.#tasks.values()) this.#end(task);
  }

  #end(task: Task): void {
    this.#tasks.delete(task.store.partition);
    task.close?.();
  }

  #isRunning(task: Task): boolean {
    return this.#tasks.get(task.store.partition) === task;
  }

  /** Never rejects. */
  async #repeat(task: Task, work: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#parts;
    // Yield first, because `update` may have been called in the middle of a change of the catalog.
    await Promise.resolve();
    for (let attempt = 1; this.#isRunning(task); attempt++) {
      try {
        await work();
        return;
      } catch (error) {
        if (attempt === (error instanceof BrokerError ? LOGGED_FAILURE : 1))
          log.warn('Failed to move records from the catalog to their partition. It will be tried again', {
            records: this.#state.name,
            partition: task.store.partition,
            error,
          });
        if (this.#isRunning(task)) await pause(clock, RETRY_MS);
      }
    }
  }

  async #write(task: Task, changes: readonly RecordChange[]): Promise<void> {
    if (!this.#isRunning(task)) throw notLeader();
    await task.store.change(changes);
  }

  async #prepare(task: Task): Promise<void> {
    const { name, kinds } = this.#state;
    const put = { do: 'put', kind: MOVE_KIND, key: name } as const;
    const version = this.#catalog.get(MOVE_KIND, name)?.version ?? 0;
    // The kinds come first, so that an export leaves out the derived records.
    await this.#write(task, [{ ...put, value: { kinds } satisfies Move, expected: version }]);
    const changes = this.#state.derive();
    for (let at = 0; at < changes.length; at += DERIVED_CHANGES_MAX)
      await this.#write(task, changes.slice(at, at + DERIVED_CHANGES_MAX));
    const value: Move = { id: this.#parts.ids.uuid(), kinds };
    await this.#write(task, [{ ...put, value, expected: version + 1 }]);
  }

  async #takeOver(task: Task, move: Move): Promise<void> {
    const { store } = task;
    const { access } = this.#parts;
    const share: Selection = {
      kinds: move.kinds,
      hasKey: (key) => partitionOfKey(this.#catalog, key) === store.partition,
      entriesMax: Math.ceil(access.catalog.sliceEntries * SLICE_PART),
    };
    if (moveIn(store.registry, this.#state.name)?.id !== move.id) await this.#copy(task, move, share);
    if (!this.#isRunning(task)) return;
    task.close ??= this.#state.open(store);
    for await (const entries of recordSlices(this.#catalog, share)) {
      if (!this.#isRunning(task)) return;
      await access.change(entries.map(removal));
    }
  }

  async #copy(task: Task, move: Move, share: Selection): Promise<void> {
    const { registry } = task.store;
    const place = { kind: MOVE_KIND, key: this.#state.name };
    if (moveIn(registry, place.key) !== undefined) {
      // Delete the records of an earlier move first. They belong to a catalog whose loss the operator has accepted.
      for await (const entries of recordSlices(registry, { ...share, hasKey: () => true }))
        await this.#write(task, entries.map(removal));
    }
    for await (const entries of recordSlices(this.#catalog, share))
      await this.#write(
        task,
        entries.map(({ kind, key, value }) => ({ do: 'put', kind, key, value })),
      );
    await this.#write(task, [{ do: 'put', ...place, value: move }]);
  }
}

function removal({ kind, key }: RegistryEntry): RecordChange {
  return { do: 'remove', kind, key };
}
