// "Move a running cluster" in docs/migrate/kafka.md, with the page's own script and configuration.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ConfigResourceTypes, Kafka, type KafkaMessage, logLevel } from 'kafkajs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { codeOf } from '../../../manual/blocks.ts';
import { folderWith, startDev } from '../../../support/broker/dev.ts';
import { programArguments } from '../../../support/broker/process.ts';
import { startJava, startRealKafka } from '../../../support/protocol-helpers/kafka-java.ts';
import { javaWith, program } from '../../../support/harness/foreign.ts';
import { KAFKA_JARS, MIRROR_MAKER_JARS } from '../../../support/harness/sdks.ts';

const PATIENCE = { timeout: 150_000, interval: 1000 };
const CLIENT = { logLevel: logLevel.NOTHING, connectionTimeout: 60_000, retry: { retries: 10 } };
const topic = 'orders';
const run = promisify(execFile);
const [SCRIPT = '', PROPERTIES = ''] = codeOf('docs/migrate/kafka.md', '## Move a running cluster');

async function startTarget() {
  const folder = folderWith({});
  const ca = join(folder, 'ca.pem');
  const polymq = (...args: string[]) => run(process.execPath, [...programArguments(), ...args]);
  await polymq('secure', folder);
  const { running } = await startDev({
    POLYMQ_PROFILE: 'serve',
    POLYMQ_HOST: '127.0.0.1',
    POLYMQ_CONFIG: join(folder, 'polymq.yaml'),
    STORE_PATH: join(folder, 'data'),
    CONNECTORS_AMQP_TLS_PORT: '0',
    CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '0',
  });
  const addressOf = (listener: string): string => `127.0.0.1:${running.address(listener).port}`;
  const token = /TOKEN=(.*)/.exec(readFileSync(join(folder, 'admin.env'), 'utf8'))![1]!;
  const added = await polymq(
    'users',
    'add',
    'mirror',
    '--admin',
    '--json',
    `--api=https://${addressOf('api')}`,
    `--ca=${ca}`,
    `--token=${token}`,
  );
  const password: string = JSON.parse(added.stdout).secret.password;
  const sasl = { mechanism: 'plain', username: 'mirror', password } as const;
  return {
    folder,
    kafka: new Kafka({ ...CLIENT, brokers: [addressOf('kafka-tls')], ssl: { ca: readFileSync(ca) }, sasl }),
    fillIn(text: string, old: string): string {
      const filled = text
        .replace('SECRET', password)
        .replace('ca.pem', ca)
        .replace('mq.example.com:9093', addressOf('kafka-tls'))
        .replace('mq.example.com:8081', addressOf('schema-registry'))
        .replace(/(kafka|registry)\.example\.com:\d+/, old);
      expect(filled).not.toContain('example.com');
      return filled;
    },
  };
}

async function connected<T extends Record<'connect' | 'disconnect', () => Promise<void>>>(
  client: T,
): Promise<T> {
  onTestFinished(() => client.disconnect());
  await client.connect();
  return client;
}

/** What a group reads from its offsets up to the record `last`. It commits nothing. */
async function readToLast(kafka: Kafka, groupId: string): Promise<KafkaMessage[]> {
  const consumer = await connected(kafka.consumer({ groupId, maxWaitTimeInMs: 200 }));
  const read: KafkaMessage[] = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ autoCommit: false, eachMessage: async ({ message }) => void read.push(message) });
  await expect.poll(() => String(read.at(-1)?.value), PATIENCE).toBe('last');
  return read;
}

// A second Polymq stands in for Confluent's registry.
it.skipIf(program('jq') === undefined || program('curl') === undefined)(
  'copies schemas with their ids, versions, references, deletions and compatibility',
  async () => {
    const old = await startDev({ CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '0' });
    const call = async (method: string, path: string, body?: object): Promise<unknown> => {
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(old.url('schema-registry', path), {
        method,
        headers,
        body: JSON.stringify(body),
      });
      expect(response.status).toBe(200);
      return response.json();
    };
    await call('PUT', '/mode', { mode: 'IMPORT' });
    await call('POST', '/subjects/shop%2Fmoney.proto/versions', {
      id: 40,
      version: 2,
      schemaType: 'PROTOBUF',
      schema: 'syntax = "proto3";\nmessage Money {}',
    });
    await call('POST', '/subjects/orders-value/versions', {
      id: 412,
      version: 3,
      schemaType: 'PROTOBUF',
      schema: 'syntax = "proto3";\nimport "money.proto";\nmessage Order { Money total = 1; }',
      references: [{ name: 'money.proto', subject: 'shop/money.proto', version: 2 }],
    });
    await call('POST', '/subjects/gone/versions', { id: 7, version: 1, schema: '"long"' });
    await call('POST', '/subjects/orders-key/versions', { id: 9, version: 1, schema: '"int"' });
    await call('POST', '/subjects/orders-key/versions', { id: 7, version: 2, schema: '"long"' });
    await call('PUT', '/mode', { mode: 'READWRITE' });
    await call('DELETE', '/subjects/gone');
    await call('DELETE', '/subjects/orders-key/versions/1');
    await call('PUT', '/config', { compatibility: 'FULL' });
    await call('PUT', '/config/orders-key', { compatibility: 'NONE' });

    const target = await startTarget();
    const paths = [
      '/schemas?deleted=true',
      '/schemas/ids/9',
      '/subjects',
      '/config',
      '/config/orders-key',
      '/mode',
    ];
    const script = [
      target.fillIn(SCRIPT, new URL(old.url('schema-registry')).host),
      ...paths.map((path) => `echo; new GET '${path}'`),
    ];
    const { stdout } = await run('bash', ['-c', script.join('\n')], { cwd: target.folder });
    const answers = stdout.split('\n').slice(-paths.length);
    expect(answers.map((line) => JSON.parse(line))).toEqual(
      await Promise.all(paths.map((path) => call('GET', path))),
    );
  },
);

