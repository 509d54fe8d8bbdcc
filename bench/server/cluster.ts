import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { PRODUCT_FLAGS, REPOSITORY, workFolder } from '../harness/paths.js';
import { Child, freePort, listening } from '../harness/process.js';
import { limitToShare, shareAbsent } from '../harness/share.js';
import { natsProgram } from './nats.js';
import type { Contender, Ports, Server } from './server.js';

const MAIN = join(REPOSITORY, 'dist', 'app', 'main.js');
const SERVERS = 3;
const NATS_TRIES_MAX = 3;
const NATS_SECONDS_MAX = 15;
const SHARE_TRIES_MAX = 600;
/** Compilers and heaps of five processes get to their size on the cores that the load runs on; those of a limited node on its share. */
const WARM_UP_SECONDS = 12;
const LIMITED_WARM_UP_SECONDS = 40;

/** Three NATS servers with JetStream; nobody is pinned to a core: there are more processes than cores. */
interface Nats {
  readonly ports: readonly number[];
  readonly pid: number;
  readonly folder: string;
  stop(): Promise<void>;
}

/** Now and then servers of 2.9 that start together drop their routes as duplicates for good: then they start anew. */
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
    const child = new Child({ command: natsProgram() ?? 'nats-server', args: ['-c', file] });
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
    }
  } catch (error) {
    await stop();
    if (tries > 1) return startNats(tries - 1);
    throw error;
  }
  return { ports: ports.slice(0, SERVERS), pid: children[0]?.pid ?? 0, folder, stop };
}

function absent(): string | undefined {
  if (natsProgram() === undefined) return 'nats-server is not installed';
  return existsSync(MAIN) ? undefined : 'the product is not built: npm run build';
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

/** The nodes of a cluster in the order in which they start, so the first is home. */
interface Shape {
  readonly nodes: readonly ('owner' | 'gateway')[];
  readonly partitions?: number;
  /** Each node has `NODE_SHARE` of the processor, as if it had a machine of that size. */
  readonly isLimited?: boolean;
  /** Each node is connected to another server of NATS. Else all to the first, as both connections of `nats-r3`'s client are. */
  readonly isApart?: boolean;
}

/** Those that run, and how many contenders use each: two ways into one cluster are compared in the same processes. */
const running = new Map<string, { readonly server: Server; users: number }>();

/** `asked`: the nodes that clients come to. */
function cluster(name: string, shape: Shape, asked: readonly number[]): Contender {
  return {
    name,
    absent: () => absent() ?? (shape.isLimited === true ? shareAbsent() : undefined),
    isCluster: true,
    warmUpSeconds: shape.isLimited === true ? LIMITED_WARM_UP_SECONDS : WARM_UP_SECONDS,
    start: async (main = MAIN) => {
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

const TWO_OWNERS: Shape = { nodes: ['owner', 'owner'] };
const WITH_GATEWAY: Shape = { nodes: ['owner', 'gateway'] };
const APART: Shape = { ...WITH_GATEWAY, isApart: true };

/** Home, of a cluster of two nodes. */
export const clusterOwner = cluster('cluster-owner', TWO_OWNERS, [0]);
/** The other node, which forwards AMQP's connections to home and follows its journal. */
export const clusterOther = cluster('cluster-other', TWO_OWNERS, [1]);
/** The node that owns all partitions, beside a gateway. */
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
export const twoNodes = cluster('two-nodes', { ...TWO_OWNERS, isLimited: true }, [0, 1]);

async function startCluster(shape: Shape, main: string): Promise<Server> {
  const nats = await startNats();
  const servers = nats.ports.map((port) => `127.0.0.1:${String(port)}`);
  const env = {
    POLYMQ_HOST: '127.0.0.1',
    STORE_ENGINE: 'nats',
    NATS_IN_ORDER: 'true',
    // Their load sends one text over and over.
    ...(shape.isLimited === true && { NATS_COMPRESSION: 'false' }),
    NATS_REPLICAS: String(SERVERS),
    ...(shape.partitions !== undefined && { NATS_PARTITIONS: String(shape.partitions) }),
    CONNECTORS_AWS_PORT: '0',
    CONNECTORS_PUB_SUB_PORT: '0',
    CONNECTORS_AMQP_PORT: '0',
    GRPC_PORT: '0',
    REST_PORT: '0',
    API_PORT: '0',
    LOG_FORMAT: 'json',
  };
  const args = [...PRODUCT_FLAGS, main, 'serve', '--all'];
  const nodes: { readonly child: Child; readonly ports: Ports }[] = [];
  for (const [at, role] of shape.nodes.entries()) {
    const first = shape.isApart === true ? at : 0;
    const url = [...servers.slice(first), ...servers.slice(0, first)].join();
    const own = { ...env, NATS_URL: url, NATS_GATEWAY: String(role === 'gateway') };
    const child = new Child({ command: process.execPath, args, env: own, cwd: nats.folder });
    const [ready] = await child.says(/^.*"message":"ready".*$/m);
    nodes.push({ child, ports: portsIn(ready) });
  }
  const ports = nodes.map((node) => node.ports);
  await shared(ports[0]?.['api'] ?? 0, shape.nodes.filter((role) => role === 'owner').length);
  const limits = shape.isLimited === true ? nodes.map(({ child }) => limitToShare(child.pid)) : [];
  return {
    pid: nodes[0]?.child.pid ?? 0,
    ports: ports[0] ?? {},
    nodes: ports,
    stop: async () => {
      await Promise.all(nodes.map(({ child }) => child.stop()));
      for (const remove of limits) remove();
      await nats.stop();
    },
  };
}

/** Resolves when so many nodes have even shares of the partitions but home. */
async function shared(apiPort: number, owners: number): Promise<void> {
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
  throw new Error('the nodes do not share the partitions');
}

function portsIn(line: string): Ports {
  const { addresses } = JSON.parse(line) as { addresses: Readonly<Record<string, string>> };
  const entries = Object.entries(addresses);
  return Object.fromEntries(
    entries.map(([name, address]) => [name, Number(address.slice(address.lastIndexOf(':') + 1))]),
  );
}
