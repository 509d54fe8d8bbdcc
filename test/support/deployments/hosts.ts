import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { programArguments } from '../../support/broker/process.ts';
import { CURRENT_NATS, natsVersion } from '../../support/harness/foreign.ts';
import type { Deployment } from './deployment.ts';
import { Disk } from './disk.ts';
import { LOG_DISTURBANCES } from './disturbances.ts';
import { HostNode } from './host-node.ts';
import { NatsDeployment } from './nats-deployment.ts';
import { Network, networkMissing, type Packets } from './network.ts';
import { Program, type Environment } from './program.ts';

const CLIENT_PORT = 4222;
const ROUTE_PORT = 6222;
/** What NATS may store on each host. It is small, so that a backlog fills it soon. */
export const STORAGE_BYTES = 256 * 1024 ** 2;
/** NATS does not count its Raft logs. The image is a sparse file. */
const DISK_BYTES = 8 * STORAGE_BYTES;
const HEALTH_MS = 10_000;

interface Health {
  readonly canLoseHost: string;
  readonly reasons: unknown;
}

/** Why `Hosts` cannot run here, or undefined if it can. */
export function hostsMissing(): string | undefined {
  const { path, version } = CURRENT_NATS;
  return networkMissing ?? (natsVersion(path) === version ? undefined : `NATS ${version} is not built`);
}

export interface HostsOptions {
  /** Default: the product's. */
  readonly partitions?: number | undefined;
  /** Removes the ping settings from NATS's configuration. */
  readonly hasDefaultPings?: boolean;
}

export interface Host {
  readonly address: string;
  readonly node: HostNode;
  readonly server: Program;
  readonly disk: Disk;
}

/** Three hosts from `polymq cluster init`. Each is a network namespace with a node, a NATS server and a disk. */
export class Hosts extends NatsDeployment {
  readonly network = new Network(3);
  readonly hosts: readonly Host[];
  readonly nodes: readonly HostNode[];
  readonly servers: readonly Program[];
  protected readonly natsEndpoints = this.network.hosts.map((name) => ({
    name,
    address: `${name}:${CLIENT_PORT}`,
  }));
  protected override readonly natsLogin;
  #formatted: Promise<unknown> | undefined;

  constructor(options: HostsOptions = {}) {
    super();
    const { path } = this.folder;
    const addresses = this.network.hosts;
    const init = [
      'cluster',
      'init',
      path,
      '--hosts',
      addresses.join(','),
      '--storage',
      `${STORAGE_BYTES / 1024 ** 2}MiB`,
    ];
    execFileSync(process.execPath, [...programArguments(), ...init]);
    this.hosts = addresses.map((address, i) => this.#createHost(address, i + 1, options));
    this.nodes = this.hosts.map(({ node }) => node);
    if (options.partitions !== 1) this.disturbances.watch(this.nodes);
    this.servers = this.hosts.map(({ server }) => server);
    const settings = readFileSync(join(path, addresses[0]!, 'polymq.yaml'), 'utf8');
    const { nats } = parse(settings) as { nats: { user: string; password: string } };
    this.natsLogin = { user: nats.user, pass: nats.password, tls: { caFile: join(path, 'ca.pem') } };
  }

  /** Hosts come back at the same addresses, so their clients keep trying. */
  override get isDown(): boolean {
    return this.#formatted === undefined;
  }

  async store(): Promise<Environment> {
    await (this.#formatted ??= Promise.all(this.hosts.map(({ disk }) => disk.format())));
    await this.startServers();
    return {
      STORE_ENGINE: 'nats',
      NATS_URL: this.natsAddresses.join(','),
      NATS_USER: this.natsLogin.user,
      NATS_PASSWORD: this.natsLogin.pass,
      NATS_CA_FILENAME: this.natsLogin.tls.caFile,
    };
  }

  /** It also waits for the answer of `polymq cluster status --check`, so the next fault tests that answer. */
  override async settled(): Promise<void> {
    await super.settled();
    let health: Health | undefined;
    await this.until('the status to say that the cluster can lose a host', async () => {
      health = (await this.nodes[0]!.get<{ health: Health }>('/api/v1/cluster?fresh=true', HEALTH_MS))
        ?.health;
      return health?.canLoseHost === 'yes';
    }).catch((error: unknown) => {
      throw new Error(`${String(error)}: ${JSON.stringify(health?.reasons)}`, { cause: error });
    });
  }

  override async close(): Promise<void> {
    this.#formatted = undefined;
    await super.close();
    for (const { disk } of this.hosts) await disk.close();
    this.network.remove();
  }

  hostsOf(programs: readonly Program[]): Host[] {
    return this.hosts.filter(({ node, server }) => programs.includes(node) || programs.includes(server));
  }

  /** What some programs send to others. Nodes reach each other only through NATS. */
  packets(senders: readonly Program[], receivers: readonly Program[]): Packets[] {
    const between = (from: Host, to: Host): Packets[] => {
      const sends = (sender: Program, receiver: Program): boolean =>
        senders.includes(sender) && receivers.includes(receiver);
      const ports: NonNullable<Packets['port']>[] = [];
      if (sends(from.node, to.server)) ports.push(`dport ${CLIENT_PORT}`);
      if (sends(from.server, to.node)) ports.push(`sport ${CLIENT_PORT}`);
      if (sends(from.server, to.server) && from !== to)
        ports.push(`dport ${ROUTE_PORT}`, `sport ${ROUTE_PORT}`);
      return ports.map((port) => ({ from: from.address, to: to.address, port }));
    };
    return this.hosts.flatMap((from) => this.hosts.flatMap((to) => between(from, to)));
  }

  #createHost(address: string, number: number, { partitions, hasDefaultPings }: HostsOptions): Host {
    const folder = join(this.folder.path, address);
    const prefix = [...this.network.on(address), 'env', '--chdir', folder];
    const file = join(folder, 'nats.conf');
    if (hasDefaultPings) writeFileSync(file, readFileSync(file, 'utf8').replaceAll(/^ *ping_\w+:.*\n/gm, ''));
    const environment = partitions === undefined ? {} : { NATS_PARTITIONS: String(partitions) };
    return {
      address,
      node: new HostNode(
        `node-${number}`,
        { address, folder, prefix },
        { ...LOG_DISTURBANCES, ...environment },
      ),
      server: new Program(`nats-${number}`, [
        ...prefix,
        'GOGC=25',
        CURRENT_NATS.path,
        '--config',
        'nats.conf',
      ]),
      disk: new Disk(join(folder, 'data'), DISK_BYTES),
    };
  }
}

export function asHosts(deployment: Deployment): Hosts {
  if (deployment instanceof Hosts) return deployment;
  throw new Error('This fault needs hosts in network namespaces');
}
