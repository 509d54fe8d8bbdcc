import { NOT_HELD_RETRY_MS, type CoreContext } from '../../core-context.ts';
import type { LeaseToken, SettleRequest, Settlement } from '../../queue-types.ts';

interface Parts {
  /** The slot of a token's message, or -1 if the token is no longer valid. */
  readonly slotOf: (token: LeaseToken) => number;
  readonly settle: (request: SettleRequest) => Promise<unknown>;
}

/**
 * Remembers settlements that were rejected while leadership was in doubt, and applies them if it is
 * confirmed. Their callers may never retry, and a lease without a deadline would then stay in flight for
 * ever. Leases with a deadline expire by themselves and are not tracked.
 */
export class UnansweredSettlements {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  /** The latest settlement for each slot, so the number of leases limits its size. */
  readonly #decided = new Map<number, { readonly token: LeaseToken; readonly settlement: Settlement }>();
  #isRetryScheduled = false;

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
    this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled || this.#decided.size === 0) return;
    this.#isRetryScheduled = true;
    const { timeouts, clock, scheduler } = this.#core;
    timeouts.set(clock.now() + NOT_HELD_RETRY_MS, () => {
      this.#isRetryScheduled = false;
      if (this.#core.leadership.held) this.settleAll();
      else this.#scheduleRetry();
    });
    scheduler.poke();
  }

  /** The leadership must be held. */
  settleAll(): void {
    if (this.#decided.size === 0) return;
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
