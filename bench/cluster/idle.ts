import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../harness/options.ts';
import type { Row } from '../harness/report.ts';
import { withClusters, type Cluster } from './nodes.ts';
import { earlierBuild } from './release.ts';
import { describeUsage, usageFor, type Usage } from './usage.ts';

const RATIO_MAX = 0.33;
/** A node that has started still compiles, and returns its memory after about 40 s. */
const SETTLE_MS = 50_000;
/** This covers the longest regular interval, in which a node reads the health of NATS. */
const IDLE_SECONDS = 45;
/** The first seconds after the nodes have gone are not counted. */
const ALONE = { settleMs: 1_000, seconds: 4 };

/** The clusters rest side by side, so that a change in the machine's speed affects all alike. */
export async function idleUsages(clusters: readonly Cluster[], seconds: number): Promise<Usage[]> {
  await sleep(SETTLE_MS);
  return Promise.all(clusters.map((cluster) => usageFor(cluster, seconds)));
}

export async function measureIdleCluster(id: string, options: BenchOptions) {
  const earlier = earlierBuild(options);
  const shapes = [{ leaders: 3 }, ...(earlier ? [{ leaders: 3, main: earlier.main }] : [])];
  const details = await withClusters(shapes, async (clusters) => {
    const [ours, theirs] = await idleUsages(clusters, IDLE_SECONDS);
    const cluster = clusters[0]!;
    for (const node of [...cluster.nodes]) cluster.kill(node);
    await sleep(ALONE.settleMs);
    return { ours: ours!, theirs, alone: await usageFor(cluster, ALONE.seconds) };
  });
  const { ours, theirs, alone } = details;
  const cpuMs = ({ nodeCores, natsCores }: Usage): number => (nodeCores + natsCores) * 1000;
  const common = { id, unit: 'ms', against: earlier?.name ?? '' };
  const rows: Row[] = [
    {
      ...common,
      measure: 'CPU time of three idle nodes and NATS, each second',
      ours: cpuMs(ours),
      other: theirs && cpuMs(theirs),
      target: theirs && { kind: 'at-most', value: RATIO_MAX },
      note: `polymq: ${describeUsage(ours)}${theirs ? `; ${common.against}: ${describeUsage(theirs)}` : ''}`,
    },
    {
      ...common,
      measure: 'Of that, the nodes',
      ours: ours.nodeCores * 1000,
      other: theirs && theirs.nodeCores * 1000,
    },
    {
      ...common,
      measure: 'NATS with the same streams and no node',
      ours: cpuMs(alone),
      against: '',
      other: undefined,
    },
  ];
  return { rows, details };
}
