import type { PartitionStore } from '../../../core/ports/partition-state.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { KafkaConfig } from '../config.ts';
import { GroupCoordinator } from '../groups/coordinator.ts';
import { groupOperations, type GroupOperations } from '../groups/operations.ts';
import { GroupProgress } from '../tracing/group-progress.ts';
import { GroupStarts } from '../tracing/group-starts.ts';
import { TransactionCoordinator } from '../transactions/coordinator.ts';
import { transactionOperations } from '../transactions/operations.ts';
import type { OtherPartitions } from '../transactions/other-partitions.ts';
import {
  findTransaction,
  isOngoing,
  summariesIn,
  TRANSACTION_KIND,
  TRANSACTION_LIMITS,
} from '../transactions/transaction.ts';
import type { OtherCoordinators, PartitionOperations } from './calls.ts';
import type { ClusterCounts, Counts } from './cluster-counts.ts';
import { packGroups } from './packed-groups.ts';
import { PendingOffsets } from './pending-offsets.ts';
import { joinedRegistry } from './records.ts';

export interface LedPartitionParts {
  readonly config: KafkaConfig;
  readonly context: Pick<ServerContext, 'ownBroker' | 'clock' | 'ids' | 'log' | 'faults' | 'events'>;
  readonly placement: Placement;
  readonly calls: OtherCoordinators;
  readonly clusterCounts: ClusterCounts;
  /** Connects new coordinators to the traces. */
  readonly observe: (
    groups: GroupCoordinator,
    transactions: TransactionCoordinator,
    starts: GroupStarts,
  ) => void;
}

/** The coordinators of the groups and transactions in one partition, for one leadership. */
export class LedPartition {
  readonly store: PartitionStore;
  readonly registry: RegistryView;
  readonly operations: PartitionOperations;
  readonly #parts: LedPartitionParts;
  readonly #groups: GroupCoordinator;
  readonly #transactions: TransactionCoordinator;
  readonly #pending: PendingOffsets;
  readonly #starts: GroupStarts;

  constructor(store: PartitionStore, parts: LedPartitionParts) {
    const { config, context, placement, calls, clusterCounts } = parts;
    const broker = context.ownBroker;
    const registry = joinedRegistry(store.registry, broker.registry);
    this.store = store;
    this.registry = registry;
    this.#parts = parts;
    this.#groups = new GroupCoordinator(config, {
      ...context,
      ownBroker: { registry, batches: broker.batches, change: (changes) => store.change(changes) },
      cluster: {
        otherGroups: () => clusterCounts.outside(store.partition, 'groups'),
        caughtUp: () => placement.state.caughtUp(),
      },
    });
    this.#transactions = new TransactionCoordinator(
      config,
      {
        ...context,
        ownBroker: { registry, batches: broker.batches, logStats: (log) => broker.logStats(log) },
        others: this.#otherPartitions(),
      },
      this.#groups,
    );
    this.#pending = new PendingOffsets(this.#groups, (id) => calls.byKey(id, 'findTransaction', id));
    this.#groups.pendingOffsets = (groupId) => this.#pending.of(groupId);
    this.#starts = new GroupStarts(this.#groups);
    this.operations = this.#allOperations();
    parts.observe(this.#groups, this.#transactions, this.#starts);
    this.#groups.lead();
    this.#transactions.lead();
  }

  async stop(): Promise<void> {
    this.#pending.stop();
    await Promise.all([this.#transactions.stop(), this.#groups.stop()]);
  }

  #otherPartitions(): OtherPartitions {
    const { placement, calls, clusterCounts } = this.#parts;
    const { partition } = this.store;
    return {
      announceOffsets: (request) => calls.byKey(request.groupId, 'announceOffsets', request),
      settleOffsets: (commit) => calls.byKey(commit.groupId, 'settleOffsets', commit),
      isLeader: () => this.store.isHeld,
      searches: (key) => placement.partitionOf({ key }) === partition,
      async referToOwner(records) {
        const transactionalId = await calls.idOfProducer(records.producerId);
        if (transactionalId === undefined) return false;
        await calls.byKey(transactionalId, 'abortIfLate', records);
        return true;
      },
      idCount: () => clusterCounts.outside(partition, 'ids'),
    };
  }

  #allOperations(): PartitionOperations {
    const { registry } = this;
    const transactions = transactionOperations(this.#transactions);
    const progress = new GroupProgress(this.#parts.context, this.#groups, this.#starts);
    return {
      ...this.#groupOperations(),
      ...transactions,
      init: async (request) => {
        if (findTransaction(registry, request.transactionalId) === undefined)
          await this.#parts.clusterCounts.update(this.#counts(), 'ids', TRANSACTION_LIMITS.idsMax);
        return transactions.init(request);
      },
      announceOffsets: this.#counted((request) => this.#pending.announce(request)),
      settleOffsets: (commit) => this.#pending.settle(commit),
      async findTransaction(id) {
        const found = findTransaction(registry, id);
        return found && { ...found, groups: [] };
      },
      isOngoing: async (name) => isOngoing(registry, name),
      listTransactions: async () => summariesIn(registry),
      storedGroups: (query) => packGroups(registry, query),
      counts: async () => this.#counts(),
      countCandidates: async (fetch) => ({
        partition: this.store.partition,
        counts: this.#starts.countCandidates(fetch),
      }),
      identify: async (fetch, signal) => this.#starts.identify(fetch, signal),
      readersOf: (request) => progress.readersOf(request),
      idOfProducer: (producerId) => progress.idOfProducer(producerId),
    };
  }

  #groupOperations(): GroupOperations {
    const groups = groupOperations(this.#groups);
    return {
      ...groups,
      join: this.#counted(groups.join),
      consumerHeartbeat: this.#counted(groups.consumerHeartbeat),
      shareHeartbeat: this.#counted(groups.shareHeartbeat),
      setShareOffsets: this.#counted(groups.setShareOffsets),
      commitOffsets: this.#counted(groups.commitOffsets),
      setOffsets: this.#counted(groups.setOffsets),
    };
  }

  /** Wraps an operation that may create a group. */
  #counted<Request extends { readonly groupId: string }, Result>(
    operation: (request: Request, signal?: AbortSignal) => Promise<Result>,
  ): (request: Request, signal?: AbortSignal) => Promise<Result> {
    const { clusterCounts, config } = this.#parts;
    return async (request, signal) => {
      if (this.#groups.find(request.groupId) === undefined)
        await clusterCounts.update(this.#counts(), 'groups', config.maxGroups);
      return operation(request, signal);
    };
  }

  #counts(): Counts {
    return {
      partition: this.store.partition,
      groups: this.#groups.count,
      ids: this.registry.count(TRANSACTION_KIND),
    };
  }
}
