import { expect } from 'vitest';
import { requestsTo, type Send } from '../../../support/uniform-clients/kafka-requests.ts';
import { kafka, type KafkaClient } from '../../../support/uniform-clients/kafka.ts';
import { until } from '../../../support/harness/patience.ts';
import { casesOf, LEASE_MS, type Trial } from '../trial.ts';
import { coordinatorOf, following } from './kafka.ts';

const on = casesOf(kafka);

const GROUP_RESOURCE = 32;
const ACK = { accept: 1, release: 2, reject: 3, renew: 4 };
const FETCH = { minBytes: 1, maxBytes: 2 ** 20, maxRecords: 1, batchSize: 1, shareAcquireMode: 1 };

type Ack = readonly [offset: number, type: keyof typeof ACK];

interface Group {
  readonly groupId: string;
  readonly topicId: string;
  readonly coordinator: Send;
  readonly leader: Send;
}

/** It never repeats an acknowledgement, because Kafka's clients report its failure to the application. */
class Member {
  readonly #group: Group;
  readonly #identity: { groupId: string; memberId: string };
  #memberEpoch = 0;
  #sessionEpoch = 0;

  constructor(group: Group, memberId: string) {
    this.#group = group;
    this.#identity = { groupId: group.groupId, memberId };
  }

  async heartbeat(): Promise<void> {
    const { coordinator, groupId } = this.#group;
    const request = { ...this.#identity, memberEpoch: this.#memberEpoch, subscribedTopicNames: [groupId] };
    this.#memberEpoch = (await coordinator('ShareGroupHeartbeat', 1, request)).memberEpoch;
  }

  /** Acquires at most one record, and returns its offset and delivery count. */
  async fetch(ack?: Ack): Promise<number[] | undefined> {
    const send = () => this.#group.leader('ShareFetch', 2, { ...this.#request(ack), ...FETCH });
    const { responses } = await (ack ? send() : following(send));
    const range = responses[0]?.partitions[0]?.acquiredRecords[0];
    return range && [range.firstOffset, range.deliveryCount];
  }

  async expectNext(offset: number, deliveryCount: number, ack?: Ack): Promise<void> {
    const next = (await this.fetch(ack)) ?? (await until('a record', () => this.fetch()));
    expect(next).toEqual([offset, deliveryCount]);
  }

  async acknowledge(...ack: Ack): Promise<void> {
    await this.#group.leader('ShareAcknowledge', 2, {
      ...this.#request(ack),
      isRenewAck: ack[1] === 'renew',
    });
  }

  #request(ack?: Ack) {
    const acknowledgementBatches = ack
      ? [{ firstOffset: ack[0], lastOffset: ack[0], acknowledgeTypes: [ACK[ack[1]]] }]
      : [];
    const topics = [
      { topicId: this.#group.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
    ];
    return { ...this.#identity, shareSessionEpoch: this.#sessionEpoch++, topics };
  }
}

/** The group and its topic have the trial's name. */
async function createGroup(trial: Trial<KafkaClient>): Promise<Group> {
  const { client, name } = trial;
  const coordinator = await coordinatorOf(trial);
  const enabled = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }];
  await coordinator('CreateTopics', 7, {
    topics: [{ name: `dlq.${name}`, numPartitions: 1, replicationFactor: 1, configs: enabled }],
  });
  const configs = [
    { name: 'share.auto.offset.reset', value: 'earliest' },
    { name: 'share.record.lock.duration.ms', value: String(LEASE_MS) },
    { name: 'share.session.timeout.ms', value: String(LEASE_MS) },
    { name: 'errors.deadletterqueue.topic.name', value: `dlq.${name}` },
  ];
  await coordinator('IncrementalAlterConfigs', 1, {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: name, configs }],
  });
  const { topics } = await coordinator('Metadata', 12, { topics: [{ name }] });
  return {
    groupId: name,
    topicId: topics[0]!.topicId,
    coordinator,
    leader: await requestsTo(client, name, 0),
  };
}

interface Members {
  /** Of three records, it has accepted the second, and holds the first. */
  readonly holder: Member;
  readonly other: Member;
}

/** `call` must finish the first and the third record. Nothing may be left then. */
const inGroup = (
  operation: string,
  how: string,
  call: (members: Members) => Promise<void>,
  deadLetters = 0,
) =>
  on(
    operation,
    async (trial) => {
      const group = await createGroup(trial);
      const holder = new Member(group, 'holder');
      const other = new Member(group, 'other');
      await trial.send(3);
      for (const member of [holder, other]) await member.heartbeat();
      for (const offset of [0, 1]) await holder.expectNext(offset, 1);
      await holder.acknowledge(1, 'accept');
      return async () => {
        await call({ holder, other });
        expect(await other.fetch()).toBeUndefined();
        await until('the end of the partition', async () => {
          const request = { groups: [{ groupId: trial.name, topics: null }] };
          const { groups } = await group.coordinator('DescribeShareGroupOffsets', 1, request);
          return groups[0]!.topics[0]!.partitions[0]!.startOffset === 3;
        });
        const stored = async () =>
          (await following(() => trial.client.cluster.fetch(`dlq.${trial.name}`, 0, 0))).highWatermark;
        await until('the dead letters', async () => (await stored()) >= deadLetters);
        expect(await stored()).toBe(deadLetters);
      };
    },
    { how },
  );

async function finishThird(member: Member, ack?: Ack): Promise<void> {
  await member.expectNext(2, 1, ack);
  await member.acknowledge(2, 'accept');
}

async function expectStillHeld({ holder, other }: Members): Promise<void> {
  await finishThird(other);
  expect(await other.fetch()).toBeUndefined();
  await holder.acknowledge(0, 'accept');
}

const acknowledging =
  (type: 'accept' | 'reject') =>
  async ({ holder, other }: Members) => {
    await holder.acknowledge(0, type);
    await finishThird(other);
  };

export const SHARE_CASES = [
  inGroup('ShareFetch', "beside another member's lock", expectStillHeld),
  inGroup('ShareFetch', 'with an acknowledgement', ({ holder }) => finishThird(holder, [0, 'accept'])),
  inGroup('ShareAcknowledge', 'reject', acknowledging('reject'), 1),
  inGroup('ShareAcknowledge', 'renew', async (members) => {
    await members.holder.acknowledge(0, 'renew');
    await expectStillHeld(members);
  }),
  inGroup('ShareAcknowledge', 'accept', acknowledging('accept')),
  inGroup('ShareAcknowledge', 'release', async ({ holder, other }) => {
    await holder.acknowledge(0, 'release');
    await other.expectNext(0, 2);
    await finishThird(other, [0, 'accept']);
  }),
  inGroup('ShareGroupHeartbeat', '', async (members) => {
    await members.holder.heartbeat();
    await expectStillHeld(members);
  }),
];
