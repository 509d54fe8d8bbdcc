import {
  CompressionTypes,
  Kafka,
  logLevel,
  type ConsumerConfig,
  type Message,
  type ProducerConfig,
} from 'kafkajs';
import { expect, onTestFinished } from 'vitest';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import type { Trace, TraceSearch } from '../../../src/app/testing/types.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { connected } from './kafka-server.ts';

/** For a wait that must succeed, on any machine. */
export const PATIENT = { timeoutMs: 60_000 };
export const ORDERS = 'kafka.orders';

const QUICK_RETRIES = { retries: 20, initialRetryTime: 10, maxRetryTime: 50 };

interface ConsumerOptions extends Partial<ConsumerConfig> {
  readonly fromBeginning?: boolean;
  readonly autoCommit?: boolean;
}

/** The broker behind `startTestBroker`, in this thread, with the topic `orders` of two partitions and with kafkajs. */
export async function startKafkaKit(kafka: object = {}, config: object = {}, others: readonly 'aws'[] = []) {
  const connectors = { kafka: { topics: [{ name: 'orders', partitions: 2 }], ...kafka } };
  const { env, ports, methods } = await startHostedBroker({
    config: { connectors, ...config },
    protocols: ['kafka', ...others],
  });
  onTestFinished(() => methods.stop());
  const client = new Kafka({
    clientId: 'shop',
    brokers: [env['KAFKA_BROKERS']!],
    logLevel: logLevel.NOTHING,
    retry: QUICK_RETRIES,
  });
  const trace = (query: string | TraceSearch) => methods.trace(query) as Promise<Trace>;
  return {
    ...methods,
    env,
    client,
    trace,
    /** The kinds of a record's events. */
    steps: async (id: string) => (await trace(id)).events.map(({ event }) => event),
    /** Why a record waits, as `code: sentence`. */
    reasons: async (id: string) =>
      ((await trace(id)).waiting ?? []).map(({ code, sentence }) => `${code}: ${sentence}`),
    async wire(clientId?: string) {
      const wire = await KafkaWireClient.connect(ports['kafka']!, clientId);
      onTestFinished(() => wire.close());
      return wire;
    },
    /** Returns a function that sends one compressed batch, to partition 0 unless a message names another. */
    async producer(options: ProducerConfig = {}, topic = 'orders') {
      const producer = await connected(client.producer({ retry: QUICK_RETRIES, ...options }));
      return (...messages: readonly (string | Message)[]) =>
        producer.send({
          topic,
          compression: CompressionTypes.GZIP,
          messages: messages.map((one) => ({
            partition: 0,
            ...(typeof one === 'string' ? { value: one } : one),
          })),
        });
    },
    /** Resolves when the consumer has fetched once. */
    async consumer(
      groupId: string,
      { fromBeginning = true, autoCommit = true, ...options }: ConsumerOptions = {},
    ) {
      const consumer = await connected(
        client.consumer({
          groupId,
          maxWaitTimeInMs: 20,
          heartbeatInterval: 50,
          retry: QUICK_RETRIES,
          ...options,
        }),
      );
      const seen = { values: [] as string[], joins: 0, fetches: 0 };
      consumer.on(consumer.events.GROUP_JOIN, () => seen.joins++);
      consumer.on(consumer.events.FETCH, () => seen.fetches++);
      await consumer.subscribe({ topic: 'orders', fromBeginning });
      await consumer.run({
        autoCommit,
        eachMessage: async ({ message }) => void seen.values.push(String(message.value)),
      });
      await expect.poll(() => seen.fetches, { interval: 5 }).toBeGreaterThan(0);
      return Object.assign(seen, { consumer });
    },
  };
}
