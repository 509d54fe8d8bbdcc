import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { listenersOf, requireLoopback } from '../harness/loopback.js';
import { PRODUCT_FLAGS, productMain, workFolder } from '../harness/paths.js';
import { Child, freePort, listening } from '../harness/process.js';
import { limitToShare, shareAbsent } from '../harness/share.js';
import { nats as singleNats, natsProgram } from './nats.js';
import { LOOPBACK_SETTINGS, polymq, readyPorts, SERVE_ALL } from './polymq.js';
import type { Contender, Ports, Server } from './server.js';

const SERVERS = 3;
const NATS_TRIES_MAX = 3;
const NATS_SECONDS_MAX = 15;
const SHARE_TRIES_MAX = 600;
/** Five processes compile their code and grow their heaps on the cores that also run the load. */
const WARM_UP_SECONDS = 12;
const LIMITED_WARM_UP_SECONDS = 40;

/** Three NATS servers with JetStream. None is pinned to a core, because there are more processes than cores. */
interface Nats {
  readonly ports: readonly number[];
  readonly pid: number;
  readonly folder: string;
  stop(): Promise<void>;
}

/** Servers that start together can drop each other's routes as duplicates and never elect a leader, so the start is retried. */
async function startNats(tries = NATS_TRIES_MAX): Promise<Nats> {
  const folder = workFolder('cluster');
  const ports: number[] = [];
  for (let i = 0; i < SERVERS * 2; i++) ports.push(await freePort());
  const routes = ports.slice(SERVERS).map((port) => `nats-route://127.0.0.1:${String(port)}`);
  const children: Child[] = [];
  for (let i = 0; i < SERVERS; i++) {
    const file = join(folder, `n${String(i)}.conf`);
    const lines = [
      `server_name: n${String(i)}`,
      `listen: "127.0.0.1:${String(ports[i])}"`,
      `jetstream { store_dir: "${join(folder, `n${String(i)}`)}" }`,
      `cluster { name: bench, listen: "127.0.0.1:${String(ports[SERVERS + i])}", routes: [${routes.join(', ')}] }`,
    ];
    writeFileSync(file, lines.join('\n'));
    const child = new Child({ command: natsProgram(), args: ['-c', file] });
    children.push(child);
  }
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((child) => child.stop()));
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    for (const [i, child] of children.entries()) {
      await listening(ports[i] ?? 0, child);
      await child.says(
        /JetStream cluster new metadata leader|Self is new JetStream cluster metadata leader/,
        NATS_SECONDS_MAX,
      );
      requireLoopback('nats', listenersOf(child.pid));
    }
  } catch (error) {
    await stop();
    if (tries > 1) return startNats(tries - 1);
    throw error;
  }
  return { ports: ports.slice(0, SERVERS), pid: children[0]?.pid ?? 0, folder, stop };
}

function absent(): string | undefined {
  return singleNats.absent() ?? polymq.absent();
}

/** JetStream alone with three replicas, which it does not sync. */
export const natsCluster: Contender = {
  name: 'nats-r3',
  absent,
  isCluster: true,
  warmUpSeconds: WARM_UP_SECONDS,
  start: async () => {
    const nats = await startNats();
    const port = nats.ports[0] ?? 0;
    return { pid: nats.pid, ports: { amqp: port, 'native-grpc': port }, stop: () => nats.stop() };
  },
};

/** The nodes of a cluster in the order in which they start, so the first leads the controller partition. */
interface Shape {
  readonly nodes: readonly ('owner' | 'gateway')[];
  readonly partitions?: number;
  /** Each node has `NODE_SHARE` of the processor, as if it had a machine of that size. */
  readonly isLimited?: boolean;
  /** Each node connects to a different NATS server. Otherwise all connect to the first, as the client of `nats-r3` does. */
  readonly isApart?: boolean;
}

/** Running clusters, with the number of contenders that use each. Two entry nodes are compared within one cluster. */
const running = new Map<string, { readonly server: Server; users: number }>();

