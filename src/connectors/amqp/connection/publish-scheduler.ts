import { LinkedList } from '../../../base/linked-list.js';

/**
 * Resumes connections that publish faster than the broker reads in round-robin order, one in each
 * iteration of the event loop. Node.js would read 2 MiB from each of them in an iteration, far more
 * than consumers are sent, so queues would grow although their consumers could keep up (ADR-0046).
 */
export class PublishScheduler {
  readonly #waiting = new LinkedList<() => void>();
  #iteration = 0;
  #isScheduled = false;

  /** A number that changes at the end of this iteration of the event loop. */
  iteration(): number {
    this.#schedule();
    return this.#iteration;
  }

  /** Calls `resume` after the connections that were already waiting have been resumed. */
  wait(resume: () => void): void {
    this.#waiting.push(resume);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#advance);
  }

  readonly #advance = (): void => {
    this.#isScheduled = false;
    this.#iteration++;
    const next = this.#waiting.first;
    if (next === undefined) return;
    this.#waiting.remove(next);
    if (this.#waiting.size > 0) this.#schedule();
    next.value();
  };
}
