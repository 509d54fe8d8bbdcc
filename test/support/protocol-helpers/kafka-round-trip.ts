import { Kafka, logLevel, Partitioners } from 'kafkajs';

/** Produces a record to `orders` with kafkajs, and resolves with the value that a group then consumes. */
export async function kafkaRoundTrip(broker: string, value: string): Promise<string | undefined> {
  const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
  try {
    await producer.connect();
    await producer.send({ topic: 'orders', messages: [{ value }] });
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    return await new Promise((resolve, reject) => {
      consumer.run({ eachMessage: async ({ message }) => resolve(message.value?.toString()) }).catch(reject);
    });
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}
