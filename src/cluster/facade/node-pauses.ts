import type { Clock, Timer } from '../../base/clock.ts';

/** How often a node notes that it is running. */
const TICK_MS = 100;
/** A longer time between two ticks means that the process was frozen. */
const FROZEN_AFTER_MS = 500;
/** The ticks that a node gets after a pause to read the requests that have arrived during it. */
const CATCH_UP_TICKS = 3;

export interface NodePausesParts {
  readonly access: { readonly isCurrent: boolean };
  readonly clock: Clock;
  /** The clock for the deadlines of messages and locks. */
  readonly messageClock: Clock;
}

/**
 * Detects the periods in which requests wait at this node before their arrival time is recorded. Requests wait in their
 * sockets while the process is frozen, and in their connectors while the catalog is not current. All returned times are on
 * the message clock.
 */
export class NodePauses {
  readonly #parts: NodePausesParts;
  #timer: Timer;
  #tickedAt: number;
  /** The last tick at which no request was waiting. Undefined while the node starts or is closed, and so has no clients. */
  #promptAt: number | undefined;
  /** The ticks that are left to catch up after each kind of pause. */
  #afterFreeze = 0;
  #afterStaleCatalog = 0;

  constructor(parts: NodePausesParts) {
    this.#parts = parts;
    this.#tickedAt = parts.clock.now();
    this.#timer = parts.clock.after(TICK_MS, () => this.#tick());
  }

  /** The start of the pause that this node is in, or has yet to catch up on. */
  get pausedSince(): number | undefined {
    if (this.#promptAt === undefined) return undefined;
    return this.#parts.access.isCurrent ? this.readsBacklogSince : this.#promptAt;
  }

  /** The start of a pause whose waiting requests are being read now. */
  get readsBacklogSince(): number | undefined {
    const hasBacklog =
      this.#afterFreeze > 0 ||
      this.#wasFrozen ||
      (this.#afterStaleCatalog > 0 && this.#parts.access.isCurrent);
    return hasBacklog ? this.#promptAt : undefined;
  }

  close(): void {
    this.#timer.cancel();
    this.#promptAt = undefined;
  }

  get #wasFrozen(): boolean {
    return this.#parts.clock.now() - this.#tickedAt > FROZEN_AFTER_MS;
  }

  #tick(): void {
    const { access, clock, messageClock } = this.#parts;
    const { isCurrent } = access;
    if (this.#promptAt !== undefined) {
      this.#afterFreeze = this.#wasFrozen ? CATCH_UP_TICKS : Math.max(this.#afterFreeze - 1, 0);
      this.#afterStaleCatalog = isCurrent ? Math.max(this.#afterStaleCatalog - 1, 0) : CATCH_UP_TICKS;
    }
    if (isCurrent && this.#afterFreeze + this.#afterStaleCatalog === 0) this.#promptAt = messageClock.now();
    this.#tickedAt = clock.now();
    this.#timer = clock.after(TICK_MS, () => this.#tick());
  }
}
