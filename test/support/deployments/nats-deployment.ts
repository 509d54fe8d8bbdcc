import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection, type NodeConnectionOptions } from '@nats-io/transport-node';
import { Deployment, type BrokerNode } from './deployment.ts';
import type { Program } from './program.ts';
import { divergences, replicasReport } from './replicas.ts';

export const CONTROLLER_JOURNAL = 'polymq-journal-0';
const ANSWER_MS = 1_000;

interface Status {
  readonly node: string;
  readonly members: readonly { readonly id: string; readonly role: string }[];
  readonly partitions?: readonly { readonly owner?: string }[];
}

/** Nodes that store in NATS. It finds out who leads, and whether the cluster has settled. */
export abstract class NatsDeployment extends Deployment {
  /** The name that NATS knows and the address of each of `servers`. */
  protected abstract readonly natsEndpoints: readonly { readonly name: string; readonly address: string }[];
  protected readonly natsLogin: NodeConnectionOptions = {};
  #nats: NatsConnection | undefined;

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

  /** The NATS server that leads a stream. */
  natsLeader(stream = CONTROLLER_JOURNAL): Promise<Program> {
    return this.until(`a leader of ${stream}`, async () => {
      const info = await this.#askNats((manager) => manager.streams.info(stream));
      return this.servers[this.natsEndpoints.findIndex(({ name }) => name === info?.cluster?.leader)];
    });
  }

  async natsFollower(): Promise<Program> {
    const leader = await this.natsLeader();
    return this.servers.find((server) => server !== leader) ?? leader;
  }

  override async close(): Promise<void> {
    await this.#nats?.close().catch(() => undefined);
    await super.close();
  }

  override async describe(): Promise<string> {
    return [
      await super.describe(),
      await replicasReport(this.natsEndpoints, this.natsLogin),
      '--- replicas that differ:',
      await divergences(this.natsAddresses, this.natsLogin).then((lines) => lines.join('\n'), String),
    ].join('\n');
  }

  /** The caller closes the connection. */
  connectToNats(timeout: number): Promise<NatsConnection> {
    return connect({ ...this.natsLogin, servers: this.natsAddresses, timeout, reconnect: false });
  }

  protected get natsAddresses(): string[] {
    return this.natsEndpoints.map(({ address }) => address);
  }

  protected async startServers(): Promise<void> {
    for (const server of this.servers) server.start();
    await this.until('NATS to elect a leader', () => this.#askNats((manager) => manager.getAccountInfo()));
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
      this.#nats ??= await this.connectToNats(ANSWER_MS);
      return await question(await jetstreamManager(this.#nats, { timeout: ANSWER_MS }));
    } catch {
      // Reconnect after every failure, because this server may be the one that is cut off.
      const nats = this.#nats;
      this.#nats = undefined;
      await nats?.close().catch(() => undefined);
      return undefined;
    }
  }
}

/** The role that a node reports, or undefined if it does not answer or is not ready. */
async function roleOf(node: BrokerNode): Promise<string | undefined> {
  if ((await node.get('/ready')) === undefined) return undefined;
  const status = await node.get<Status>('/api/v1/cluster');
  return status?.members.find(({ id }) => id === status.node)?.role;
}
