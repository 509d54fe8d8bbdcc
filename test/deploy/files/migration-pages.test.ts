// Runs each page's compose service without a Docker engine: the dev image's scripts run on this machine, below a folder that stands for `/`.
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { promisify } from 'node:util';
import { PubSub } from '@google-cloud/pubsub';
import { connect } from 'amqplib';
import { describe, expect, it } from 'vitest';
import { folderWith, spawnDev, type DevProcess } from '../../support/broker/dev.ts';
import { kafkaRoundTrip } from '../../support/protocol-helpers/kafka-round-trip.ts';
import { emulatorConnectionString, serviceBusRoundTrip } from '../../support/protocol-helpers/service-bus.ts';
import { parseStages } from '../../support/deploy-files/dockerfile.ts';
import { program } from '../../support/harness/foreign.ts';
import { checksOf, filesOf, serviceUnder, type Service } from '../../support/deploy-files/migration-pages.ts';
import { programArguments } from '../../support/broker/process.ts';

const project = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(project, path), 'utf8');

const LISTENERS: Readonly<Record<string, string>> = {
  4566: 'aws',
  9324: 'aws',
  8085: 'gcp',
  5672: 'amqp',
  15672: 'amqp-management',
  9092: 'kafka',
  5300: 'service-bus',
};
const IMAGE_PATHS =
  /(?<![\w/])\/(?=etc\/(rabbitmq|localstack)|opt\/(elasticmq|kafka)|docker-entrypoint-initaws|ServiceBus_Emulator)/g;

/** Stands in for `docker compose exec SERVICE`. */
const DOCKER_EXEC = 'docker() { shift 3; "$@"; }';

/** The image's programs, and the page's files where its volumes put them. */
function containerFiles(page: string, { volumes = [] }: Service): Record<string, string> {
  const files: Record<string, string> = {
    'bin/polymq': `#!/bin/sh\nexec ${[process.execPath, ...programArguments()].map((word) => `'${word}'`).join(' ')} "$@"\n`,
  };
  // This machine's own AWS CLI stands in for the image's.
  for (const name of readdirSync(join(project, 'deploy/dev/image')).filter((one) => one !== 'aws'))
    files[`bin/${name}`] = read(`deploy/dev/image/${name}`);
  for (const [path, text] of Object.entries(filesOf(page))) {
    const [from = '', to = ''] = volumes
      .map((volume) => volume.slice(2).split(':'))
      .find(([source = '']) => path.startsWith(source))!;
    files[posix.join(to, path.slice(from.length))] = text;
  }
  return files;
}

/** Starts the page's service, runs its health check and its commands, and compares their output with their comments. */
async function follow(name: string, overrides = {}): Promise<DevProcess> {
  const page = read(`docs/migrate/${name}.md`);
  const service = serviceUnder(page, 'Change the image');
  const { image, ...unchanged } = service;
  expect(image).toBe('polymq:dev');
  // The pages promise that changing the image is enough, so nothing else may be specific to Polymq.
  expect(JSON.stringify(unchanged)).not.toMatch(/polymq|connectors[_-]|8080/i);

  const root = folderWith({});
  const rooted = (text: string): string => text.replace(IMAGE_PATHS, `${root}/`);
  for (const [path, text] of Object.entries(containerFiles(page, service))) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), rooted(text), { mode: 0o755 });
  }
  execFileSync(join(project, 'deploy/dev/kafka/link.sh'), [root]);
  symlinkSync(project, join(root, 'opt/polymq'));
  const imageVariables = parseStages(read('Dockerfile'))
    .flat()
    .flatMap(({ name, text }) => (name === 'ENV' ? text.trim().split(/\s+/) : []));
  const environment = {
    ...(Object.fromEntries(imageVariables.map((pair) => rooted(pair).split('='))) as Record<string, string>),
    ...service.environment,
    ...overrides,
    PATH: `${root}/bin:${process.env['PATH']}`,
    POLYMQ_DEV_HOST: '127.0.0.1',
    CONNECTORS_PUB_SUB_EXTRA_PORTS: '',
    AWS_EC2_METADATA_DISABLED: 'true',
    no_proxy: '*',
  };
  const command = service.command?.replace(/0\.0\.0\.0:\d+/, '127.0.0.1:0').split(' ') ?? [];
  const dev = await spawnDev(environment, ['docker-entrypoint.sh', ...command]);

  const published = service.ports.map((mapping) => mapping.split(':')[1]);
  const run = async (script: string): Promise<string> => {
    const local = script.replace(/localhost:(\d+)/g, (_, port: string) => {
      expect(published).toContain(port);
      return `127.0.0.1:${dev.port(LISTENERS[port]!)}`;
    });
    const env = { ...environment, HOME: root, API_PORT: String(dev.port('api')) };
    return (await promisify(execFile)('sh', ['-ec', `${DOCKER_EXEC}\n${rooted(local)}`], { env })).stdout;
  };
  await run(service.healthcheck.test);
  const { script, verify } = checksOf(page);
  verify(await run(script));
  return dev;
}

