// Each transactional id is one registry entry.
import type { IdSource } from '../../../base/ids.ts';
import type { RegistryIndex, RegistryView } from '../../../core/registry/types.ts';
import type { GroupCommit, TopicPartition } from '../groups/offsets.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { TransactionName } from './other-partitions.ts';

export const TRANSACTION_KIND = 'kafka.transaction';

export const TRANSACTION_LIMITS = {
  idCharsMax: 1_000,
  /** With the idle ones that have not expired yet. */
  idsMax: 100_000,
  /** The partitions and offsets of one transaction, as JSON. They must fit into one registry entry. */
  contentCharsMax: 1_000_000,
  /** The highest epoch that a producer gets. The next one, the last of an int16, is kept for fencing it. */
  epochMax: 2 ** 15 - 2,
} as const;

export const TRANSACTION_STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const;

/**
 * - `requested`: the producer asked for it.
 * - `fenced`: a producer initialized the same transactional id.
 * - `orphaned`: a batch reached its partition after its transaction had ended.
 * - `reset`: the test API reset the broker.
 */
export type EndReason = 'requested' | 'fenced' | 'timeout' | 'orphaned' | 'reset';

export interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Who a request claims to be. */
export interface TransactionalProducer extends Producer {
  readonly transactionalId: string;
}

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

/** A transactional id with its latest transaction. Its times are real time, so that moving the test clock never fences a producer. */
export interface Transaction extends Producer {
  /** A producer that lost its epoch without being replaced. InitProducerId gives it the current one. */
  readonly previous: Producer | null;
  readonly timeoutMs: number;
  readonly state: (typeof TRANSACTION_STATES)[number];
  /** Rises with each transaction of this id. */
  readonly serial: number;
  /** This and `groups` are empty once the transaction is complete. */
  readonly topics: readonly TopicPartitions[];
  readonly groups: readonly GroupCommit[];
  /** Of the latest decision. */
  readonly reason: EndReason;
  /** -1 before the producer's first transaction. */
  readonly startedAt: number;
  readonly updatedAt: number;
}

export interface TransactionEnd extends Producer {
  /** Undefined for orphaned records whose producer is no longer known. */
  readonly transactionalId: string | undefined;
  readonly outcome: 'commit' | 'abort';
  readonly reason: EndReason;
  readonly partitions: readonly EndedPartition[];
}

/** The transaction's records are its producer's between the two offsets. */
export interface EndedPartition extends TopicPartition {
  /** -1 if it had no open records there, as when a coordinator that failed had written the marker already. */
  readonly firstOffset: number;
  readonly markerOffset: number;
}

const BY_PRODUCER: RegistryIndex = {
  kind: TRANSACTION_KIND,
  groupOf: ({ value }) => String((value as Transaction).producerId),
};

/** 52 random bits. A counter would need a write for each producer, and would repeat ids after a restore or a test's reset. */
export function newProducerId(ids: IdSource): number {
  return Number(Buffer.from(ids.bytes(8)).readBigUInt64BE() >> 12n);
}

export function findTransaction(registry: RegistryView, transactionalId: string): Transaction | undefined {
  return registry.get<Transaction>(TRANSACTION_KIND, transactionalId)?.value;
}

export type TransactionSummary = Pick<Transaction, 'producerId' | 'state' | 'startedAt'> & {
  readonly id: string;
};

export function summariesIn(registry: RegistryView): TransactionSummary[] {
  return registry
    .list<Transaction>(TRANSACTION_KIND)
    .map(({ key: id, value: { producerId, state, startedAt } }) => ({ id, producerId, state, startedAt }));
}

export function isOngoing(registry: RegistryView, { transactionalId, serial }: TransactionName): boolean {
  const transaction = findTransaction(registry, transactionalId);
  return transaction?.state === 'Ongoing' && transaction.serial === serial;
}

export function transactionalIdOf(registry: RegistryView, producerId: number): string | undefined {
  const [entry] = registry.scanGroup(BY_PRODUCER, String(producerId));
  return entry?.key;
}

export function isPrepared({ state }: Transaction): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort';
}

export function isActive(transaction: Transaction): boolean {
  return transaction.state === 'Ongoing' || isPrepared(transaction);
}

export function isWritingTo(
  transaction: Transaction | undefined,
  { topic, partition }: TopicPartition,
): boolean {
  return (
    transaction?.state === 'Ongoing' &&
    transaction.topics.some((one) => one.topic === topic && one.partitions.includes(partition))
  );
}

export function fenced(transactionalId: string): KafkaError {
  return new KafkaError(
    ErrorCode.PRODUCER_FENCED,
    `The producer has lost the transactional id '${transactionalId}': a newer one took it, or its transaction timed out.`,
  );
}

/** Throws unless the producer is the one that holds the transactional id now. */
export function requireHolder(
  transaction: Transaction | undefined,
  { transactionalId, producerId, producerEpoch }: TransactionalProducer,
): Transaction {
  if (transaction?.producerId !== producerId)
    throw new KafkaError(
      ErrorCode.INVALID_PRODUCER_ID_MAPPING,
      `Producer ${producerId} does not have the transactional id '${transactionalId}', which may have expired.`,
    );
  if (transaction.producerEpoch !== producerEpoch || producerEpoch > TRANSACTION_LIMITS.epochMax)
    throw fenced(transactionalId);
  return transaction;
}

export function requireTransactionalId(transactionalId: string): void {
  const { idCharsMax } = TRANSACTION_LIMITS;
  if (transactionalId === '' || transactionalId.length > idCharsMax)
    throw new KafkaError(
      ErrorCode.INVALID_REQUEST,
      `A transactional id must have between 1 and ${idCharsMax} characters.`,
    );
}
