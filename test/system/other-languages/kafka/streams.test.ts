import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { batchOf, connected, fetchFrom, produce } from '../../../clients/kafka/kafka-server.ts';
import { spawnBroker } from '../../../support/broker/process.ts';
import { startJava } from '../../../support/protocol-helpers/kafka-java.ts';
import { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';
import { freePorts } from '../../../support/harness/free-port.ts';

const WORDS = ['ant', 'bee', 'cat', 'dog', 'eel'];
const PARTITIONS = 3;
/** How often one round puts each word into each partition. */
const REPEATS = 20;
const ROUNDS = 3;
const PATIENCE = { timeout: 120_000, interval: 100 };

async function start(folder: string, port: number) {
  const environment = {
    CONNECTORS_KAFKA_ENABLE: 'true',
    CONNECTORS_KAFKA_PORT: String(port),
    CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  };
  const broker = await spawnBroker({ folder, args: [], environment });
  onTestFinished(async () => {
    await broker.kill();
  });
  return { broker, wire: await KafkaWireClient.connect(port) };
}

/** Streams refuses records without a timestamp. */
function batchOfWords(words: readonly string[]): Buffer {
  return batchOf(words.map((word) => ({ value: Buffer.from(word), timestamp: Date.now() })));
}

async function sendRound(wire: KafkaWireClient): Promise<void> {
  const words = Array.from({ length: REPEATS }, () => WORDS).flat();
  for (let partition = 0; partition < PARTITIONS; partition++)
    expect((await produce(wire, 'words', batchOfWords(words), partition)).errorCode).toBe(0);
}

/** The committed values of `counts` by their key. The map grows as they arrive. */
async function followCounts(address: string): Promise<Map<string, number[]>> {
  const counts = new Map<string, number[]>();
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const consumer = await connected(kafka.consumer({ groupId: 'reader', maxWaitTimeInMs: 100 }));
  await consumer.subscribe({ topic: 'counts', fromBeginning: true });
  await consumer.run({
    eachMessage: ({ message: { key, value } }) => {
      counts.set(String(key), [...(counts.get(String(key)) ?? []), Number(String(value))]);
      return Promise.resolve();
    },
  });
  return counts;
}

it.skipIf(javaWithKafka() === undefined)(
  'lets Kafka Streams count exactly once although the broker is killed during a transaction',
  { timeout: 400_000 },
  async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const store = join(folder.path, 'store');
    const [port = 0] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const before = await start(store, port);
    const topics = Object.entries({ words: PARTITIONS, counts: 1 }).map(([name, numPartitions]) => ({
      name,
      numPartitions,
      replicationFactor: 1,
    }));
    await before.wire.call('CreateTopics', 7, { topics });
    const source = join(import.meta.dirname, 'java', 'WordCount.java');
    const app = startJava(source, [address, join(folder.path, 'state')]);
    onTestFinished(async ({ task }) => {
      const { stderr } = await app.kill();
      if (task.result?.state === 'fail') console.error(stderr);
    });

    await sendRound(before.wire);
    await vi.waitUntil(
      async () => (await fetchFrom(before.wire, 'counts', 0)).lastStableOffset > 0,
      PATIENCE,
    );
    await sendRound(before.wire);
    await produce(before.wire, 'words', batchOfWords(['pause']));
    await vi.waitFor(async () => {
      const { records, lastStableOffset } = await fetchFrom(before.wire, 'counts', 0);
      const pause = records.find(({ key }) => Buffer.from(key ?? []).toString() === 'pause');
      expect(pause?.offset).toBeGreaterThanOrEqual(lastStableOffset);
    }, PATIENCE);
    await before.broker.kill('SIGKILL');

    const { wire } = await start(store, port);
    app.child.stdin.write('\n');
    await sendRound(wire);
    const counts = await followCounts(address);
    const total = ROUNDS * PARTITIONS * REPEATS;
    await vi.waitUntil(() => WORDS.every((word) => counts.get(word)?.includes(total)), PATIENCE);
    app.child.stdin.end();
    expect((await app.ended).code).toBe(0);
    // Any surplus count would come before this record.
    await produce(wire, 'counts', batchOf([{ key: Buffer.from('end'), value: Buffer.from('0') }]));
    await vi.waitUntil(() => counts.has('end'), PATIENCE);

    const everyCount = Array.from({ length: total }, (_, i) => i + 1);
    expect(Object.fromEntries(counts)).toEqual({
      ...Object.fromEntries(WORDS.map((word) => [word, everyCount])),
      pause: [1],
      end: [0],
    });
    const names = (await wire.call('Metadata', 12, { topics: null })).topics.map(({ name }) => name);
    expect(names).toEqual(
      expect.arrayContaining(['word-count-totals-repartition', 'word-count-totals-changelog']),
    );
  },
);
