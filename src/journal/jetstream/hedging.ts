// NATS drops a request without a word while a stream elects its leader, and when it routes the request to a silent server.
import type { Clock, Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { StoredMessage } from './stream.ts';

const HEDGE_MS = 200;
/** After a direct get was lost, reads go to the stream's leader for this long. */
const DETOUR_MS = 5_000;

export interface HedgingParts {
  readonly clock: Pick<Clock, 'after'>;
  /** Settles when everything that the server has sent to this node so far has arrived. */
  readonly ping: () => Promise<unknown>;
}

/** Calls `run` after `delayMs` and a ping, so that an answer that is queued on a slow link does not count as lost. */
function whenOverdue({ clock, ping }: HedgingParts, delayMs: number, run: () => void): Timer {
  let isCancelled = false;
  const fire = (): void => {
    if (!isCancelled) run();
  };
  // The second timer lets an answer that arrived together with the ping's be handled first.
  const fireSoon = (): void => void clock.after(0, fire);
  const timer = clock.after(delayMs, () => void ping().then(fireSoon, fireSoon));
  return {
    cancel: () => {
      isCancelled = true;
      timer.cancel();
    },
  };
}

/** Repeats a request whenever its answer is overdue, until one attempt succeeds or the first attempt fails. */
export function hedged<T>(parts: HedgingParts, ask: (attempt: number) => Promise<T>): Promise<T> {
  let timer: Timer | undefined;
  return new Promise<T>((resolve, reject) => {
    const send = (attempt: number): void => {
      ask(attempt).then(resolve, attempt === 0 ? reject : () => undefined);
      timer = whenOverdue(parts, HEDGE_MS, () => send(attempt + 1));
    };
    send(0);
  }).finally(() => timer?.cancel());
}

/** Rejects with `unavailable` if the answer is overdue after `timeoutMs`. */
export function unlessOverdue<T>(parts: HedgingParts, timeoutMs: number, answer: Promise<T>): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const timer = whenOverdue(parts, timeoutMs, () =>
      reject(new BrokerError('unavailable', 'A NATS server did not answer in time')),
    );
    answer.finally(() => timer.cancel()).then(resolve, reject);
  });
}

type Get = (seq: number) => Promise<StoredMessage | undefined>;

/**
 * Reads from any replica, and from the stream's leader while such reads get lost. By default, NATS keeps sending a
 * share of them to a silent server for up to 90 s.
 */
export function avoidingSilentReplicas(parts: HedgingParts, fromAny: Get, fromLeader: Get): Get {
  /** Overdue direct gets. One that is answered after all shows a slow server, which needs no detour. */
  const overdue = new Set<Promise<unknown>>();
  const noteOverdue = (answer: Promise<unknown>): void => {
    const forget = (): void => void overdue.delete(answer);
    overdue.add(answer);
    answer.then(forget, () => undefined);
    parts.clock.after(DETOUR_MS, forget);
  };
  return (seq) => {
    const isDetour = overdue.size > 0;
    const first = isDetour ? fromLeader(seq).catch(() => fromAny(seq)) : fromAny(seq);
    return hedged(parts, (attempt) => {
      if (attempt === 0) return first;
      if (attempt === 1 && !isDetour) noteOverdue(first);
      // The attempts alternate, because the silent server may have been the leader.
      return attempt % 2 === (isDetour ? 0 : 1) ? fromLeader(seq) : fromAny(seq);
    });
  };
}
