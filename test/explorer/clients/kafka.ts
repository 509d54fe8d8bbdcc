import kafkajs from 'kafkajs';
import type { KafkaCluster, KafkaDelivery } from '../../support/uniform-clients/kafka-cluster.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { defined } from '../../support/uniform-clients/parts.ts';
import { Violation, type Received } from '../compare.ts';
import { TIMES } from '../model/kinds/kafka-times.ts';
import {
  fromBytes,
  outcomeOf,
  toBytes,
  type Message,
  type Outcome,
  type Resource,
  type Step,
} from '../script.ts';
import type { World } from '../world/world.ts';
import { oneByOne, together, type Client, type Receiving } from './client.ts';
import { kafkaWire, ShareConsumer, type AcknowledgeType } from './kafka-share.ts';
import { decode, encode } from './messages.ts';
import { translate } from './translate.ts';

const { MemberAssignment, MemberMetadata } = kafkajs.AssignerProtocol;
const SESSION_MS = 120_000;

/** The requests of a member, for which kafkajs has no types. */
interface Membership {
  joinGroup(request: object): Promise<{ memberId: string; generationId: number }>;
  syncGroup(request: object): Promise<unknown>;
  leaveGroup(request: object): Promise<unknown>;
}

function encodeRecord(message: Message, { partitions = 1 }: Resource) {
  const record = defined({
    key: message.key === undefined ? null : toBytes(message.key),
    value: message.body === null ? null : undefined,
    partition: message.key === undefined ? partitions - 1 : undefined,
    timestamp: message.time,
  });
  return { ...encode(message), record };
}

function decodeRecord(delivery: KafkaDelivery): Received {
  const { key, value, timestamp } = delivery.record;
  return {
    ...decode(delivery),
    ...(value === null && { body: null }),
    key: key ? fromBytes(key) : undefined,
    time: Object.values(TIMES).includes(timestamp) ? timestamp : 'now',
  };
}

async function readPartition(
  cluster: KafkaCluster,
  topic: string,
  partition: number,
  offset: number,
): Promise<KafkaDelivery[]> {
  const { deliveries, next, highWatermark } = await cluster.fetch(topic, partition, offset);
  if (next >= highWatermark) return deliveries;
  if (next === offset)
    throw new Violation(
      'stuck',
      `A reader of ${topic} cannot get from offset ${offset} to the end, ${highWatermark}`,
    );
  return [...deliveries, ...(await readPartition(cluster, topic, partition, next))];
}

const plain = translate({ protocol: kafka, encode: encodeRecord });

const ACKNOWLEDGEMENTS: Partial<Record<Outcome, AcknowledgeType>> = {
  ack: 'accept',
  release: 'release',
  reject: 'reject',
};

/** A new member of a share group takes the records. It stays connected if it keeps some. */
async function receiveShared(
  world: World,
  { from, outcomes, count, isPartial, received }: Receiving,
): Promise<void> {
  const stays = outcomes.includes('hold') || outcomes.includes('expire');
  const { wire, cut } = await (stays ? world.connectUntilEnd(kafkaWire) : world.connect(kafkaWire));
  const member = await new ShareConsumer(wire, from.name).join(world, from.from!);
  const taken: KafkaDelivery[] = [];
  await member.take(world, count, isPartial, taken).finally(() => received.push(...taken.map(decodeRecord)));
  const typeOf = (one: KafkaDelivery) => ACKNOWLEDGEMENTS[outcomeOf(outcomes, decodeRecord(one))];
  await member.acknowledge(taken.filter(typeOf), (one) => typeOf(one)!);
  if (stays) return;
  if (!outcomes.includes('cut')) await member.leave();
  cut();
}

