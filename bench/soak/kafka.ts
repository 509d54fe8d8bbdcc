import kafkajs from 'kafkajs';
import { bodyText } from '../client/body.js';
import type { Load } from './load.js';

const TOPIC = 'soak';
const BATCH = 20;
/** As long as the Events Store channels keep theirs. The default of seven days would make the disk use grow. */
const RETENTION_MS = 120_000;

/** A topic with a consumer group that commits its offsets, and short-lived connections with a topic of their own. */
export async function addKafka(load: Load, port: number): Promise<void> {
  const kafka = new kafkajs.Kafka({ brokers: [`127.0.0.1:${port}`], logLevel: kafkajs.logLevel.NOTHING });
  const newProducer = () => kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  const flow = load.flow('kafka');
  const [admin, producer, consumer] = [kafka.admin(), newProducer(), kafka.consumer({ groupId: 'soak' })];
  await admin.connect();
  const configEntries = [{ name: 'retention.ms', value: String(RETENTION_MS) }];
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 3, configEntries }] });

  consumer.on(consumer.events.CRASH, ({ payload }) => load.fail('Kafka consumer', payload.error));
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  await consumer.run({
    eachBatch: ({ batch }) => {
      for (const { value } of batch.messages) flow.receive(value ?? '');
      return Promise.resolve();
    },
  });
  await producer.connect();
  load.every('kafka', 10, (turn) =>
    flow.send(BATCH, (bodies) =>
      producer.send({ topic: TOPIC, messages: bodies.map((value) => ({ key: `key-${turn}`, value })) }),
    ),
  );

  load.every('temporary Kafka topic', 0.5, async (turn) => {
    const topic = `${TOPIC}-${turn}`;
    await admin.createTopics({ topics: [{ topic }] });
    const shortLived = newProducer();
    await shortLived.connect();
    await shortLived.send({ topic, messages: [{ value: bodyText() }] });
    await shortLived.disconnect();
    await admin.deleteTopics({ topics: [topic] });
  });
}
