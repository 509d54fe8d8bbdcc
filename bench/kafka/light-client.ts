import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Admin, type Kafka } from 'kafkajs';
import { recordPackageVersion } from '../harness/versions.ts';
import { USER } from '../production/shape.ts';
import { certificateFiles } from '../server/certificate.ts';
import type { Server } from '../server/server.ts';

/** A server that is starting is asked again at once, for a minute. A growing pause would count as its start time. */
const RETRY = { initialRetryTime: 20, maxRetryTime: 20, factor: 0, multiplier: 1, retries: 3000 };
const FIRST_RECORD_MS_MAX = 60_000;
const FETCH_WAIT_MS = 100;

/** A plain port, or a port with TLS on which the benchmark's user logs in. */
export type KafkaPort = number | { readonly secured: number };

export function kafkaPortOf({ ports }: Server): KafkaPort {
  return ports['kafka'] ?? { secured: ports['kafka-tls'] ?? 0 };
}

export function addressOf(port: KafkaPort): string {
  return `127.0.0.1:${String(typeof port === 'number' ? port : port.secured)}`;
}

function clientOf(port: KafkaPort): Kafka {
  recordPackageVersion('kafkajs');
  const login = typeof port !== 'number' && {
    ssl: { ca: readFileSync(certificateFiles().authority) },
    sasl: { mechanism: 'plain', username: USER.name, password: USER.password } as const,
  };
  return new kafkajs.Kafka({
    brokers: [addressOf(port)],
    retry: RETRY,
    logLevel: kafkajs.logLevel.NOTHING,
    ...login,
  });
}

async function withAdmin<T>(port: KafkaPort, work: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = clientOf(port).admin();
  await admin.connect();
  return work(admin).finally(() => admin.disconnect());
}

export async function createTopic(
  port: KafkaPort,
  topic: string,
  numPartitions: number,
  settings: Readonly<Record<string, string>> = {},
): Promise<void> {
  const configEntries = Object.entries(settings).map(([name, value]) => ({ name, value }));
  const topics = [{ topic, numPartitions, replicationFactor: 1, configEntries }];
  await withAdmin(port, (admin) => admin.createTopics({ topics, waitForLeaders: false }));
  // Kafka can refuse an idempotent producer's first batches for good if they come before the partitions serve.
  for (let polls = 1; (await storedRecords(port, topic).catch(() => undefined)) === undefined; polls++) {
    if (polls === RETRY.retries) throw new Error(`the partitions of ${topic} have no leader`);
    await sleep(RETRY.initialRetryTime);
  }
}

export async function deleteTopic(port: KafkaPort, topic: string): Promise<void> {
  await withAdmin(port, (admin) => admin.deleteTopics({ topics: [topic] }));
}

/** Gives a user every right to the topics and groups that begin with `prefix`. */
export async function allowPrefix(port: number, user: string, prefix: string): Promise<void> {
  const { AclResourceTypes, ResourcePatternTypes, AclOperationTypes, AclPermissionTypes } = kafkajs;
  const acl = [AclResourceTypes.TOPIC, AclResourceTypes.GROUP].map((resourceType) => ({
    resourceType,
    resourceName: prefix,
    resourcePatternType: ResourcePatternTypes.PREFIXED,
    principal: `User:${user}`,
    host: '*',
    operation: AclOperationTypes.ALL,
    permissionType: AclPermissionTypes.ALLOW,
  }));
  await withAdmin(port, (admin) => admin.createAcls({ acl }));
}

/** The number of records in all partitions of a topic. */
export async function storedRecords(port: KafkaPort, topic: string): Promise<number> {
  const partitions = await withAdmin(port, (admin) => admin.fetchTopicOffsets(topic));
  return partitions.reduce((sum, { low, high }) => sum + Number(high) - Number(low), 0);
}

/** Sends one-record batches, each as soon as the previous one is confirmed, from before `work` begins until it ends. */
export async function whileProducing(port: number, topic: string, work: () => Promise<void>): Promise<void> {
  const producer = clientOf(port).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  const send = () => producer.send({ topic, messages: [{ value: 'a small record' }] });
  const done = new AbortController();
  const keepSending = async (): Promise<void> => {
    while (!done.signal.aborted) await send();
  };
  try {
    await producer.connect();
    await send();
    await Promise.all([keepSending(), work().finally(() => done.abort())]);
  } finally {
    await producer.disconnect();
  }
}

/** Sends one record to a new topic. Resolves with the `performance.now()` at which a new group has received it. */
export async function firstRecordConsumedAt(port: number): Promise<number> {
  const [topic, value] = ['first', 'Hello'];
  const client = clientOf(port);
  const producer = client.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  const consumer = client.consumer({ groupId: topic, maxWaitTimeInMs: FETCH_WAIT_MS, retry: RETRY });
  let timer: NodeJS.Timeout | undefined;
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value }] });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    return await new Promise<number>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error('the record did not arrive')), FIRST_RECORD_MS_MAX);
      consumer
        .run({
          eachMessage: ({ message }) => {
            if (message.value?.toString() === value) resolve(performance.now());
            return Promise.resolve();
          },
        })
        .catch(reject);
    });
  } finally {
    clearTimeout(timer);
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}
