import { expiryTime } from '../../../base/expiry.ts';
import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import { notLeader } from '../../../core/ports/leadership.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { KafkaConfig } from '../config.ts';
import type { GroupCoordinator } from '../groups/coordinator.ts';
import type { NewOffset, TopicPartition } from '../groups/offsets.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { markerTargets, writeMarkers, type MarkerTarget, type PartitionLogs } from './markers.ts';
import { abortOrphans } from './orphans.ts';
import {
  findTransaction,
  isActive,
  isPrepared,
  TRANSACTION_KIND,
  type EndReason,
  type Producer,
  type Transaction,
  type TransactionEnd,
} from './transaction.ts';
import type { OtherPartitions } from './other-partitions.ts';

/** Between attempts to finish a transaction that has been decided or has timed out. */
const RETRY_MS = 1_000;
/** Between searches for orphaned records and expired ids. */
const SWEEP_PERIOD_MS = 5 * 60_000;
const SWEEP_RETRY_MS = 10_000;

export type TransactionContext = Pick<ServerContext, 'clock' | 'ids' | 'log'> & {
  readonly ownBroker: PartitionLogs & Pick<Broker, 'registry'>;
  /** Present if it holds only the transactions of one of a cluster's partitions. */
  readonly others?: OtherPartitions;
};

/**
 * Ends the transactions of one registry. That has all of its state, so another leader can go on after any step: the
 * decision is stored, then the markers are written, and then the offsets are stored with the completion or, in a partition, before it.
 */
export class TransactionCoordinator {
  readonly config: KafkaConfig;
  readonly context: TransactionContext;
  readonly groups: GroupCoordinator;
  /** Real time. */
  readonly clock: Clock;
  /** Called once the markers of a transaction are durable. It must not throw. */
  onEnd: ((event: TransactionEnd) => void) | undefined;
  readonly #registry: RegistryView;
  /** The last operation in the queue of each id. These promises never reject. */
  readonly #queues = new Map<string, Promise<unknown>>();
  /** One for each active transaction: its time-out, or the next attempt to finish it. */
  readonly #timers = new Map<string, Timer>();
  /** The states that are on their way to the registry. */
  readonly #saving = new Map<string, Transaction>();
  #state: 'following' | 'leading' | 'stopped' = 'following';
  #unwatch: (() => void) | undefined;
  #sweepTimer: Timer | undefined;
  #sweeping: Promise<void> = Promise.resolve();
  #isFailing = false;

  constructor(config: KafkaConfig, context: TransactionContext, groups: GroupCoordinator) {
    this.config = config;
    this.context = context;
    this.groups = groups;
    this.clock = realTime(context.clock);
    this.#registry = context.ownBroker.registry;
    if (context.others === undefined) groups.pendingOffsets = (groupId) => this.#pendingOffsets(groupId);
  }

