import type { Clock, Timer } from '../../base/clock.js';
import type { InheritedLeases } from '../../core/reclaim-types.js';
import { HeldCalls } from '../held-calls.js';
import { NotHere, RECLAIM_MS, type ConsumerPlace } from './partition.js';

/** Added to the Unix time at which a standby consumer began, so that it comes after all active ones. */
const STANDBY_RANK = 2 ** 50;

export interface TakeOverParts {
  readonly leases: InheritedLeases;
  /** Resolves when every node has reclaimed what its clients hold, or cannot be asked. The signal fires when it is too late. */
  readonly askNodes: (signal: AbortSignal) => Promise<unknown>;
  readonly clock: Clock;
}

/**
 * The first moments of a partition's leader, in which the nodes reclaim their clients' messages and their consumers return. Other calls wait
 * meanwhile, so nothing is dispatched twice or out of order. See docs/adr/0090.
 */
export class TakeOver {
  readonly #leases: InheritedLeases;
  readonly #held: HeldCalls;
  readonly #over = new AbortController();
  readonly #timer: Timer;
  #isOver = false;

  constructor({ leases, askNodes, clock }: TakeOverParts) {
    this.#leases = leases;
    this.#held = new HeldCalls(clock, "The channel's partition is changing its leader. Try again");
    const finish = (): void => this.#finish();
    this.#timer = clock.after(RECLAIM_MS, finish);
    // This node asks itself too, so it must serve the partition first.
    queueMicrotask(() => void askNodes(this.#over.signal).then(finish, finish));
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The consumers of the former leader come first: the active ones, and then the others, each in the order in which they began. */
  hold<T>(call: () => Promise<T>, place?: ConsumerPlace): Promise<T> {
    if (place?.wasActive === undefined) return this.#held.hold(call, Number.MAX_SAFE_INTEGER);
    return this.#held.hold(call, place.since + (place.wasActive ? 0 : STANDBY_RANK));
  }

  /** The leadership has ended. What was not reclaimed stays in flight for the next leader. */
  close(): void {
    this.#stop();
    this.#held.refuse(new NotHere());
  }

  #finish(): void {
    if (this.#isOver) return;
    this.#stop();
    this.#leases.requeueRest();
    this.#held.release();
  }

  #stop(): void {
    this.#isOver = true;
    this.#timer.cancel();
    this.#over.abort();
  }
}
