import type { FactsByCode, RefusalFacts } from '../findings.ts';
import {
  GAP_MS_MAX,
  PATIENCE_MS,
  type NodeJudge,
  type NodeMoment,
  type Placed,
  type QueueJudge,
  type QueueMoment,
} from './judge.ts';

type Facts = FactsByCode['senders-refused'];

/** Refusals that are at most `GAP_MS_MAX` apart. */
interface Run {
  readonly since: number;
  readonly lastAt: number;
}

/** A refusal that happens once, or during a restart, is for its sender to handle. */
function hasLasted({ since, lastAt }: Run): boolean {
  return lastAt - since >= PATIENCE_MS;
}

/** Finds the refusals by rights, quotas and alarms that go on. */
export class RefusedSenders implements NodeJudge<Facts> {
  readonly #runs = new Map<string, Run & Placed<RefusalFacts>>();

  judge({ now, refusals }: NodeMoment): readonly Placed<Facts>[] {
    for (const [key, { lastAt }] of this.#runs) if (now - lastAt > GAP_MS_MAX) this.#runs.delete(key);
    for (const refusal of refusals) {
      const key = runKeyOf(refusal.facts);
      this.#runs.set(key, { ...refusal, since: this.#runs.get(key)?.since ?? now, lastAt: now });
    }
    return [...this.#runs.values()]
      .filter((run) => hasLasted(run) && (run.facts.cause !== 'alarm' || run.lastAt === now))
      .map(({ place, facts, since }) => ({ place, facts: { ...facts, since } }));
  }
}

/** An alarm's reason has figures that change. Without logins, a client that reconnects may come back under another name. */
function runKeyOf({ cause, user, detail }: RefusalFacts): string {
  if (cause === 'alarm') return cause;
  return cause === 'right' ? `${cause} ${detail}` : `${cause} ${detail} ${user}`;
}

/**
 * Finds a queue that refuses messages because of its length limits. That is reported at once, because a sender that waits for no answer
 * loses them, unless the queue dead-letters what it refuses. It ends at the first sample without a refusal at which the last
 * refused message would fit.
 */
export class FullQueue implements QueueJudge<Facts> {
  #run: (Run & { readonly count: number }) | undefined;

  judge({ now, queue, before }: QueueMoment): readonly Facts[] {
    const { lastRefusal, ready, dropped } = queue;
    if (lastRefusal === undefined) return [];
    const earlier = this.#run !== undefined && now - this.#run.lastAt <= GAP_MS_MAX ? this.#run : undefined;
    if (lastRefusal === before.lastRefusal)
      this.#run = queue.hasRoomFor(lastRefusal.bytes) ? undefined : earlier;
    else {
      const added = (dropped?.get('queue-full') ?? 0) - (before.dropped?.get('queue-full') ?? 0);
      this.#run = { since: earlier?.since ?? now, lastAt: now, count: (earlier?.count ?? 0) + added };
    }
    const run = this.#run;
    if (run === undefined || (run.count === 0 && !hasLasted(run))) return [];
    const count = run.count === 0 ? undefined : run.count;
    return [
      { cause: 'queue-full', user: lastRefusal.sender, detail: '', since: run.since, waiting: ready, count },
    ];
  }
}
