import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../test/support/harness/free-port.ts';
import { listenersOf, requireLoopback } from '../harness/loopback.ts';
import { productMain } from '../harness/paths.ts';
import { Child } from '../harness/process.ts';
import { LOOPBACK_SETTINGS, readyPorts, SERVE_ALL } from '../server/polymq.ts';
import type { Ports } from '../server/server.ts';
import { REPLICAS, startNats, type NatsServers } from './nats-servers.ts';

const LOG_CHARACTERS = 1_500;
const BALANCE_POLLS_MAX = 300;
const BALANCE_POLL_MS = 200;

export interface Shape {
  /** The nodes that lead partitions. The first of them leads the controller. */
  readonly leaders: number;
  readonly gateways?: number;
  /** All nodes connect to the first NATS server. By default each has its own, as on a host. */
  readonly sharesServer?: boolean;
  readonly settings?: Readonly<Record<string, string>>;
  /** The entry point of another build. */
  readonly main?: string | undefined;
}

export interface ClusterNode {
  readonly child: Child;
  readonly ports: Ports;
}

export interface Status {
  readonly node: string;
  readonly leaseLeftMs?: number;
  readonly partitions: readonly { readonly owner?: string; readonly epoch?: number }[];
  readonly channel?: { readonly partition: number };
}

/** Polymq nodes on three NATS servers. */
export class Cluster {
  readonly nats: NatsServers;
  readonly nodes: ClusterNode[] = [];
  readonly #shape: Shape;
  readonly #children: Child[] = [];
  #leaders = 0;

  constructor(nats: NatsServers, shape: Shape) {
    this.nats = nats;
    this.#shape = shape;
  }

  get nodePids(): number[] {
    return this.nodes.map(({ child }) => child.pid);
  }

  /** Each node's port of one listener. */
  ports(listener: string): number[] {
    return this.nodes.map(({ ports }) => ports[listener] ?? 0);
  }

  /** Starts further nodes, and resolves when the partitions are spread evenly. */
  async add(leaders: number, gateways = 0): Promise<void> {
    const starts = Array.from({ length: leaders + gateways }, (_, at) => this.#startNode(at >= leaders));
    this.nodes.push(...(await Promise.all(starts)));
    this.#leaders += leaders;
    await this.balanced();
  }

  async balanced(): Promise<void> {
    for (let polls = 0; polls < BALANCE_POLLS_MAX; polls++) {
      // A node does not answer while it restarts.
      const status = await statusOf(this.nodes[0]!).catch(() => undefined);
      if (status !== undefined && isBalanced(status, this.#leaders)) return;
      await sleep(BALANCE_POLL_MS);
    }
    throw new Error('The cluster did not spread its partitions evenly');
  }

  /** Kills a node that is no gateway. */
  kill(node: ClusterNode): void {
    node.child.kill();
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.#leaders--;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop('SIGKILL')));
    await this.nats.stop();
  }

  async #startNode(isGateway: boolean): Promise<ClusterNode> {
    const { main = productMain(), sharesServer = false, settings } = this.#shape;
    const servers = this.nats.ports.map((port) => `127.0.0.1:${port}`);
    const first = sharesServer ? 0 : this.#children.length % servers.length;
    const env = {
      ...LOOPBACK_SETTINGS,
      // A node opens these ports again when it restarts or begins to lead the controller.
      API_PORT: String(await freePort()),
      CONNECTORS_AWS_PORT: String(await freePort()),
      CONNECTORS_MQTT_PORT: String(await freePort()),
      STORE_ENGINE: 'nats',
      NATS_URL: [...servers.slice(first), ...servers.slice(0, first)].join(),
      NATS_IN_ORDER: 'true',
      NATS_REPLICAS: String(REPLICAS),
      NATS_GATEWAY: String(isGateway),
      CONNECTORS_KAFKA_ADVERTISED_HOST: '127.0.0.1',
      CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
      CONNECTORS_AMQP_SPREAD_VHOSTS: '*',
      ...settings,
    };
    const args = [main, ...SERVE_ALL];
    const child = new Child({ command: process.execPath, args, env, cwd: this.nats.folder });
    this.#children.push(child);
    const ports = await readyPorts(child);
    requireLoopback('polymq', listenersOf(child.pid));
    return { child, ports };
  }
}

export async function startCluster(shape: Shape): Promise<Cluster> {
  const cluster = new Cluster(await startNats(), shape);
  try {
    await cluster.add(1);
    await cluster.add(shape.leaders - 1, shape.gateways);
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

/** Prints the nodes' last output if `work` fails. */
export async function withCluster<T>(shape: Shape, work: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await startCluster(shape);
  try {
    return await work(cluster);
  } catch (error) {
    for (const { child } of cluster.nodes)
      console.error(
        `The node ${child.pid} ${child.ended ? 'has ended' : 'runs'}: …${child.output.slice(-LOG_CHARACTERS)}`,
      );
    throw error;
  } finally {
    await cluster.stop();
  }
}

export function withClusters<T>(
  [shape, ...others]: readonly Shape[],
  work: (clusters: Cluster[]) => Promise<T>,
): Promise<T> {
  if (shape === undefined) return work([]);
  return withCluster(shape, (cluster) => withClusters(others, (rest) => work([cluster, ...rest])));
}

export async function statusOf({ ports }: ClusterNode, channel?: string): Promise<Status> {
  const query = channel === undefined ? '' : `?channel=${encodeURIComponent(channel)}`;
  const answer = await fetch(`http://127.0.0.1:${ports['api'] ?? 0}/api/v1/cluster${query}`);
  if (!answer.ok) throw new Error(`Cannot read the cluster's status: ${await answer.text()}`);
  return (await answer.json()) as Status;
}

/** The id of the node that leads a channel. */
export async function leaderOf(node: ClusterNode, name: string): Promise<string> {
  const { partitions, channel } = await statusOf(node, name);
  const leader = channel && partitions[channel.partition]?.owner;
  if (leader === undefined) throw new Error(`The channel ${name} has no leader`);
  return leader;
}

function isBalanced({ partitions }: Status, leaders: number): boolean {
  const owners = partitions.slice(1).map(({ owner }) => owner);
  const shares = [...new Set(owners)].map((one) => owners.filter((owner) => owner === one).length);
  const isEven = shares.length === leaders && Math.max(...shares) - Math.min(...shares) <= 1;
  return isEven && !owners.includes(undefined);
}
