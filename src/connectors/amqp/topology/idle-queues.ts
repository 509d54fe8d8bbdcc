import { afterJump, type Clock } from '../../../base/clock.js';
import { Scheduler, Timeouts } from '../../../base/scheduler.js';
import type { Broker } from '../../../core/broker-api.js';
import { integerOf } from '../mapping/queue-arguments.js';
import type { Queue } from './types.js';

export interface IdleQueuesOptions {
  readonly clock: Clock;
  /** Whether somebody uses the queue now, over AMQP or otherwise. A promise, when another node has to be asked, never rejects. */
  readonly inUse: (queue: Queue) => boolean | Promise<boolean>;
  /** Its time has passed without any use. */
  readonly onIdle: (queue: Queue) => void;
}

/** `IdleQueuesOptions.inUse` by the broker's figures. A queue whose owner cannot be asked may be in use. */
export function isInUse(broker: Broker, queue: Queue): boolean | Promise<boolean> {
  if (queue.consumers > 0) return true;
  const byFigures = (): boolean => {
    const stats = broker.queueStats(queue.channel);
    return queue.consumers + (stats?.consumers ?? 0) + (stats?.waiters ?? 0) > 0;
  };
  return broker.refresh([queue.channel])?.then(byFigures, () => true) ?? byFigures();
}

/**
 * Queues with `x-expires`: they go when nobody consumed from them, took from them or declared them for that long. The time
 * begins anew with every use, and with a restart. One timer for all of them.
 */
export class IdleQueues {
  readonly #options: IdleQueuesOptions;
  readonly #scheduler: Scheduler;
  readonly #timeouts = new Timeouts();
  /** The next look at each queue that expires. */
  readonly #looks = new Map<Queue, number>();
  #stopped = false;

  constructor(options: IdleQueuesOptions) {
    this.#options = options;
    this.#scheduler = new Scheduler(options.clock);
    this.#scheduler.add(this.#timeouts);
  }

  /** Looks after a queue that is new, or whose life was changed; of no consequence without `x-expires`. */
  add(queue: Queue): void {
    this.remove(queue);
    const field = queue.effective.get('x-expires');
    const expiresMs = field === undefined ? undefined : integerOf(field);
    if (expiresMs === undefined) return;
    this.touch(queue);
    this.#look(queue, expiresMs, queue.usedAt + expiresMs);
  }

  /** Cancels the queue's timer, which would keep a deleted queue in memory until it fires. */
  remove(queue: Queue): void {
    const look = this.#looks.get(queue);
    if (look === undefined) return;
    this.#timeouts.cancel(look);
    this.#looks.delete(queue);
  }

  touch(queue: Queue): void {
    queue.usedAt = this.#options.clock.now();
  }

  #look(queue: Queue, expiresMs: number, at: number): void {
    const look = this.#timeouts.set(at, () => {
      this.#looks.delete(queue);
      if (!queue.alive) return;
      const used = this.#options.inUse(queue);
      if (typeof used === 'boolean') {
        this.#decide(queue, expiresMs, used);
        return;
      }
      const { effective } = queue;
      void used.then((answer) => {
        if (this.#stopped || !queue.alive || this.#looks.has(queue)) return;
        if (queue.effective === effective) this.#decide(queue, expiresMs, answer);
        else this.add(queue);
      });
    });
    this.#looks.set(queue, look);
    this.#scheduler.poke();
  }

  #decide(queue: Queue, expiresMs: number, used: boolean): void {
    // A consumer that is there during a jump of the clock is there until its end.
    if (used) queue.usedAt = afterJump(this.#options.clock);
    const due = queue.usedAt + expiresMs;
    if (due > this.#options.clock.now()) this.#look(queue, expiresMs, due);
    else this.#options.onIdle(queue);
  }

  stop(): void {
    this.#stopped = true;
    this.#scheduler.stop();
  }
}
