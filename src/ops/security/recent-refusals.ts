import { shortCopy } from '../../core/ports/setbacks.ts';

/** Most different refusals between two calls of `take`. Further ones are not noted. */
const REFUSALS_MAX = 1_000;

export interface Refusal {
  readonly cause: 'right' | 'quota-slows' | 'quota-refuses' | 'alarm';
  /** Empty for an alarm, which refuses everybody. */
  readonly user: string;
  /** The channel for a right, the limit for a quota, and the reason for an alarm. */
  readonly detail: string;
}

/** The senders that this node has refused or slowed since the search for problems last asked. */
export class RecentRefusals {
  #byKey = new Map<string, Refusal>();

  note({ cause, user, detail }: Refusal): void {
    if (this.#byKey.size >= REFUSALS_MAX) return;
    const refusal = { cause, user: shortCopy(user), detail: shortCopy(detail) };
    this.#byKey.set(`${cause}\n${refusal.user}\n${refusal.detail}`, refusal);
  }

  take(): Refusal[] {
    const refusals = [...this.#byKey.values()];
    this.#byKey = new Map();
    return refusals;
  }
}
