import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { AmqpConnection } from '../client/amqp.ts';
import { ensureInstalled, folderOf, runInstaller, type Package } from '../harness/install.ts';
import { REPOSITORY, workFolder } from '../harness/paths.ts';
import { freePort, listening, SERVER_CORE } from '../harness/process.ts';
import { recordVersion } from '../harness/versions.ts';
import { certificateFiles } from './certificate.ts';
import { launch, type Contender, type Server, type User } from './server.ts';

const VERSION = '4.2.5';
const ERLANG_VERSION = '27.3.4';
const BOOT_SECONDS_MAX = 300;
const CLUSTER_NODES = 3;

/** `npm run test:setup` installs RabbitMQ here. */
const TEST_PREFIX = join(REPOSITORY, '.cache', 'rabbitmq');

const PACKAGE: Package = {
  id: `rabbitmq-${VERSION}`,
  needs: 'micromamba',
  install: (folder) => {
    const packages = [`rabbitmq-server==${VERSION}`, `erlang==${ERLANG_VERSION}`];
    const present = existsSync(TEST_PREFIX) ? readdirSync(join(TEST_PREFIX, 'conda-meta')) : [];
    const isPresent = (one: string): boolean =>
      present.some((name) => name.startsWith(`${one.replace('==', '-')}-`));
    if (packages.every(isPresent)) symlinkSync(realpathSync(TEST_PREFIX), RABBITMQ_PREFIX);
    else
      runInstaller(folder, [
        'micromamba',
        'create',
        '-y',
        '-p',
        RABBITMQ_PREFIX,
        '-c',
        'conda-forge',
        ...packages,
      ]);
  },
};
export const RABBITMQ_PREFIX = join(folderOf(PACKAGE), 'env');

/** RabbitMQ with its defaults and no plugins. */
export const rabbitmq: Contender = {
  name: 'rabbitmq',
  warmUpSeconds: 1,
  isSlowToStart: true,
  absent: () => ensureInstalled(PACKAGE),
  start: () => start(),
};

export const rabbitmqCluster: Contender = { ...rabbitmq, isCluster: true, start: startCluster };

/** The same with the STOMP plugin. */
export const rabbitmqStomp: Contender = { ...rabbitmq, start: () => start(STOMP) };

/** The same with shovels, and the management API that creates them. */
export const rabbitmqShovel: Contender = { ...rabbitmq, start: () => start(SHOVELS) };

/** The same with a TLS port, and one user with rights only to the default exchange and the names that begin with `prefix`. */
export function securedRabbitmq(user: User, prefix: string): Contender {
  const config = (port: number): string => {
    const { certificate, key } = certificateFiles();
    const lines = [
      `listeners.ssl.1 = 127.0.0.1:${port}`,
      `ssl_options.certfile = ${certificate}`,
      `ssl_options.keyfile = ${key}`,
      'ssl_options.verify = verify_none',
      `default_user = ${user.name}`,
      `default_pass = ${user.password}`,
      ...['configure', 'read', 'write'].map(
        (right) => `default_permissions.${right} = ^(${prefix}|amq.default$)`,
      ),
    ];
    return `${lines.join('\n')}\n`;
  };
  return { ...rabbitmq, isSlowToStart: false, start: () => start({ names: '', listener: 'amqps', config }) };
}

/** One further port, and the plugins that it needs. */
interface Plugins {
  readonly names: string;
  readonly listener: string;
  config(port: number): string;
}

const STOMP: Plugins = {
  names: 'rabbitmq_stomp',
  listener: 'stomp',
  config: (port) => `stomp.listeners.tcp.1 = 127.0.0.1:${port}\n`,
};
const SHOVELS: Plugins = {
  names: 'rabbitmq_shovel,rabbitmq_management',
  listener: 'amqp-management',
  config: (port) => `management.tcp.ip = 127.0.0.1\nmanagement.tcp.port = ${port}\n`,
};

/** Without this, a node would start Erlang's port mapper as a daemon, which outlives it and escapes the loopback check. */
async function startPortMapper(): Promise<Server> {
  const port = await freePort();
  return launch({
    name: 'epmd',
    command: join(RABBITMQ_PREFIX, 'bin', 'epmd'),
    args: ['-address', '127.0.0.1', '-port', String(port)],
    cwd: workFolder('epmd'),
    ready: (child) => listening(port, child).then(() => ({ epmd: port })),
  });
}

