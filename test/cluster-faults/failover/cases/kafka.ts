import { expect } from 'vitest';
import { ErrorCode } from '../../../../src/connectors/kafka/wire/errors.ts';
import { requestsTo, type Send } from '../../../support/uniform-clients/kafka-requests.ts';
import { kafka, type KafkaClient } from '../../../support/uniform-clients/kafka.ts';
import { until } from '../../../support/harness/patience.ts';
import { casesOf, LEASE_MS, sending, type Trial } from '../trial.ts';

const on = casesOf(kafka);

/** With these codes, Kafka has a client look for the leader or the coordinator again. The application sees none of them. */
const MOVED: readonly unknown[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
];

export async function following<T>(call: () => Promise<T>): Promise<T> {
  const { result } = await until('a leader', async () => {
    try {
      return { result: await call() };
    } catch (error) {
      if (MOVED.includes((error as { code?: number }).code)) return undefined;
      throw error;
    }
  });
  return result;
}

/** kafkajs makes the requests of a group on its own schedule, so these are made one by one. */
export async function coordinatorOf({ client, name }: Trial<KafkaClient>): Promise<Send> {
  const send = await requestsTo(client, name, { group: name });
  return (...request) => following(() => send(...request));
}

/** Runs the life of a member, of which one request meets the fault. */
const asMember = (operation: string) =>
  on(operation, async (trial) => {
    const send = await coordinatorOf(trial);
    const { name } = trial;
    const member = { groupId: name, groupInstanceId: 'member', memberId: '', generationId: 0 };
    const bytes = Buffer.alloc(0);
    const join = async () => {
      const timeouts = { sessionTimeoutMs: LEASE_MS, rebalanceTimeoutMs: LEASE_MS };
      const protocols = [{ name: 'range', metadata: bytes }];
      const { memberId, generationId } = await send('JoinGroup', 5, {
        ...member,
        ...timeouts,
        memberId: '',
        protocolType: 'test',
        protocols,
      });
      Object.assign(member, { memberId, generationId });
    };
    const sync = () =>
      send('SyncGroup', 3, { ...member, assignments: [{ memberId: member.memberId, assignment: bytes }] });
    const partitions = [{ partitionIndex: 0, committedOffset: 7 }];
    const steps = Object.entries({
      JoinGroup: join,
      // A generation is stored only with its assignment, so the next coordinator has the member join again.
      SyncGroup: () =>
        sync().catch((error: unknown) => {
          expect(error).toMatchObject({ code: ErrorCode.UNKNOWN_MEMBER_ID });
          return join().then(sync);
        }),
      Heartbeat: () => send('Heartbeat', 3, member),
      OffsetCommit: () =>
        send('OffsetCommit', 7, {
          ...member,
          generationIdOrMemberEpoch: member.generationId,
          topics: [{ name, partitions }],
        }),
      OffsetFetch: async () => {
        const answer = await send('OffsetFetch', 5, {
          groupId: name,
          topics: [{ name, partitionIndexes: [0] }],
        });
        expect(answer).toMatchObject({ topics: [{ partitions }] });
      },
    });
    const first = steps.findIndex(([one]) => one === operation);
    for (const [, step] of steps.slice(0, first)) await step();
    return async () => {
      for (const [, step] of steps.slice(first)) await step();
    };
  });

/** The same for a transaction. */
const inTransaction = (operations: string, first: number) =>
  on(
    operations,
    async (trial) => {
      const { client, name } = trial;
      let transaction: Awaited<ReturnType<KafkaClient['begin']>>;
      const topics = [{ topic: name, partitions: [{ partition: 0, offset: '7' }] }];
      const steps = [
        async () => (transaction = await client.begin()),
        () => transaction.send(name, [trial.message()]),
        () => transaction.send(name, [trial.message()]),
        () => transaction.sendOffsets({ consumerGroupId: name, topics }),
        () => transaction.commit(),
      ];
      for (const step of steps.slice(0, first)) await step();
      return async () => {
        for (const step of steps.slice(first)) await step();
      };
    },
    { how: 'transaction' },
  );

export const KAFKA_CASES = [
  on('Produce', sending(2)),
  on('Fetch', async (trial) => {
    await trial.send();
    await trial.consumer();
    return async () => trial.removed(await following(() => trial.take()));
  }),
  on(
    'ListOffsets',
    ({ client, name }) =>
      () =>
        following(() => client.cluster.firstOffsets(name)),
  ),
  on(
    'Metadata',
    ({ client, name }) =>
      () =>
        client.cluster.brokers.addTargetTopic(name),
    { waits: 'never' },
  ),
  on('FindCoordinator', (trial) => () => coordinatorOf(trial), { waits: 'never' }),
  ...['JoinGroup', 'SyncGroup', 'Heartbeat', 'OffsetCommit', 'OffsetFetch'].map(asMember),
  on('ConsumerGroupHeartbeat', async (trial) => {
    const send = await coordinatorOf(trial);
    const member = { groupId: trial.name, memberId: 'member' };
    const joining = { rebalanceTimeoutMs: LEASE_MS, subscribedTopicNames: [trial.name], topicPartitions: [] };
    const { memberEpoch } = await send('ConsumerGroupHeartbeat', 1, { ...member, ...joining });
    return () => send('ConsumerGroupHeartbeat', 1, { ...member, memberEpoch });
  }),
  ...['InitProducerId', 'AddPartitionsToTxn', 'Produce', 'AddOffsetsToTxn, TxnOffsetCommit', 'EndTxn'].map(
    inTransaction,
  ),
];
