import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../harness/options.js';
import type { Row } from '../harness/report.js';
import { NODE_SHARE, shareAbsent, withShares } from '../harness/share.js';
import { withCluster, type Cluster } from './nodes.js';
import { UNCOMPRESSED, withTraffic, type Entry, type Protocol } from './traffic.js';
import { describeUsage, usageFor, type Usage } from './usage.js';

const RATIO_MIN = 2.2;
/** Each node compiles its code, without a limit, until it has used this much CPU time. */
const WARM_UP_CPU_SECONDS = 5;
const WARM_UP_SECONDS_MAX = 25;
/** The queues of requests fill up under the limit before the timing starts. */
const SETTLE_MS = 1_500;

/** A limited node does everything more slowly, so its lease is longer by the same factor. */
const SETTINGS = { ...UNCOMPRESSED, NATS_LEASE_MS: String(Math.round(2_000 / NODE_SHARE)) };

export interface Scaling {
  readonly title: string;
  readonly protocol: Protocol;
  /** Adds a figure without a target, for clients that connect to their queue's leader. */
  readonly alsoAtLeaders?: true;
}

/** Measures one node, adds two, and measures again with the same clients. */
export async function measureScaling(
  id: string,
  { title, protocol, alsoAtLeaders }: Scaling,
  options: BenchOptions,
) {
  const absent = shareAbsent();
  if (absent !== undefined) {
    const row: Row = {
      id,
      measure: title,
      unit: '',
      ours: undefined,
      against: '',
      other: undefined,
      note: `skipped: ${absent}`,
    };
    return { rows: [row], details: absent };
  }
  const details = await withCluster({ leaders: 1, settings: SETTINGS }, async (cluster) => {
    const measure = (entry: Entry): Promise<Usage> =>
      withTraffic(cluster, { protocol, entry }, async (received) => {
        if (entry === 'any') await warmUp(cluster);
        return withShares(cluster.nodePids, async () => {
          await sleep(SETTLE_MS);
          return usageFor(cluster, options.seconds * options.runs, received);
        });
      });
    const one = await measure('any');
    await cluster.add(2);
    return { one, three: await measure('any'), atLeaders: alsoAtLeaders && (await measure('leader')) };
  });
  const { one, three, atLeaders } = details;
  const rowOf = (usage: Usage, suffix: string): Row => ({
    id,
    measure: `Three nodes of ${NODE_SHARE.toFixed(2)} core each, ${title}${suffix}`,
    unit: 'msg/s',
    ours: usage.messages,
    against: 'one-node',
    other: one.messages,
    note: `one node: ${describeUsage(one)}; three nodes${suffix}: ${describeUsage(usage)}`,
  });
  const rows: Row[] = [{ ...rowOf(three, ''), target: { kind: 'at-least', value: RATIO_MIN } }];
  if (atLeaders) rows.push(rowOf(atLeaders, ', if clients knew their queue’s leader'));
  return { rows, details };
}

export async function warmUp(cluster: Cluster): Promise<void> {
  let left = WARM_UP_CPU_SECONDS * cluster.nodes.length;
  for (let second = 0; left > 0 && second < WARM_UP_SECONDS_MAX; second++)
    left -= (await usageFor(cluster, 1)).nodeCores;
}
