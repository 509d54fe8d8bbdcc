import type { CoordinatorTimes } from './own-lease.ts';

/** After this many lease lengths, a node leads although its watch is still silent, because no other node may be left. */
const PATIENCE_LEASES = 3;

/**
 * Decides when a node that has lost its term knows the members again. Only its watch shows those that have joined meanwhile, and a leader
 * that does not know a node requeues the messages of that node's clients.
 */
export class Rejoining {
  readonly #times: CoordinatorTimes;
  /** The last term for which the list of members is complete. */
  #knownTerm: number;
  #firstSeen: { readonly term: number; readonly at: number } | undefined;
  #firstAsked: { readonly term: number; readonly at: number } | undefined;

  constructor(firstTerm: number, times: CoordinatorTimes) {
    this.#knownTerm = firstTerm;
    this.#times = times;
  }

  /**
   * The watch has delivered one of this node's heartbeats. Returns true if that completes the list: the watch has now worked for a whole
   * interval, in which every member has sent a heartbeat too.
   */
  noteOwnHeartbeat(term: number, now: number): boolean {
    if (term <= this.#knownTerm) return false;
    if (this.#firstSeen?.term !== term) this.#firstSeen = { term, at: now };
    if (now - this.#firstSeen.at < this.#times.beatMs) return false;
    this.#knownTerm = term;
    return true;
  }

  mayLead(term: number, now: number): boolean {
    if (term === this.#knownTerm) return true;
    if (this.#firstAsked?.term !== term) this.#firstAsked = { term, at: now };
    return now - this.#firstAsked.at >= PATIENCE_LEASES * this.#times.leaseMs;
  }
}
