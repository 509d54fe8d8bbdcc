import { buildBatch } from '../../src/connectors/kafka/wire/batch/build.ts';
import { readBatchHeader, splitBatches } from '../../src/connectors/kafka/wire/batch/header.ts';
import { encodeAssignment, encodeSubscription } from '../../src/connectors/kafka/wire/consumer-protocol.ts';
import { KafkaWireClient } from '../../test/support/protocol-helpers/kafka-wire.ts';
import { bodyText } from '../client/body.ts';
import { createTopic } from '../kafka/light-client.ts';
import { expect } from '../load/job.ts';
import { first } from '../load/sqs.ts';
import type { Lane, Protocol } from './traffic.ts';

// The defaults of Kafka's Java client: batches of 16 KiB, five requests in flight, and fetches of 1 MiB that wait 500 ms.
const BATCH_RECORDS = 15;
const REQUESTS_IN_FLIGHT = 5;
const FETCH = { maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20 };
/** Longer than a run, because the member sends no heartbeats. */
const TIMEOUT_MS = 300_000;

/** A topic of one partition, with a producer and a group of one member. Both find their nodes as every Kafka client does. */
export const kafkaTraffic: Protocol = async (lane) => {
  const { name } = lane;
  const open = async (port = 0): Promise<KafkaWireClient> => {
    const client = await KafkaWireClient.connect(port);
    lane.connections.push(client);
    return client;
  };
  const bootstrapPort = first(lane.cluster.ports('kafka'));
  await createTopic(bootstrapPort, name, 1);
  const bootstrap = await open(bootstrapPort);
  const { brokers, topics } = await bootstrap.call('Metadata', 8, { topics: [{ name }] });
  const leader = brokers.find(({ nodeId }) => nodeId === topics[0]?.partitions[0]?.leaderId);
  const coordinator = await bootstrap.call('FindCoordinator', 2, { key: name });
  const commit = await joinGroup(await open(coordinator.port), name);
  const producer = await open(leader?.port);
  const consumer = await open(leader?.port);
  return [
    ...Array.from({ length: REQUESTS_IN_FLIGHT }, () => () => produce(lane, producer)),
    () => consume(lane, consumer, commit),
  ];
};

type Commit = (offset: number) => Promise<void>;

/** The group has the name of its topic. */
async function joinGroup(coordinator: KafkaWireClient, name: string): Promise<Commit> {
  const { memberId, generationId } = await coordinator.call('JoinGroup', 3, {
    groupId: name,
    sessionTimeoutMs: TIMEOUT_MS,
    rebalanceTimeoutMs: TIMEOUT_MS,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: encodeSubscription({ topics: [name] }) }],
  });
  const member = { groupId: name, memberId };
  const assignment = encodeAssignment({ assignedPartitions: [{ topic: name, partitions: [0] }] });
  const synced = await coordinator.call('SyncGroup', 2, {
    ...member,
    generationId,
    assignments: [{ memberId, assignment }],
  });
  expect(synced.errorCode === 0, 'Cannot join a group', synced);
  return async (committedOffset) => {
    const { topics } = await coordinator.call('OffsetCommit', 7, {
      ...member,
      generationIdOrMemberEpoch: generationId,
      topics: [{ name, partitions: [{ partitionIndex: 0, committedOffset }] }],
    });
    expect(topics[0]?.partitions[0]?.errorCode === 0, 'A commit was refused', topics);
  };
}

async function produce(lane: Lane, leader: KafkaWireClient): Promise<void> {
  const record = { value: Buffer.from(bodyText()), timestamp: Date.now() };
  const records = buildBatch(Array.from({ length: BATCH_RECORDS }, () => record));
  const topicData = [{ name: lane.name, partitionData: [{ index: 0, records }] }];
  while (lane.isSending) {
    while (lane.hasRoom) {
      for (let i = 0; i < BATCH_RECORDS; i++) lane.ledger.send();
      const { responses } = await leader.call('Produce', 8, { acks: -1, timeoutMs: TIMEOUT_MS, topicData });
      expect(responses[0]?.partitionResponses[0]?.errorCode === 0, 'A batch was refused', responses);
    }
    await lane.changed();
  }
}

/** Commits after each fetch, and counts the records only then. A record's offset is its number in the ledger. */
async function consume(lane: Lane, leader: KafkaWireClient, commit: Commit): Promise<void> {
  const { name, ledger } = lane;
  while (lane.isSending || !ledger.complete) {
    const partitions = [{ partition: 0, fetchOffset: ledger.received, partitionMaxBytes: FETCH.maxBytes }];
    const { responses } = await leader.call('Fetch', 11, { ...FETCH, topics: [{ topic: name, partitions }] });
    const fetched = responses[0]?.partitions[0];
    expect(fetched?.errorCode === 0, 'A fetch failed', fetched);
    const batches = [fetched.records].flat().flatMap(splitBatches).map(readBatchHeader);
    const last = batches.at(-1);
    if (last === undefined) continue;
    await commit(last.baseOffset + last.recordCount);
    for (const { baseOffset, recordCount } of batches)
      for (let i = 0; i < recordCount; i++) ledger.receive(baseOffset + i);
    lane.wake();
  }
}
