// What a stopping node does for its clients before its stages stop.
import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { within } from '../../base/within.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { ControllerElection } from '../../cluster/partitions/controller-election.js';
import { runsOnController, DESCRIPTORS } from '../serving/connectors.js';
import type { Serving } from '../serving/serving.js';
import type { Membership } from './membership.js';

/** How long the controller's leader drains its clients when it has a successor. No node serves meanwhile. */
const HAND_OVER_GRACE_MS = 100;
/** How long a node without NATS takes to send its clients their last errors. */
const REFUSAL_GRACE_MS = 250;

interface Departure {
  /** Only with several partitions. */
  readonly node: ClusterNode | undefined;
  readonly election: ControllerElection;
  readonly membership: Membership;
  readonly serving: Serving;
  readonly clock: Clock;
  readonly log: Log;
}

/** Does all that is possible while the controller still serves the other nodes, which keeps their pause short. */
export async function handOverController(
  { node, election, serving, clock, log }: Departure,
  graceMs: number,
): Promise<void> {
  await election.handOver(graceMs);
  if (node === undefined || !election.hasSuccessor) return;
  // The new leaders of the other partitions need the catalog to begin, or their pause would add to the controller's.
  await within(clock, graceMs, Promise.allSettled([node.reachAll()]));
  const drained = serving.drainConnectors(clientGraceMs(election, graceMs), (name) =>
    DESCRIPTORS.some((one) => one.name === name && one.runsOn === 'every-node'),
  );
  await within(clock, graceMs, drained).catch((error: unknown) =>
    log.warn('Failed to drain client connections before handing over the controller partition', {
      error,
    }),
  );
}

/** Without NATS, most clients have a call waiting. If their connection just closed, Service Bus's would wait a minute for the answer. */
export async function answerWaitingClients({ node, membership, serving, clock }: Departure): Promise<void> {
  if (node === undefined || membership.cluster.coordinator.hasLease !== false) return;
  node.refuseCalls();
  const drained = serving.drainConnectors(REFUSAL_GRACE_MS, (name) => !runsOnController(name));
  await within(clock, REFUSAL_GRACE_MS, Promise.allSettled([drained]));
}

export function clientGraceMs(election: ControllerElection, graceMs: number): number {
  return election.hasSuccessor ? Math.min(graceMs, HAND_OVER_GRACE_MS) : graceMs;
}
