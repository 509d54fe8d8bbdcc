import type { ProducerDescription } from '../../../core/batch-types.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { TopicPartition } from '../groups/offsets.ts';
import { channelOf } from '../topics/names.ts';
import type { EndedPartition, Producer, TransactionEnd } from './transaction.ts';

export type PartitionLogs = Pick<Broker, 'batches' | 'logStats'>;

/** The transaction that a marker is to end, as its partition knows it. */
export interface MarkerTarget extends TopicPartition, Producer {
  /** -1 if the producer has no open records there. */
  readonly firstOffset: number;
}

/** Resolves with undefined if the partition has been deleted. */
async function unlessDeleted<T>(
  logs: PartitionLogs,
  { topic, partition }: TopicPartition,
  work: Promise<T>,
): Promise<T | undefined> {
  try {
    return await work;
  } catch (caught) {
    if (logs.logStats(channelOf(topic, partition))?.settings.batchFormat === undefined) return undefined;
    throw caught;
  }
}

/** What a partition knows of one producer or of all. Undefined if it has been deleted. */
export async function producersOf(
  logs: PartitionLogs,
  place: TopicPartition,
  producerId?: number,
): Promise<readonly ProducerDescription[] | undefined> {
  const channel = channelOf(place.topic, place.partition);
  return (await unlessDeleted(logs, place, logs.batches.describe({ channel, producerId })))?.producers;
}

/** Finds where a producer's open records start in each of the partitions that still exist. */
export async function markerTargets(
  logs: PartitionLogs,
  partitions: readonly TopicPartition[],
  { producerId, producerEpoch }: Producer,
): Promise<MarkerTarget[]> {
  const found = await Promise.all(partitions.map((place) => producersOf(logs, place, producerId)));
  return partitions.flatMap(({ topic, partition }, i) => {
    if (found[i] === undefined) return [];
    const { epoch = 0, transactionStart: firstOffset = -1 } = found[i][0] ?? {};
    // A log refuses a marker with a lower epoch than it has seen, and a client can make one up.
    return { topic, partition, producerId, producerEpoch: Math.max(producerEpoch, epoch), firstOffset };
  });
}

/**
 * Appends all markers in one tick, so that on one node they become visible together. Each marker names the transaction that it ends, so
 * one that is delayed between nodes cannot end a later transaction. Rejects, once all have settled, if one must be tried again.
 */
export async function writeMarkers(
  logs: PartitionLogs,
  targets: readonly MarkerTarget[],
  kind: TransactionEnd['outcome'],
  now: number,
): Promise<EndedPartition[]> {
  const writes = targets.map(async ({ topic, partition, firstOffset, ...producer }) => {
    const appending = logs.batches.append({
      ...producer,
      channel: channelOf(topic, partition),
      kind,
      transactionStart: firstOffset,
      body: new Uint8Array(0),
      count: 1,
      // As in Kafka, a search by time also finds markers.
      maxTime: now,
      firstSequence: 0,
      clientId: '',
    });
    const result = await unlessDeleted(logs, { topic, partition }, appending);
    if (result === undefined) return [];
    if ('offset' in result) return [{ topic, partition, firstOffset, markerOffset: result.offset }];
    throw new BrokerError(
      'unavailable',
      `Partition ${partition} of '${topic}' changed before its marker was written`,
    );
  });
  await Promise.allSettled(writes);
  return (await Promise.all(writes)).flat();
}
