import type { Clock } from './clock.ts';

/** How often a peer is probed while a call to it has no answer. */
export const PROBE_MS = 100;

/**
 * Follows a call to a peer that answers its calls in order, and resolves with undefined if a later probe is answered first. The call or its
 * answer was lost then. Otherwise everything that waits behind the call would wait for its timeout, although the peer has long returned.
 */
export function unlessLost<T>(
  clock: Clock,
  call: Promise<T>,
  probe: () => Promise<unknown>,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onOvertaken = (): void => {
      timer.cancel();
      resolve(undefined);
    };
    const tick = (): void => {
      timer = clock.after(PROBE_MS, tick);
      probe().then(onOvertaken, () => undefined);
    };
    let timer = clock.after(PROBE_MS, tick);
    void call.then(resolve, reject).then(() => timer.cancel());
  });
}
