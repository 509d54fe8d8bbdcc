import type { Refusal } from '../../security/recent-refusals.js';
import type { FactsByCode } from '../findings.js';
import { GAP_MS_MAX, PATIENCE_MS, type NodeJudge, type NodeMoment, type Placed } from './judge.js';

type Facts = FactsByCode['senders-refused'];

/** Finds the refusals that go on. One that happens once, or during a restart, is for its sender to handle. */
export class RefusedSenders implements NodeJudge<Facts> {
  readonly #runs = new Map<
    string,
    { readonly refusal: Refusal; readonly since: number; readonly lastAt: number }
  >();

  judge({ now, refusals }: NodeMoment): readonly Placed<Facts>[] {
    for (const [key, { lastAt }] of this.#runs) if (now - lastAt > GAP_MS_MAX) this.#runs.delete(key);
    for (const refusal of refusals) {
      const key = runKeyOf(refusal);
      this.#runs.set(key, { refusal, since: this.#runs.get(key)?.since ?? now, lastAt: now });
    }
    return [...this.#runs.values()]
      .filter(
        ({ refusal, since, lastAt }) =>
          lastAt - since >= PATIENCE_MS && (refusal.cause !== 'alarm' || lastAt === now),
      )
      .map(({ refusal, since }) => ({ place: undefined, facts: { ...refusal, since } }));
  }
}

/** An alarm's reason has figures that change. Without logins, a client that reconnects may come back under another name. */
function runKeyOf({ cause, user, detail }: Refusal): string {
  if (cause === 'alarm') return cause;
  return cause === 'right' ? `${cause} ${detail}` : `${cause} ${detail} ${user}`;
}
