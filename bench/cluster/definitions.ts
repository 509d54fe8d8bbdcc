import { setTimeout as sleep } from 'node:timers/promises';
import { KafkaWireClient } from '../../test/support/protocol-helpers/kafka-wire.ts';
import { SqsConnection } from '../client/sqs.ts';
import { createTopic } from '../kafka/light-client.ts';
import { expect } from '../load/job.ts';
import type { ClusterNode } from './nodes.ts';

const QUEUE_CREATORS = 64;
const RETRY = { triesMax: 10, pauseMs: 500 };
const COMMITTERS = 4;
const TOPIC = { name: 'events', partitions: 300 };

/** A busy cluster may refuse a request for a moment, and real clients then repeat it. */
async function withRetries(request: () => Promise<unknown>): Promise<unknown> {
  for (let tries = 1; tries < RETRY.triesMax; tries++) {
    try {
      return await request();
    } catch {
      await sleep(RETRY.pauseMs);
    }
  }
  return request();
}

export async function createQueues({ ports }: ClusterNode, count: number): Promise<void> {
  let next = 0;
  const create = async (): Promise<void> => {
    const connection = await SqsConnection.open(ports['aws'] ?? 0);
    while (next < count) {
      const name = `defined-${next++}`;
      await withRetries(() => connection.createQueue(name));
    }
    connection.close();
  };
  await Promise.all(Array.from({ length: QUEUE_CREATORS }, create));
}

/** Each group commits an offset for every partition of one topic. */
export async function commitOffsets({ ports }: ClusterNode, count: number): Promise<void> {
  const port = ports['kafka'] ?? 0;
  await createTopic(port, TOPIC.name, TOPIC.partitions);
  const partitions = Array.from({ length: TOPIC.partitions }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset: 0,
  }));
  let groups = 0;
  const commit = async (): Promise<void> => {
    const client = await KafkaWireClient.connect(port);
    while (groups * TOPIC.partitions < count) {
      const groupId = `group-${groups++}`;
      await withRetries(async () => {
        const { topics } = await client.call('OffsetCommit', 7, {
          groupId,
          generationIdOrMemberEpoch: -1,
          topics: [{ name: TOPIC.name, partitions }],
        });
        expect(
          topics[0]?.partitions.every(({ errorCode }) => errorCode === 0) === true,
          'A commit was refused',
          topics,
        );
      });
    }
    await client.close();
  };
  await Promise.all(Array.from({ length: COMMITTERS }, commit));
}
