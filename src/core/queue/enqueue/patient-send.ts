import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import type { EarlySender } from '../state/early-deliveries.ts';
import type { Acceptance } from './acceptance.ts';
import type { Execution } from './execution.ts';

/** After a slow ack, the next early messages are synced at once: 1, then 2, 4 and so on up to this. */
const SYNCS_AT_ONCE_MAX = 64;
/** How long a send in a cluster waits for its ack. That is about as long as a commit takes there. */
export const CLUSTER_PATIENCE_MS = 5;

/** Whether a send may skip the sync: all its messages are dispatched early, and recent acks were fast. */
export function mayBePatient(all: readonly Acceptance[], early: readonly Acceptance[]): boolean {
  if (early.length < all.length) return false;
  let patient = true;
  for (const { queue, dedupId } of early) {
    // Always sync a message with a dedup id, because the answer to a duplicate assumes that the original's entry is synced.
    if (dedupId !== undefined) patient = false;
    if (queue.groupedQueue.syncsAtOnce === 0) continue;
    queue.groupedQueue.syncsAtOnce--;
    patient = false;
  }
  return patient;
}

/**
 * A send whose entry is first written without a sync (ADR-0016). Consumers usually acknowledge faster than a
 * disk syncs. Then nothing can be lost, and the sender is answered at once. The entry is synced if a message
 * is still unacknowledged after the write, or if an operation waits for it.
 */
export class PatientSend implements EarlySender {
  readonly #execution: Execution;
  readonly #messages: readonly Acceptance[];
  readonly #sync: () => void;
  #unacknowledged: number;
  #synced = false;
  #committed = false;
  #timer: Timer | undefined;
  #hasTimedOut = false;

  /** `sync` must arrange for `commit` to be called once everything written so far is durable. */
  constructor(execution: Execution, messages: readonly Acceptance[], sync: () => void) {
    this.#execution = execution;
    this.#messages = messages;
    this.#sync = sync;
    this.#unacknowledged = messages.length;
  }

  /**
   * Forces the sync after `CLUSTER_PATIENCE_MS`, because a cluster's journal holds an unsynced entry for longer than a
   * sender should wait. Call it before `dispatched`.
   */
  limitWait(clock: Clock): void {
    this.#timer = realTime(clock).after(CLUSTER_PATIENCE_MS, () => {
      this.#hasTimedOut = true;
      this.awaited();
    });
  }

  /** Call after the early dispatch has been attempted for every message. */
  dispatched(): void {
    for (const { early } of this.#messages) {
      if (early === undefined) this.awaited();
      else early.tell(this);
    }
  }

  acknowledged(): void {
    this.#unacknowledged--;
    if (this.#unacknowledged > 0) return;
    this.#timer?.cancel();
    this.#execution.answer();
  }

  awaited(): void {
    if (this.#synced) return;
    this.#synced = true;
    this.#timer?.cancel();
    this.#sync();
  }

  written(isDurable: boolean): void {
    const soon = this.#unacknowledged === 0 && !this.#hasTimedOut;
    for (const { queue } of this.#messages) {
      const { groupedQueue } = queue;
      if (!soon) groupedQueue.syncsAtOnce = Math.min(2 ** groupedQueue.slowAcks, SYNCS_AT_ONCE_MAX);
      groupedQueue.slowAcks = soon ? 0 : groupedQueue.slowAcks + 1;
    }
    if (soon || isDurable) this.commit();
    else this.awaited();
  }

  commit(): void {
    if (this.#committed) return;
    this.#committed = true;
    this.#timer?.cancel();
    this.#execution.commit();
  }
}
