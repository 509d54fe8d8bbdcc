import { Kafka, logLevel, type KafkaConfig } from 'kafkajs';
import { expect, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import {
  buildBatch,
  type BatchOptions,
  type NewRecord,
} from '../../../src/connectors/kafka/wire/batch/build.ts';
import { splitBatches } from '../../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords } from '../../../src/connectors/kafka/wire/batch/records.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';

process.env['KAFKAJS_NO_PARTITIONER_WARNING'] = '1';

export function kafkaOf(server: RunningBroker, config: Partial<KafkaConfig> = {}): Kafka {
  const brokers = [`127.0.0.1:${server.address('kafka').port}`];
  return new Kafka({ clientId: 'test', brokers, logLevel: logLevel.NOTHING, ...config });
}

/** Connects a producer, consumer or admin client for the length of the test. */
export async function connected<T extends { connect(): Promise<void>; disconnect(): Promise<void> }>(
  client: T,
): Promise<T> {
  await client.connect();
  onTestFinished(() => client.disconnect());
  return client;
}

export async function wireOf(server: RunningBroker): Promise<KafkaWireClient> {
  const wire = await KafkaWireClient.connect(server.address('kafka').port);
  onTestFinished(() => wire.close());
  return wire;
}

/** Creates a topic as a producer does. */
export async function autoCreate(wire: KafkaWireClient, name: string) {
  return (await wire.call('Metadata', 12, { topics: [{ name }] })).topics[0]!;
}

export function batchOf(values: readonly (string | NewRecord)[], options?: BatchOptions): Buffer {
  return buildBatch(
    values.map((one) => (typeof one === 'string' ? { value: Buffer.from(one) } : one)),
    options,
  );
}

export async function produce(wire: KafkaWireClient, name: string, records: Uint8Array, index = 0) {
  const { responses } = await wire.call('Produce', 11, {
    acks: -1,
    topicData: [{ name, partitionData: [{ index, records }] }],
  });
  return responses[0]!.partitionResponses[0]!;
}

interface FetchOptions {
  readonly partition?: number;
  readonly maxWaitMs?: number;
  readonly minBytes?: number;
  readonly partitionMaxBytes?: number;
  readonly isolationLevel?: number;
}

/** One partition's response, with its records decoded. `values` are `offset:value`. */
export async function fetchFrom(
  wire: KafkaWireClient,
  topic: string,
  fetchOffset: number,
  options: FetchOptions = {},
) {
  const { partition = 0, partitionMaxBytes = 2 ** 20, ...rest } = options;
  const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes }] }];
  const response = (await wire.call('Fetch', 12, { minBytes: 1, ...rest, topics })).responses[0]!
    .partitions[0]!;
  const records = splitBatches(response.records).flatMap((batch) => [...readRecords(batch)]);
  const values = records.map(
    ({ offset, value }) => `${offset}:${value === null ? 'null' : Buffer.from(value).toString()}`,
  );
  return { ...response, records, values };
}

/** Commits an offset for each partition, from 0 on, as a consumer outside the group does. */
export async function commit(
  wire: KafkaWireClient,
  groupId: string,
  name: string,
  offsets: readonly number[],
) {
  const partitions = offsets.map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset }));
  const { topics } = await wire.call('OffsetCommit', 8, { groupId, topics: [{ name, partitions }] });
  expect(topics[0]!.partitions.map(({ errorCode }) => errorCode)).toEqual(offsets.map(() => 0));
}
