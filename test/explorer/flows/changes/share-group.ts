/* A Kafka share group, whose backlog is the records that it has not finished. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Consumer } from '../../../support/uniform-clients/client.ts';
import type { KafkaDelivery } from '../../../support/uniform-clients/kafka-cluster.ts';
import { configureGroup, deleteGroup, kafkaWire, ShareConsumer } from '../../clients/kafka-share.ts';
import { createQueue } from '../queues.ts';
import { main, type Subject } from './subject.ts';

export const shareGroup: Subject = {
  queues: ['kafka'],
  hasStates: true,
  async build(scene, kind) {
    const { world, name } = scene;
    const fields = { configs: { 'errors.deadletterqueue.group.enable': 'true' } };
    const sides = [await createQueue(scene, kind, { name: `dlq.${name}`, fields })];
    const topic = await main(scene, kind);
    const apply = ({ configs }: Readonly<Record<string, unknown>>): Promise<void> =>
      configureGroup(world, name, configs as object);
    const consume = async (): Promise<Consumer<KafkaDelivery>> => {
      const member = await new ShareConsumer((await world.connect(kafkaWire)).wire, name).join(
        world,
        topic.name,
      );
      return {
        async take(max, waitMs) {
          const { records } = await member.fetch(max, true);
          return records.length > 0 ? records : sleep(waitMs, []);
        },
        ack: (records) => member.acknowledge(records, () => 'accept'),
        release: (records) => member.acknowledge(records, () => 'release'),
      };
    };
    scene.atEnd(() => deleteGroup(world, name));
    await apply({
      configs: { 'share.auto.offset.reset': 'earliest', 'share.record.lock.duration.ms': 600_000 },
    });
    // The first fetch fixes the group's start.
    await (await consume()).take(1, 0);
    return { entry: topic, queue: topic, sides, apply, consume };
  },
};
