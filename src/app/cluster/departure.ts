// What a stopping node does for its clients before its stages stop, and how it ends their waits.
import type { Clock } from '../../base/clock.ts';
import { within } from '../../base/within.ts';
import type { ClusterNode } from '../../cluster/node.ts';
import type { ControllerElection } from '../../cluster/partitions/controller-election.ts';
import { isShared, runsOnController } from '../serving/connectors.ts';
import type { Serving } from '../serving/serving.ts';
import type { Membership } from './membership.ts';

/** How long the controller's leader drains its clients when it has a successor. What only the controller does pauses meanwhile. */
const HAND_OVER_GRACE_MS = 100;
/** How long a node without NATS takes to send its clients their last errors. */
const REFUSAL_GRACE_MS = 250;
/** How long, beyond the grace period, a stopping node waits for its connectors to finish starting or stopping. */
const OVERRUN_MS = 4_000;

export interface Departure {
  /** Only with several partitions. */
  readonly node: ClusterNode | undefined;
  readonly election: ControllerElection;
  readonly membership: Membership;
  readonly serving: Serving;
  readonly clock: Clock;
}

/** Connectors may wait for the cluster without a time limit. If their `work` overruns, closing the node rejects all their calls. */
export async function awaitConnectors(
  { node, clock }: Pick<Departure, 'node' | 'clock'>,
  graceMs: number,
  work: Promise<void>,
): Promise<void> {
  // The later call of `close` reports its failure.
  const timer = clock.after(graceMs + OVERRUN_MS, () => void node?.close().catch(() => undefined));
  await work.finally(() => timer.cancel());
}

/** Does all that is possible while the controller still serves the other nodes, which keeps their pause short. */
export async function handOverController(
  { node, election, clock }: Departure,
  graceMs: number,
): Promise<void> {
  await election.handOver(graceMs);
  if (node === undefined || !election.hasSuccessor) return;
  // The new leaders of the other partitions need the catalog to begin, or their pause would add to the controller's.
  await within(clock, graceMs, Promise.allSettled([node.reachAll()]));
}

/** Without NATS, most clients have a call waiting. If their connection just closed, Service Bus's would wait a minute for the answer. */
export async function answerWaitingClients({ node, membership, serving, clock }: Departure): Promise<void> {
  if (node === undefined || membership.cluster.coordinator.hasLease !== false) return;
  node.refuseCalls();
  const drained = serving.drainConnectors(
    () => REFUSAL_GRACE_MS,
    (name) => !runsOnController(name),
  );
  await within(clock, REFUSAL_GRACE_MS, Promise.allSettled([drained]));
}

/** The clients of a `shared` connector may not wait for the outcomes of their publishes, so those get all the time to be stored. */
export function clientGraceMsMax(election: ControllerElection, connector: string): number {
  return election.hasSuccessor && !isShared(connector) ? HAND_OVER_GRACE_MS : Infinity;
}
