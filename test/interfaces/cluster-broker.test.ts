import { ManualClock } from '../../src/base/clock.ts';
import type { BrokerStats, OpenBroker } from '../../src/core/broker.ts';
import { countedAtLeaders } from '../support/cluster/test-cluster.ts';
import { MemoryCluster } from '../support/cluster/memory-cluster.ts';
import type { BrokerHarness } from './broker-fixture.ts';
import { brokerContract } from './broker.contract.ts';

/** Two nodes that share the partitions, and the broker of a third node that leads none. */
async function threeNodes(): Promise<BrokerHarness> {
  let clock = new ManualClock();
  const clusters: MemoryCluster[] = [];
  const open = async (): Promise<OpenBroker> => {
    const journals = clusters.at(-1)?.crash() ?? new Map();
    const limitsOf = () => ({ checkpointEveryBytes: 64 * 1024 });
    const cluster = new MemoryCluster({ partitions: 5, clock, journals, limitsOf });
    clusters.push(cluster);
    await cluster.join();
    await cluster.join();
    await cluster.join('gateway');
    return asOneBroker(cluster);
  };
  return {
    get clock() {
      return clock;
    },
    isCluster: true,
    open,
    crash: () => {
      clock = new ManualClock(clock.now());
      return open();
    },
    arrived: () => clusters.at(-1)?.arrived() ?? Promise.resolve(),
    dispose: () => Promise.resolve(),
  };
}

function asOneBroker(cluster: MemoryCluster): OpenBroker {
  const nodes = cluster.nodes.toReversed().map(({ node }) => node);
  const partitions = () => nodes.flatMap((node) => node.own.all()).map(({ broker }) => broker);
  const sum = (key: 'messages' | 'liveBytes'): number =>
    partitions().reduce((total, broker) => total + broker.stats()[key], 0);
  const broker = countedAtLeaders(nodes);
  const life: Partial<OpenBroker> = {
    stats: () => ({ messages: sum('messages'), liveBytes: sum('liveBytes') }) as BrokerStats,
    checkpoint: async () => {
      await Promise.all(partitions().map((one) => one.checkpoint()));
    },
    drain: () => nodes.forEach((node) => node.drain()),
    close: () => cluster.stop(),
    // In production, the connectors register these on every node.
    setFanOut: (log, targets) => nodes.forEach((node) => node.broker.setFanOut(log, targets)),
    registerRouter: (scheme, router) => nodes.forEach((node) => node.broker.registerRouter(scheme, router)),
    registerTranslator: (name, read) => nodes.forEach((node) => node.broker.registerTranslator(name, read)),
  };
  return new Proxy(broker, {
    get: (target, name) => Reflect.get(life, name) ?? Reflect.get(target, name),
  }) as OpenBroker;
}

brokerContract('several partitions, through a node that owns none', threeNodes);
