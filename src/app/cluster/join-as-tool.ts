import { joinWithRetries } from '../../cluster/join.ts';
import { BrokerError } from '../../core/errors.ts';
import type { StoppedStoreParts } from '../store/stopped-store.ts';
import { joinCluster, type Cluster } from './join.ts';

/** How long a command waits for NATS servers that have just started, as they have before a restore. */
const WAIT_MS_MAX = 60_000;

/** Joins a cluster for a command that serves no clients. It waits for JetStream, but not for servers that do not answer. */
export async function joinAsTool(
  { config, clock, ids, log }: StoppedStoreParts,
  mustExist: boolean,
): Promise<Cluster> {
  const about = (): { role: string } => ({ role: 'tool' });
  let isOver = false;
  const deadline = clock.after(WAIT_MS_MAX, () => (isOver = true));
  // The clock's timers do not keep the process alive between two attempts.
  const alive = setInterval(() => undefined, WAIT_MS_MAX);
  const attempt = (isRetry: boolean): Promise<Cluster> =>
    joinCluster({ config, id: ids.uuid(), about, mustExist, isRetry, clock, log }).catch((cause: unknown) => {
      if (!(cause instanceof BrokerError)) {
        const advice = 'Check that all NATS servers are running and reach each other';
        throw new BrokerError('unavailable', `JetStream is not ready (${String(cause)}). ${advice}`, {
          cause,
        });
      }
      if (cause.kind === 'not-found') isOver = true;
      throw cause;
    });
  try {
    return await joinWithRetries(attempt, { isPatient: false, isCancelled: () => isOver, clock, log });
  } finally {
    deadline.cancel();
    clearInterval(alive);
  }
}
