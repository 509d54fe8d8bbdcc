import { notLeader } from '../../core/ports/leadership.ts';
import type { KeyedState, PartitionRecords, PartitionStore } from '../../core/ports/partition-state.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { OwnedRegistry } from '../../core/registry/owned-registry.ts';
import type { Opened } from '../partitions/replica.ts';
import { keySpaceOf } from './keys.ts';
import { StateHost, type StateHostParts } from './state-host.ts';
import { asUnknown, isInDoubt } from '../partitions/partition.ts';

interface PartitionStoresParts extends StateHostParts {
  readonly own: { get(partition: number): Opened | undefined };
  /** See `Placement.watch`. */
  readonly watch: (seen: () => void) => () => void;
}

/** Gives a node's connectors the records of the partitions that it leads. */
export class PartitionStores implements PartitionRecords {
  readonly #parts: PartitionStoresParts;
  readonly #stores = new WeakMap<Opened, PartitionStore>();
  #keyed: readonly number[] = [];

  constructor(parts: PartitionStoresParts) {
    this.#parts = parts;
  }

  keyedPartitions(): readonly number[] {
    const length = keySpaceOf(this.#parts.access.catalog.registry) - 1;
    if (length !== this.#keyed.length) this.#keyed = Array.from({ length }, (_, i) => i + 1);
    return this.#keyed;
  }

  storeOf(partition: number): PartitionStore | undefined {
    const opened = this.#parts.own.get(partition);
    if (opened === undefined) return undefined;
    return this.#stores.getOrInsertComputed(opened, () => this.#createStore(opened));
  }

  keep(state: KeyedState): () => void {
    const host = new StateHost(this.#parts, this, state);
    const unwatch = this.#parts.watch(() => host.update());
    host.update();
    return () => {
      unwatch();
      host.stop();
    };
  }

  caughtUp(): Promise<void> {
    return this.#parts.access.caughtUp();
  }

  #createStore(opened: Opened): PartitionStore {
    const { access, own } = this.#parts;
    const { number: partition, broker, leadership } = opened;
    return {
      partition,
      registry: partition === CONTROLLER ? access.catalog.registry : OwnedRegistry.unchecked(broker.registry),
      get isHeld() {
        return own.get(partition) === opened && leadership.held;
      },
      async change(changes) {
        if (own.get(partition) !== opened) throw notLeader();
        if (partition === CONTROLLER) return access.change(changes);
        // Do not pass on `draining`. A partition drains when it is handed over, although its node goes on serving.
        return broker.change(changes).catch((error: unknown) => {
          throw isInDoubt(error) ? asUnknown(error) : error;
        });
      },
    };
  }
}
