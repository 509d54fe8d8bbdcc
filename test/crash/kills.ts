import { cpSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededIds } from '../../src/base/ids.ts';
import { PROTOCOLS } from '../support/uniform-clients/index.ts';
import { pubSub } from '../support/uniform-clients/pubsub.ts';
import { sns } from '../support/uniform-clients/sns.ts';
import { suffer } from '../support/deployments/faults.ts';
import { SingleProcess } from '../support/deployments/single-process.ts';
import { StallWatch } from '../support/harness/stall-watch.ts';
import { nameOf, type FlowOptions } from '../support/workload/flow.ts';
import { Troubles, Worker } from '../support/workload/worker.ts';
import { Workload } from '../support/workload/workload.ts';
import { checkInternalErrors } from '../support/harness/internal-errors.ts';
import { createScenarios, type Scenario } from './scenarios.ts';

export interface KillOptions {
  readonly kills: number;
  readonly seed: number;
  /** The names of the flows and scenarios to run. If it is empty, all run. */
  readonly only?: readonly string[];
  readonly log?: (line: string) => void;
  /** Whether to keep the store after a violation. The error then names its path. */
  readonly keepStore?: boolean;
}

/** The kill comes within this time, once every client has made progress. */
const LOAD_MS_MAX = 900;
/** After a kill, the test waits for the leases of the messages that were in flight. */
const LEASE_MS = 2_000;
/** These protocols allow no shorter lease, so their consumers work before fewer kills. */
const LONG_LEASES_MS: Readonly<Record<string, number>> = { gcp: 10_000, 'service-bus': 5_000 };
const KILLS_PER_LONG_LEASE = 6;
/** Their clients are fast enough to keep the journal busy. */
const BULK = ['amqp', 'native'];

const FLOWS: readonly FlowOptions[] = [
  ...PROTOCOLS.map((protocol) => ({ protocol })),
  { protocol: sns, name: 'sns-fan-out', copies: ['sns-copy-1', 'sns-copy-2'], batches: [3, 3] },
  { protocol: pubSub, name: 'pubsub-fan-out', copies: ['pubsub-copy'] },
].map((flow) => ({
  batches: BULK.includes(flow.protocol.name) ? [1, 10, 300] : [1, 5, 10],
  pauseMs: 0,
  leaseMs: LONG_LEASES_MS[flow.protocol.listener] ?? LEASE_MS,
  ...flow,
}));

/**
 * Loads a broker over every protocol, kills it at a random moment, restarts it on the same store and checks every
 * guarantee, `kills` times. Returns a summary, or throws the violation with the seed in its message.
 */
export async function runKills({ kills, seed, only = [], log, keepStore }: KillOptions): Promise<string> {
  const random = new SeededIds(seed);
  const broker = new SingleProcess();
  const isChosen = (name: string): boolean => only.length === 0 || only.includes(name);
  const workload = new Workload(
    broker,
    FLOWS.filter((flow) => isChosen(nameOf(flow))),
  );
  const scenarios = createScenarios(broker, random).filter(({ name }) => isChosen(name));
  const stalls = new StallWatch();
  let kill = 1;
  try {
    await broker.start();
    await workload.create();
    for (; kill <= kills; kill++) {
      const stalledBefore = stalls.totalMs;
      const troubles = new Troubles();
      const ms = random.below(LOAD_MS_MAX);
      const workers = await startScenarios(broker, scenarios, troubles);
      await workload.start(workload.flows.filter(({ options }) => isConsumedBefore(kill, options)));
      await sleep(ms);
      await suffer(broker, 'kill-owner', () => Promise.all([workload, ...workers].map((one) => one.stop())));
      const restartedAt = performance.now();
      for (const one of scenarios) await workload.run(one.protocol, (client) => one.verify(client));
      await workload.drain();
      for (const one of [troubles, ...workload.flows.map((flow) => flow.troubles)]) {
        if (one.failure !== undefined) throw one.failure;
        // Only a stall of the machine may break a connection to a running broker.
        if (one.retried.size > 0 && stalls.totalMs === stalledBefore)
          throw new Error(`Requests failed: ${String(one)}`);
        one.retried.clear();
      }
      log?.(
        `kill ${kill} after ${ms} ms, checked in ${(performance.now() - restartedAt).toFixed(0)} ms; ${await sizesOf(broker)}`,
      );
    }
    checkInternalErrors();
    return workload.summary;
  } catch (error) {
    await broker.stop();
    const kept = `${broker.folder.path}-kept`;
    if (keepStore)
      cpSync(broker.folder.path, kept, { recursive: true, filter: (path) => !path.endsWith('.socket') });
    throw await workload.explain(
      `seed ${seed}, kill ${kill} of ${kills}${keepStore ? `, store in ${kept}` : ''}`,
      error,
    );
  } finally {
    stalls.stop();
    await workload.stop();
    await broker.close();
  }
}

/** Other kills find a backlog. A fan-out always has one, so that its copies can be compared. */
function isConsumedBefore(kill: number, { leaseMs, copies }: FlowOptions): boolean {
  return copies === undefined && (kill - 2) % (leaseMs > LEASE_MS ? KILLS_PER_LONG_LEASE : 2) === 0;
}

/** Resolves when each has made a step. */
async function startScenarios(
  deployment: SingleProcess,
  scenarios: Scenario[],
  troubles: Troubles,
): Promise<Worker[]> {
  const waiting = new Set(scenarios);
  const workers = scenarios.map(
    (one) =>
      new Worker({ deployment, protocol: one.protocol, troubles }, 0, ({ client }) =>
        one.load(client, () => waiting.delete(one)),
      ),
  );
  await deployment.until('the scenarios to start', () => {
    if (troubles.failure !== undefined) throw troubles.failure;
    return waiting.size === 0;
  });
  return workers;
}

/** The sizes of the broker's heap and store, which reveal growth over many kills. */
async function sizesOf({ node }: SingleProcess): Promise<string> {
  const metrics = (await (await fetch(`${node.apiUrl}/metrics`)).text()).split('\n');
  const megabytes = (name: string): string =>
    (Number(metrics.find((line) => line.startsWith(`polymq_${name} `))?.split(' ')[1]) / 1e6).toFixed(1);
  return `heap ${megabytes('process_memory_bytes{kind="heap_used"}')} MB, store ${megabytes('store_used_bytes')} MB`;
}
