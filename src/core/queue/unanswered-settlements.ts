import { NOT_HELD_RETRY_MS, type CoreContext } from '../core-context.js';
import type { LeaseToken, SettleRequest, Settlement } from './types.js';

interface Parts {
  /** The slot a token owns; -1 when it owns nothing any more. */
  readonly slotOf: (token: LeaseToken) => number;
  readonly settle: (request: SettleRequest) => Promise<unknown>;
}

/**
 * Settlements that were refused because this process may not answer now. A lease without an end lasts until its holder settles it, and
 * who was refused may never come again: should the tenure go on after all, what they decided is done. Leases with an end come back by
 * themselves.
 */
export class UnansweredSettlements {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  /** By slot: what was decided last. No more than there are leases. */
  readonly #decided = new Map<number, { readonly token: LeaseToken; readonly settlement: Settlement }>();
  #looksAgain = false;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  add({ tokens, settlement }: SettleRequest): void {
    if (settlement.kind === 'extend') return;
    for (const { channel, sequence, attempt } of tokens) {
      const token = { channel, sequence, attempt };
      const slot = this.#parts.slotOf(token);
      if (slot >= 0 && this.#core.queues.deadlines.of(slot) === undefined)
        this.#decided.set(slot, { token, settlement });
    }
    this.#lookAgain();
  }

  #lookAgain(): void {
    if (this.#looksAgain || this.#decided.size === 0) return;
    this.#looksAgain = true;
    const { timeouts, clock, scheduler } = this.#core;
    timeouts.set(clock.now() + NOT_HELD_RETRY_MS, () => {
      this.#looksAgain = false;
      if (this.#core.tenure.held) this.#settleAll();
      else this.#lookAgain();
    });
    scheduler.poke();
  }

  #settleAll(): void {
    const decided = [...this.#decided.values()];
    this.#decided.clear();
    for (const { token, settlement } of decided) {
      this.#parts.settle({ tokens: [token], settlement }).catch((caught: unknown) => {
        this.#core.log.error('Failed to apply a deferred acknowledgement or release of a message', {
          error: String(caught),
        });
      });
    }
  }
}
