import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ACCESS_KEY, SECRET_KEY } from '../client/sigv4.ts';
import { SERVER_CORE, type Child } from '../harness/process.ts';
import { PRODUCT_FLAGS, productMain, workFolder } from '../harness/paths.ts';
import { launch, type Contender, type Launch, type Ports } from './server.ts';

type Settings = Readonly<Record<string, string>>;

export const SERVE_ALL = ['serve', '--all'];

/** Every port is on loopback and is chosen by the operating system. */
export const LOOPBACK_SETTINGS: Settings = {
  POLYMQ_HOST: '127.0.0.1',
  CONNECTORS_AWS_PORT: '0',
  CONNECTORS_PUB_SUB_PORT: '0',
  CONNECTORS_AMQP_PORT: '0',
  CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
  CONNECTORS_KAFKA_PORT: '0',
  CONNECTORS_SERVICE_BUS_PORT: '0',
  CONNECTORS_MQTT_PORT: '0',
  CONNECTORS_MQTT_WS_PORT: '0',
  CONNECTORS_STOMP_PORT: '0',
  CONNECTORS_STOMP_WEB_SOCKET_PORT: '0',
  GRPC_PORT: '0',
  REST_PORT: '0',
  API_PORT: '0',
  LOG_FORMAT: 'json',
};

/** The store is the folder `store` in the working directory. */
export const DURABLE: Settings = { STORE_PATH: 'store', STORE_SYNC: 'always' };

/** Every connector, with a disk store that syncs each commit. */
export const polymq = contender('polymq', SERVE_ALL, DURABLE);
/** `polymq dev` with its defaults, which include the memory store and the message trace. */
export const polymqDev = contender('polymq-dev', ['dev'], {});
/** SQS and SNS check the signature of every request. */
export const polymqSigned = contender('polymq-signed', SERVE_ALL, {
  ...DURABLE,
  CONNECTORS_AWS_CREDENTIALS: `${ACCESS_KEY}=${SECRET_KEY}`,
});
export const polymqTraced = contender('polymq-traced', SERVE_ALL, { ...DURABLE, TRACE_ENABLE: 'true' });
/** The trace also keeps bodies and attributes. */
export const polymqTracedContent = contender('polymq-traced-content', SERVE_ALL, {
  ...DURABLE,
  TRACE_ENABLE: 'true',
  TRACE_CONTENT: 'true',
});
/** What `polymqTraced` is compared with. */
export const untraced: Contender = { ...polymq, name: 'untraced' };
/** The baseline of a protocol whose original cannot run here: Polymq under the load of AMQP 0-9-1. */
export const ownAmqp: Contender = { ...polymq, name: 'own-amqp' };
export const polymqAmqpOnly = contender('polymq-amqp', ['serve', '--connectors-amqp-enable'], DURABLE);
/** A new group does not wait for further members, and neither does one of the Kafka that it is compared with. */
export const KAFKA_SETTINGS: Settings = {
  ...DURABLE,
  CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
};
export const polymqKafka = contender('polymq', SERVE_ALL, KAFKA_SETTINGS);

function contender(name: string, command: readonly string[], settings: Settings): Contender {
  return {
    name,
    absent: () => (existsSync(productMain()) ? undefined : `${productMain()} is missing: run npm run build`),
    start: (main = productMain(), node = process.execPath) =>
      launch({ ...polymqLaunch(main, command, settings), command: node }),
  };
}

export function polymqLaunch(main: string, command: readonly string[], settings: Settings): Launch {
  return {
    name: 'polymq',
    command: process.execPath,
    args: [...PRODUCT_FLAGS, main, ...command],
    env: { ...LOOPBACK_SETTINGS, ...settings },
    core: SERVER_CORE,
    cwd: workFolder('polymq'),
    ready: readyPorts,
  };
}

export const READY_LINE = /^.*"message":"ready".*$/m;

/** Waits for the `ready` log line, and returns the ports in it. */
export async function readyPorts(child: Child): Promise<Ports> {
  const [line] = await child.says(READY_LINE);
  return parseReadyLine(line);
}

export function parseReadyLine(line: string): Ports {
  const { addresses } = JSON.parse(line) as { addresses: Readonly<Record<string, string>> };
  return Object.fromEntries(
    Object.entries(addresses).map(([name, address]) => [
      name,
      Number(address.slice(address.lastIndexOf(':') + 1)),
    ]),
  );
}

/** The package version of the build that `main` belongs to, with the commit if it is a Git checkout. */
export function buildVersion(main: string): string {
  const folder = resolve(main, '../../..');
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
  if (!existsSync(join(folder, '.git'))) return version;
  const git = spawnSync('git', ['rev-parse', '--short=7', 'HEAD'], { cwd: folder, encoding: 'utf8' });
  return git.status === 0 ? `${version} (${git.stdout.trim()})` : version;
}
