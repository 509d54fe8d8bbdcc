import type { Membership } from '../groups/group.js';
import { requireGroupId } from '../groups/limits.js';
import { offsetKeyOf, type GroupCommit } from '../groups/offsets.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import type { TransactionCoordinator } from './coordinator.js';
import { initProducer, type InitRequest } from './init-producer.js';
import { abortIfOrphaned, type OpenRecords } from './orphans.js';
import {
  requireHolder,
  requireTransactionalId,
  TRANSACTION_LIMITS,
  type Producer,
  type TopicPartitions,
  type Transaction,
  type TransactionalProducer,
} from './transaction.js';

/** What any node can ask of the transaction coordinator. Nothing here checks access rules. Refusals are KafkaErrors. */
export interface TransactionOperations {
  readonly init: (request: InitRequest) => Promise<Producer>;
  /** Like `addGroup`, it begins a transaction if none is ongoing. */
  readonly addPartitions: (
    request: TransactionalProducer & { readonly topics: readonly TopicPartitions[] },
  ) => Promise<void>;
  readonly addGroup: (request: TransactionalProducer & { readonly groupId: string }) => Promise<void>;
  /** The offsets take effect when the transaction commits. */
  readonly addOffsets: (request: TransactionalProducer & Membership & GroupCommit) => Promise<void>;
  readonly end: (request: TransactionalProducer & { readonly commits: boolean }) => Promise<void>;
  /** Returns whether the batch had missed its transaction, and has been aborted. The id saves a search for its coordinator. */
  readonly abortIfLate: (request: OpenRecords & { readonly transactionalId?: string }) => Promise<boolean>;
}

export function transactionOperations(coordinator: TransactionCoordinator): TransactionOperations {
  const asHolder = async (
    producer: TransactionalProducer,
    work: (transaction: Transaction) => Promise<void>,
  ): Promise<void> => {
    requireTransactionalId(producer.transactionalId);
    await coordinator.inTurn(producer.transactionalId, async (stored) =>
      work(requireHolder(stored, producer)),
    );
  };
  const ongoing = (transaction: Transaction): Transaction =>
    transaction.state === 'Ongoing'
      ? transaction
      : {
          ...transaction,
          state: 'Ongoing',
          serial: transaction.serial + 1,
          startedAt: coordinator.clock.now(),
        };
  return {
    init: (request) => initProducer(coordinator, request),
    addPartitions: (request) =>
      asHolder(request, async (transaction) => {
        const next = {
          ...ongoing(transaction),
          topics: mergedTopics([...transaction.topics, ...request.topics]),
        };
        await coordinator.save(request.transactionalId, withinLimit(next, ErrorCode.POLICY_VIOLATION));
      }),
    addGroup: ({ groupId, ...producer }) =>
      asHolder(producer, async (transaction) => {
        requireGroupId(groupId, { mayBeEmpty: true });
        if (transaction.groups.some((one) => one.groupId === groupId)) return;
        const next = {
          ...ongoing(transaction),
          groups: [...transaction.groups, { groupId, clientId: '', offsets: [] }],
        };
        await coordinator.save(producer.transactionalId, withinLimit(next, ErrorCode.POLICY_VIOLATION));
      }),
    addOffsets: (request) =>
      asHolder(request, (transaction) => addOffsets(coordinator, transaction, request)),
    end: ({ commits, ...producer }) =>
      asHolder(producer, async (transaction) => {
        const { state } = transaction;
        if (state === 'Ongoing') await coordinator.end(producer.transactionalId, transaction, commits);
        else if (state !== (commits ? 'CompleteCommit' : 'CompleteAbort'))
          throw new KafkaError(
            ErrorCode.INVALID_TXN_STATE,
            `Cannot ${commits ? 'commit' : 'abort'} a transaction whose state is ${state}.`,
          );
      }),
    abortIfLate: async (request) => {
      coordinator.requireLeading();
      return abortIfOrphaned(coordinator, request);
    },
  };
}

async function addOffsets(
  coordinator: TransactionCoordinator,
  transaction: Transaction,
  request: TransactionalProducer & Membership & GroupCommit,
): Promise<void> {
  const { groups, context } = coordinator;
  const including = (commit: GroupCommit): Transaction =>
    withinLimit(withOffsets(transaction, commit), ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
  if (context.others === undefined) {
    const next = including(groups.ordered(request));
    groups.validateCommit(request, { isTransactional: true });
    return coordinator.save(request.transactionalId, next);
  }
  // The group must not hear of offsets that the transaction refuses.
  including(request);
  const ordered = await context.others.announceOffsets({ ...request, serial: transaction.serial });
  return coordinator.save(request.transactionalId, including(ordered));
}

function mergedTopics(topics: readonly TopicPartitions[]): TopicPartitions[] {
  const merged = new Map<string, Set<number>>();
  for (const { topic, partitions } of topics) {
    const all = merged.get(topic) ?? new Set<number>();
    for (const partition of partitions) all.add(partition);
    merged.set(topic, all);
  }
  return Array.from(merged, ([topic, partitions]) => ({ topic, partitions: [...partitions] }));
}

function withOffsets(transaction: Transaction, { groupId, clientId, offsets }: GroupCommit): Transaction {
  const old = transaction.groups.find((one) => one.groupId === groupId);
  if (old === undefined)
    throw new KafkaError(
      ErrorCode.INVALID_TXN_STATE,
      'The group has not been added to an ongoing transaction.',
    );
  const latest = new Map([...old.offsets, ...offsets].map((one) => [offsetKeyOf('', one), one]));
  const commit = { groupId, clientId, offsets: [...latest.values()] };
  return { ...transaction, groups: transaction.groups.map((one) => (one === old ? commit : one)) };
}

function withinLimit(transaction: Transaction, errorCode: number): Transaction {
  const { contentCharsMax } = TRANSACTION_LIMITS;
  if (JSON.stringify([transaction.topics, transaction.groups]).length <= contentCharsMax) return transaction;
  throw new KafkaError(
    errorCode,
    `The partitions and offsets of a transaction may take at most ${contentCharsMax} characters. Use smaller transactions.`,
  );
}
