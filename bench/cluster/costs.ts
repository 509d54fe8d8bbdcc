import { setTimeout as sleep } from 'node:timers/promises';
import { residentMiB } from '../harness/cpu.ts';
import type { BenchOptions } from '../harness/options.ts';
import type { Row } from '../harness/report.ts';
import { sum } from '../harness/stats.ts';
import { createQueues } from './definitions.ts';
import { idleUsages } from './idle.ts';
import { withClusters, type Cluster } from './nodes.ts';
import { amqpTraffic } from './queue-traffic.ts';
import { warmUp } from './scale.ts';
import { UNCOMPRESSED, withTraffic } from './traffic.ts';
import { usageDuring, usageFor, type Usage } from './usage.ts';

const NODES = 3;
const MORE_NODES = 3;
const PARTITIONS = 16;
const MORE_PARTITIONS = 32;
const QUEUES = 10_000;
/** A leader inspects each partition's streams three times in this time. */
const IDLE_SECONDS = 60;
const SETTLE_MS = 2_000;

type Cost = readonly [title: string, value: number, unit: string];

/** What a message, a partition, a node and a definition add to a cluster of three nodes. */
export async function measureCosts(id: string, options: BenchOptions) {
  const shapes = [
    { leaders: NODES, settings: UNCOMPRESSED },
    { leaders: NODES, settings: { NATS_PARTITIONS: String(PARTITIONS + MORE_PARTITIONS) } },
    { leaders: NODES + MORE_NODES },
  ];
  const costs = await withClusters(shapes, async (clusters) => {
    const [usual, ...larger] = clusters as [Cluster, Cluster, Cluster];
    const idle = await idleCosts(usual, ...larger);
    await Promise.all(larger.map((cluster) => cluster.stop()));
    const definitions = await definitionCosts(usual, Math.ceil(QUEUES * options.scale));
    return [...(await messageCosts(usual, options.seconds)), ...idle, ...definitions];
  });
  const rows = costs.map(([measure, ours, unit]): Row => ({
    id,
    measure,
    unit,
    ours,
    against: '',
    other: undefined,
  }));
  return { rows, details: costs };
}

/** `each` divides one figure of a usage among the things that caused it. */
function costsOf(title: string, each: (figure: keyof Usage) => number): Cost[] {
  return [
    [`${title}: CPU time of the nodes`, each('nodeCores') * 1e6, 'µs'],
    [`${title}: CPU time of NATS`, each('natsCores') * 1e6, 'µs'],
    [`${title}: NATS messages`, each('natsMessages'), 'messages'],
  ];
}

const memoryMiB = (pids: readonly number[]): number => sum(pids.map(residentMiB));

async function idleCosts(usual: Cluster, withPartitions: Cluster, withNodes: Cluster): Promise<Cost[]> {
  const usages = await idleUsages([usual, withPartitions, withNodes], IDLE_SECONDS);
  const [base, partitions, nodes] = usages as [Usage, Usage, Usage];
  const addedMiB = ({ nodePids, nats }: Cluster): number =>
    memoryMiB([...nodePids, ...nats.pids]) - memoryMiB([...usual.nodePids, ...usual.nats.pids]);
  const perPeer = (nodes.nodeCores / (NODES + MORE_NODES) - base.nodeCores / NODES) / MORE_NODES;
  return [
    ...costsOf(
      'An idle partition, each second',
      (figure) => (partitions[figure] - base[figure]) / MORE_PARTITIONS,
    ),
    ['An idle partition: memory of nodes and NATS', addedMiB(withPartitions) / MORE_PARTITIONS, 'MiB'],
    ...costsOf('An idle node, each second', (figure) => (nodes[figure] - base[figure]) / MORE_NODES),
    ['An idle node, each second: CPU time of each other node', perPeer * 1e6, 'µs'],
    ['An idle node: memory of nodes and NATS', addedMiB(withNodes) / MORE_NODES, 'MiB'],
  ];
}

async function definitionCosts(cluster: Cluster, count: number): Promise<Cost[]> {
  const beforeMiB = memoryMiB(cluster.nodePids);
  const usage = await usageDuring(cluster, () => createQueues(cluster.nodes[0]!, count));
  const addedMiB = memoryMiB(cluster.nodePids) - beforeMiB;
  return [
    ...costsOf('Creating a queue', (figure) => (usage[figure] * usage.seconds) / count),
    ['A queue: memory of each node', (addedMiB * 1024) / count / NODES, 'KiB'],
  ];
}

async function messageCosts(cluster: Cluster, seconds: number): Promise<Cost[]> {
  const forwarded = await withTraffic(
    cluster,
    { protocol: amqpTraffic, entry: 'not-leader' },
    async (received) => {
      await warmUp(cluster);
      return usageFor(cluster, seconds, received);
    },
  );
  const local = await withTraffic(cluster, { protocol: amqpTraffic, entry: 'leader' }, async (received) => {
    await sleep(SETTLE_MS);
    return usageFor(cluster, seconds, received);
  });
  return [
    ...costsOf('An AMQP message at its leader', (figure) => local[figure] / local.messages),
    ...costsOf('An AMQP message forwarded both ways', (figure) => forwarded[figure] / forwarded.messages),
  ];
}
