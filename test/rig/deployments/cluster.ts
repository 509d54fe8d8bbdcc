import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { configFrom } from '../../../src/app/read-config.js';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.js';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { natsServer } from '../../support/harness/foreign.js';
import { BrokerNode, Deployment, serveCommand, type DeploymentOptions } from './deployment.js';
import { Network, type Side } from './network.js';
import { Program, type Environment } from './program.js';
import { divergences, replicasReport } from './replicas.js';

/** Why a cluster cannot run here, or undefined if it can. */
export const clusterMissing =
  process.platform === 'linux' ? natsMissing : 'a cluster needs Linux, where all of 127.0.0.0/8 is loopback';

const NODES = ['b0', 'b1', 'b2'];
/** Each host has its own address, so ports are fixed. They are not the default ones, which another program may hold on all addresses. */
const CLIENT_PORT = 14_222;
const ROUTE_PORT = 14_223;
const LISTENERS = [
  { name: 'api', variable: 'API_PORT' },
  ...DESCRIPTORS.flatMap((one) => one.listeners(configFrom({}))),
].map(({ name, variable }, i) => ({ name, variable, port: 14_300 + i }));
const CONTROLLER_JOURNAL = 'polymq-journal-0';
const ANSWER_MS = 1_000;

export interface ClusterOptions extends DeploymentOptions {
  /** Default: the product's. */
  readonly partitions?: number | undefined;
  /** The number of NATS servers, and of each stream's replicas. Default: 3. */
  readonly servers?: 1 | 3;
  /** Network faults need a namespace for each host, and so root. Otherwise a host is a loopback address. */
  readonly inNamespaces?: boolean;
}

interface Status {
  readonly node: string;
  readonly members: readonly { readonly id: string; readonly role: string }[];
  readonly partitions?: readonly { readonly owner?: string }[];
}

/** Three nodes and their NATS servers, each on a host of its own. */
export class Cluster extends Deployment {
  readonly nodes: readonly BrokerNode[];
  readonly servers: readonly Program[];
  readonly network: Network | undefined;
  readonly #serverNames: readonly string[];
  readonly #loopback = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  readonly #store: Environment;
  #nats: NatsConnection | undefined;

