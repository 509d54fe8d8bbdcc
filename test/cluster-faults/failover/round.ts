/* Takes cases through one fault, side by side. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../support/deployments/cluster.ts';
import type { Fault } from './faults.ts';
import { Trial, type Case } from './trial.ts';

/** How long the calls have to reach the frozen leader, and those that need none to be answered. */
const FROZEN_MS = { min: 700, max: 2_500 };
const STEP_MS_MAX = 90_000;
/** More would keep this process too busy for the SDKs' short time limits. */
const PREPARED_AT_ONCE = 12;

let trials = 0;

async function createTrial(cluster: Cluster, one: Case, leaseMs: number, signal: AbortSignal) {
  const node = cluster.nodes[0]!;
  const name = `trial-${++trials}`;
  const client = await one.protocol.connect(node, signal);
  await client.create(name, { leaseMs, ...one.queue });
  return new Trial(one, { name, client, node, signal, leaseMs });
}

/** Returns the first error of each case that has failed. */
export async function runRound(
  cluster: Cluster,
  fault: Fault,
  cases: readonly Case[],
  leaseMs: number,
): Promise<ReadonlyMap<Case, Error>> {
  const over = new AbortController();
  const { signal } = over;
  setMaxListeners(0, signal);
  const errors = new Map<Case, Error>();
  const step = async (one: Case, name: string, work: () => Promise<unknown>): Promise<void> => {
    if (errors.has(one)) return;
    const late = sleep(STEP_MS_MAX, undefined, { signal }).then(() => Promise.reject(new Error('No answer')));
    await Promise.race([work(), late]).catch((cause: unknown) =>
      errors.set(one, new Error(`${name} failed: ${String(cause)}`, { cause })),
    );
  };
  const prepareAll = async <T>(name: string, work: (one: Case) => T | Promise<T>): Promise<Map<Case, T>> => {
    const results = new Map<Case, T>();
    const left = cases.values();
    const prepareRest = async (): Promise<void> => {
      for (const one of left) await step(one, name, async () => results.set(one, await work(one)));
    };
    await Promise.all(Array.from({ length: PREPARED_AT_ONCE }, prepareRest));
    return results;
  };
  try {
    // No lease runs until every queue exists and the leader is known, so a slow machine uses up less of it.
    const created = await prepareAll('The creation', (one) => createTrial(cluster, one, leaseMs, signal));
    const leader = await cluster.leader();
    const prepared = await prepareAll('The preparation', (one) => one.prepare(created.get(one)!));

    leader.signal('SIGSTOP');
    const answered = new Set<Case>();
    const calls = cases.map((one) =>
      step(one, 'The call', () => prepared.get(one)!().then(() => answered.add(one))),
    );
    const local = calls.filter((_, i) => cases[i]!.waits === 'never');
    await Promise.race([Promise.all([...local, sleep(FROZEN_MS.min)]), sleep(FROZEN_MS.max)]);
    for (const one of cases.filter((each) => !errors.has(each))) {
      if (one.waits === 'never' && !answered.has(one))
        errors.set(one, new Error('The call waited for a leader'));
      if (one.waits === undefined && answered.has(one))
        errors.set(one, new Error('The call was not in flight at the fault'));
    }
    await fault(leader, cluster);
    await Promise.all(calls);

    await Promise.all(
      cases.map((one) => step(one, 'The check of the messages', () => created.get(one)!.verify(cluster))),
    );
    return errors;
  } finally {
    over.abort();
  }
}
