import type { KafkaCluster, KafkaDelivery } from '../../rig/clients/kafka-cluster.js';
import { kafka } from '../../rig/clients/kafka.js';
import { defined } from '../../rig/clients/parts.js';
import { Violation, type Received } from '../compare.js';
import { fromBytes, toBytes, type Message, type Resource, type Step } from '../script.js';
import type { World } from '../world/world.js';
import { oneByOne, together, type Client } from './client.js';
import { decode, encode } from './messages.js';
import { translate } from './translate.js';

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
    time: timestamp,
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

export const kafkaClient: Client = {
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
