import type { NodeLeases } from '../../core/reclaim-types.ts';
import { HeldCalls, type Patience } from '../held-calls.ts';
import { NotHere, type ConsumerPlace } from './partition.ts';
import type { LeaseToken } from '../../core/queue-types.ts';

/** Added to the Unix time at which a standby consumer began, so that it comes after all active ones. */
const STANDBY_RANK = 2 ** 50;
/**
 * Added by a consumer's own node if the consumer was active but may have lost its place. It then comes after the active
 * consumers and before the standby consumers.
 */
export const UNCERTAIN_RANK = STANDBY_RANK / 2;

export interface TakeOverParts extends Patience {
  readonly leases: NodeLeases;
  /** Resolves when every node has reclaimed what its clients hold, has left, or has been given up. The signal fires when the leadership ends. */
  readonly askNodes: (signal: AbortSignal) => Promise<unknown>;
  /** Called when the calls that have waited are running, unless the leadership has ended. */
  readonly onOver: () => void;
}

/**
 * The first phase of a partition's new leader, in which the nodes reclaim their clients' messages and attach their consumers
 * again. Other calls wait meanwhile, so that nothing is dispatched twice or out of order. See docs/adr/0090.
 */
export class TakeOver {
  readonly #leases: NodeLeases;
  readonly #held: HeldCalls;
  readonly #over = new AbortController();
  readonly #onOver: () => void;
  #isOver = false;
  #holdsSettlements = false;

  constructor({ leases, askNodes, onOver, ...patience }: TakeOverParts) {
    this.#onOver = onOver;
    this.#leases = leases;
    this.#held = new HeldCalls(patience, "The channel's partition is changing its leader. Try again");
    const finish = (): void => this.#finish();
    // Ask the nodes in a microtask. This node asks itself too, and must be serving the partition by then.
    queueMicrotask(() => void askNodes(this.#over.signal).then(finish, finish));
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Holds a call until the take-over ends. The former leader's consumers are then released before other calls: first the
   * active consumers, then the standby consumers, each from oldest to youngest.
   */
  hold<T>(call: () => Promise<T>, place?: ConsumerPlace): Promise<T> {
    if (place?.wasActive === undefined) return this.#held.hold(call, { rank: Number.MAX_SAFE_INTEGER });
    return this.#held.hold(call, { rank: place.since + (place.wasActive ? 0 : STANDBY_RANK) });
  }

  /**
   * Runs a client's settlement, or holds it if a claim could change its answer or an earlier settlement is held. Held
   * settlements are released before all other calls.
   */
  passSettlement<T>(tokens: readonly LeaseToken[], settle: () => Promise<T>): Promise<T> {
    if (this.#isOver) return settle();
    this.#holdsSettlements ||= tokens.some((token) => this.#leases.awaitsClaim(token));
    return this.#holdsSettlements ? this.#held.hold(settle, { rank: -STANDBY_RANK }) : settle();
  }

  /** Call when the leadership has ended. Messages that were not reclaimed stay in flight for the next leader. */
  close(): void {
    this.#stop();
    this.#held.refuse(new NotHere());
  }

  #finish(): void {
    if (this.#isOver) return;
    this.#stop();
    this.#leases.requeueRest();
    this.#held.release();
    this.#onOver();
  }

  #stop(): void {
    this.#isOver = true;
    this.#over.abort();
  }
}
