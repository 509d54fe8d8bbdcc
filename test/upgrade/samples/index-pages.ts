import { Partitioners } from 'kafkajs';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ADMIN, ask, createResource } from '../http.ts';
import { connectKafka } from './users.ts';

/** With this memory limit, a store writes its first index pages at about 7,300 events and batches. */
export const PAGING_MEMORY_BYTES = 2 << 20;
const EVENTS = 6500;
const BATCHES = 1200;
const EVENTS_PER_REQUEST = 100;
const topic = 'long';

const numbers = (first: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => String(first + i));

/** An Events Store channel and a Kafka topic whose indexes are in pages. */
export class IndexPagesSample implements Carried {
  readonly name = 'long logs';

  async fill(portOf: PortOf): Promise<void> {
    await createResource(portOf, 'kafka-topic', { name: topic, partitions: 1 });
    const producer = connectKafka(portOf, ADMIN.name, ADMIN.password).producer({
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    for (const value of numbers(1, BATCHES)) await producer.send({ topic, messages: [{ value }] });
    await producer.disconnect();
    for (let first = 1; first <= EVENTS; first += EVENTS_PER_REQUEST) {
      const messages = numbers(first, EVENTS_PER_REQUEST).map((body) => ({ body }));
      await ask(portOf, ['api', 'POST /api/v1/logs/long/events', { messages }]);
    }
  }

  async takeSome(portOf: PortOf): Promise<void> {
    for (let first = 1; first <= EVENTS; first += EVENTS_PER_REQUEST) {
      const path = `/api/v1/logs/long/events?from=${first}&max=${EVENTS_PER_REQUEST}`;
      const { events } = (await ask(portOf, ['api', `GET ${path}`])) as { events: { body: string }[] };
      expect(events.map(({ body }) => body)).toEqual(numbers(first, EVENTS_PER_REQUEST));
    }
  }

  async takeRest(portOf: PortOf): Promise<void> {
    const kafka = connectKafka(portOf, ADMIN.name, ADMIN.password);
    const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 20 });
    const values: string[] = [];
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
    try {
      await expect.poll(() => values).toEqual(numbers(1, BATCHES));
    } finally {
      await consumer.disconnect();
    }
  }
}