  constructor({ partitions, servers = 3, inNamespaces = false, ...options }: ClusterOptions = {}) {
    super();
    this.#serverNames = Array.from({ length: servers }, (_, i) => `n${i}`);
    this.network = inNamespaces ? new Network([...this.#serverNames, ...NODES]) : undefined;
    this.#store = {
      STORE_ENGINE: 'nats',
      NATS_URL: this.#natsAddresses.join(','),
      NATS_REPLICAS: String(servers),
      ...(partitions !== undefined && { NATS_PARTITIONS: String(partitions) }),
    };
    this.servers = this.#serverNames.map((name) => this.#createServer(name));
    this.nodes = NODES.map((name) => this.#createNode(name, options));
  }

  async store(): Promise<Environment> {
    for (const server of this.servers) server.start();
    await this.until('NATS to elect a leader', () => this.#askNats((manager) => manager.getAccountInfo()));
    return this.#store;
  }

  async settled(): Promise<void> {
    await this.until('every node to serve', async () => {
      const roles = await Promise.all(this.nodes.map(roleOf));
      return roles.filter((role) => role === 'owner').length === 1 && !roles.includes(undefined);
    });
    await this.until('even shares of the partitions', () => this.#areSharesEven());
    await this.until('every replica to catch up', () => this.#areReplicasCurrent());
  }

  leader(): Promise<BrokerNode> {
    return this.until('a leader of the controller', async () => {
      const roles = await Promise.all(this.nodes.map(roleOf));
      return this.nodes[roles.indexOf('owner')];
    });
  }

  async follower(): Promise<BrokerNode> {
    const leader = await this.leader();
    return this.nodes.find((node) => node !== leader)!;
  }

  /** The NATS server that leads the stream of the controller's journal. */
  natsLeader(): Promise<Program> {
    return this.until('a leader of the journal', async () => {
      const info = await this.#askNats((manager) => manager.streams.info(CONTROLLER_JOURNAL));
      return this.servers.find(({ name }) => name === info?.cluster?.leader);
    });
  }

  async natsFollower(): Promise<Program> {
    const leader = await this.natsLeader();
    return this.servers.find((server) => server !== leader) ?? leader;
  }

  override async close(): Promise<void> {
    await this.#nats?.close().catch(() => undefined);
    await super.close();
    this.network?.remove();
  }

  override async describe(): Promise<string> {
    const servers = this.#natsAddresses.map((address, i) => ({ name: this.#serverNames[i]!, address }));
    return [
      await super.describe(),
      await replicasReport(servers),
      '--- replicas that differ:',
      await divergences(this.#natsAddresses).then((lines) => lines.join('\n'), String),
    ].join('\n');
  }

  #address(name: string, side: Side): string {
    const index = [...this.#serverNames, ...NODES].indexOf(name);
    return this.network?.address(name, side) ?? `${this.#loopback}.${index + 1}`;
  }

  get #natsAddresses(): string[] {
    return this.#serverNames.map((name) => `${this.#address(name, 'nats')}:${CLIENT_PORT}`);
  }

  async #areSharesEven(): Promise<boolean> {
    const status = await (await this.leader()).get<Status>('/api/v1/cluster');
    if (status === undefined) return false;
    const leaders = status.partitions?.slice(1).map(({ owner }) => owner) ?? [];
    const shares = status.members.map(({ id }) => leaders.filter((leader) => leader === id).length);
    return !leaders.includes(undefined) && Math.max(...shares) - Math.min(...shares) <= 1;
  }

  async #areReplicasCurrent(): Promise<boolean | undefined> {
    if (this.servers.length === 1) return true;
    const infos = await this.#askNats(async ({ streams }) =>
      Promise.all((await streams.names().next()).map((name) => streams.info(name))),
    );
    return infos?.every(
      ({ cluster }) =>
        cluster?.leader !== undefined && cluster.replicas?.filter(({ current }) => current).length === 2,
    );
  }

  async #askNats<T>(question: (manager: JetStreamManager) => Promise<T>): Promise<T | undefined> {
    try {
      this.#nats ??= await connect({ servers: this.#natsAddresses, timeout: ANSWER_MS, reconnect: false });
      return await question(await jetstreamManager(this.#nats, { timeout: ANSWER_MS }));
    } catch {
      // Reconnect after every failure, because this server may be the one that is cut off.
      const nats = this.#nats;
      this.#nats = undefined;
      await nats?.close().catch(() => undefined);
      return undefined;
    }
  }

  #createServer(name: string): Program {
    const address = this.#address(name, 'nats');
    const routes = this.#serverNames.map((one) => `nats-route://${this.#address(one, 'nats')}:${ROUTE_PORT}`);
    const file = join(this.folder.path, `${name}.conf`);
    const lines = [
      `server_name: ${name}`,
      `listen: "${address}:${CLIENT_PORT}"`,
      `jetstream { store_dir: "${join(this.folder.path, name)}" }`,
    ];
    if (routes.length > 1)
      lines.push(
        `cluster { name: faults, listen: "${address}:${ROUTE_PORT}", routes: [${routes.join(', ')}] }`,
      );
    writeFileSync(file, lines.join('\n'));
    return new Program(name, [...(this.network?.on(name) ?? []), natsServer() ?? 'nats-server', '-c', file]);
  }

  #createNode(name: string, { program, environment }: DeploymentOptions): BrokerNode {
    const command = [...(this.network?.on(name) ?? []), ...serveCommand(program)];
    const node = new BrokerNode(name, this.#address(name, 'clients'), command, {
      ...Object.fromEntries(LISTENERS.map(({ variable, port }) => [variable, String(port)])),
      ...this.#store,
      ...environment,
    });
    for (const listener of LISTENERS) node.ports.set(listener.name, listener.port);
    return node;
  }
}

/** The role that a node reports, or undefined if it does not answer or is not ready. */
async function roleOf(node: BrokerNode): Promise<string | undefined> {
  if ((await node.get('/ready')) === undefined) return undefined;
  const status = await node.get<Status>('/api/v1/cluster');
  return status?.members.find(({ id }) => id === status.node)?.role;
}
