// A batch can pass its check and reach its partition only after the marker, for example when it is delayed between nodes. It then opens a
// transaction that nobody would end, and read_committed consumers would wait at it for ever.
import { nextTurn } from '../../../base/turn.ts';
import type { TopicPartition } from '../groups/offsets.ts';
import { allTopics } from '../topics/topics.ts';
import type { TransactionCoordinator } from './coordinator.ts';
import { producersOf, writeMarkers } from './markers.ts';
import { isWritingTo, transactionalIdOf, type Transaction } from './transaction.ts';

const PARTITIONS_PER_TURN = 64;

export interface OpenRecords extends TopicPartition {
  readonly producerId: number;
  /** A batch that was stored after its transaction had been decided. */
  readonly lateOffset?: number;
}

/** Searches all partitions. One that fails does not keep the others from being searched. */
export async function abortOrphans(coordinator: TransactionCoordinator): Promise<void> {
  const { ownBroker, others } = coordinator.context;
  const topics = allTopics(ownBroker.registry).filter(({ name }) => others?.searches(name) !== false);
  const places = topics.flatMap(({ name: topic, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
  );
  const search = async (place: TopicPartition): Promise<void> => {
    for (const { id, transactionStart } of (await producersOf(ownBroker, place)) ?? []) {
      const records = { ...place, producerId: id };
      if (transactionStart < 0 || (others !== undefined && (await others.referToOwner(records)))) continue;
      await abortIfOrphaned(coordinator, records);
    }
  };
  let failure: PromiseRejectedResult | undefined;
  for (let first = 0; first < places.length; first += PARTITIONS_PER_TURN) {
    if (first > 0) await nextTurn();
    coordinator.requireLeading();
    const results = await Promise.allSettled(places.slice(first, first + PARTITIONS_PER_TURN).map(search));
    failure ??= results.find((result) => result.status === 'rejected');
  }
  if (failure !== undefined) throw failure.reason;
}

/** Returns whether it aborted the records. It runs in the id's turn, so that the producer cannot add the partition meanwhile. */
export function abortIfOrphaned(coordinator: TransactionCoordinator, records: OpenRecords): Promise<boolean> {
  const { ownBroker, log, clock } = coordinator.context;
  const { producerId, lateOffset, topic, partition } = records;
  const transactionalId = transactionalIdOf(ownBroker.registry, producerId);
  const abort = async (transaction?: Transaction): Promise<boolean> => {
    const owner =
      transaction?.producerId === producerId && isWritingTo(transaction, records) ? transaction : undefined;
    if (owner !== undefined && lateOffset === undefined) return false;
    const [target] = await coordinator.markerTargets([records], { producerId, producerEpoch: 0 });
    if (target === undefined || target.firstOffset < 0 || target.firstOffset > (lateOffset ?? Infinity))
      return false;
    if (owner !== undefined && transactionalId !== undefined) {
      // The late batch has become a part of the producer's next transaction, which therefore must not commit.
      await coordinator.fence(transactionalId, owner, 'orphaned');
    } else {
      const partitions = await writeMarkers(ownBroker, [target], 'abort', clock.now());
      const { producerEpoch } = target;
      coordinator.onEnd?.({
        transactionalId,
        producerId,
        producerEpoch,
        outcome: 'abort',
        reason: 'orphaned',
        partitions,
      });
    }
    log.warn('Aborted Kafka records that belong to no open transaction', {
      transactionalId,
      topic,
      partition,
    });
    return true;
  };
  return transactionalId === undefined ? abort() : coordinator.inTurn(transactionalId, abort);
}
