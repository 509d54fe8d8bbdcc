import { deserialize, serialize } from 'node:v8';
import type { AnswerCodec, Codec } from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';
import type { ReaderQuery } from '../../kit/resources/partitions.ts';
import type { GroupOperations } from '../groups/operations.ts';
import { KafkaError } from '../wire/errors.ts';
import type { ProgressSources } from '../tracing/group-progress.ts';
import type { CandidateCounts, FirstFetch } from '../tracing/group-starts.ts';
import type { TransactionOperations } from '../transactions/operations.ts';
import type { OtherPartitions, TransactionName } from '../transactions/other-partitions.ts';
import type { Transaction, TransactionSummary } from '../transactions/transaction.ts';
import type { Counts } from './cluster-counts.ts';
import type { PackedGroup } from './packed-groups.ts';

/** What any node can ask of one partition's coordinators. Nodes send these names to each other, so they cannot change. */
export interface PartitionOperations
  extends
    GroupOperations,
    TransactionOperations,
    ProgressSources,
    Pick<OtherPartitions, 'announceOffsets' | 'settleOffsets'> {
  /** Without its offsets. */
  readonly findTransaction: (transactionalId: string) => Promise<Transaction | undefined>;
  readonly isOngoing: (name: TransactionName) => Promise<boolean>;
  readonly listTransactions: (request: undefined) => Promise<TransactionSummary[]>;
  readonly storedGroups: (query: ReaderQuery) => Promise<PackedGroup[]>;
  readonly counts: (request: undefined) => Promise<Counts>;
  readonly countCandidates: (
    fetch: FirstFetch,
  ) => Promise<{ readonly partition: number; readonly counts: readonly CandidateCounts[] }>;
  readonly identify: (fetch: FirstFetch, signal?: AbortSignal) => Promise<(string | undefined)[]>;
}

export type OperationName = keyof PartitionOperations;
export type RequestOf<Name extends OperationName> = Parameters<PartitionOperations[Name]>[0];
export type ResultOf<Name extends OperationName> = Awaited<ReturnType<PartitionOperations[Name]>>;
export type PartitionCall = readonly [partition: number, name: OperationName, request: unknown];

/** How a partition's coordinators reach those of other partitions. */
export interface OtherCoordinators {
  /** `key` is a group id or a transactional id. */
  byKey<Name extends OperationName>(
    key: string,
    name: Name,
    request: RequestOf<Name>,
    signal?: AbortSignal,
  ): Promise<ResultOf<Name>>;
  idOfProducer(producerId: number): Promise<string | undefined>;
}

function cloneCodec<T>(): Codec<T> {
  // Decodes a copy, because the result's bytes would be views of a buffer that the link reuses.
  return { encode: serialize, decode: (bytes) => deserialize(Buffer.from(bytes)) as T };
}

const OUTCOME = cloneCodec<
  { readonly result: unknown } | { readonly code: number; readonly message: string }
>();

/** It keeps Kafka's error codes between nodes. */
const RESULT_OR_REFUSAL: AnswerCodec<unknown> = {
  encode: (result) => OUTCOME.encode({ result }),
  encodeRefusal: (caught) =>
    caught instanceof KafkaError ? OUTCOME.encode({ code: caught.code, message: caught.message }) : undefined,
  decode(bytes) {
    const outcome = OUTCOME.decode(bytes);
    if ('result' in outcome) return outcome.result;
    throw new KafkaError(outcome.code, outcome.message);
  },
};

/** Runs one of the `PartitionOperations`. Requests and results are data that `structuredClone` can copy. */
export const COORDINATORS = declareService<Call<PartitionCall>>({
  name: 'kafka.coordinators',
  since: '0.8.0',
  target: 'leader',
  request: cloneCodec(),
  answer: RESULT_OR_REFUSAL,
});
