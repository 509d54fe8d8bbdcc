import { expiryCheckAt } from '../../../base/expiry.ts';
import { afterJump, type Clock } from '../../../base/clock.ts';
import { Scheduler, Timeouts } from '../../../base/scheduler.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import { integerOf } from '../mapping/queue-arguments.ts';
import type { Queue } from '../model/types.ts';
import { lastUsedAt } from '../../../core/queue-state.ts';

export interface IdleQueuesOptions {
  readonly clock: Clock;
  /**
   * When the queue was last used over any protocol; `Infinity` while it is in use. Returns a promise, which never rejects, when
   * another node must be asked.
   */
  readonly lastUse: (queue: Queue) => number | Promise<number>;
  /** Called when the queue has been unused for its whole `x-expires`. */
  readonly onIdle: (queue: Queue) => void;
}

/**
 * Implements `IdleQueuesOptions.lastUse`. A queue whose leader is unreachable
 * counts as in use.
 */
export function lastUseOf(broker: BrokerView, queue: Queue): number | Promise<number> {
  // The core does not have a consumer that is paused, or that reads a stream.
  if (queue.consumers > 0) return Infinity;
  const ask = (): number => (queue.consumers > 0 ? Infinity : lastUsedAt(broker, queue.channel, Infinity));
  return (
    broker
      .refresh([queue.channel], { waitsForLeader: false, skipsWrites: true })
      ?.then(ask)
      .catch(() => Infinity) ?? ask()
  );
}

/**
 * Expires queues with `x-expires` that have had no consumer, get or declaration for that long.
 * Every use, and a restart of the broker, restarts the idle time. All queues share one timer.
 */
export class IdleQueues {
  readonly #options: IdleQueuesOptions;
  readonly #scheduler: Scheduler;
  readonly #timeouts = new Timeouts();
  /** The id of the timeout for each queue's next check. */
  readonly #checks = new Map<Queue, number>();
  #stopped = false;

  constructor(options: IdleQueuesOptions) {
    this.#options = options;
    this.#scheduler = new Scheduler(options.clock);
    this.#scheduler.add(this.#timeouts);
    options.clock.onRewind?.(() => {
      for (const queue of this.#checks.keys()) this.touch(queue);
    });
  }

  /**
   * Starts the idle time of a new queue, or of one whose arguments changed. Does nothing without
   * `x-expires`.
   */
  add(queue: Queue): void {
    this.remove(queue);
    const field = queue.effective.get('x-expires');
    const expiresMs = field === undefined ? undefined : integerOf(field);
    if (expiresMs === undefined) return;
    this.touch(queue);
    this.#scheduleCheck(queue, expiresMs, queue.usedAt + expiresMs);
  }

  /** Cancels the queue's timer, which would keep a deleted queue in memory until it fires. */
  remove(queue: Queue): void {
    const check = this.#checks.get(queue);
    if (check === undefined) return;
    this.#timeouts.cancel(check);
    this.#checks.delete(queue);
  }

  touch(queue: Queue): void {
    queue.usedAt = this.#options.clock.now();
  }

  #scheduleCheck(queue: Queue, expiresMs: number, at: number): void {
    const check = this.#timeouts.set(at, () => {
      this.#checks.delete(queue);
      if (!queue.alive) return;
      const used = this.#options.lastUse(queue);
      if (typeof used === 'number') {
        this.#decide(queue, expiresMs, used);
        return;
      }
      const { effective } = queue;
      void used.then((answer) => {
        if (this.#stopped || !queue.alive || this.#checks.has(queue)) return;
        if (queue.effective === effective) this.#decide(queue, expiresMs, answer);
        else this.add(queue);
      });
    });
    this.#checks.set(queue, check);
    this.#scheduler.poke();
  }

  #decide(queue: Queue, expiresMs: number, usedAt: number): void {
    // A consumer that is present during a jump of the clock counts as present until the end of the
    // jump.
    queue.usedAt = usedAt === Infinity ? afterJump(this.#options.clock) : Math.max(queue.usedAt, usedAt);
    const due = expiryCheckAt(this.#options.clock, queue.usedAt + expiresMs);
    if (due > this.#options.clock.now()) this.#scheduleCheck(queue, expiresMs, due);
    else this.#options.onIdle(queue);
  }

  stop(): void {
    this.#stopped = true;
    this.#scheduler.stop();
  }
}
