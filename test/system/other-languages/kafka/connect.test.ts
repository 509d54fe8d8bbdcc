import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connected, fetchFrom, kafkaOf, wireOf } from '../../../clients/kafka/kafka-server.ts';
import { useServer } from '../../../support/broker/server.ts';
import { startJava } from '../../../support/protocol-helpers/kafka-java.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';
import { freePorts } from '../../../support/harness/free-port.ts';
import { KAFKA_JARS } from '../../../support/harness/sdks.ts';

const PATIENCE = { timeout: 180_000, interval: 200 };
const CONVERTER = 'org.apache.kafka.connect.storage.StringConverter';

const kafka = { topics: [{ name: 'numbers' }], groupInitialRebalanceDelayMs: 0 };
const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } } });

async function compilePlugin(folder: string): Promise<void> {
  const services = join(folder, 'META-INF/services');
  mkdirSync(services, { recursive: true });
  writeFileSync(join(services, 'org.apache.kafka.connect.source.SourceConnector'), 'NumberSource\n');
  const compiler = ['-m', 'jdk.compiler/com.sun.tools.javac.Main', '-proc:none'];
  const libraries = ['connect-api', 'kafka-clients'].map((name) => jarOf(name)).join(delimiter);
  const source = join(KAFKA_JARS.project, 'NumberSource.java');
  await promisify(execFile)(javaWithKafka() ?? '', [...compiler, '-cp', libraries, '-d', folder, source]);
}

function jarOf(name: string): string {
  return join(KAFKA_JARS.jars, readdirSync(KAFKA_JARS.jars).find((file) => file.startsWith(name)) ?? name);
}

/** Starts a distributed worker, and returns the URL of its REST API. */
async function startWorker(folder: string): Promise<string> {
  await compilePlugin(join(folder, 'plugins/numbers'));
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const settings = {
    'bootstrap.servers': `127.0.0.1:${server().address('kafka').port}`,
    listeners: url,
    'group.id': 'connect',
    'exactly.once.source.support': 'enabled',
    'key.converter': CONVERTER,
    'value.converter': CONVERTER,
    'config.storage.topic': 'connect-configs',
    'offset.storage.topic': 'connect-offsets',
    'status.storage.topic': 'connect-status',
    'plugin.discovery': 'service_load',
    'plugin.path': join(folder, 'plugins').replaceAll('\\', '/'),
  };
  const file = join(folder, 'worker.properties');
  writeFileSync(
    file,
    Object.entries(settings)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  );
  const worker = startJava('org.apache.kafka.connect.cli.ConnectDistributed', [file]);
  onTestFinished(async ({ task }) => {
    const { stderr } = await worker.kill();
    if (task.result?.state === 'fail') console.error(stderr);
  });
  await vi.waitFor(async () => expect((await fetch(`${url}/health`)).status).toBe(200), PATIENCE);
  return url;
}

it.skipIf(javaWithKafka() === undefined)(
  'lets a source of Kafka Connect write exactly once although its task fails during a transaction',
  { timeout: 400_000 },
  async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const connector = `${await startWorker(folder.path)}/connectors/numbers`;
    const release = join(folder.path, 'release');
    const created = await fetch(`${connector}/config`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        'connector.class': 'NumberSource',
        'exactly.once.support': 'required',
        'transaction.boundary': 'connector',
        release,
      }),
    });
    expect(created.status, await created.text()).toBe(201);

    const wire = await wireOf(server());
    await vi.waitFor(async () => {
      expect((await fetchFrom(wire, 'numbers', 0)).values).toContainEqual(expect.stringMatching(/:14$/));
    }, PATIENCE);
    writeFileSync(release, '');
    await vi.waitFor(async () => {
      expect(await (await fetch(`${connector}/status`)).json()).toMatchObject({
        tasks: [{ state: 'FAILED' }],
      });
    }, PATIENCE);
    expect((await fetch(`${connector}/tasks/0/restart`, { method: 'POST' })).status).toBe(204);

    const committed: number[] = [];
    const consumer = await connected(kafkaOf(server()).consumer({ groupId: 'reader', maxWaitTimeInMs: 100 }));
    await consumer.subscribe({ topic: 'numbers', fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message }) => void committed.push(Number(String(message.value))),
    });
    await vi.waitUntil(() => committed.includes(29), PATIENCE);
    expect(committed).toEqual(Array.from({ length: 30 }, (_, i) => i));
  },
);
