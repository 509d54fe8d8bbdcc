import { realTiming, type Timing } from '../../../base/scheduler.ts';
import type { BrokerError } from '../../errors.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Waiter } from '../state/waiter.ts';
import type { Delivery } from '../../queue-types.ts';

/** What waiting calls need of the core. */
export interface WaitContext extends Timing {
  readonly limits: { readonly waitersMax: number };
}

/** Keeps waiting receives in order until each is served, times out or is aborted. */
export class Waits {
  readonly #core: WaitContext;
  /**
   * Times the waits on the real clock. When the test clock jumps, a long poll then gets the messages that became due,
   * instead of timing out.
   */
  readonly #timing: Timing;
  /** Waiters across all queues. */
  #count = 0;

  constructor(core: WaitContext) {
    this.#core = core;
    this.#timing = realTiming(core);
  }

  get full(): boolean {
    return this.#count >= this.#core.limits.waitersMax;
  }

  /** Creates a waiter and listens to its abort signal. `add` puts it on the list. */
  create(
    groupedQueue: GroupedQueue,
    parts: Pick<Waiter, 'only' | 'request' | 'holder' | 'resolve' | 'reject'>,
  ): Waiter {
    const waiter: Waiter = {
      only: parts.only,
      request: parts.request,
      holder: parts.holder,
      resolve: parts.resolve,
      reject: parts.reject,
      timeout: -1,
      link: undefined,
      cancelled: false,
      waitsForMemory: false,
      blockedSince: undefined,
      abort: () => {
        waiter.cancelled = true;
        if (waiter.link !== undefined) this.end(groupedQueue, waiter);
      },
    };
    parts.request.signal?.addEventListener('abort', waiter.abort, { once: true });
    return waiter;
  }

  add(groupedQueue: GroupedQueue, waiter: Waiter): void {
    waiter.link = groupedQueue.waiters.push(waiter);
    groupedQueue.attend();
    this.#count++;
    const { clock, scheduler, timeouts } = this.#timing;
    waiter.timeout = timeouts.set(clock.now() + waiter.request.waitMs, () => {
      waiter.timeout = -1;
      this.end(groupedQueue, waiter);
    });
    scheduler.poke();
  }

  /** Takes a waiter off the list. It can still be aborted until it is answered. */
  remove(groupedQueue: GroupedQueue, waiter: Waiter): void {
    if (waiter.link === undefined) return;
    groupedQueue.waiters.remove(waiter.link);
    groupedQueue.lastWaitEndedAt = this.#core.clock.now();
    waiter.link = undefined;
    this.#count--;
    if (waiter.timeout >= 0) this.#timing.timeouts.cancel(waiter.timeout);
    waiter.timeout = -1;
  }

  answer(waiter: Waiter, deliveries: readonly Delivery[]): void {
    waiter.request.signal?.removeEventListener('abort', waiter.abort);
    waiter.resolve(deliveries);
  }

  refuse(waiter: Waiter, error: BrokerError): void {
    waiter.request.signal?.removeEventListener('abort', waiter.abort);
    waiter.reject(error);
  }

  /** Ends a wait with an empty answer. */
  end(groupedQueue: GroupedQueue, waiter: Waiter): void {
    this.remove(groupedQueue, waiter);
    this.answer(waiter, []);
  }

  /** Ends all waits of a queue, with `error` or else with an empty answer. */
  endAll(groupedQueue: GroupedQueue, error?: BrokerError): void {
    for (const waiter of groupedQueue.waiters.values()) {
      if (error === undefined) {
        this.end(groupedQueue, waiter);
        continue;
      }
      waiter.cancelled = true;
      this.remove(groupedQueue, waiter);
      this.refuse(waiter, error);
    }
  }
}
