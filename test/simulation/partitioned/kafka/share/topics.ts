/* The topics of the share group, and the requests of the clients that are not its members. */
import { buildBatch } from '../../../../../src/connectors/kafka/wire/batch/build.ts';
import { splitBatches } from '../../../../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords } from '../../../../../src/connectors/kafka/wire/batch/records.ts';
import { ErrorCode } from '../../../../../src/connectors/kafka/wire/errors.ts';
import type { Connection } from './connection.ts';
import { LOCK_MS, type DeadLetter } from './ledger.ts';

export const GROUP = 'workers';
export const PARTITIONS = [0, 1];
/** Longer than any fault. */
export const PATIENT_MS = 5_000;

const TOPIC = 'orders';
const DEAD_TOPIC = 'dlq.orders';

export function shareSettings(deliveryLimit: number, hasDeadLetters: boolean): object {
  const configs = {
    'share.auto.offset.reset': 'earliest',
    'share.record.lock.duration.ms': LOCK_MS,
    'share.delivery.count.limit': deliveryLimit,
    'errors.deadletterqueue.topic.name': hasDeadLetters ? DEAD_TOPIC : '',
  };
  return {
    'connectors.kafka.enable': true,
    'connectors.kafka.topics': [
      { name: TOPIC, partitions: PARTITIONS.length },
      { name: DEAD_TOPIC, configs: { 'errors.deadletterqueue.group.enable': true } },
    ],
    'connectors.kafka.groups': [{ name: GROUP, configs }],
  };
}

/** Returns the topic's id. Like the other requests, it returns undefined if it has failed. */
export async function join(connection: Connection, memberId: string): Promise<string | undefined> {
  const body = { groupId: GROUP, memberId, subscribedTopicNames: [TOPIC] };
  const response = await connection.call('ShareGroupHeartbeat', { version: 1, body, patienceMs: PATIENT_MS });
  return response?.assignment?.topicPartitions[0]?.topicId;
}

/** Returns the first record's offset. */
export async function produce(
  connection: Connection,
  index: number,
  count: number,
): Promise<number | undefined> {
  const records = buildBatch(Array.from({ length: count }, () => ({ value: Buffer.from('job') })));
  const topicData = [{ name: TOPIC, partitionData: [{ index, records }] }];
  const body = { acks: -1, timeoutMs: PATIENT_MS, topicData };
  const response = await connection.call('Produce', { version: 9, body, patienceMs: PATIENT_MS });
  const result = response?.responses[0]?.partitionResponses[0];
  return result?.errorCode === ErrorCode.NONE ? result.baseOffset : undefined;
}

export async function hasNoLag(connection: Connection): Promise<boolean> {
  const body = { groups: [{ groupId: GROUP, topics: [{ topicName: TOPIC, partitions: PARTITIONS }] }] };
  const call = { version: 1, body, patienceMs: PATIENT_MS };
  const response = await connection.call('DescribeShareGroupOffsets', call);
  const partitions = response?.groups[0]?.topics[0]?.partitions ?? [];
  return partitions.filter(({ errorCode, lag }) => errorCode === 0 && lag === 0).length === PARTITIONS.length;
}

export async function readDeadLetters(connection: Connection): Promise<DeadLetter[] | undefined> {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 20 }];
  const body = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: DEAD_TOPIC, partitions }] };
  const response = await connection.call('Fetch', { version: 12, body, patienceMs: PATIENT_MS });
  const result = response?.responses[0]?.partitions[0];
  if (result?.errorCode !== ErrorCode.NONE) return undefined;
  const records = splitBatches(result.records).flatMap((batch) => [...readRecords(batch)]);
  if (records.length < result.highWatermark) return undefined;
  return records.map(({ headers }) => {
    const header = (name: string): string =>
      Buffer.from(headers.find((one) => one.name === `__dlq.errors.${name}`)!.value!).toString();
    return {
      record: `${header('partition')}/${header('offset')}`,
      isRejected: /rejected/.test(header('message')),
    };
  });
}
