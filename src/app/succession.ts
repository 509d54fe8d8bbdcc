import type { Claim, Coordinator } from '../cluster/contract.js';
import { CLAIM } from './partition.js';

/** What each standby in front of this one is given to take the claim: twice the time between its questions. */
const TURN_MS = 300;

/** When a node asks for home. Standbys go by their names: NATS 2.9 may give the claim to two that ask at once, and both lose it. */
export class Succession {
  readonly #coordinator: Coordinator;
  readonly #monotonicMs: () => number;
  /** Since when nobody is seen to have the claim. */
  #freeSince: number | undefined;

  constructor(coordinator: Coordinator, monotonicMs: () => number) {
    this.#coordinator = coordinator;
    this.#monotonicMs = monotonicMs;
  }

  /** `Coordinator.claim`, when it is this node's turn. `followers`: the others that have read the journal up to now. */
  async ask(followers: readonly string[], hasRead: boolean): Promise<Claim | undefined> {
    const coordinator = this.#coordinator;
    // Everybody would wait for what this node has yet to read.
    if (!hasRead && followers.length > 0) return undefined;
    const ahead = followers.filter((other) => other < coordinator.self.id).length;
    if (ahead > 0) {
      const isFree = (await coordinator.owner(CLAIM)) === undefined;
      const now = this.#monotonicMs();
      this.#freeSince = isFree ? (this.#freeSince ?? now) : undefined;
      if (now - (this.#freeSince ?? now) < ahead * TURN_MS) return undefined;
    }
    return coordinator.claim(CLAIM);
  }
}
