import { realTime, type Timer } from '../../../base/clock.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { GroupCoordinator } from '../groups/coordinator.ts';
import type { Membership } from '../groups/group.ts';
import { keyPrefixOf, offsetKeyOf, type GroupCommit, type NewOffset } from '../groups/offsets.ts';
import type { EntryChange } from '../groups/writer.ts';
import type { TransactionCommit, TransactionName } from '../transactions/other-partitions.ts';
import { isActive, TRANSACTION_KIND, type Transaction } from '../transactions/transaction.ts';

export const PENDING_KIND = 'kafka.pending-offsets';

/** Between searches for records whose transaction has ended without them. */
const SWEEP_PERIOD_MS = 5_000;

interface Pending extends TransactionName {
  readonly offsets: readonly Pick<NewOffset, 'topicId' | 'partition' | 'order'>[];
}

type FindTransaction = (transactionalId: string) => Promise<Transaction | undefined>;

/**
 * A group's side of the transactions that commit its offsets. The transaction holds the offsets, and the group's partition has a record
 * that names them. One write stores the offsets and removes that record, so they take effect once however often that is requested.
 */
export class PendingOffsets {
  readonly #groups: GroupCoordinator;
  readonly #registry: RegistryView;
  readonly #findTransaction: FindTransaction;
  /** Offsets count from the moment in which their member was checked. Otherwise the partition's next owner could read the old ones. */
  readonly #saving = new Set<GroupCommit>();
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(groups: GroupCoordinator, findTransaction: FindTransaction) {
    this.#groups = groups;
    this.#registry = groups.context.registry;
    this.#findTransaction = findTransaction;
    this.#unwatch = this.#registry.watch(PENDING_KIND, () => this.#scheduleSweep());
    this.#scheduleSweep();
  }

  of(groupId: string): Pending['offsets'] {
    const stored = Array.from(
      this.#registry.scan<Pending>(PENDING_KIND, '', keyPrefixOf(groupId)),
      ({ value }) => value,
    );
    const saving = [...this.#saving].filter((one) => one.groupId === groupId);
    return [...stored, ...saving].flatMap(({ offsets }): Pending['offsets'] => offsets);
  }

  /** See `OtherPartitions.announceOffsets`. */
  async announce(request: TransactionCommit & Membership): Promise<GroupCommit> {
    this.#groups.validateCommit(request, { isTransactional: true });
    const commit = { ...request, ...this.#groups.ordered(request) };
    this.#saving.add(commit);
    try {
      await this.#groups.write((batch) =>
        batch.add(
          pendingRecord(commit, batch.get(PENDING_KIND, pendingKeyOf(commit)) as Pending | undefined),
        ),
      );
    } finally {
      this.#saving.delete(commit);
    }
    return commit;
  }

  /** See `OtherPartitions.settleOffsets`. */
  settle(commit: TransactionCommit): Promise<void> {
    const key = pendingKeyOf(commit);
    const isDue = commit.offsets.length > 0 && this.#registry.get(PENDING_KIND, key) !== undefined;
    return this.#groups.commit(isDue ? [commit] : [], [{ do: 'remove', kind: PENDING_KIND, key }]);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#unwatch();
  }

  #scheduleSweep(): void {
    if (this.#isStopped || this.#registry.count(PENDING_KIND) === 0) return;
    this.#timer ??= realTime(this.#groups.context.clock).after(SWEEP_PERIOD_MS, () => void this.#sweep());
  }

  /** An announcement can arrive after its transaction's end, and a transaction can be lost with its partition. Never rejects. */
  async #sweep(): Promise<void> {
    await Promise.allSettled(
      this.#registry.list<Pending>(PENDING_KIND).map(async ({ key, value }) => {
        const found = await this.#findTransaction(value.transactionalId);
        if (found?.producerId === value.producerId && found.serial === value.serial && isActive(found))
          return;
        await this.#groups.write((batch) => batch.remove(PENDING_KIND, [key]));
      }),
    );
    this.#timer = undefined;
    this.#scheduleSweep();
  }
}

/** The records for the transactions that began while one registry held everything. */
export function pendingRecordsIn(registry: RegistryView): EntryChange[] {
  return registry
    .list<Transaction>(TRANSACTION_KIND)
    .flatMap(({ key: transactionalId, value: { producerId, serial, groups } }) =>
      groups.map((commit) => pendingRecord({ ...commit, transactionalId, producerId, serial })),
    );
}

function pendingKeyOf({ groupId, producerId, serial }: TransactionCommit): string {
  return `${keyPrefixOf(groupId)}${producerId}/${serial}`;
}

function pendingRecord(commit: TransactionCommit, earlier?: Pending): EntryChange {
  const { transactionalId, producerId, serial } = commit;
  const added = commit.offsets.map(({ topicId, partition, order = 0 }) => ({ topicId, partition, order }));
  const latest = new Map([...(earlier?.offsets ?? []), ...added].map((one) => [offsetKeyOf('', one), one]));
  const value: Pending = { transactionalId, producerId, serial, offsets: [...latest.values()] };
  return { do: 'put', kind: PENDING_KIND, key: pendingKeyOf(commit), value };
}
