import { kafka } from '../../../test/support/uniform-clients/kafka.ts';
import type { Load } from '../load.ts';
import { addQueue, addTemporaryQueues, withFields } from '../queues.ts';

/** As long as the Events Store channels keep theirs. The default of seven days would make the disk use grow. */
const RETENTION = { 'retention.ms': '120000' };

export async function addKafka(load: Load): Promise<void> {
  await addQueue(load, kafka, {
    name: 'kafka',
    perSecond: 10,
    batch: 20,
    role: 'accepts',
    create: (client, topic) => client.create(topic, { partitions: 3, configs: RETENTION }),
    consume: (client, topic) => client.consume(topic, { group: 'soak' }),
    send: (client, topic, messages, turn) => client.send(topic, withFields(messages, { key: `key-${turn}` })),
  });
  await addTemporaryQueues(load, kafka, 'kafka');
}
