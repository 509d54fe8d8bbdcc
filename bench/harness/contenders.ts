// Chooses the servers of a comparison, and keeps them running during it.
import type { Run } from '../load/job.ts';
import type { Contender, Server } from '../server/server.ts';
import { compare, Skipped, type Column, type Side } from './comparison.ts';
import type { BenchOptions } from './options.ts';
import { productMain } from './paths.ts';
import { acquire } from './pool.ts';
import { BASELINE, type Measurement } from './report.ts';

/** What Node.js needs. */
const WARM_UP_SECONDS = { quick: 3, full: 10 };
/** A JVM that has run another load only has to compile the code that this load adds. */
const SECOND_WARM_UP_SHARE = 0.15;

export interface ServerComparison {
  readonly id: string;
  readonly columns: readonly Column[];
  /** Polymq comes first. */
  readonly contenders: readonly Contender[];
  /** No server's warm-up is shorter. All servers share one client process, which compiles its code meanwhile. */
  readonly clientWarmUpSeconds: number;
  takeTurn(server: Server, contender: Contender): Promise<Run>;
  /** A second comparison of the same processes, for turns that would disturb those of the first. */
  readonly afterwards?: Pick<ServerComparison, 'columns' | 'takeTurn'>;
}

/** Whether `--peers` selects a contender. The bare servers always take part. */
export function wanted(contender: Contender, options: BenchOptions): boolean {
  return contender.isCeiling === true || options.peers.includes(contender.name);
}

/** Polymq, the peers that `--peers` selects, and the build of `--baseline` with Polymq's settings. */
export function contendersOf(
  ours: Contender,
  peers: readonly Contender[],
  options: BenchOptions,
): Contender[] {
  const { baseline, baselineNode } = options;
  const contenders = [ours, ...peers.filter((peer) => wanted(peer, options))];
  if (baseline === undefined) return contenders;
  return [
    ...contenders,
    { ...ours, name: BASELINE, start: () => ours.start(productMain(baseline), baselineNode) },
  ];
}

/** Starts the servers, compares them, and stops them. One that cannot start gets rows without its figures. */
export async function compareServers(
  comparison: ServerComparison,
  options: BenchOptions,
): Promise<Measurement> {
  const { id, columns, contenders, clientWarmUpSeconds, afterwards } = comparison;
  let current: Pick<ServerComparison, 'takeTurn'> = comparison;
  const servers: Server[] = [];
  const sideOf = async (contender: Contender): Promise<Side> => {
    const absent = contender.absent();
    if (absent !== undefined) throw new Skipped(absent);
    const server = await acquire(contender);
    servers.push(server);
    const seconds =
      (contender.warmUpSeconds ?? WARM_UP_SECONDS[options.quick ? 'quick' : 'full']) *
      (server.isWarm ? SECOND_WARM_UP_SHARE : 1);
    return {
      name: contender.name,
      pid: contender.isCluster === true ? undefined : server.pid,
      warmUpSeconds: Math.max(seconds, clientWarmUpSeconds),
      takeTurn: () => current.takeTurn(server, contender),
    };
  };
  try {
    const sides: Side[] = [];
    for (const contender of contenders) {
      const started = sideOf(contender);
      const failed: Side = {
        name: contender.name,
        warmUpSeconds: 0,
        takeTurn: async () => (await started).takeTurn(),
      };
      sides.push(await started.catch(() => failed));
    }
    const first = await compare({ id, columns, sides }, options);
    if (afterwards === undefined) return first;
    current = afterwards;
    const warmSides = sides.map((side) => ({ ...side, warmUpSeconds: 0 }));
    const second = await compare({ id, columns: afterwards.columns, sides: warmSides }, options);
    return { rows: [...first.rows, ...second.rows], details: [first.details, second.details] };
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

/** Compares servers that are started for each turn. Only the client is warmed up, which all servers share. */
export function compareNewServers(
  comparison: Omit<ServerComparison, 'afterwards'>,
  options: BenchOptions,
): Promise<Measurement> {
  const { id, columns, contenders, clientWarmUpSeconds } = comparison;
  const sides = contenders.map((contender): Side => ({
    name: contender.name,
    warmUpSeconds: clientWarmUpSeconds / contenders.length,
    async takeTurn() {
      const absent = contender.absent();
      if (absent !== undefined) throw new Skipped(absent);
      const server = await contender.start();
      return comparison.takeTurn(server, contender).finally(() => server.stop());
    },
  }));
  return compare({ id, columns, sides }, options);
}
