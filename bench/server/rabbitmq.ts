import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { ensureInstalled, folderOf, runInstaller, type Package } from '../harness/install.js';
import { workFolder } from '../harness/paths.js';
import { freePort, listening, SERVER_CORE } from '../harness/process.js';
import { recordVersion } from '../harness/versions.js';
import { launch, type Contender, type Server } from './server.js';

const VERSION = '4.2.5';
const ERLANG_VERSION = '27.3.4';

const PACKAGE: Package = {
  id: `rabbitmq-${VERSION}`,
  needs: 'micromamba',
  install: (folder) => {
    const packages = [`rabbitmq-server==${VERSION}`, `erlang==${ERLANG_VERSION}`];
    runInstaller(folder, ['micromamba', 'create', '-y', '-p', PREFIX, '-c', 'conda-forge', ...packages]);
  },
};
const PREFIX = join(folderOf(PACKAGE), 'env');

/** RabbitMQ with its defaults and no plugins. */
export const rabbitmq: Contender = {
  name: 'rabbitmq',
  warmUpSeconds: 1,
  isSlowToStart: true,
  absent: () => ensureInstalled(PACKAGE),
  start: () => start(),
};

/** The same with the STOMP plugin. */
export const rabbitmqStomp: Contender = { ...rabbitmq, start: () => start(STOMP) };

/** The same with shovels, and the management API that creates them. */
export const rabbitmqShovel: Contender = { ...rabbitmq, start: () => start(SHOVELS) };

/** Plugins that open one further port. */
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

async function start(plugins?: Plugins): Promise<Server> {
  recordVersion('RabbitMQ', `${VERSION} on Erlang ${ERLANG_VERSION}`);
  // Otherwise the node would start Erlang's port mapper as a daemon, which outlives it and escapes the loopback check.
  const epmdPort = await freePort();
  const epmd = await launch({
    name: 'epmd',
    command: join(PREFIX, 'bin', 'epmd'),
    args: ['-address', '127.0.0.1', '-port', String(epmdPort)],
    cwd: workFolder('epmd'),
    ready: (child) => listening(epmdPort, child).then(() => ({})),
  });
  try {
    const node = await startNode(epmdPort, plugins);
    return { ...node, stop: () => node.stop().finally(() => epmd.stop()) };
  } catch (error) {
    await epmd.stop();
    throw error;
  }
}

async function startNode(epmdPort: number, plugins: Plugins | undefined): Promise<Server> {
  const [port, distributionPort] = [await freePort(), await freePort()];
  const cwd = workFolder('rabbitmq');
  const further = await freePort();
  writeFileSync(join(cwd, 'plugins'), `[${plugins?.names ?? ''}].\n`);
  if (plugins) writeFileSync(join(cwd, 'rabbitmq.conf'), plugins.config(further));
  const env = {
    PATH: [join(PREFIX, 'bin'), process.env['PATH']].join(delimiter),
    HOME: cwd,
    ERL_EPMD_PORT: String(epmdPort),
    ERL_EPMD_ADDRESS: '127.0.0.1',
    // This variable also reaches the short-lived Erlang nodes that RabbitMQ runs while it boots.
    ERL_AFLAGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    RABBITMQ_NODENAME: `bench${String(port)}@localhost`,
    RABBITMQ_NODE_IP_ADDRESS: '127.0.0.1',
    RABBITMQ_NODE_PORT: String(port),
    RABBITMQ_DIST_PORT: String(distributionPort),
    RABBITMQ_MNESIA_BASE: join(cwd, 'data'),
    RABBITMQ_LOG_BASE: join(cwd, 'log'),
    RABBITMQ_PID_FILE: join(cwd, 'pid'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(cwd, 'plugins'),
    RABBITMQ_CONFIG_FILE: join(cwd, plugins ? 'rabbitmq' : 'none'),
    RABBITMQ_CONF_ENV_FILE: join(cwd, 'none'),
  };
  return launch({
    name: 'rabbitmq',
    // The wrapper in bin/ would switch to another user when it is run by root.
    command: join(PREFIX, 'lib', 'rabbitmq', 'sbin', 'rabbitmq-server'),
    args: [],
    core: SERVER_CORE,
    cwd,
    env,
    ready: async (child) => {
      await child.says(/completed with/);
      await listening(port, child);
      return { amqp: port, ...(plugins && { [plugins.listener]: further }) };
    },
  });
}
