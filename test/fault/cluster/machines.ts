import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { temporaryFolder } from '../../support/harness/folder.js';
import { natsServer } from '../../support/harness/foreign.js';
import { programArguments } from '../../support/broker/process.js';
import { Patience, sleep } from '../exercise.js';
import { Machine } from './machine.js';
import type { Network } from '../../rig/deployments/network.js';
import { divergences, replicasReport } from '../../rig/deployments/replicas.js';

export const PORTS = {
  api: 8080,
  'native-grpc': 50_000,
  rest: 9090,
  aws: 4566,
  gcp: 8085,
  amqp: 5672,
} as const;
const SERVERS = ['n0', 'n1', 'n2'];
const NODES = ['b0', 'b1', 'b2'];
const CLIENT_PORT = 4222;
const ROUTE_PORT = 6222;
const CONTROLLER_JOURNAL = 'polymq-journal-0';
const POLL_MS = 50;
const ASK_TIMEOUT_MS = 1_000;

export interface QueueCounts {
  readonly channel: string;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
}

/** The addresses of the machines, and how to run a command on one. */
export type Hosts = Pick<Network, 'address' | 'on' | 'remove'>;

/** Three NATS servers and three nodes, each on a machine of its own. */
export class Machines<N extends Hosts = Network> {
  readonly network: N;
  readonly servers: readonly Machine[];
  readonly nodes: readonly Machine[];
  readonly #folder = temporaryFolder();
  #nats: NatsConnection | undefined;

  readonly #partitions: number | undefined;

  constructor(createNetwork: (names: readonly string[]) => N, partitions: number | undefined) {
    this.network = createNetwork([...SERVERS, ...NODES]);
    this.#partitions = partitions;
    this.servers = SERVERS.map((name) => this.#server(name));
    this.nodes = NODES.map((name) => this.#node(name));
  }

  /** Addresses at which clients find the nodes. */
  get hosts(): readonly string[] {
    return NODES.map((name) => this.network.address(name, 'clients'));
  }

  /** The command that runs a node, from this checkout unless `program` gives Node.js other arguments. */
  nodeCommand(name: string, program = programArguments()): readonly string[] {
    return [...this.network.on(name), process.execPath, ...program, 'serve', '--all'];
  }

  async start(): Promise<void> {
    for (const server of this.servers) server.start();
    await this.#until('NATS has no leader', () => this.#ask((manager) => manager.getAccountInfo()));
    for (const node of this.nodes) node.start();
    await this.settled();
  }

  async stop(): Promise<void> {
    await this.#nats?.close().catch(() => undefined);
    await Promise.all([...this.nodes, ...this.servers].map((machine) => machine.end()));
    this.network.remove();
    this.#folder.remove();
  }

  /**
   * Waits until the cluster is healthy: one controller leader, two followers, even shares of the other partitions, and
   * all stream replicas current.
   */
  async settled(): Promise<void> {
    await this.#until('a node does not serve', async () => {
      const roles = await Promise.all(this.nodes.map((node) => this.#role(node)));
      return roles.filter((role) => role === 'owner').length === 1 && !roles.includes(undefined);
    });
    await this.#until('the partitions are not shared evenly', () => this.#areSharesEven());
    await this.#until('a replica does not catch up', () => this.#areReplicasCurrent());
  }

  /** The node that leads the controller. */
  controllerLeader(): Promise<Machine> {
    return this.#until('the controller has no leader', async () => {
      const roles = await Promise.all(this.nodes.map((node) => this.#role(node)));
      return this.nodes[roles.indexOf('owner')];
    });
  }

  async controllerFollower(): Promise<Machine> {
    const leader = await this.controllerLeader();
    return this.nodes.find((node) => node !== leader) ?? leader;
  }

  /** The NATS server that leads the stream of the controller's journal. */
  natsLeader(): Promise<Machine> {
    return this.#until('the journal has no leader', async () => {
      const info = await this.#ask((manager) => manager.streams.info(CONTROLLER_JOURNAL));
      return info && this.servers.find(({ name }) => name === info.cluster?.leader);
    });
  }

  /** The queues' counts, as the controller's leader reports them. */
  async queues(): Promise<readonly QueueCounts[]> {
    const leader = await this.controllerLeader();
    const answer = await fetch(`${this.#api(leader)}/api/v1/queues?limit=1000`);
    return ((await answer.json()) as { queues: readonly QueueCounts[] }).queues;
  }

  /** Describes a program that exited unexpectedly, if there is one. */
  get crashed(): string | undefined {
    return [...this.nodes, ...this.servers].find(({ crashed }) => crashed !== undefined)?.crashed;
  }

  /** The most recent output of every machine, for error messages. */
  get transcript(): string {
    const parts = [...this.nodes, ...this.servers].map(
      ({ name, output }) => `--- ${name}\n${output.slice(-60).join('\n')}`,
    );
    return parts.join('\n');
  }

