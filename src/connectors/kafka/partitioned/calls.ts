import { setMaxListeners } from 'node:events';
import { deserialize, serialize } from 'node:v8';
import { realTime, type Clock } from '../../../base/clock.js';
import { within } from '../../../base/within.js';
import type { Placement } from '../../../core/ports/placement.js';
import type { ReaderQuery } from '../../kit/resources/partitions.js';
import type { GroupOperations } from '../groups/operations.js';
import { LeaderCall, type Codec } from '../../kit/forwarding/leader-call.js';
import { KafkaError } from '../wire/errors.js';
import type { ProgressSources } from '../tracing/group-progress.js';
import type { CandidateCounts, FirstFetch } from '../tracing/group-starts.js';
import type { TransactionOperations } from '../transactions/operations.js';
import type { OtherPartitions, TransactionName } from '../transactions/other-partitions.js';
import type { Transaction, TransactionSummary } from '../transactions/transaction.js';
import type { Counts } from './cluster-counts.js';
import type { PackedGroup } from './packed-groups.js';

export const SERVICE = 'kafka.coordinators';
/** How long a caller waits for a partition that it can do without. */
const OPTIONAL_ANSWER_MS = 1_000;
/** How long a list waits for a partition to get a leader. */
const LIST_WAIT_MS = 3_000;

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
type Run = (call: PartitionCall, signal?: AbortSignal) => Promise<unknown>;
/** It keeps Kafka's error codes between nodes. */
type Answer = { readonly result: unknown } | { readonly code: number; readonly message: string };

/** Calls the coordinators of one partition or of all, wherever they run. Requests and results are data that `structuredClone` can copy. */
export class PartitionCalls {
  readonly stop: () => void;
  readonly #placement: Placement;
  readonly #run: Run;
  readonly #leader: LeaderCall<PartitionCall, Answer>;
  readonly #clock: Clock;

  constructor(placement: Placement, clock: Clock, run: Run) {
    this.#placement = placement;
    this.#run = run;
    this.#clock = realTime(clock);
    this.#leader = new LeaderCall<PartitionCall, Answer>(placement, {
      name: SERVICE,
      request: cloneCodec(),
      answer: cloneCodec(),
      run: (call, signal) => run(call, signal).then((result) => ({ result }), encodeRefusal),
    });
    this.stop = this.#leader.stop;
  }

  async at<Name extends OperationName>(
    partition: number,
    name: Name,
    request: RequestOf<Name>,
    signal?: AbortSignal,
  ): Promise<ResultOf<Name>> {
    const call = [partition, name, request] as const;
    const answer: Answer = this.#placement.isHere({ partition })
      ? { result: await this.#run(call, signal) }
      : await this.#leader.call({ partition }, call, signal);
    if ('result' in answer) return answer.result as ResultOf<Name>;
    throw new KafkaError(answer.code, answer.message);
  }

  /** `key` is a group id or a transactional id. */
  byKey<Name extends OperationName>(
    key: string,
    name: Name,
    request: RequestOf<Name>,
    signal?: AbortSignal,
  ): Promise<ResultOf<Name>> {
    return this.at(this.#placement.partitionOf({ key }), name, request, signal);
  }

  /** Rejects unless every partition answers. */
  all<Name extends OperationName>(name: Name, request: RequestOf<Name>): Promise<ResultOf<Name>[]> {
    const waiting = new AbortController();
    const timer = this.#clock.after(LIST_WAIT_MS, () => waiting.abort());
    const partitions = this.#placement.state.keyedPartitions();
    setMaxListeners(0, waiting.signal);
    return Promise.all(partitions.map((one) => this.at(one, name, request, waiting.signal))).finally(() =>
      timer.cancel(),
    );
  }

  /** The answers that arrive soon, in any order. Never rejects. */
  async reachable<Name extends OperationName>(
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResultOf<Name>[]> {
    const results: ResultOf<Name>[] = [];
    const calls = this.#placement.state
      .keyedPartitions()
      .map(async (one) => results.push(await this.at(one, name, request)));
    await within(this.#clock, OPTIONAL_ANSWER_MS, Promise.allSettled(calls));
    return [...results];
  }

  async idOfProducer(producerId: number): Promise<string | undefined> {
    return (await this.all('idOfProducer', producerId)).find((id) => id !== undefined);
  }
}

function encodeRefusal(caught: unknown): Answer {
  if (caught instanceof KafkaError) return { code: caught.code, message: caught.message };
  throw caught;
}

function cloneCodec<T>(): Codec<T> {
  // Decodes a copy, because the result's bytes would be views of a buffer that the link reuses.
  return { encode: serialize, decode: (bytes) => deserialize(Buffer.from(bytes)) as T };
}
