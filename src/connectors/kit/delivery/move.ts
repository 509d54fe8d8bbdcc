import type { Ack, SendOutcome } from '../../../core/queue-types.ts';
import type { PositionMove } from '../../../core/send-types.ts';

/** What a transfer removes: deliveries of a queue, or events of logs by advancing a position. All are in one partition. */
export type MoveSource =
  | { readonly form: 'queue-transfer'; readonly acks: readonly Ack[] }
  | { readonly form: 'log-transfer'; readonly positions: readonly PositionMove[] };

/** A worker's move, which keeps its deliveries if a queue refuses a copy or is missing. Add the `acks`. */
export const WORKER_MOVE = { form: 'move', allOrNothing: true, onlyAsLeader: true } as const;

/** Throws the first refusal. */
export function requireStored(outcomes: readonly SendOutcome[]): void {
  for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
}

/**
 * Throws the refusal of a move of all or nothing. If any copy is stored, the move has taken place: it was a fan-out in parts, and the other
 * copies were for queues that were deleted after its admission.
 */
export function requireMoved(outcomes: readonly SendOutcome[]): void {
  if (!outcomes.some(({ ok }) => ok)) requireStored(outcomes);
}
