import { PROTOCOLS } from '../../rig/clients/index.js';
import type { Cluster } from '../../rig/deployments/cluster.js';
import { StallWatch } from '../../rig/stall-watch.js';
import { Workload } from '../../rig/workload/workload.js';

/** The shortest that Pub/Sub allows. */
const LEASE_MS = 10_000;
/** After this many rounds, all messages are received and the queues must be empty. */
const DRAIN_EVERY = 10;
/** Output lines that are worth noting in a round's summary. */
const NOTES = [
  [/new stream leader for .*(-journal-|KV_)/, 'NATS chose its last leader'],
  [/Resetting stream cluster state/, 'NATS reset a stream'],
  [/returned a missing or different copy of a stored message/, 'a node met replicas that differ'],
  [/"message":"Internal error/, 'a node logged an internal error'],
] as const;

export interface Round {
  readonly name: string;
  /** Disturbs the cluster, and resolves when it has settled. */
  readonly play: () => Promise<void>;
}

export interface LoadOptions {
  /** Each sender's mean pause. If the cores are always busy, the measured pauses come from the scheduler as much as from the cluster. */
  readonly betweenSendsMs: number;
  readonly log: (line: string) => void;
}

/**
 * Starts the cluster, and plays the rounds while clients of every protocol send and consume through all nodes. Logs each
 * round's pauses and the final counts. Throws at the first violated guarantee.
 */
export async function playRounds(
  cluster: Cluster,
  rounds: readonly Round[],
  { betweenSendsMs, log }: LoadOptions,
): Promise<void> {
  const flows = PROTOCOLS.map((protocol) => ({
    protocol,
    batches: [1, 2],
    pauseMs: betweenSendsMs,
    leaseMs: LEASE_MS,
  }));
  const workload = new Workload(cluster, flows);
  const stalls = new StallWatch();
  const notedAt = new Map<string, number>();
  for (const program of cluster.programs) {
    program.on('line', (line) => {
      for (const [pattern, note] of NOTES) if (pattern.test(line)) notedAt.set(note, performance.now());
    });
  }
  let where = 'at the start';
  try {
    await cluster.start();
    await workload.create();
    for (const [i, { name, play }] of rounds.entries()) {
      if (i % DRAIN_EVERY === 0) await workload.start();
      where = `round ${i + 1} of ${rounds.length}, ${name}`;
      const startedAt = performance.now();
      const stalledBefore = stalls.totalMs;
      notedAt.clear();
      workload.takePauses();
      await play();
      await workload.progress();
      const notes = [...notedAt].map(([note, at]) => `${note} after ${(at - startedAt).toFixed(0)} ms`);
      const stalledMs = stalls.totalMs - stalledBefore;
      if (stalledMs > 0) notes.push(`this process stood still for ${stalledMs.toFixed(0)} ms`);
      log([where, ...notes, `longest pause of sends/receives in ms: ${workload.takePauses()}`].join('; '));
      if ((i + 1) % DRAIN_EVERY === 0 || i + 1 === rounds.length) await workload.drain();
    }
    log(`nothing lost:\n${workload.summary}`);
  } catch (error) {
    await workload.stop();
    throw await workload.explain(where, error);
  } finally {
    stalls.stop();
    await workload.stop();
    await cluster.close();
  }
}
