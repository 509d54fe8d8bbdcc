import { unpinDeliveries } from '../../../../core/unpin-deliveries.ts';
import { LinkedMap } from '../../../../base/linked-map.ts';
import type { Delivery, LeaseToken } from '../../../../core/queue-types.ts';

/** How long a receive can be repeated with the same attempt id. */
const REPLAY_MS = 5 * 60 * 1000;
/** Limits on the number and size of saved results. The oldest are evicted first. */
const ATTEMPTS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;
/** Estimated memory use of a message, excluding its body. */
const MESSAGE_BYTES = 1_024;

/** The result of a receive. */
export interface Received {
  readonly deliveries: readonly Delivery[];
  /** The visibility timeout of the deliveries. */
  readonly leaseMs: number;
}

interface Attempt {
  readonly until: number;
  readonly bytes: number;
  /** Undefined once one of its messages was deleted or changed, so the receive cannot be repeated. */
  received: Received | undefined;
}

/**
 * Results of FIFO receives by ReceiveRequestAttemptId, so that a client that lost a response can get it
 * again. They are kept only in this process's memory.
 */
export class ReceiveAttempts {
  /** In insertion order, which is also expiry order. */
  readonly #attempts = new LinkedMap<string, Attempt>();
  readonly #keyOfMessage = new Map<string, string>();
  #bytes = 0;

  get size(): number {
    return this.#attempts.size;
  }

  /** The result of the earlier receive with this id, if any, or `spent` if it cannot be repeated. */
  recall(queue: string, id: string, now: number): Received | 'spent' | undefined {
    this.#forgetOld(now);
    const attempt = this.#attempts.get(keyOf(queue, id));
    return attempt === undefined ? undefined : (attempt.received ?? 'spent');
  }

  remember(queue: string, id: string, received: Received, now: number): void {
    const key = keyOf(queue, id);
    this.#forget(key);
    unpinDeliveries(received.deliveries);
    let bytes = 0;
    for (const delivery of received.deliveries) {
      bytes += delivery.message.body.byteLength + MESSAGE_BYTES;
      this.#keyOfMessage.set(messageKey(delivery), key);
    }
    this.#bytes += bytes;
    this.#attempts.set(key, { until: now + REPLAY_MS, bytes, received });
    for (const [oldest] of this.#attempts) {
      if (this.#attempts.size <= ATTEMPTS_MAX && this.#bytes <= BYTES_MAX) break;
      this.#forget(oldest);
    }
  }

  /** Marks the receives that returned these messages as unrepeatable, after a delete or visibility change. */
  spend(tokens: readonly LeaseToken[]): void {
    if (this.#keyOfMessage.size === 0) return;
    for (const token of tokens) {
      const key = this.#keyOfMessage.get(messageKey(token));
      const attempt = key === undefined ? undefined : this.#attempts.get(key);
      if (attempt === undefined) continue;
      this.#release(attempt);
      attempt.received = undefined;
    }
  }

  /** Forgets the attempts of every queue that `isKept` rejects. */
  keepOnly(isKept: (queue: string) => boolean): void {
    for (const [key] of this.#attempts) if (!isKept(key.slice(0, key.indexOf(' ')))) this.#forget(key);
  }

  #forgetOld(now: number): void {
    for (const [key, { until }] of this.#attempts) {
      if (until > now) break;
      this.#forget(key);
    }
  }

  #forget(key: string): void {
    const attempt = this.#attempts.get(key);
    if (attempt === undefined) return;
    this.#release(attempt);
    this.#attempts.delete(key);
  }

  #release({ received, bytes }: Attempt): void {
    if (received === undefined) return;
    for (const delivery of received.deliveries) this.#keyOfMessage.delete(messageKey(delivery));
    this.#bytes -= bytes;
  }
}

/** Neither a queue name nor an attempt id can contain a space. */
function keyOf(queue: string, id: string): string {
  return `${queue} ${id}`;
}

function messageKey({ channel, sequence, attempt }: LeaseToken): string {
  return `${channel} ${sequence} ${attempt}`;
}
