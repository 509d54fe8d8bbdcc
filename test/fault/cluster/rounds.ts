import { appendFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { PROTOCOLS } from '../../rig/clients/index.js';
import type { Deployment } from '../../rig/deployments/deployment.js';
import { StallWatch } from '../../rig/stall-watch.js';
import { Workload } from '../../rig/workload/workload.js';
import { temporaryFolder } from '../../support/harness/folder.js';
import { formatPauses, formatSeconds, type Pauses } from './pauses.js';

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
  /** Disturbs the cluster, and resolves when it has settled. `note` adds an event to the round's summary. */
  readonly play: (note: (text: string) => void) => Promise<Pauses>;
}

export interface LoadOptions {
  /** Each sender's mean pause. If the cores are always busy, the measured pauses come from the scheduler as much as from the cluster. */
  readonly betweenSendsMs: number;
  readonly log: (line: string) => void;
}

/**
 * Starts the cluster, and plays the rounds while clients of every protocol send and consume through all nodes. Logs each
 * round's pauses, the final counts and a table of the pauses. Throws at the first violated guarantee, and keeps the logs.
 */
export async function playRounds(
  cluster: Deployment,
  rounds: Iterable<Round>,
  { betweenSendsMs, log }: LoadOptions,
  prepare?: () => Promise<void>,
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
  const trials = new Map<string, Pauses[]>();
  const logs = temporaryFolder();
  const keep = (name: string, line: string): void =>
    appendFileSync(join(logs.path, `${name}.log`), `${line}\n`);
  for (const program of cluster.programs) {
    program.on('line', (line) => {
      keep(program.name, line);
      for (const [pattern, note] of NOTES) if (pattern.test(line)) notedAt.set(note, performance.now());
    });
  }
  let where = 'at the start';
  let count = 0;
  const note = (text: string): void => {
    notedAt.set(text, performance.now());
    keep('rounds', `${new Date().toISOString()} ${where}: ${text}`);
  };
  try {
    await cluster.start();
    await prepare?.();
    await workload.create();
    for (const { name, play } of rounds) {
      if (count++ % DRAIN_EVERY === 0) await workload.start();
      where = `round ${count}, ${name}`;
      const describeLoad = watchLoad(stalls);
      const startedAt = performance.now();
      notedAt.clear();
      workload.takePauses();
      const queues = await play(note);
      await workload.progress();
      note('over');
      const { pauses, text } = takePauses(workload, queues);
      trials.set(name, [...(trials.get(name) ?? []), pauses]);
      const notes = [...notedAt].map(([event, at]) => `${event} at ${formatSeconds(at - startedAt)} s`);
      log([where, ...notes, describeLoad(), text].join('; '));
      if (count % DRAIN_EVERY === 0) await workload.drain();
    }
    if (count % DRAIN_EVERY !== 0) await workload.drain();
    log(`nothing lost:\n${workload.summary}`);
  } catch (error) {
    await workload.stop();
    const explained = await workload.explain(where, error);
    keep('rounds', explained.message);
    log(`${where} failed. The logs of all programs are in ${logs.path}`);
    throw explained;
  } finally {
    log(formatPauses(trials));
    stalls.stop();
    await workload.stop();
    await cluster.close();
  }
  logs.remove();
}

/** Adds the libraries' pauses to those of the queues. */
function takePauses(workload: Workload, queues: Pauses): { pauses: Pauses; text: string } {
  const flows = workload.takePauses();
  const backMs = queues.failover ?? queues.recovery;
  const back = backMs === undefined ? '' : `every queue was back after ${formatSeconds(backMs)} s; `;
  const each = flows.map(
    ({ name, sendsMs, receivesMs }) => `${name} ${formatSeconds(sendsMs)}/${formatSeconds(receivesMs)}`,
  );
  return {
    pauses: {
      ...queues,
      sends: Math.max(...flows.map(({ sendsMs }) => sendsMs)),
      receives: Math.max(...flows.map(({ receivesMs }) => receivesMs)),
    },
    text: `${back}longest pause of sends/receives in s: ${each.join(', ')}`,
  };
}

/** Returns a function that says how busy the machine has been since this call. */
function watchLoad(stalls: StallWatch): () => string {
  const busyMs = (): number =>
    cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
  const busyBefore = busyMs();
  const stalledBefore = stalls.totalMs;
  const startedAt = performance.now();
  return () => {
    const cores = (busyMs() - busyBefore) / (performance.now() - startedAt);
    const stalledMs = stalls.totalMs - stalledBefore;
    const stalled = stalledMs > 0 ? `, and this process stood still for ${formatSeconds(stalledMs)} s` : '';
    return `${cores.toFixed(1)} of ${cpus().length} cores were busy${stalled}`;
  };
}
