/** Most different refusals between two calls of `take`. Further ones are not noted. */
const REFUSALS_MAX = 1_000;
/** A client chooses its own name and that of the channel, so both are cut. */
const REFUSAL_CHARS_MAX = 200;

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

/** A slice alone would keep its whole request in memory. */
function shortCopy(text: string): string {
  return Buffer.from(text.slice(0, REFUSAL_CHARS_MAX)).toString();
}
