import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { connect as connectNats } from '@nats-io/transport-node';
import { connect, type ChannelModel } from 'amqplib';
import { Disk } from '../../../test/support/deployments/disk.ts';
import { Hosts } from '../../../test/support/deployments/hosts.ts';
import { Network } from '../../../test/support/deployments/network.ts';
import { Program } from '../../../test/support/deployments/program.ts';
import { until } from '../../../test/support/harness/patience.ts';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { RABBITMQ_PREFIX, rabbitmq } from '../../server/rabbitmq.ts';
import { amqpClients, natsClients, type Clients } from './clients.ts';

const DISK_BYTES = 2 * 1024 ** 3;

/** Three hosts, each in its own network namespace and with its own disk. */
export interface ThreeHosts {
  readonly programs: readonly Program[];
  /** Resolves with the host that is to fail. */
  start(): Promise<number>;
  connect(hosts: readonly number[]): Promise<Clients>;
  restart(host: number): Promise<void>;
  /** Returns the function that brings the host back. */
  silence(host: number): () => void;
  /** Resolves when all three hosts serve. */
  settled(): Promise<void>;
  close(): Promise<void>;
}

export function polymqHosts(): ThreeHosts {
  const cluster = new Hosts();
  const open = (host: number): Promise<ChannelModel> => {
    const { host: hostname, port, login, authority } = cluster.nodes[host]!;
    return connect(
      { protocol: 'amqps', hostname, port: port('amqps'), username: login.user, password: login.token },
      { ca: [authority], noDelay: true },
    );
  };
  return {
    programs: cluster.programs,
    start: async () => {
      await cluster.start();
      // The worst case: this host holds the node leases.
      return cluster.servers.indexOf(await cluster.natsLeader('KV_polymq-cluster'));
    },
    connect: async (hosts) => amqpClients(await Promise.all(hosts.map(open))),
    // In the order of the systemd units.
    restart: async (host) => {
      const { node, server } = cluster.hosts[host]!;
      await node.end('SIGTERM');
      await server.end('SIGINT');
      server.start();
      node.start();
    },
    silence: (host) => cluster.network.detach(cluster.hosts[host]!.address),
    settled: () => cluster.settled(),
    close: () => cluster.close(),
  };
}

/** The same hosts without their nodes, which shows the pauses that NATS causes by itself. */
export function natsHosts(): ThreeHosts {
  const cluster = new Hosts();
  return {
    programs: cluster.servers,
    start: () => cluster.store().then(() => 0),
    connect: async (hosts) => {
      const {
        NATS_URL = '',
        NATS_USER: user = '',
        NATS_PASSWORD: pass = '',
        NATS_CA_FILENAME: caFile = '',
      } = await cluster.store();
      const open = (host: number) =>
        connectNats({ servers: NATS_URL.split(',')[host]!, user, pass, tls: { caFile } });
      return natsClients(await Promise.all(hosts.map(open)));
    },
    restart: async (host) => {
      await cluster.servers[host]!.end('SIGINT');
      cluster.servers[host]!.start();
    },
    silence: (host) => cluster.network.detach(cluster.hosts[host]!.address),
    settled: () => Promise.resolve(),
    close: () => cluster.close(),
  };
}

export function rabbitmqHosts(): ThreeHosts {
  const absent = rabbitmq.absent();
  if (absent !== undefined) throw new Error(absent);
  const network = new Network(3);
  const folder = temporaryFolder();
  const password = randomUUID();
  const hosts = network.hosts.map((address) =>
    rabbitmqHost(network, address, join(folder.path, address), password),
  );
  const open = (host: number): Promise<ChannelModel> =>
    connect({ hostname: network.hosts[host]!, username: 'bench', password }, { noDelay: true });
  const serves = (host: number): Promise<boolean> =>
    until(`RabbitMQ on host ${host}`, () =>
      open(host).then(
        (connection) => connection.close().then(() => true),
        () => false,
      ),
    );
  const programs = hosts.flatMap(({ server, portMapper }) => [server, portMapper]);
  return {
    programs,
    start: async () => {
      for (const [at, { disk, portMapper, server }] of hosts.entries()) {
        await disk.format();
        portMapper.start();
        server.start();
        await serves(at);
      }
      return 0;
    },
    connect: async (at) => amqpClients(await Promise.all(at.map(open))),
    restart: async (host) => {
      const { server } = hosts[host]!;
      await server.end('SIGTERM');
      server.start();
    },
    silence: (host) => network.detach(network.hosts[host]!),
    settled: async () => {
      await Promise.all(hosts.map((_, at) => serves(at)));
    },
    close: async () => {
      // The start script passes this signal on to Erlang, which SIGKILL would leave running.
      await Promise.all(programs.map((program) => program.end('SIGTERM')));
      for (const { disk } of hosts) await disk.close();
      network.remove();
      folder.remove();
    },
  };
}

function rabbitmqHost(network: Network, address: string, home: string, password: string) {
  const peers = network.hosts.slice(0, network.hosts.indexOf(address) + 1);
  const settings = [
    'default_user = bench',
    `default_pass = ${password}`,
    'queue_leader_locator = balanced',
    'cluster_formation.peer_discovery_backend = classic_config',
    ...peers.map((peer, at) => `cluster_formation.classic_config.nodes.${at + 1} = rabbit@${peer}`),
  ];
  mkdirSync(home);
  writeFileSync(join(home, 'rabbitmq.conf'), `${settings.join('\n')}\n`);
  writeFileSync(join(home, 'plugins'), '[].\n');
  writeFileSync(join(home, '.erlang.cookie'), password, { mode: 0o400 });
  const environment = {
    PATH: [join(RABBITMQ_PREFIX, 'bin'), process.env['PATH']].join(delimiter),
    HOME: home,
    RABBITMQ_NODENAME: `rabbit@${address}`,
    RABBITMQ_USE_LONGNAME: 'true',
    RABBITMQ_MNESIA_BASE: join(home, 'data', 'rabbitmq'),
    RABBITMQ_LOG_BASE: join(home, 'log'),
    RABBITMQ_PID_FILE: join(home, 'pid'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(home, 'plugins'),
    RABBITMQ_CONFIG_FILE: join(home, 'rabbitmq'),
    RABBITMQ_CONF_ENV_FILE: join(home, 'none'),
  };
  const run = (name: string, path: string): Program =>
    new Program(
      `${name}-${peers.length}`,
      [...network.on(address), join(RABBITMQ_PREFIX, path)],
      environment,
    );
  return {
    disk: new Disk(join(home, 'data'), DISK_BYTES),
    portMapper: run('epmd', 'bin/epmd'),
    server: run('rabbitmq', 'lib/rabbitmq/sbin/rabbitmq-server'),
  };
}
