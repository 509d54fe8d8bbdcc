import type { Membership } from '../groups/group.ts';
import { requireGroupId } from '../groups/limits.ts';
import { offsetKeyOf, type GroupCommit } from '../groups/offsets.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { TransactionCoordinator } from './coordinator.ts';
import { abortIfOrphaned, type OpenRecords } from './orphans.ts';
import {
  requireHolder,
  requireTransactionalId,
  TRANSACTION_LIMITS,
  type Producer,
  type TopicPartitions,
  type Transaction,
  type TransactionalProducer,
  fenced,
  newProducerId,
  TRANSACTION_KIND,
} from './transaction.ts';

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
  readonly end: (
    request: TransactionalProducer & { readonly commits: boolean },
    signal?: AbortSignal,
  ) => Promise<void>;
  /** Returns whether the batch had missed its transaction, and has been aborted. The id saves a search for its coordinator. */
  readonly abortIfLate: (request: OpenRecords & { readonly transactionalId?: string }) => Promise<boolean>;
}

interface InitRequest {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** Set by a producer that wants a new epoch to recover from an error (KIP-360). Null: a new producer, which fences all others. */
  readonly current: Producer | null;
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

function isSame(a: Producer | null, b: Producer | null): boolean {
  return a !== null && a.producerId === b?.producerId && a.producerEpoch === b.producerEpoch;
}

/** Gives a transactional id to a producer, after aborting the transaction that it has open. */
async function initProducer(coordinator: TransactionCoordinator, request: InitRequest): Promise<Producer> {
  const { transactionalId: id, timeoutMs, current } = request;
  const { transactionMaxTimeoutMs } = coordinator.config;
  requireTransactionalId(id);
  if (timeoutMs <= 0 || timeoutMs > transactionMaxTimeoutMs)
    throw new KafkaError(
      ErrorCode.INVALID_TRANSACTION_TIMEOUT,
      `transaction.timeout.ms must be between 1 and ${transactionMaxTimeoutMs}.`,
    );
  return coordinator.inTurn(id, async (stored) => {
    let old = stored;
    if (old === undefined) requireRoom(coordinator, id);
    else if (isSame(current, old.previous)) {
      // Unless the coordinator has raised the epoch by itself, the response to an earlier request was lost.
      if (old.reason === 'requested') return { producerId: old.producerId, producerEpoch: old.producerEpoch };
    } else if (current !== null && !isSame(current, old)) throw fenced(id);
    if (old?.state === 'Ongoing') old = await coordinator.fence(id, old, 'fenced', current);
    const producer = successorOf(coordinator, old, current);
    await coordinator.save(id, {
      ...producer,
      previous: current,
      timeoutMs,
      state: 'Empty',
      serial: old?.serial ?? 0,
      topics: [],
      groups: [],
      reason: 'requested',
      startedAt: -1,
      updatedAt: 0,
    });
    return producer;
  });
}

/** A producer whose own transaction was aborted goes on with the epoch of that abort. */
function successorOf(
  { context }: TransactionCoordinator,
  old: Transaction | undefined,
  current: Producer | null,
): Producer {
  if (old !== undefined) {
    const producerEpoch = old.producerEpoch + (isSame(current, old.previous) ? 0 : 1);
    if (producerEpoch <= TRANSACTION_LIMITS.epochMax) return { producerId: old.producerId, producerEpoch };
  }
  return { producerId: newProducerId(context.ids), producerEpoch: 0 };
}

function requireRoom({ context }: TransactionCoordinator, id: string): void {
  const { idsMax } = TRANSACTION_LIMITS;
  if (context.ownBroker.registry.count(TRANSACTION_KIND) + (context.others?.idCount() ?? 0) < idsMax) return;
  throw new KafkaError(
    ErrorCode.POLICY_VIOLATION,
    `Cannot create the transactional id '${id}': the limit is ${idsMax} ids. Reuse ids, or lower CONNECTORS_KAFKA_TRANSACTIONAL_ID_EXPIRATION_MS.`,
  );
}