  /** Call it after the group coordinator's `lead`. It does not wait for the transactions that it finishes. */
  lead(): void {
    if (this.#state !== 'following') return;
    this.#state = 'leading';
    this.#unwatch = this.#registry.watch(TRANSACTION_KIND, (id) => {
      this.#schedule(id);
      this.#scheduleSweep(SWEEP_PERIOD_MS);
    });
    for (const { key, value } of this.#registry.list<Transaction>(TRANSACTION_KIND)) {
      this.#schedule(key);
      if (isPrepared(value)) void this.#attend(key);
    }
    void this.#sweep();
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#unwatch?.();
    this.#sweepTimer?.cancel();
    for (const timer of this.#timers.values()) timer.cancel();
    await Promise.all([this.#sweeping, ...this.#queues.values()]);
  }

  /** For the test API's reset: aborts the open transactions, which would block the next test's consumers. Idle producers carry on. */
  async clear(): Promise<void> {
    if (this.#state !== 'leading') return;
    const abort = (id: string): Promise<void> =>
      this.inTurn(id, async (transaction) => {
        if (transaction?.state === 'Ongoing') await this.fence(id, transaction, 'reset');
      });
    await Promise.all([...new Set([...this.#timers.keys(), ...this.#queues.keys()])].map(abort));
    await this.#sweep();
  }

  /** Runs `work` after the id's earlier operations, and after finishing a transaction that has been decided. */
  inTurn<T>(id: string, work: (transaction: Transaction | undefined) => Promise<T>): Promise<T> {
    const result = (this.#queues.get(id) ?? Promise.resolve()).then(async () => {
      this.requireLeading();
      await this.#finishOrRefuse(id);
      return work(findTransaction(this.#registry, id));
    });
    const leave = (): void => {
      if (this.#queues.get(id) === last) this.#queues.delete(id);
    };
    const last = result.then(leave, leave);
    this.#queues.set(id, last);
    return result;
  }

  /** Throws an error that clients retry. */
  requireLeading(): void {
    if (this.#state === 'stopped')
      throw new KafkaError(ErrorCode.NOT_COORDINATOR, 'The transaction coordinator has stopped.');
    if (this.#state === 'following')
      throw new KafkaError(
        ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
        'The transaction coordinator is starting.',
      );
  }

  /** Rejects if this coordinator may have been replaced before the partitions answered. They could then name the producer's next transaction. */
  async markerTargets(places: readonly TopicPartition[], producer: Producer): Promise<MarkerTarget[]> {
    const { ownBroker, others } = this.context;
    const targets = await markerTargets(ownBroker, places, producer);
    if (others?.isLeader() === false) throw notLeader();
    return targets;
  }

  /** Like the next two methods, it must be called in the id's turn. */
  async save(id: string, transaction: Transaction): Promise<void> {
    const value = { ...transaction, updatedAt: this.clock.now() };
    this.#saving.set(id, value);
    try {
      await this.groups.write((batch) => batch.add({ do: 'put', kind: TRANSACTION_KIND, key: id, value }));
    } finally {
      this.#saving.delete(id);
    }
  }

  /** Resolves if the decision is durable, even if the steps after it must be tried again. */
  async end(id: string, transaction: Transaction, commits: boolean): Promise<void> {
    await this.save(id, {
      ...transaction,
      state: commits ? 'PrepareCommit' : 'PrepareAbort',
      reason: 'requested',
    });
    await this.#finish(id).catch((error: unknown) => this.#logFailure(error));
  }

  /** Aborts an ongoing transaction with a higher epoch. The `previous` producer may ask for that epoch. Returns the new state. */
  async fence(
    id: string,
    transaction: Transaction,
    reason: EndReason,
    previous: Producer | null = {
      producerId: transaction.producerId,
      producerEpoch: transaction.producerEpoch,
    },
  ): Promise<Transaction | undefined> {
    const producerEpoch = transaction.producerEpoch + 1;
    await this.save(id, { ...transaction, state: 'PrepareAbort', producerEpoch, previous, reason });
    await this.#finishOrRefuse(id);
    return findTransaction(this.#registry, id);
  }

  async #finishOrRefuse(id: string): Promise<void> {
    try {
      await this.#finish(id);
    } catch (error) {
      this.#logFailure(error);
      throw new KafkaError(
        ErrorCode.CONCURRENT_TRANSACTIONS,
        'The previous transaction is still being ended.',
      );
    }
  }

  /** Carries out a stored decision. It may be repeated, since a second marker ends nothing. */
  async #finish(id: string): Promise<void> {
    const transaction = findTransaction(this.#registry, id);
    if (transaction === undefined || !isPrepared(transaction)) return;
    const { ownBroker, others } = this.context;
    const { producerId, producerEpoch, serial, reason, topics, groups } = transaction;
    const outcome = transaction.state === 'PrepareCommit' ? 'commit' : 'abort';
    const places = topics.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    );
    const partitions = await writeMarkers(
      ownBroker,
      await this.markerTargets(places, transaction),
      outcome,
      this.context.clock.now(),
    );
    this.onEnd?.({ transactionalId: id, producerId, producerEpoch, outcome, reason, partitions });
    const state = outcome === 'commit' ? 'CompleteCommit' : 'CompleteAbort';
    const value: Transaction = { ...transaction, state, topics: [], groups: [], updatedAt: this.clock.now() };
    const decided = outcome === 'commit' ? groups : groups.map((one) => ({ ...one, offsets: [] }));
    if (others !== undefined)
      await Promise.all(
        decided.map((one) => others.settleOffsets({ ...one, transactionalId: id, producerId, serial })),
      );
    const commits = others === undefined ? decided.filter(({ offsets }) => offsets.length > 0) : [];
    await this.groups.commit(commits, [{ do: 'put', kind: TRANSACTION_KIND, key: id, value }]);
    this.#isFailing = false;
  }

  /** Offsets count from the moment in which their member was checked. Otherwise the partition's next owner could read the old ones. */
  #pendingOffsets(groupId: string): NewOffset[] {
    const stored = Array.from(this.#timers.keys(), (id) => findTransaction(this.#registry, id));
    return [...stored, ...this.#saving.values()].flatMap(
      (transaction) => transaction?.groups.find((one) => one.groupId === groupId)?.offsets ?? [],
    );
  }

  #schedule(id: string, delayMsMin = 0): void {
    this.#timers.get(id)?.cancel();
    this.#timers.delete(id);
    const transaction = findTransaction(this.#registry, id);
    if (transaction === undefined || !isActive(transaction) || this.#state !== 'leading') return;
    const delayMs = Math.max(isPrepared(transaction) ? RETRY_MS : this.#msLeft(transaction), delayMsMin);
    this.#timers.set(
      id,
      this.clock.after(delayMs, () => void this.#attend(id)),
    );
  }

  #msLeft({ startedAt, timeoutMs }: Transaction): number {
    return startedAt + timeoutMs - this.clock.now();
  }

  /** Finishes a transaction that has been decided, or aborts one that has timed out. Never rejects. */
  async #attend(id: string): Promise<void> {
    try {
      await this.inTurn(id, async (transaction) => {
        if (transaction?.state !== 'Ongoing' || this.#msLeft(transaction) > 0) return;
        await this.fence(id, transaction, 'timeout');
        const { timeoutMs } = transaction;
        this.context.log.info('Aborted a Kafka transaction that timed out', {
          transactionalId: id,
          timeoutMs,
        });
      });
      this.#schedule(id);
    } catch (error) {
      this.#logFailure(error);
      this.#schedule(id, RETRY_MS);
    }
  }

  #scheduleSweep(delayMs: number): void {
    if (this.#state === 'leading') this.#sweepTimer ??= this.clock.after(delayMs, () => void this.#sweep());
  }

  /** Never rejects. A broker without transactional ids does not repeat it. */
  #sweep(): Promise<void> {
    return (this.#sweeping = this.#sweeping.then(async () => {
      const results = await Promise.allSettled([abortOrphans(this), this.#expireIds()]);
      const failure = results.find((result) => result.status === 'rejected');
      this.#sweepTimer?.cancel();
      this.#sweepTimer = undefined;
      if (failure !== undefined) this.#logFailure(failure.reason);
      const mayHaveIds = this.context.others !== undefined || this.#registry.count(TRANSACTION_KIND) > 0;
      if (failure !== undefined || mayHaveIds)
        this.#scheduleSweep(failure === undefined ? SWEEP_PERIOD_MS : SWEEP_RETRY_MS);
    }));
  }

  async #expireIds(): Promise<void> {
    const oldest = expiryTime(this.clock) - this.config.transactionalIdExpirationMs;
    const isExpired = (one: Transaction | undefined): boolean =>
      one !== undefined && !isActive(one) && one.updatedAt <= oldest;
    const expired = this.#registry
      .list<Transaction>(TRANSACTION_KIND)
      .filter(({ value }) => isExpired(value));
    await Promise.all(
      expired.map(({ key }) =>
        this.inTurn(key, async (transaction) => {
          if (isExpired(transaction))
            await this.groups.write((batch) => batch.remove(TRANSACTION_KIND, [key]));
        }),
      ),
    );
  }

  /** Logs only the first of a series of failures, since they are retried every second. */
  #logFailure(error: unknown): void {
    if (this.#isFailing || this.#state !== 'leading' || BrokerError.from(error).kind === 'draining') return;
    this.#isFailing = true;
    this.context.log.warn('Failed to end a Kafka transaction. It will be tried again', { error });
  }
}
