import type { LinkedList } from '../../../base/linked-list.ts';
import { realTiming, type Timing } from '../../../base/scheduler.ts';
import { BrokerError } from '../../errors.ts';
import type { WaitContext } from '../dispatch/waits.ts';
import type { Waiting } from '../state/held-lock.ts';

interface Patient {
  readonly waitMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** Times the calls that wait for a free group, or for a message of a locked one. Like long polls, they are on real time. */
export class LockWaits {
  readonly #core: WaitContext;
  readonly #timing: Timing;
  #count = 0;

  constructor(core: WaitContext) {
    this.#core = core;
    this.#timing = realTiming(core);
  }

  /** Resolves with `nothing` when the wait times out or is aborted. Throws `limit`. */
  wait<Request extends Patient, Result>(
    list: LinkedList<Waiting<Request, Result>>,
    request: Request,
    nothing: Result,
  ): Promise<Result> {
    const { waitersMax } = this.#core.limits;
    if (this.#count >= waitersMax)
      throw new BrokerError(
        'limit',
        `Too many calls are waiting for message groups (limit ${waitersMax}). Try again later`,
      );
    const { clock, scheduler, timeouts } = this.#timing;
    return new Promise((resolve) => {
      const end = (result: Result | Promise<Result>): void => {
        this.#count--;
        list.remove(link);
        if (timeout >= 0) timeouts.cancel(timeout);
        request.signal?.removeEventListener('abort', abort);
        resolve(result);
      };
      const abort = (): void => end(nothing);
      const link = list.push({ request, end });
      let timeout = timeouts.set(clock.now() + request.waitMs, () => {
        timeout = -1;
        end(nothing);
      });
      this.#count++;
      request.signal?.addEventListener('abort', abort);
      scheduler.poke();
    });
  }
}
