import { setTimeout as sleep } from 'node:timers/promises';
import { compare, type Column, type Side } from '../harness/comparison.ts';
import type { BenchOptions } from '../harness/options.ts';
import type { Measurement } from '../harness/report.ts';
import { NODE_SHARE, shareAbsent, withShares } from '../harness/share.ts';
import { withClusters, type Cluster } from './nodes.ts';
import { UNCOMPRESSED, withTraffic, type Entry, type Protocol } from './traffic.ts';
import { runOf, usageFor } from './usage.ts';

const RATIO_MIN = 2.2;
/** Each node compiles its code, without a limit, until it has used this much CPU time. */
const WARM_UP_CPU_SECONDS = 15;
const WARM_UP_SECONDS_MAX = 50;
/** The clients start without the limit for this long. Their requests then queue up under it for as long, before the timing starts. */
const SETTLE_MS = 1_500;
/** A limited node answers in waves, so its turns are longer than `--seconds`. */
const TURN_FACTOR = 3;

/** A limited node does everything more slowly, so its lease is longer by the same factor. */
const SETTINGS = { ...UNCOMPRESSED, NATS_LEASE_MS: String(Math.round(2_000 / NODE_SHARE)) };

export interface Scaling {
  readonly title: string;
  readonly protocol: Protocol;
  /** Adds a figure without a target, for clients that connect to their queue's leader. */
  readonly alsoAtLeaders?: true;
}

/** A cluster of three nodes and a cluster of one take turns with the same clients. */
export async function measureScaling(
  id: string,
  { title, protocol, alsoAtLeaders }: Scaling,
  options: BenchOptions,
): Promise<Measurement> {
  const absent = shareAbsent();
  if (absent !== undefined) {
    const row = { id, measure: title, unit: '', ours: undefined, against: '', other: undefined };
    return { rows: [{ ...row, note: `skipped: ${absent}` }], details: absent };
  }
  const sideOf = (name: string, cluster: Cluster, entry: Entry): Side => ({
    name,
    warmUpSeconds: 0,
    takeTurn: () =>
      withTraffic(cluster, { protocol, entry }, async (received) => {
        await sleep(SETTLE_MS);
        return withShares(cluster.nodePids, async () => {
          await sleep(SETTLE_MS);
          return runOf(title, await usageFor(cluster, options.seconds * TURN_FACTOR, received));
        });
      }),
  });
  const columnOf = (ours: string, suffix: string, target?: number): Column => ({
    measure: `Three nodes of ${NODE_SHARE.toFixed(2)} core each, ${title}${suffix}`,
    phase: 0,
    figure: 'rate',
    ours,
    against: { 'one-node': target },
  });
  const shapes = [3, 1].map((leaders) => ({ leaders, settings: SETTINGS }));
  return withClusters(shapes, async (clusters) => {
    for (const cluster of clusters)
      await withTraffic(cluster, { protocol, entry: 'any' }, () => warmUp(cluster));
    const [three, one] = clusters as [Cluster, Cluster];
    const sides = [sideOf('three-nodes', three, 'any'), sideOf('one-node', one, 'any')];
    const columns = [columnOf('three-nodes', '', RATIO_MIN)];
    if (alsoAtLeaders) {
      sides.push(sideOf('at-leaders', three, 'leader'));
      columns.push(columnOf('at-leaders', ', if clients knew their queue’s leader'));
    }
    return compare({ id, columns, sides }, options);
  });
}

export async function warmUp(cluster: Cluster): Promise<void> {
  let left = WARM_UP_CPU_SECONDS * cluster.nodes.length;
  for (let second = 0; left > 0 && second < WARM_UP_SECONDS_MAX; second++)
    left -= (await usageFor(cluster, 1)).nodeCores;
}
