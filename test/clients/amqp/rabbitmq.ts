import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { freePort } from '../../support/harness/free-port.ts';

/** The prefix under which Debian installs RabbitMQ. */
const SYSTEM_PREFIX = '/usr';

/** Keeps Erlang's distribution port, which listens on all addresses by default, on loopback. */
const LOOPBACK_DISTRIBUTION = '-kernel inet_dist_use_interface {127,0,0,1}';

/** The folder with RabbitMQ's own scripts. Debian's wrappers on the search path would switch to another user. */
function scriptsFolder(prefix: string): string | undefined {
  return ['sbin', 'bin']
    .map((name) => join(prefix, 'lib', 'rabbitmq', name))
    .find((folder) => existsSync(join(folder, 'rabbitmq-server')));
}

export const rabbitMqInstalled = scriptsFolder(SYSTEM_PREFIX) !== undefined;

/** Where `npm run test:setup` installs conda-forge's RabbitMQ 4. */
export const RABBITMQ_4 = join(import.meta.dirname, '../../../.cache/rabbitmq');
export const rabbitMq4Installed = scriptsFolder(RABBITMQ_4) !== undefined;

export interface RabbitMq {
  /** The major and minor version, such as `4.2`. */
  readonly series: string;
  readonly port: number;
  readonly managementPort: number;
  /** Runs `rabbitmqctl` with these arguments. Takes seconds. */
  ctl(...args: readonly string[]): void;
  /** Kills it with SIGKILL, and starts it again on the same ports. */
  crash(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts the RabbitMQ that is installed under `prefix`, in a temporary folder and on free loopback ports. With `stompPort`, it serves STOMP too. `config` has further lines of rabbitmq.conf. */
export async function startRabbitMq(
  prefix = SYSTEM_PREFIX,
  stompPort?: number,
  plugins: readonly string[] = [],
  config: readonly string[] = [],
): Promise<RabbitMq> {
  const scripts = scriptsFolder(prefix);
  if (scripts === undefined) {
    throw new Error(
      `No RabbitMQ in ${join(prefix, 'lib', 'rabbitmq')}. test/running.md says how to install one.`,
    );
  }
  const folder = temporaryFolder();
  const [port, managementPort] = [await freePort(), await freePort()];
  const [distribution, mapper] = [await freePort(), await freePort()];
  for (const name of ['home', 'data', 'log']) mkdirSync(join(folder.path, name));
  const stomp = stompPort === undefined ? '' : ',rabbitmq_stomp';
  writeFileSync(
    join(folder.path, 'plugins'),
    `[rabbitmq_consistent_hash_exchange,rabbitmq_management${stomp}${plugins.map((name) => `,${name}`).join('')}].\n`,
  );
  const http = { ip: '127.0.0.1', port: String(managementPort) };
  const settings = Object.entries(http).map(([key, value]) => `management.tcp.${key} = ${value}\n`);
  if (stompPort !== undefined) settings.push(`stomp.listeners.tcp.1 = 127.0.0.1:${stompPort}\n`);
  writeFileSync(join(folder.path, 'rabbitmq.conf'), settings.join('') + config.join('\n'));
  const env = {
    PATH: [join(prefix, 'bin'), process.env['PATH'] ?? ''].join(delimiter),
    HOME: join(folder.path, 'home'),
    ERL_EPMD_PORT: String(mapper),
    ERL_EPMD_ADDRESS: '127.0.0.1',
    RABBITMQ_NODENAME: `interop${String(port)}@localhost`,
    RABBITMQ_NODE_IP_ADDRESS: '127.0.0.1',
    RABBITMQ_NODE_PORT: String(port),
    RABBITMQ_DIST_PORT: String(distribution),
    RABBITMQ_MNESIA_BASE: join(folder.path, 'data'),
    RABBITMQ_LOG_BASE: join(folder.path, 'log'),
    RABBITMQ_PID_FILE: join(folder.path, 'pid'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder.path, 'plugins'),
    RABBITMQ_CONFIG_FILE: join(folder.path, 'rabbitmq'),
    RABBITMQ_CONF_ENV_FILE: join(folder.path, 'none'),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: `+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none ${LOOPBACK_DISTRIBUTION}`,
    RABBITMQ_CTL_ERL_ARGS: LOOPBACK_DISTRIBUTION,
  };
  let node = launch(scripts, env);
  const stop = async (): Promise<void> => {
    node.child.kill('SIGTERM');
    await node.exited;
    // The epmd daemon that the node started outlives it.
    spawnSync('epmd', ['-port', String(mapper), '-kill'], { env });
    folder.remove();
  };
  const crash = async (): Promise<void> => {
    process.kill(Number.parseInt(readFileSync(env.RABBITMQ_PID_FILE, 'utf8'), 10), 'SIGKILL');
    await node.exited;
    node = launch(scripts, env);
    await node.ready;
  };
  const output = await node.ready;
  const ctl = (...args: readonly string[]): void => {
    const script = join(scripts, 'rabbitmqctl');
    const done = spawnSync(script, ['-n', env.RABBITMQ_NODENAME, ...args], { env, encoding: 'utf8' });
    if (done.status !== 0) throw new Error(`rabbitmqctl ${args.join(' ')}:\n${done.stdout}${done.stderr}`);
  };
  const series = /RabbitMQ (\d+\.\d+)/.exec(output)?.[1] ?? 'unknown';
  return { series, port, managementPort, stop, crash, ctl };
}

/** `ready` resolves with the output so far. */
function launch(scripts: string, env: NodeJS.ProcessEnv) {
  const child = spawn(join(scripts, 'rabbitmq-server'), [], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  let output = '';
  const ready = new Promise<string>((resolve, reject) => {
    const onOutput = (chunk: Buffer): void => {
      output += chunk.toString();
      if (/Starting broker\.\.\. completed|completed with/.test(output)) resolve(output);
    };
    child.stdout.on('data', onOutput);
    child.stderr.on('data', onOutput);
    void exited.then(() => reject(new Error(`rabbitmq-server ended:\n${output}`)));
  });
  return { child, exited, ready };
}
