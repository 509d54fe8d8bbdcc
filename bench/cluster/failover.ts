import { setTimeout as sleep } from 'node:timers/promises';
import { compare, type Side } from '../harness/comparison.ts';
import { timedRun } from '../harness/figures.ts';
import type { BenchOptions } from '../harness/options.ts';
import { productMain } from '../harness/paths.ts';
import { hasFailed, type Measurement, type Row } from '../harness/report.ts';
import { median, sum } from '../harness/stats.ts';
import { expect, waitUntil } from '../load/job.ts';
import { commitOffsets, createQueues } from './definitions.ts';
import { statusOf, withClusters, type Cluster, type ClusterNode } from './nodes.ts';
import { probeMqtt, probeQueue, type Probe } from './probes.ts';
import { earlierBuild } from './release.ts';

const QUEUES = 10_000;
const OFFSETS = 150_000;
const LIMITS = [
  { title: 'pause of a queue led elsewhere', figure: 'queueMs', unit: 'ms', summarize: median, value: 500 },
  { title: 'other leader changes', figure: 'leaderChanges', unit: 'partitions', summarize: sum, value: 0 },
] as const;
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

interface KilledSide extends Side {
  readonly kills: readonly Failover[];
}

/** A cluster of this build and one of an earlier build take turns, first empty and then with many definitions. */
export function measureFailover(id: string, options: BenchOptions): Promise<Measurement> {
  const earlier = earlierBuild(options);
  const builds = [{ name: 'polymq', main: productMain() }, ...(earlier ? [earlier] : [])];
  const queues = Math.ceil(QUEUES * options.scale);
  const offsets = Math.ceil(OFFSETS * options.scale);
  const size = `${queues.toLocaleString('en-US')} queues and ${offsets.toLocaleString('en-US')} offsets`;
  const shapes = builds.map(({ main }) => ({ leaders: 3, main }));
  return withClusters(shapes, async (clusters) => {
    const compareKills = async (title: string): Promise<{ rows: readonly Row[]; sides: KilledSide[] }> => {
      const sides = builds.map(({ name }, at) => killedSide(name, clusters[at]!));
      const measure = `Controller killed, ${title}: pause of MQTT`;
      const against = earlier ? { [earlier.name]: 1 } : {};
      const columns = [{ measure, phase: 0, figure: 'time', against }] as const;
      return { rows: (await compare({ id, columns, sides }, options)).rows, sides };
    };
    const empty = await compareKills('an empty cluster');
    for (const cluster of clusters) {
      await createQueues(await controllerOf(cluster), queues);
      await commitOffsets(await controllerOf(cluster), offsets);
    }
    const full = await compareKills(size);
    const kills = full.rows.some(hasFailed) ? undefined : full.sides[0]!.kills;
    const limited = LIMITS.map(({ title, figure, unit, summarize, value }): Row => ({
      id,
      measure: `Controller killed, ${size}: ${title}`,
      unit,
      ours: kills && summarize(kills.map((kill) => kill[figure])),
      against: '',
      other: undefined,
      target: { kind: 'at-most', value },
      note: full.sides
        .map(
          (side) => `${side.name}, ${title}: ${side.kills.map((kill) => kill[figure].toFixed(0)).join(' ')}`,
        )
        .join('; '),
    }));
    return {
      rows: [...limited, ...full.rows, ...empty.rows],
      details: { empty: empty.sides, full: full.sides },
    };
  });
}

function killedSide(name: string, cluster: Cluster): KilledSide {
  const kills: Failover[] = [];
  const takeTurn: Side['takeTurn'] = async () => {
    const kill = await killController(cluster);
    kills.push(kill);
    await cluster.add(1);
    return timedRun('pause of MQTT', kill.mqttMs);
  };
  return { name, warmUpSeconds: 0, kills, takeTurn };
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
