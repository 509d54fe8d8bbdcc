import { randomUUID } from 'node:crypto';
import { Kafka, logLevel, type KafkaMessage } from 'kafkajs';
import type { Driver, Target } from './driver.js';
import { answerTo, LARGE_BYTES } from './raw.js';

process.env['KAFKAJS_NO_PARTITIONER_WARNING'] = '1';

const NO_RETRY = { retries: 0, restartOnFailure: async () => false };

function kafkaOf(
  { port, authority: ca, login }: Target,
  onError: (text: string) => void = () => undefined,
): Kafka {
  return new Kafka({
    clientId: 'conformance',
    brokers: [`127.0.0.1:${port}`],
    logLevel: logLevel.ERROR,
    logCreator:
      () =>
      ({ log }) =>
        onError(String(log['error'] ?? log.message)),
    retry: NO_RETRY,
    connectionTimeout: 60_000,
    authenticationTimeout: 60_000,
    ...(ca !== undefined && { ssl: { ca, servername: 'localhost' } }),
    ...(login && { sasl: { mechanism: 'plain', username: login.user, password: login.token } }),
  });
}

/** kafkajs reads only in a group, so each read has a group of its own, which commits nothing. */
async function recordAt(target: Target, topic: string, offset: string): Promise<KafkaMessage> {
  let lastError = 'The fetch failed';
  const consumer = kafkaOf(target, (text) => (lastError = text)).consumer({
    groupId: randomUUID(),
    maxWaitTimeInMs: 1,
    allowAutoTopicCreation: false,
    retry: NO_RETRY,
  });
  try {
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    return await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
      // Even without retries, kafkajs goes on after a failed fetch. The first one would have returned the record.
      let fetches = 0;
      consumer.on(consumer.events.FETCH_START, () => {
        if (++fetches > 1) reject(new Error(lastError));
      });
      consumer
        .run({
          autoCommit: false,
          eachMessage: async ({ message }) => {
            if (Number(message.offset) >= Number(offset)) resolve(message);
          },
        })
        .catch(reject);
    });
  } finally {
    await consumer.disconnect();
  }
}

function sizePrefix(bytes: number): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(bytes);
  return prefix;
}

export const kafkaDriver: Driver = {
  name: 'Kafka',
  connector: 'kafka',
  listener: 'kafka',
  tlsListener: 'kafka-tls',
  kind: 'kafka-topic',
  type: 'Kafka topic',
  isLog: true,
  channelOf: (name) => `kafka.${name}`,
  settings: { CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0' },
  declare: (name) => ({ connectors: { kafka: { topics: [{ name }] } } }),
  errors: {
    // Kafka closes the connection of a client that has not logged in.
    unauthenticated: /SASL PLAIN authentication failed|Closed connection/,
    forbidden: /Not authorized to access (topics|group)/,
    // The connection closes behind a refused batch, which kafkajs may report instead when it asks for new metadata.
    unavailable: /Disk error|not the leader|Closed connection|Connection error/,
    tooLarge: /larger than the max message size/,
  },
  tooLarge: { bytes: 2 ** 21 },
  largeRequest: { begin: (port) => answerTo(port, sizePrefix(LARGE_BYTES)), refusal: /^$/ },
  nesting: { exception: 'Each request has a fixed layout.' },
  connectionsVariable: 'CONNECTORS_KAFKA_MAX_CONNECTIONS',
  addressVariable: 'KAFKA_BROKERS',
  leaseMs: { exception: 'A consumer keeps its own position.' },

  async connect(target) {
    const kafka = kafkaOf(target);
    const [admin, producer] = [
      kafka.admin(),
      kafka.producer({ allowAutoTopicCreation: false, retry: NO_RETRY }),
    ];
    const positions = new Map<string, string>();
    await admin.connect();
    return {
      create: (topic) =>
        admin.createTopics({ topics: [{ topic }], waitForLeaders: false }).catch((error: unknown) => {
          throw (error as { errors?: Error[] }).errors?.[0] ?? (error as Error);
        }),
      remove: (topic) => admin.deleteTopics({ topics: [topic] }),
      async send(topic, value, colour) {
        await producer.connect();
        await producer.send({ topic, messages: [{ value, headers: { colour } }] });
      },
      async receive(topic) {
        const { low, high } = (await admin.fetchTopicOffsets(topic))[0]!;
        const position = positions.get(topic) ?? low;
        if (position === high) return undefined;
        const { value, headers = {}, offset } = await recordAt(target, topic, position);
        positions.set(topic, String(Number(offset) + 1));
        return {
          body: String(value),
          attributes: Object.fromEntries(Object.entries(headers).map(([name, one]) => [name, String(one)])),
          ack: () => Promise.resolve(),
          release: () => Promise.resolve(positions.set(topic, position)),
        };
      },
      close: () => Promise.all([admin.disconnect(), producer.disconnect()]),
    };
  },
};