it.skipIf(javaWith(KAFKA_JARS, MIRROR_MAKER_JARS) === undefined)(
  "copies Kafka's committed records, and translates its groups' offsets",
  { timeout: 600_000 },
  async () => {
    const real = await startRealKafka();
    onTestFinished(() => real.stop());
    const old = new Kafka({ ...CLIENT, brokers: [real.address] });
    const oldAdmin = await connected(old.admin());
    const configEntries = [{ name: 'retention.ms', value: '-1' }];
    await oldAdmin.createTopics({
      topics: [{ topic, numPartitions: 2, configEntries }, { topic: '_schemas' }],
      waitForLeaders: false,
    });
    await vi.waitFor(() => oldAdmin.fetchTopicOffsets(topic), PATIENCE);
    const numbers = (from: number, to: number): string[] =>
      Array.from({ length: to - from }, (_, index) => String(from + index));
    const batchOf = (values: readonly string[]) => ({
      topic,
      messages: values.map((value) => ({
        partition: 1,
        key: value,
        value,
        headers: { from: 'shop' },
        timestamp: '1700000000000',
      })),
    });
    const commit = (groupId: string, offset: string) =>
      oldAdmin.setOffsets({ groupId, topic, partitions: [{ partition: 1, offset }] });
    const producer = await connected(old.producer());
    // Deleted and aborted records make the offsets differ between the two brokers.
    await producer.send(batchOf(numbers(0, 100)));
    await oldAdmin.deleteTopicRecords({ topic, partitions: [{ partition: 1, offset: '20' }] });
    const transaction = await (
      await connected(old.producer({ transactionalId: 't', idempotent: true }))
    ).transaction();
    await transaction.send(batchOf(['aborted']));
    await transaction.abort();
    await Promise.all([commit('behind', '90'), commit('current', '90')]);
    const oldTopics = await oldAdmin.listTopics();

    const target = await startTarget();
    const file = join(target.folder, 'mirror.properties');
    writeFileSync(file, target.fillIn(PROPERTIES, real.address));
    const mirror = startJava('org.apache.kafka.connect.mirror.MirrorMaker', [file], {
      jars: MIRROR_MAKER_JARS.jars,
    });
    onTestFinished(async () => console.log((await mirror.kill()).stderr));
    const admin = await connected(target.kafka.admin());
    const offsetOf = async (groupId: string): Promise<number> =>
      Number(
        (await admin.fetchOffsets({ groupId }))[0]?.partitions.find(({ partition }) => partition === 1)
          ?.offset,
      );
    await expect.poll(() => offsetOf('behind'), PATIENCE).toBeGreaterThan(0);
    await producer.send(batchOf(numbers(100, 150)));
    await commit('current', '152');
    await expect.poll(() => offsetOf('current'), PATIENCE).toBe(130);
    await mirror.kill();

    await (await connected(target.kafka.producer())).send(batchOf(['last']));
    const [all, current, behind] = await Promise.all(
      ['new', 'current', 'behind'].map((group) => readToLast(target.kafka, group)),
    );
    const valuesOf = (messages: KafkaMessage[] = []): string[] => messages.map(({ value }) => String(value));
    expect(valuesOf(all)).toEqual([...numbers(20, 150), 'last']);
    expect(all![0]).toMatchObject({
      key: Buffer.from('20'),
      headers: { from: Buffer.from('shop') },
      timestamp: '1700000000000',
    });
    expect(valuesOf(current)).toEqual(['last']);
    expect(valuesOf(behind).slice(-61)).toEqual([...numbers(90, 150), 'last']);
    const { resources } = await admin.describeConfigs({
      resources: [{ type: ConfigResourceTypes.TOPIC, name: topic, configNames: ['retention.ms'] }],
      includeSynonyms: false,
    });
    expect(resources[0]?.configEntries).toMatchObject([{ configValue: '-1' }]);
    expect((await admin.listTopics()).filter((name) => !/^(mm2-|heartbeats|__)/.test(name)).sort()).toEqual([
      'old.checkpoints.internal',
      topic,
    ]);
    expect(new Set(await oldAdmin.listTopics())).toEqual(new Set(oldTopics));
  },
);
