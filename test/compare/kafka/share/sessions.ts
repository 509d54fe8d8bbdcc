import type { Requests } from '../../../../src/connectors/kafka/wire/codec.ts';
import type { Sparse } from '../../../../src/connectors/kafka/wire/schema.ts';
import { codeName, type Answer, type Client } from '../client.ts';
import { groupBy, partitionOf, topicOf, type Context } from '../context.ts';
import { ACK_TYPES, type AckType } from './steps.ts';

export const CLOSING_EPOCH = -1;

export interface Ack {
  readonly at: string;
  readonly offset: number;
  readonly type: AckType;
}

export type FetchFields = Sparse<Requests['ShareFetch']>;
export type Acquired = Answer<'ShareFetch'>['responses'][number]['partitions'][number];

export interface Exchange {
  /** The error code for each partition with acknowledgements. */
  readonly acks: ReadonlyMap<string, number>;
  readonly fetched: ReadonlyMap<string, Acquired>;
  readonly lockMs: number;
}

/** Consecutive offsets share a range, which has one type if they all agree. */
function rangesOf(acks: readonly Ack[]) {
  const runs = groupBy([...acks.entries()], ([i, { offset }]) => String(offset - i));
  return runs.map(([, run]) => {
    const types = run.map(([, { type }]) => ACK_TYPES.indexOf(type));
    return {
      firstOffset: run[0]![1].offset,
      lastOffset: run.at(-1)![1].offset,
      acknowledgeTypes: new Set(types).size === 1 ? types.slice(0, 1) : types,
    };
  });
}

/** A member's share session with one broker. */
export class ShareSession {
  /** That of the next request. */
  epoch = 0;
  readonly #context: Context;
  readonly #client: Client;
  readonly #address: string;
  readonly #identity: { groupId: string; memberId: string };
  /** With their topics' ids, because a topic may be created again. */
  #partitions = new Map<string, string>();

  constructor(
    context: Context,
    client: Client,
    address: string,
    identity: { groupId: string; memberId: string },
  ) {
    this.#context = context;
    this.#client = client;
    this.#address = address;
    this.#identity = identity;
  }

  get partitions(): string[] {
    return [...this.#partitions].filter(([at, id]) => this.#idOf(at) === id).map(([at]) => at);
  }

  /** Adds and forgets partitions, so that the session has those of `from`. */
  async fetch(
    from: readonly string[],
    acks: readonly Ack[],
    fields: FetchFields,
    version = 2,
  ): Promise<Exchange> {
    if (this.epoch === 0) this.#partitions.clear();
    const added = from.filter((at) => !this.partitions.includes(at));
    const forgotten = [...this.#partitions].filter(([at, id]) => !from.includes(at) || this.#idOf(at) !== id);
    const forgottenTopicsData = groupBy(forgotten, ([, id]) => id).map(([topicId, own]) => ({
      topicId,
      partitions: own.map(([at]) => partitionOf(at)),
    }));
    const answer = await this.send(
      'ShareFetch',
      { ...this.#bodyOf(added, acks), forgottenTopicsData, ...fields },
      version,
    );
    this.#partitions = new Map(from.map((at) => [at, this.#idOf(at)!]));
    const fetched = this.#byPartition(answer);
    return {
      acks: new Map(
        acks.map(({ at }) => [at, answer.errorCode || (fetched.get(at)?.acknowledgeErrorCode ?? NaN)]),
      ),
      fetched,
      lockMs: answer.acquisitionLockTimeoutMs,
    };
  }

  async acknowledge(acks: readonly Ack[]): Promise<Exchange> {
    const answer = await this.send('ShareAcknowledge', this.#bodyOf([], acks));
    const results = this.#byPartition(answer);
    return {
      acks: new Map(acks.map(({ at }) => [at, answer.errorCode || (results.get(at)?.errorCode ?? NaN)])),
      fetched: new Map(),
      lockMs: answer.acquisitionLockTimeoutMs,
    };
  }

  /** Never repeats the request, because the broker has counted its epoch. */
  async send<Name extends 'ShareFetch' | 'ShareAcknowledge'>(
    name: Name,
    fields: FetchFields,
    version = 2,
  ): Promise<Answer<Name>> {
    const request = { ...this.#identity, shareSessionEpoch: this.epoch, maxBytes: 0, ...fields };
    const wire = await this.#client.wire(this.#address);
    if (fields.shareSessionEpoch === undefined) this.epoch++;
    return wire.call(name, version, request as Sparse<Requests[Name]>);
  }

  #idOf(at: string): string | undefined {
    return this.#context.topics.get(topicOf(at))?.id;
  }

  #bodyOf(added: readonly string[], acks: readonly Ack[]): FetchFields {
    const named = [...new Set([...added, ...acks.map(({ at }) => at)])];
    const topics = groupBy(named, (at) => this.#idOf(at)!).map(([topicId, own]) => ({
      topicId,
      partitions: own.map((at) => ({
        partitionIndex: partitionOf(at),
        acknowledgementBatches: rangesOf(acks.filter((ack) => ack.at === at)),
      })),
    }));
    return { topics, isRenewAck: acks.some(({ type }) => type === 'renew') };
  }

  #byPartition<Result extends { partitionIndex: number }>(answer: {
    errorCode: number;
    responses: readonly { topicId: string; partitions: readonly Result[] }[];
  }): Map<string, Result> {
    const context = this.#context;
    if (answer.errorCode !== 0) context.noteOnce('sessions', codeName(answer.errorCode));
    return new Map(
      answer.responses.flatMap(({ topicId, partitions }) =>
        partitions.map((one) => [`${context.topicWith(topicId)}${one.partitionIndex}`, one] as const),
      ),
    );
  }
}