  /** What the NATS servers hold, for error messages. */
  get replicas(): Promise<string> {
    const servers = SERVERS.map((name) => ({ name, address: this.#natsAddress(name) }));
    const differing = divergences(servers.map(({ address }) => address)).then(
      (lines) => ['--- replicas that differ:', ...lines].join('\n'),
      String,
    );
    return Promise.all([replicasReport(servers), differing]).then((reports) => reports.join('\n'));
  }

  /** The notes that any machine has triggered since that time. */
  notedSince(time: number): readonly string[] {
    const notes = [...this.nodes, ...this.servers].flatMap(({ notedAt }) => [...notedAt]);
    return [...new Set(notes.filter(([, at]) => at > time).map(([note]) => note))];
  }

  #natsAddress(server: string): string {
    return `${this.network.address(server, 'nats')}:${CLIENT_PORT}`;
  }

  #api(node: Machine): string {
    return `http://${this.network.address(node.name, 'clients')}:${PORTS.api}`;
  }

  /** The role that a node reports, or undefined if it does not answer or is not ready. */
  async #role(node: Machine): Promise<string | undefined> {
    try {
      const options = { signal: AbortSignal.timeout(ASK_TIMEOUT_MS) };
      const ready = await fetch(`${this.#api(node)}/ready`, options);
      const status = await this.#status(node);
      const own = status.members.find(({ id }) => id === status.node);
      return ready.status === 200 ? own?.role : undefined;
    } catch {
      return undefined;
    }
  }

  async #areSharesEven(): Promise<boolean> {
    const status = await this.#status(await this.controllerLeader()).catch(() => undefined);
    if (status === undefined) return false;
    const leaders = status.partitions?.slice(1).map(({ owner }) => owner) ?? [];
    const shares = status.members.map(({ id }) => leaders.filter((leader) => leader === id).length);
    return !leaders.includes(undefined) && Math.max(...shares) - Math.min(...shares) <= 1;
  }

  async #status(node: Machine): Promise<Status> {
    const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
    return (await (await fetch(`${this.#api(node)}/api/v1/cluster`, { signal })).json()) as Status;
  }

  async #areReplicasCurrent(): Promise<boolean> {
    const infos = await this.#ask(async (manager) => {
      const names = await manager.streams.names().next();
      return Promise.all(names.map((name) => manager.streams.info(name)));
    });
    return (
      infos?.every(({ cluster }) => {
        const replicas = cluster?.replicas ?? [];
        return (
          cluster?.leader !== undefined && replicas.length === 2 && replicas.every(({ current }) => current)
        );
      }) ?? false
    );
  }

  async #ask<T>(
    question: (manager: Awaited<ReturnType<typeof jetstreamManager>>) => Promise<T>,
  ): Promise<T | undefined> {
    try {
      this.#nats ??= await connect({
        servers: SERVERS.map((name) => this.#natsAddress(name)),
        timeout: ASK_TIMEOUT_MS,
        reconnect: false,
      });
      return await question(await jetstreamManager(this.#nats, { timeout: ASK_TIMEOUT_MS }));
    } catch {
      // Reconnect after every failure, because this server may be the one that is cut off.
      const nats = this.#nats;
      this.#nats = undefined;
      await nats?.close().catch(() => undefined);
      return undefined;
    }
  }

  async #until<T>(what: string, poll: () => Promise<T | undefined | false>): Promise<T> {
    const patience = new Patience();
    for (;;) {
      const found = await poll();
      if (found !== undefined && found !== false) return found;
      if (this.crashed !== undefined) throw new Error(`${what}: ${this.crashed}`);
      if (patience.isOver) throw new Error(what);
      await sleep(POLL_MS);
    }
  }

  #server(name: string): Machine {
    const address = this.network.address(name, 'nats');
    const routes = SERVERS.map(
      (other) => `nats-route://${this.network.address(other, 'nats')}:${ROUTE_PORT}`,
    );
    const store = join(this.#folder.path, name);
    mkdirSync(store);
    const file = join(this.#folder.path, `${name}.conf`);
    const lines = [
      `server_name: ${name}`,
      `listen: "${address}:${CLIENT_PORT}"`,
      `jetstream { store_dir: "${store}" }`,
      `cluster { name: faults, listen: "${address}:${ROUTE_PORT}", routes: [${routes.join(', ')}] }`,
    ];
    writeFileSync(file, lines.join('\n'));
    return new Machine(
      name,
      [...this.network.on(name), natsServer() ?? 'nats-server', '-c', file],
      process.env,
    );
  }

  #node(name: string): Machine {
    const servers = SERVERS.map((server) => this.#natsAddress(server));
    return new Machine(name, this.nodeCommand(name), {
      ...process.env,
      POLYMQ_HOST: this.network.address(name, 'clients'),
      API_PORT: String(PORTS.api),
      GRPC_PORT: String(PORTS['native-grpc']),
      REST_PORT: String(PORTS.rest),
      CONNECTORS_AWS_PORT: String(PORTS.aws),
      CONNECTORS_PUB_SUB_PORT: String(PORTS.gcp),
      CONNECTORS_AMQP_PORT: String(PORTS.amqp),
      LOG_FORMAT: 'json',
      STORE_ENGINE: 'nats',
      NATS_URL: servers.join(','),
      ...(this.#partitions !== undefined && { NATS_PARTITIONS: String(this.#partitions) }),
    });
  }
}

interface Status {
  readonly node: string;
  readonly members: readonly { readonly id: string; readonly role: string }[];
  readonly partitions?: readonly { readonly owner?: string }[];
}
