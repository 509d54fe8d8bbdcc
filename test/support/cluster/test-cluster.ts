import { createHash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { ClusterRoot } from '../../../src/app/cluster/root.ts';
import type { LiveStats } from '../../../src/core/live/types.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import type { RoutingTarget } from '../../../src/core/ports/placement.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import type { Log } from '../../../src/base/log.ts';
import type { Address } from '../../../src/connectors/kit/connector.ts';
import { configFrom, type ConfigOverrides } from '../../../src/app/read-config.ts';
import {
  createInstance,
  startPolymq,
  type Instance,
  type RunningBroker,
  type StartOptions,
} from '../../../src/app/start.ts';
import { watchedLog } from '../harness/internal-errors.ts';
import { startLoadBalancer, type LoadBalancer } from './load-balancer.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';

/** What `npm run test:cluster` passes to the tests, as JSON in POLYMQ_TEST_CLUSTER. */
export interface TestCluster {
  readonly url: string;
  readonly partitions?: number | undefined;
  readonly balanced?: boolean | undefined;
}

const asked = JSON.parse(process.env['POLYMQ_TEST_CLUSTER'] ?? '{}') as Partial<TestCluster>;

/** Where NATS listens when the tests run against a cluster. */
export const clusterUrl = asked.url;

/** The default number of partitions in a test cluster: the controller, and two for each node that takes any. */
const PARTITIONS = asked.partitions ?? 5;

/** Clients connect round-robin through a load balancer, instead of all to the node that leads nothing. AMQP's queues are then spread. */
export const isBalanced = asked.balanced === true;

/** Lets the operating system choose the ports, whatever the configuration says. */
const FREE_PORTS: ConfigOverrides = {
  api: { port: 0 },
  grpc: { port: 0 },
  rest: { port: 0 },
  connectors: {
    aws: { port: 0 },
    pubSub: { port: 0 },
    amqp: { port: 0, tlsPort: 0, managementPort: 0, webSocketPort: 0 },
    stomp: { port: 0, tlsPort: 0, webSocketPort: 0 },
    kafka: { port: 0, tlsPort: 0 },
    serviceBus: { port: 0 },
    mqtt: { port: 0, tlsPort: 0, wsPort: 0 },
  },
};

interface Standby {
  readonly instance: Pick<Instance, 'stop' | 'reload'>;
  /** With several partitions. */
  readonly running?: RunningBroker;
  readonly addresses: readonly Address[];
  readonly address: (listener: string) => Address;
}

/** A node that leads nothing, the controller's leader, and a third node that leads its share of the other partitions. */
export interface ForwardedBroker extends RunningBroker {
  readonly leader: RunningBroker;
  /** With several partitions: all three, this one first. */
  readonly nodes: readonly RunningBroker[];
  readonly third: Standby;
}

/** The name of the cluster that is started for a folder. */
export function nameOfCluster(folder: string): string {
  return `t${createHash('sha256').update(folder).digest('hex').slice(0, 16)}`;
}

/** Deletes the streams of a folder's cluster, because NATS creates streams more slowly the more it has. */
export async function removeCluster(folder: string, natsUrl: string): Promise<void> {
  const nc = await connect({ servers: natsUrl.split(',') });
  try {
    const { streams } = await jetstreamManager(nc, { timeout: 30_000 });
    const own: string[] = [];
    for await (const name of streams.names()) if (name.includes(nameOfCluster(folder))) own.push(name);
    for (const name of own) await streams.delete(name);
  } finally {
    await nc.close();
  }
}

/**
 * Runs three nodes in this process and presents them as one broker: the leader's state, with the ports of a node that
 * leads nothing and forwards every request. `folder` names the cluster, so that a restart finds its data.
 */
export async function startForwarded(
  options: StartOptions,
  folder: string,
  natsUrl: string,
): Promise<ForwardedBroker> {
  const name = nameOfCluster(folder);
  const config = { ...options.config, store: { ...options.config?.store, engine: 'nats' as const } };
  const nats = { partitions: PARTITIONS, ...options.config?.nats, url: natsUrl, name };
  const clusterClock = new SystemClock();
  if (nats.partitions > 1) return startSpread({ ...options, clusterClock, config: { ...config, nats } });
  const leader = await startPolymq({ ...options, clusterClock, config: { ...withFreePorts(config), nats } });
  const others: Standby[] = [];
  // The leader stops first, so that its clients see a graceful stop before the others take over.
  const stop = async (graceMs?: number): Promise<void> => {
    await leader.stop(graceMs);
    await Promise.all(others.map(({ instance }) => instance.stop(0)));
  };
  try {
    for (const own of [config, withFreePorts(config)])
      others.push(await startStandby({ ...options, clusterClock, config: { ...own, nats } }));
  } catch (error) {
    await stop(0);
    throw error;
  }
  const [second, third] = others as [Standby, Standby];
  return {
    leader,
    nodes: [],
    broker: leader.broker,
    events: leader.events,
    config: leader.config,
    get phase() {
      return leader.phase;
    },
    addresses: second.addresses,
    address: second.address,
    third,
    stop,
    ended: leader.ended,
    reload: () => {
      leader.reload();
      for (const { instance } of others) instance.reload();
    },
  };
}

/** The controller's leader and another node share the partitions, and clients connect to a gateway. */
async function startSpread(
  options: StartOptions & { readonly config: ConfigOverrides },
): Promise<ForwardedBroker> {
  const config = isBalanced ? withSpreadQueues(options.config) : options.config;
  const started: RunningBroker[] = [];
  const balancers: LoadBalancer[] = [];
  const stop = async (graceMs?: number): Promise<void> => {
    for (const balancer of balancers) balancer.close();
    await Promise.all(started.map((node) => node.stop(graceMs)));
  };
  const start = async (own: ConfigOverrides): Promise<RunningBroker> => {
    const node = await startPolymq({ ...options, config: own });
    started.push(node);
    return node;
  };
  try {
    const leader = await start(withFreePorts(config));
    const third = await start(withFreePorts(config));
    const gateway = await start({ ...config, nats: { ...config.nats, gateway: true } });
    await balanced([leader, third]);
    const nodes = [gateway, leader, third];
    const addresses: Address[] = [];
    for (const address of gateway.addresses) {
      // Health and metrics are each node's own.
      const ports =
        isBalanced && address.name !== 'api' && nodes.map((node) => node.address(address.name).port);
      const balancer = ports === false ? undefined : await startLoadBalancer(ports);
      if (balancer !== undefined) balancers.push(balancer);
      addresses.push({ ...address, port: balancer?.port ?? address.port });
    }
    return {
      leader,
      nodes,
      broker: countedAtLeaders(nodes),
      events: gateway.events,
      config: leader.config,
      get phase() {
        return gateway.phase;
      },
      addresses,
      address: (listener) => addresses.find(({ name }) => name === listener) ?? gateway.address(listener),
      third: {
        instance: third,
        running: third,
        addresses: third.addresses,
        address: (name) => third.address(name),
      },
      stop,
      ended: leader.ended,
      reload: () => nodes.forEach((node) => node.reload()),
    };
  } catch (error) {
    await stop(0);
    throw error;
  }
}

/** Resolves when these nodes lead all partitions, in shares that differ by at most one. */
export async function balanced(nodes: readonly RunningBroker[]): Promise<void> {
  const { partitions } = (nodes[0] as RunningBroker).config.nats;
  for (let tries = 0; tries < 3_000; tries++) {
    const shares = nodes.map(
      (node) => partitionsOf(node).filter((partition) => partition !== CONTROLLER).length,
    );
    const isEven = Math.max(...shares) - Math.min(...shares) <= 1;
    if (isEven && shares.reduce((sum, share) => sum + share) === partitions - 1) return;
    await setTimeout(10);
  }
  throw new Error('the partitions are not shared evenly');
}

export function partitionsOf(node: RunningBroker): readonly number[] {
  return node instanceof ClusterRoot ? node.partitions : [];
}

/** The first node's broker, except that synchronous reads of a channel go to the channel's leader. */
export function countedAtLeaders(nodes: readonly Pick<RunningBroker, 'broker' | 'placement'>[]): OwnBroker {
  const { broker } = nodes[0] as RunningBroker;
  const at = (target: RoutingTarget): OwnBroker =>
    nodes.find(({ placement }) => placement?.owns(target))?.broker ?? broker;
  const local: Partial<OwnBroker> = {
    queueStats: (queue) => at({ queue }).queueStats(queue),
    logStats: (log) => at({ log }).logStats(log),
    remembers: (queue, id) => at({ queue }).remembers(queue, id),
    holds: (token) => at({ queue: token.channel }).holds(token),
    sequenceAt: (log, time) => at({ log }).sequenceAt(log, time),
    copiesLeft: (queue, log) => at({ queue }).copiesLeft(queue, log),
    trimConsumed: (log, time) => at({ log }).trimConsumed(log, time),
    memoryRefusal: (messages) => at('home').memoryRefusal(messages),
    resourceAlarm: () => at('home').resourceAlarm(),
    resourceAlarms: () => at('home').resourceAlarms(),
    ...(isBalanced && { live: overlaid(broker.live, { stats: () => liveStats(nodes) }) }),
  };
  return overlaid(broker, local);
}

/** The sums over all nodes. `subscribers` is NaN until every node knows of all subscribers. */
function liveStats(nodes: readonly Pick<RunningBroker, 'broker'>[]): LiveStats {
  const all = nodes.map(({ broker }) => broker.live.stats());
  const sum = (key: keyof LiveStats): number => all.reduce((total, one) => total + one[key], 0);
  const isKnown = all.every((one) => one.subscribers + one.subscribersElsewhere === sum('subscribers'));
  const subscribers = isKnown ? sum('subscribers') : NaN;
  return {
    ...(all[0] as LiveStats),
    subscribers,
    pendingRequests: sum('pendingRequests'),
    published: sum('published'),
  };
}

function overlaid<T extends object>(base: T, local: Partial<T>): T {
  return new Proxy(base, {
    get: (target, name) => {
      const value: unknown = Reflect.get(local, name) ?? Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

async function startStandby(
  options: StartOptions & { readonly clusterClock: SystemClock },
): Promise<Standby> {
  const { config = {}, clusterClock, clock = clusterClock, ids = new SystemIds() } = options;
  const { log, addresses: said } = standbyLog();
  const instance = createInstance({ config: configFrom(config), clock, clusterClock, ids, log });
  const addresses = await Promise.race([
    said,
    instance.start().then(() => Promise.reject(new Error('a later node became the leader'))),
  ]);
  const address = (listener: string): Address => {
    const found = addresses.find(({ name }) => name === listener);
    if (found === undefined) throw new Error(`no listener ${listener}`);
    return found;
  };
  return { instance, addresses, address };
}

function withSpreadQueues(config: ConfigOverrides): ConfigOverrides {
  const { connectors } = config;
  return { ...config, connectors: { ...connectors, amqp: { spreadVhosts: '*', ...connectors?.amqp } } };
}

function withFreePorts(config: ConfigOverrides): ConfigOverrides {
  const { connectors } = config;
  return {
    ...config,
    ...FREE_PORTS,
    grpc: { ...config.grpc, port: 0 },
    rest: { ...config.rest, port: 0 },
    connectors: {
      ...connectors,
      aws: { ...connectors?.aws, port: 0 },
      pubSub: { ...connectors?.pubSub, port: 0 },
      amqp: { ...connectors?.amqp, ...FREE_PORTS.connectors?.amqp },
      kafka: { ...connectors?.kafka, ...FREE_PORTS.connectors?.kafka },
      serviceBus: { ...connectors?.serviceBus, ...FREE_PORTS.connectors?.serviceBus },
      mqtt: { ...connectors?.mqtt, ...FREE_PORTS.connectors?.mqtt },
    },
  };
}

/** A log that waits for the line with which a standby names its ports. */
function standbyLog(): { readonly log: Log; readonly addresses: Promise<readonly Address[]> } {
  let found: (addresses: readonly Address[]) => void = () => undefined;
  const addresses = new Promise<readonly Address[]>((resolve) => (found = resolve));
  const log = watchedLog({
    info: (message, fields) => {
      if (message !== 'standby') return;
      const byName = fields?.['addresses'] as Readonly<Record<string, string>>;
      found(
        Object.entries(byName).map(([name, text]) => {
          const [host = '', port] = text.split(':');
          return { name, host, port: Number(port) };
        }),
      );
    },
  });
  return { log, addresses };
}
