import { within } from '../../base/within.ts';
import { DataMissing, joinWithRetries, NatsUnreachable } from '../../cluster/join.ts';
import type { ControllerElection } from '../../cluster/partitions/controller-election.ts';
import type { ApiListener } from '../../transport/api/listener.ts';
import { BrokerError } from '../../core/errors.ts';
import type { InstanceParts } from '../instance.ts';
import type { Serving } from '../serving/serving.ts';
import { startProbes } from './interim-probes.ts';
import type { Cluster } from './join.ts';

/** How long a stop waits for an attempt that is under way. */
const LEAVE_MS = 200;

type Parts = InstanceParts & { readonly serving: Serving; readonly election: ControllerElection };

/** Calls `join` until NATS lets this node in, and answers the probes on the API port meanwhile. A stop ends the wait at once. */
export async function waitToJoin(
  parts: Parts,
  join: (isRetry: boolean) => Promise<Cluster>,
): Promise<Cluster> {
  const { serving, election, isPatient = false, waitsForNats = false, clock, log } = parts;
  let reason = 'this node is connecting to NATS';
  let probes: Promise<ApiListener> | undefined;
  const listen = (): Promise<ApiListener> => startProbes(parts, serving, () => reason);
  const attempt = async (isRetry: boolean): Promise<Cluster> => {
    // Most starts succeed at once, and need not load the probes' code.
    if (isRetry && waitsForNats) await (probes ??= listen()).catch(asWrongSetting);
    return join(isRetry).catch((error: unknown) => {
      reason = describeFailure(error);
      throw error;
    });
  };
  if (isPatient) await (probes = listen());
  const joining = joinWithRetries(attempt, {
    isPatient,
    waitsForNats,
    isCancelled: () => election.isCancelled,
    clock,
    log,
  });
  try {
    // Before the node has joined, `leading` can only reject, which it does when the node is stopped.
    return await Promise.race([joining, election.leading.then(() => joining)]);
  } catch (error) {
    // An attempt that is still running may succeed. The node then leaves again, so that the others need not wait for its lease.
    const left = joining.then((cluster) => cluster.close()).catch(() => undefined);
    await within(clock, LEAVE_MS, left);
    throw error;
  } finally {
    await probes?.then(
      (listener) => listener.stop(),
      () => undefined,
    );
  }
}

/** The probes need no login, so this leaves out the addresses and the details, which are in the log. */
function describeFailure(error: unknown): string {
  if (error instanceof DataMissing) return error.message;
  if (error instanceof NatsUnreachable) return 'NATS does not answer';
  return BrokerError.from(error).kind === 'precondition'
    ? "NATS refuses this node. The node's log says why"
    : 'NATS answers, but JetStream is not ready. Check that most of its servers are running and reach each other';
}

/** A port that is taken does not become free by waiting for NATS. */
function asWrongSetting(cause: unknown): never {
  throw new BrokerError('precondition', cause instanceof Error ? cause.message : String(cause), { cause });
}
