import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';

const topic = 'ledger';
const groupId = 'accounts';
const PRODUCER = { createPartitioner: Partitioners.DefaultPartitioner };

const clientOf = (portOf: PortOf): Kafka =>
  new Kafka({ brokers: [`127.0.0.1:${portOf('kafka')}`], logLevel: logLevel.NOTHING });

/** Compressed records, a tombstone, a committed and an aborted transaction, and a group's offset. */
export class KafkaSample implements Carried {
  readonly name = 'Kafka';
  timestamp = String(Date.now());

  async fill(portOf: PortOf): Promise<void> {
    const kafka = clientOf(portOf);
    const admin = kafka.admin();
    await admin.createTopics({ topics: [{ topic, numPartitions: 2 }] });
    const producer = kafka.producer(PRODUCER);
    await producer.connect();
    const messages = ['consumed', 'waiting', null].map((value) => this.#record(value));
    await producer.send({ topic, messages, compression: CompressionTypes.GZIP });
    await this.#transact(kafka, 'aborted', 'abort');
    await this.#transact(kafka, 'committed', 'commit');
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 1, offset: '1' }] });
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    await this.#transact(clientOf(portOf), 'after the upgrade', 'commit');
  }

  async takeRest(portOf: PortOf): Promise<void> {
    const consumer = clientOf(portOf).consumer({ groupId, maxWaitTimeInMs: 20 });
    const records: object[] = [];
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ partition, message: { key, value, headers, timestamp } }) =>
        void records.push({ partition, key, value: value && String(value), headers, timestamp }),
    });
    try {
      const values = ['waiting', null, 'committed', 'after the upgrade'];
      await expect.poll(() => records).toEqual(values.map((value) => this.#record(value)));
    } finally {
      await consumer.disconnect();
    }
  }

  #record(value: string | null) {
    const headers = { colour: Buffer.from('red') };
    return { partition: 1, key: Buffer.from([0, 255]), value, headers, timestamp: this.timestamp };
  }

  async #transact(kafka: Kafka, value: string, end: 'commit' | 'abort'): Promise<void> {
    const producer = kafka.producer({ ...PRODUCER, transactionalId: 'till', idempotent: true });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [this.#record(value)] });
    await transaction[end]();
    await producer.disconnect();
  }
}
