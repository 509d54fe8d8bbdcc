import { appendFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import type { Protocol } from '../../support/uniform-clients/client.ts';
import { PROTOCOLS } from '../../support/uniform-clients/index.ts';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { StallWatch } from '../../support/harness/stall-watch.ts';
import { Workload } from '../../support/workload/workload.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { checkInternalErrors } from '../../support/harness/internal-errors.ts';
import { startOffsets } from './offsets.ts';
import { formatPauses, formatSeconds, type Pauses } from './pauses.ts';
import type { SideLoad } from './side-load.ts';

/** The shortest that Pub/Sub allows. */
const LEASE_MS = 10_000;
/** After this many rounds, all messages are received and the queues must be empty. */
const DRAIN_EVERY = 10;
/** Output lines that are worth noting in a round's summary. */
const NOTES = [
  [/new stream leader for .*(-journal-|KV_)/, 'NATS chose its last leader'],
  [/Resetting stream cluster state/, 'NATS reset a stream'],
  [/returned a missing or different copy of a stored message/, 'a node met replicas that differ'],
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

interface Additions {
  /** Runs before the workload creates its queues. */
  readonly prepare?: () => Promise<void>;
  readonly protocols?: readonly Protocol[];
  readonly loads?: readonly ((cluster: Deployment, pauseMs: number) => Promise<SideLoad>)[];
}

/**
 * Starts the cluster, and plays the rounds while clients of every protocol send and consume through all nodes. Logs each
 * round's pauses, the final counts and a table of the pauses. Throws at the first violated guarantee, and keeps the logs.
 */
export async function playRounds(
  cluster: Deployment,
  rounds: Iterable<Round>,
  { betweenSendsMs, log }: LoadOptions,
  { prepare, protocols = [], loads = [] }: Additions,
): Promise<void> {
  const flows = [...PROTOCOLS, ...protocols].map((protocol) => ({
    protocol,
    batches: [1, 2],
    pauseMs: betweenSendsMs,
    leaseMs: LEASE_MS,
  }));
  const workload = new Workload(cluster, flows);
  const sides: SideLoad[] = [];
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
    for (const start of [startOffsets, ...loads]) sides.push(await start(cluster, betweenSendsMs));
    for (const { name, play } of rounds) {
      if (count++ % DRAIN_EVERY === 0) await workload.start();
      where = `round ${count}, ${name}`;
      const describeLoad = watchLoad(stalls);
      const startedAt = performance.now();
      notedAt.clear();
      workload.takePauses();
      const queues = await play(note);
      await Promise.all([workload.progress(), ...sides.map((side) => side.check())]);
      note('over');
      const { pauses, text } = takePauses(workload, queues);
      trials.set(name, [...(trials.get(name) ?? []), pauses]);
      const notes = [...notedAt].map(([event, at]) => `${event} at ${formatSeconds(at - startedAt)} s`);
      log([where, ...notes, describeLoad(), text].join('; '));
      checkInternalErrors();
      if (count % DRAIN_EVERY === 0) await workload.drain();
    }
    if (count % DRAIN_EVERY !== 0) await workload.drain();
    const summaries = await Promise.all(sides.map((side) => side.finish()));
    checkInternalErrors();
    log(['nothing lost:', workload.summary, ...summaries].join('\n'));
  } catch (error) {
    await workload.stop();
    const explained = await workload.explain(where, error);
    keep('rounds', explained.message);
    log(`${where} failed. The logs of all programs are in ${logs.path}`);
    throw explained;
  } finally {
    log(formatPauses(trials));
    stalls.stop();
    await Promise.all([workload, ...sides].map((one) => one.stop()));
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