async function start(plugins?: Plugins): Promise<Server> {
  const epmd = await startPortMapper();
  try {
    const node = await startNode(epmd, plugins);
    return { ...node, stop: () => node.stop().finally(() => epmd.stop()) };
  } catch (error) {
    await epmd.stop();
    throw error;
  }
}

/** A node's place in a cluster. */
interface Membership {
  readonly name: string;
  /** The nodes that have started so far, and this one. */
  readonly names: readonly string[];
  readonly cookie: string;
}

/** Its nodes are not pinned to a core. */
async function startCluster(): Promise<Server> {
  const epmd = await startPortMapper();
  const cookie = randomUUID();
  const names: string[] = [];
  const nodes: Server[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.stop()));
    await epmd.stop();
  };
  try {
    while (nodes.length < CLUSTER_NODES) {
      const name = `bench${nodes.length}@localhost`;
      names.push(name);
      nodes.push(await startNode(epmd, undefined, { name, names, cookie }));
    }
    const amqpPorts = nodes.map((node) => node.ports['amqp'] ?? 0);
    // A node that found no peer would run alone, and fail to see the first node's queue.
    for (const [at, port] of amqpPorts.entries()) {
      const connection = await AmqpConnection.open({ port });
      await connection.declareQueue('clustered', at > 0).finally(() => connection.close());
    }
    const { pid, ports } = nodes[0]!;
    return { pid, ports, cluster: { amqpPorts, pids: nodes.map((node) => node.pid) }, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function startNode(epmd: Server, plugins: Plugins | undefined, member?: Membership): Promise<Server> {
  recordVersion('RabbitMQ', `${VERSION} on Erlang ${ERLANG_VERSION}`);
  const [port, distributionPort] = [await freePort(), await freePort()];
  const cwd = workFolder('rabbitmq');
  const further = await freePort();
  writeFileSync(join(cwd, 'plugins'), `[${plugins?.names ?? ''}].\n`);
  if (plugins) writeFileSync(join(cwd, 'rabbitmq.conf'), plugins.config(further));
  if (member) {
    const peers = member.names.map(
      (name, at) => `cluster_formation.classic_config.nodes.${at + 1} = ${name}\n`,
    );
    writeFileSync(
      join(cwd, 'rabbitmq.conf'),
      `cluster_formation.peer_discovery_backend = classic_config\n${peers.join('')}`,
    );
    writeFileSync(join(cwd, '.erlang.cookie'), member.cookie, { mode: 0o400 });
  }
  const env = {
    PATH: [join(RABBITMQ_PREFIX, 'bin'), process.env['PATH']].join(delimiter),
    HOME: cwd,
    ERL_EPMD_PORT: String(epmd.ports['epmd']),
    ERL_EPMD_ADDRESS: '127.0.0.1',
    // This variable also reaches the short-lived Erlang nodes that RabbitMQ runs while it boots.
    ERL_AFLAGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    RABBITMQ_NODENAME: member?.name ?? `bench${String(port)}@localhost`,
    RABBITMQ_NODE_IP_ADDRESS: '127.0.0.1',
    RABBITMQ_NODE_PORT: String(port),
    RABBITMQ_DIST_PORT: String(distributionPort),
    RABBITMQ_MNESIA_BASE: join(cwd, 'data'),
    RABBITMQ_LOG_BASE: join(cwd, 'log'),
    RABBITMQ_PID_FILE: join(cwd, 'pid'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(cwd, 'plugins'),
    RABBITMQ_CONFIG_FILE: join(cwd, (plugins ?? member) ? 'rabbitmq' : 'none'),
    RABBITMQ_CONF_ENV_FILE: join(cwd, 'none'),
  };
  return launch({
    name: 'rabbitmq',
    // The wrapper in bin/ would switch to another user when it is run by root.
    command: join(RABBITMQ_PREFIX, 'lib', 'rabbitmq', 'sbin', 'rabbitmq-server'),
    args: [],
    core: member ? undefined : SERVER_CORE,
    cwd,
    env,
    ready: async (child) => {
      await child.says(/completed with/, BOOT_SECONDS_MAX);
      await listening(port, child);
      return { amqp: port, ...(plugins && { [plugins.listener]: further }) };
    },
  });
}