/** `asked`: the nodes that clients connect to. */
function cluster(name: string, shape: Shape, asked: readonly number[]): Contender {
  return {
    name,
    absent: () => absent() ?? (shape.isLimited === true ? shareAbsent() : undefined),
    isCluster: true,
    warmUpSeconds: shape.isLimited === true ? LIMITED_WARM_UP_SECONDS : WARM_UP_SECONDS,
    start: async (main = productMain()) => {
      const key = JSON.stringify([shape, main]);
      const used = running.get(key) ?? { server: await startCluster(shape, main), users: 0 };
      running.set(key, used);
      used.users++;
      const nodes = asked.map((at) => used.server.nodes?.[at] ?? {});
      const stop = async (): Promise<void> => {
        if (--used.users > 0) return;
        running.delete(key);
        await used.server.stop();
      };
      return { pid: used.server.pid, ports: nodes[0] ?? {}, nodes, stop };
    },
  };
}

const TWO_LEADERS: Shape = { nodes: ['owner', 'owner'] };
const WITH_GATEWAY: Shape = { nodes: ['owner', 'gateway'] };
const APART: Shape = { ...WITH_GATEWAY, isApart: true };

/** The leader of the controller partition in a cluster of two nodes. */
export const clusterOwner = cluster('cluster-owner', TWO_LEADERS, [0]);
/** The other node, which forwards AMQP connections to that leader. */
export const clusterOther = cluster('cluster-other', TWO_LEADERS, [1]);
/** The node that leads all partitions, beside a gateway. */
export const soleOwner = cluster('cluster-owner', WITH_GATEWAY, [0]);
export const gateway = cluster('cluster-gateway', WITH_GATEWAY, [1]);
export const ownerApart = cluster('cluster-owner', APART, [0]);
export const gatewayApart = cluster('cluster-gateway', APART, [1]);
export const oneNode = cluster('one-node', { nodes: ['owner'], isLimited: true }, [0]);
export const onePartition = cluster(
  'one-partition',
  { nodes: ['owner'], partitions: 1, isLimited: true },
  [0],
);
export const twoNodes = cluster('two-nodes', { ...TWO_LEADERS, isLimited: true }, [0, 1]);

async function startCluster(shape: Shape, main: string): Promise<Server> {
  const nats = await startNats();
  const servers = nats.ports.map((port) => `127.0.0.1:${String(port)}`);
  const env = {
    ...LOOPBACK_SETTINGS,
    STORE_ENGINE: 'nats',
    NATS_IN_ORDER: 'true',
    // Their load sends one text over and over.
    ...(shape.isLimited === true && { NATS_COMPRESSION: 'false' }),
    NATS_REPLICAS: String(SERVERS),
    ...(shape.partitions !== undefined && { NATS_PARTITIONS: String(shape.partitions) }),
  };
  const args = [...PRODUCT_FLAGS, main, ...SERVE_ALL];
  const children: Child[] = [];
  const ports: Ports[] = [];
  const limits: (() => void)[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((child) => child.stop()));
    for (const remove of limits) remove();
    await nats.stop();
  };
  try {
    for (const [at, role] of shape.nodes.entries()) {
      const first = shape.isApart === true ? at : 0;
      const url = [...servers.slice(first), ...servers.slice(0, first)].join();
      const own = { ...env, NATS_URL: url, NATS_GATEWAY: String(role === 'gateway') };
      const child = new Child({ command: process.execPath, args, env: own, cwd: nats.folder });
      children.push(child);
      ports.push(await readyPorts(child));
      requireLoopback('polymq', listenersOf(child.pid));
    }
    await balanced(ports[0]?.['api'] ?? 0, shape.nodes.filter((role) => role === 'owner').length);
    if (shape.isLimited === true) for (const child of children) limits.push(limitToShare(child.pid));
  } catch (error) {
    await stop();
    throw error;
  }
  return { pid: children[0]?.pid ?? 0, ports: ports[0] ?? {}, nodes: ports, stop };
}

/** Resolves when the data partitions are spread evenly over `owners` nodes. */
async function balanced(apiPort: number, owners: number): Promise<void> {
  for (let tries = 0; tries < SHARE_TRIES_MAX; tries++) {
    const answer = await fetch(`http://127.0.0.1:${String(apiPort)}/api/v1/cluster`);
    const { partitions } = (await answer.json()) as { partitions?: readonly { owner?: string }[] };
    if (partitions === undefined) return;
    const all = partitions.slice(1).map(({ owner }) => owner);
    const shares = [...new Set(all)].map((one) => all.filter((owner) => owner === one).length);
    const isEven = shares.length === owners && Math.max(...shares) - Math.min(...shares) <= 1;
    if (isEven && !all.includes(undefined)) return;
    await setTimeout(100);
  }
  throw new Error('The cluster did not spread its partitions evenly over the nodes');
}
