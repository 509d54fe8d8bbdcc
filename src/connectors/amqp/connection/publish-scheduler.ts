import { LinkedList } from '../../../base/linked-list.ts';
import type { ConnectionInput } from '../../../transport/net/connection-input.ts';
import { AMQP_LIMITS } from '../config.ts';

/** What the frames of a publish take besides its body and properties, roughly. */
export const FRAMING_BYTES = 64;

/**
 * Resumes connections that publish faster than the broker reads in round-robin order, one in each
 * iteration of the event loop. Node.js would read 2 MiB from each of them in an iteration, far more
 * than consumers are sent, so queues would grow although their consumers could keep up (ADR-0046).
 */
export class PublishScheduler {
  readonly #waiting = new LinkedList<ConnectionInput>();
  /** What each connection has published in this iteration. */
  #bytes: Map<ConnectionInput, number> | undefined;
  #isScheduled = false;

  /** Counts complete publishes. Acknowledgements and the parts of a large body are read without waiting. */
  count(input: ConnectionInput, bytes: number): void {
    if (bytes === 0 || input.has('publish-turn')) return;
    this.#schedule();
    this.#bytes ??= new Map();
    const total = (this.#bytes.get(input) ?? 0) + bytes;
    this.#bytes.set(input, total);
    if (total < AMQP_LIMITS.publishBytesPerTick) return;
    input.set('publish-turn', true);
    this.#waiting.push(input);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#advance);
  }

  readonly #advance = (): void => {
    this.#isScheduled = false;
    this.#bytes = undefined;
    const next = this.#waiting.first;
    if (next === undefined) return;
    this.#waiting.remove(next);
    if (this.#waiting.size > 0) this.#schedule();
    next.value.set('publish-turn', false);
  };
}
