import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../harness/options.js';
import { productMain } from '../harness/paths.js';
import type { Row } from '../harness/report.js';
import { expect, waitUntil } from '../load/job.js';
import { commitOffsets, createQueues } from './definitions.js';
import { statusOf, withCluster, type Cluster, type ClusterNode } from './nodes.js';
import { probeMqtt, probeQueue, type Probe } from './probes.js';
import { earlierBuild } from './release.js';

const QUEUES = 10_000;
const OFFSETS = 150_000;
const PAUSE_MS_MAX = 500;
/** The probes run for this long before the kill, and after everything has returned. */
const MARGIN_MS = 3_000;
const RETURN_SECONDS_MAX = 60;
const LEASE_POLL_MS = 10;

interface Failover {
  /** The longer pause of two queues, one on each surviving node. */
  readonly queueMs: number;
  readonly mqttMs: number;
  /** The partitions of the surviving nodes that got another leader, or the same one again. */
  readonly leaderChanges: number;
}

export async function measureFailover(id: string, options: BenchOptions) {
  const earlier = earlierBuild(options);
  const queues = Math.ceil(QUEUES * options.scale);
  const offsets = Math.ceil(OFFSETS * options.scale);
  const measure = (main: string): Promise<Record<'empty' | 'full', Failover>> =>
    withCluster({ leaders: 3, main }, async (cluster) => {
      const empty = await killController(cluster);
      await cluster.add(1);
      await createQueues(await controllerOf(cluster), queues);
      await commitOffsets(await controllerOf(cluster), offsets);
      return { empty, full: await killController(cluster) };
    });
  const ours = await measure(productMain());
  const theirs = earlier && (await measure(earlier.main));
  const sizes = {
    empty: 'an empty cluster',
    full: `${queues.toLocaleString('en-US')} queues and ${offsets.toLocaleString('en-US')} offsets`,
  };
  const limited = (title: string, figure: keyof Failover, unit: string, value: number): Row => ({
    id,
    measure: `Controller killed, ${sizes.full}: ${title}`,
    unit,
    ours: ours.full[figure],
    against: '',
    other: undefined,
    target: { kind: 'at-most', value },
    note: theirs && `${earlier.name}, ${title}: ${theirs.full[figure].toFixed(0)} ${unit}`,
  });
  const rows = [
    limited('pause of a queue led elsewhere', 'queueMs', 'ms', PAUSE_MS_MAX),
    limited('other leader changes', 'leaderChanges', 'partitions', 0),
    ...(['full', 'empty'] as const).map((size): Row => ({
      id,
      measure: `Controller killed, ${sizes[size]}: pause of MQTT`,
      unit: 'ms',
      ours: ours[size].mqttMs,
      against: earlier?.name ?? '',
      other: theirs?.[size].mqttMs,
      target: theirs && { kind: 'at-most', value: 1 },
    })),
  ];
  return { rows, details: { ours, theirs } };
}

async function killController(cluster: Cluster): Promise<Failover> {
  await cluster.balanced();
  const victim = await controllerOf(cluster);
  const survivors = cluster.nodes.filter((node) => node !== victim);
  const mqtt = survivors.map(probeMqtt);
  const queues: Probe[] = [];
  const allSucceed = async (): Promise<void> => {
    const since = performance.now();
    const haveSucceeded = (): boolean => [...queues, ...mqtt].every(({ succeededAt }) => succeededAt > since);
    expect(await waitUntil(haveSucceeded, RETURN_SECONDS_MAX), 'A surviving node does not serve its clients');
    await sleep(MARGIN_MS);
  };
  const takePauseMs = (probes: readonly Probe[]): number =>
    Math.max(...probes.map((probe) => probe.takePauseMs()));
  try {
    for (const node of survivors) queues.push(await probeQueue(node));
    await allSucceed();
    const before = await statusOf(victim);
    await nextRenewal(victim);
    takePauseMs([...queues, ...mqtt]);
    cluster.kill(victim);
    await cluster.balanced();
    await allSucceed();
    const { partitions: after } = await statusOf(survivors[0]!);
    const changed = before.partitions.filter(
      ({ owner, epoch }, at) => owner !== before.node && after[at]?.epoch !== epoch,
    );
    return { queueMs: takePauseMs(queues), mqttMs: takePauseMs(mqtt), leaderChanges: changed.length };
  } finally {
    for (const probe of [...queues, ...mqtt]) probe.stop();
  }
}

/** A kill just after a renewal of the node lease is the worst case, and is the same in every run. */
async function nextRenewal(controller: ClusterNode): Promise<void> {
  for (let earlierMs = Infinity; ;) {
    const { leaseLeftMs } = await statusOf(controller);
    expect(leaseLeftMs !== undefined, 'The controller changed its leader before the kill');
    if (leaseLeftMs > earlierMs) return;
    earlierMs = leaseLeftMs;
    await sleep(LEASE_POLL_MS);
  }
}

async function controllerOf({ nodes }: Cluster): Promise<ClusterNode> {
  for (const node of nodes) {
    const status = await statusOf(node);
    if (status.partitions[0]?.owner === status.node) return node;
  }
  throw new Error('The controller has no leader');
}