export const kafkaClient: Client = {
  receive: receiveShared,

  send(world, send) {
    const { to, messages, ending } = send;
    if (ending === undefined) return plain.send(world, send);
    // A transaction outlives its connection and its refused messages. The client or its successor has to abort it.
    return world.use(kafka, async (client) => {
      const transaction = await client.begin(to);
      return together(send, async () => {
        const answers = await oneByOne(messages, (one) =>
          transaction.send(to, [encodeRecord(one, world.model.get(to))]),
        );
        const refusal = answers.find((one) => one !== true);
        if (ending === 'abandon') await client.begin(to);
        else if (ending === 'commit' && refusal === undefined) await transaction.commit();
        else await transaction.rollback();
        if (refusal !== undefined) throw new Error(refusal);
      });
    });
  },

  read: (world, { name }) =>
    world.use(kafka, async ({ cluster }) => {
      const deliveries: KafkaDelivery[] = [];
      for (const [partition, first] of (await cluster.firstOffsets(name)).entries())
        deliveries.push(...(await readPartition(cluster, name, partition, first)));
      return deliveries.map(decodeRecord);
    }),
};

/** Returns the offset that a new group has after these commits. */
export async function commitOffsets(
  world: World,
  { of: topic, commits, ending }: Step<'offsets'>,
): Promise<number> {
  const groupId = `${topic}-${world.model.step}`;
  const client = await world.connect(kafka);
  await client.cluster.brokers.addTargetTopic(topic);
  const coordinator = await client.cluster.brokers.findGroupCoordinator({ groupId });
  const transaction = await client.begin(topic);
  for (const [i, place] of commits.entries()) {
    const topics = [{ topic, partitions: [{ partition: 0, offset: String(i + 1) }] }];
    if (place === 'inside') await transaction.sendOffsets({ consumerGroupId: groupId, topics });
    else await coordinator.offsetCommit({ groupId, groupGenerationId: -1, memberId: '', topics });
  }
  await transaction[ending]();
  const { responses } = await coordinator.offsetFetch({
    groupId,
    topics: [{ topic, partitions: [{ partition: 0, offset: '' }] }],
  });
  return Number(responses[0]!.partitions[0]!.offset);
}

/** Joins the group as its only member, reads from its offsets on, and leaves. */
export function consumeInGroup(
  world: World,
  { from: topic, group, count = Infinity, commits }: Step<'consume'>,
): Promise<Received[]> {
  const groupId = `${topic}-${group}`;
  return world.use(kafka, async ({ cluster }) => {
    const firsts = await cluster.firstOffsets(topic);
    const coordinator = await cluster.brokers.findGroupCoordinator({ groupId });
    const membership = coordinator as unknown as Membership;
    const { memberId, generationId } = await membership.joinGroup({
      groupId,
      sessionTimeout: SESSION_MS,
      rebalanceTimeout: SESSION_MS,
      groupProtocols: [
        {
          name: 'all',
          metadata: MemberMetadata.encode({ version: 0, topics: [topic], userData: Buffer.alloc(0) }),
        },
      ],
    });
    const memberAssignment = MemberAssignment.encode({
      version: 0,
      assignment: { [topic]: [...firsts.keys()] },
      userData: Buffer.alloc(0),
    });
    await membership.syncGroup({
      groupId,
      generationId,
      memberId,
      groupAssignment: [{ memberId, memberAssignment }],
    });
    const { responses } = await coordinator.offsetFetch({
      groupId,
      topics: [{ topic, partitions: firsts.map((_, partition) => ({ partition, offset: '' })) }],
    });
    const read: KafkaDelivery[] = [];
    const partitions = [];
    for (const { partition, offset } of responses[0]!.partitions) {
      const start = Math.max(Number(offset), firsts[partition]!);
      const records = (await readPartition(cluster, topic, partition, start)).slice(0, count - read.length);
      read.push(...records);
      partitions.push({ partition, offset: String((records.at(-1)?.position ?? start - 1) + 1) });
    }
    if (commits)
      await coordinator.offsetCommit({
        groupId,
        groupGenerationId: generationId,
        memberId,
        topics: [{ topic, partitions }],
      });
    await membership.leaveGroup({ groupId, memberId });
    return read.map(decodeRecord);
  });
}
