import { realTime, type Clock } from '../../../../base/clock.ts';

/** A client may close its side of the connection right after its request, and still read the response. One that gives up has waited longer. */
const GIVES_UP_AFTER_MS_MIN = 100;

/** Returns a function that says whether the end of the client's connection can by now mean that it has given up on its short poll. */
export function timeShortPoll(clock: Clock): () => boolean {
  const real = realTime(clock);
  const startedAt = real.now();
  return () => real.now() - startedAt >= GIVES_UP_AFTER_MS_MIN;
}
