import type { Clock, Timer } from '../base/clock.ts';
import { within } from '../base/within.ts';
import type { Coordinator } from './contract.ts';

/**
 * The shortest time without a node lease after which a node counts as cut off. NATS needs up to ten seconds for an election,
 * and the node must have had time to try another server.
 */
const CUT_OFF_MS_MIN = 15_000;
const CUT_OFF_LEASES = 7.5;
const POLL_MS = 1_000;
/** How long a node without a node lease waits for its partitions to close. */
const CLOSE_MS_MAX = 2_000;

interface CutOffParts {
  readonly coordinator: Pick<Coordinator, 'hasLease'>;
  readonly leaseMs: number;
  readonly clock: Clock;
}

/**
 * Calls `cutOff` once, when this node has had no node lease for longer than an election explains. It counts polls and reads no clock, so
 * that neither a frozen process nor a clock that jumps looks like a lost NATS.
 */
export function watchForCutOff(
  { coordinator, leaseMs, clock }: CutOffParts,
  cutOff: (reason: string) => void,
): Timer {
  const limitMs = Math.max(CUT_OFF_MS_MIN, leaseMs * CUT_OFF_LEASES);
  let expiredMs = 0;
  const poll = (): void => {
    expiredMs = coordinator.hasLease === false ? expiredMs + POLL_MS : 0;
    // Add one lease to the time, because the last successful renewal was that long before the lease expired.
    if (leaseMs + expiredMs < limitMs) timer = clock.after(POLL_MS, poll);
    else cutOff(`This node could not write to NATS for ${Math.round(limitMs / 1000)} s`);
  };
  let timer = clock.after(POLL_MS, poll);
  return { cancel: () => timer.cancel() };
}

/**
 * Waits until the partitions have closed, but gives up after `CLOSE_MS_MAX` without a node lease. A replay or a checkpoint
 * would otherwise repeat its requests for minutes. That work ends when the connection to NATS closes, and the next leader
 * fences it as after a crash.
 */
export async function closedOrCutOff(
  { coordinator, clock }: Omit<CutOffParts, 'leaseMs'>,
  closing: Promise<unknown>,
): Promise<void> {
  const state = { isClosed: false };
  const closed = closing.then(() => (state.isClosed = true));
  for (let expiredMs = 0; !state.isClosed && expiredMs < CLOSE_MS_MAX;) {
    await within(clock, POLL_MS, closed);
    expiredMs = coordinator.hasLease === false ? expiredMs + POLL_MS : 0;
  }
}