const canRun = process.platform === 'linux' && program('curl') !== undefined;
const hasAwsCli = canRun && program('aws') !== undefined;

describe.skipIf(!canRun)('the migration pages', { timeout: 300_000 }, () => {
  it.skipIf(!hasAwsCli)('LocalStack: the init script and the commands work', async () => {
    await follow('localstack');
  });

  it.skipIf(!hasAwsCli)('ElasticMQ: the mounted file and both forms of queue URL work', async () => {
    const dev = await follow('elasticmq');
    // The test's free port takes the place of the file's.
    expect(dev.output()).toContain('conflict: connectors.aws.port');
  });

  it('Pub/Sub emulator: the start command, the commands and the client library work', async () => {
    const dev = await follow('pubsub-emulator');
    process.env['METADATA_SERVER_DETECTION'] = 'none';
    const client = new PubSub({
      projectId: 'shop',
      apiEndpoint: `127.0.0.1:${dev.port('gcp')}`,
      emulatorMode: true,
    });
    const [subscriptions] = await client.topic('orders').getSubscriptions();
    await client.close();
    expect(subscriptions.map(({ name }) => name)).toEqual(['projects/shop/subscriptions/billing']);
  });

  it('Kafka: the health check, the commands and a client work', async () => {
    // The test's free ports take the place of the page's.
    const dev = await follow('kafka', {
      KAFKA_LISTENERS: 'HOST://:0,NETWORK://:0,CONTROLLER://:0',
      KAFKA_ADVERTISED_LISTENERS: 'HOST://127.0.0.1:0,NETWORK://kafka:0',
    });
    expect(dev.output()).not.toMatch(/KAFKA_\w+:|is ignored/);
    expect(await kafkaRoundTrip(`127.0.0.1:${dev.port('kafka')}`, 'hello')).toBe('hello');
  });

  it("Service Bus emulator: the mounted file, the commands and the SDK on AMQP's port work", async () => {
    const dev = await follow('service-bus-emulator');
    expect(dev.output()).toContain('Emulator Service is Successfully Up!');
    const pasted = `${/^ {2}export SERVICEBUS_.+$/m.exec(dev.output())![0]}; printenv SERVICEBUS_CONNECTION_STRING`;
    expect(execFileSync('sh', ['-c', pasted], { encoding: 'utf8' })).toMatch(
      /;UseDevelopmentEmulator=true;\n$/,
    );
    expect(await serviceBusRoundTrip(emulatorConnectionString(dev.port('amqp')), 'hello')).toBe('hello');
  });

  it('RabbitMQ: the definitions, the commands and an AMQP client work', async () => {
    const dev = await follow('rabbitmq');
    const connection = await connect(`amqp://shop:secret@127.0.0.1:${dev.port('amqp')}`);
    const queue = await (await connection.createChannel()).checkQueue('orders');
    await connection.close();
    expect(queue).toMatchObject({ queue: 'orders', messageCount: 0 });
  });
});
