import { buildBatch } from '../../../src/connectors/kafka/wire/batch/build.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { Refusal } from '../../support/uniform-clients/kafka-requests.ts';
import type { Random } from '../../support/harness/random.ts';
import { Outcome } from '../ledgers/sends.ts';
import { recordId, Register, type Books } from './books.ts';
import { PARTITIONS, TOPIC, type Topic } from './topic.ts';

/** As many as Kafka allows an idempotent producer. */
const IN_FLIGHT_MAX = 5;

export interface ActorParts {
  readonly name: string;
  readonly topic: Topic;
  readonly books: Books;
  readonly random: Random;
}

/** One epoch of a producer. */
class Session {
  readonly producer: { readonly producerId: number; readonly producerEpoch: number };
  readonly #parts: ActorParts;
  readonly #sequences = PARTITIONS.map(() => 0);

  constructor(parts: ActorParts, { producerId, producerEpoch }: Session['producer']) {
    this.#parts = parts;
    this.producer = { producerId, producerEpoch };
  }

  /** Pipelines a few batches, and after a failure sends those that were not confirmed again. */
  async write(partition: number, transaction?: Outcome): Promise<void> {
    const { name, topic, books, random } = this.#parts;
    const batches = Array.from({ length: 1 + random.below(IN_FLIGHT_MAX) }, () => {
      const records = Array.from({ length: 1 + random.below(3) }, () =>
        books.records.add(`${name} ${partition}`, transaction),
      );
      const baseSequence = this.#sequences[partition]!;
      this.#sequences[partition] = baseSequence + records.length;
      const options = { ...this.producer, baseSequence, isTransactional: transaction !== undefined };
      return {
        records,
        bytes: buildBatch(
          records.map(({ body }) => ({ value: Buffer.from(body) })),
          options,
        ),
      };
    });
    await topic.at(partition, async (send) => {
      const answers = batches.map(({ bytes }) => {
        const topicData = [{ name: TOPIC, partitionData: [{ index: partition, records: bytes }] }];
        return send('Produce', 11, {
          acks: -1,
          transactionalId: transaction === undefined ? null : name,
          topicData,
        });
      });
      // The first failure decides. A later batch is then out of order, and is simply sent again.
      for (const answer of await Promise.allSettled(answers)) {
        if (answer.status === 'rejected') throw answer.reason;
        const { baseOffset } = answer.value.responses[0]!.partitionResponses[0]!;
        for (const [i, record] of batches.shift()!.records.entries()) {
          record.id = recordId(partition, baseOffset + i);
          if (transaction === undefined) record.outcome.set('confirmed');
        }
      }
    });
  }
}

async function newSession(parts: ActorParts, transactionalId: string | null): Promise<Session> {
  return new Session(parts, await parts.topic.initProducer(transactionalId));
}

/** It often takes a new id, so that failures also meet a producer's first batches. */
export function idempotentProducer(parts: ActorParts): () => Promise<void> {
  const { random } = parts;
  let session: Session | undefined;
  return async () => {
    if (session === undefined || random.chance(0.2)) session = await newSession(parts, null);
    await session.write(random.below(PARTITIONS.length));
  };
}

/** What a request that was delayed on a failing node can do to a later epoch. The producer then starts again, as Kafka Streams does. */
const FENCED: ReadonlySet<number> = new Set([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.TRANSACTION_ABORTABLE,
]);

/** Each transaction writes to two partitions and commits its own number as a group's offset. Some are aborted, and some abandoned. */
export function transactionalProducer(parts: ActorParts): () => Promise<void> {
  const { name, topic, random } = parts;
  const register = new Register(`the offset of ${name}`);
  let session: Session | undefined;
  let count = 0;

  const transact = async (current: Session): Promise<void> => {
    const transaction = new Outcome('aborted');
    count++;
    const first = random.below(PARTITIONS.length);
    const partitions = [first, (first + 1) % PARTITIONS.length];
    const { producerId, producerEpoch } = current.producer;
    const ids = { transactionalId: name, producerId, producerEpoch };
    await topic.at({ transaction: name }, async (send) => {
      await send('AddPartitionsToTxn', 3, {
        v3AndBelowTransactionalId: name,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: TOPIC, partitions }],
      });
      await send('AddOffsetsToTxn', 3, { ...ids, groupId: name });
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: count }] }];
      await send('TxnOffsetCommit', 3, { ...ids, groupId: name, topics });
    });
    for (const partition of partitions) await current.write(partition, transaction);
    if (random.chance(0.1)) {
      session = await newSession(parts, name);
      return;
    }
    const committed = random.chance(0.7);
    if (committed) transaction.set('unknown');
    const confirm = committed ? register.committing(count) : undefined;
    await topic.at({ transaction: name }, (send) => send('EndTxn', 3, { ...ids, committed }));
    if (committed) transaction.set('confirmed');
    confirm?.();
  };

  return async () => {
    const retries = topic.retries;
    try {
      await transact((session ??= await newSession(parts, name)));
    } catch (error) {
      if (!(error instanceof Refusal && FENCED.has(error.code)) || topic.retries === 0) throw error;
      session = await newSession(parts, name);
    }
    await register.observe(() => topic.fetchOffset(name, 0));
    // A request that is still on its way must not reach the next transaction. In this version of the protocol, only a new epoch ensures that.
    if (topic.retries > retries) session = await newSession(parts, name);
  };
}
