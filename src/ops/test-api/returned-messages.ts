import type { Consumers } from '../../core/faults/consumers.ts';
import type { MessageEvent } from '../../core/ports/observer.ts';

/** Further messages are not counted. */
const FOLLOWED_MAX = 10_000;
/** Longer ids are compared by their end. */
const ID_LENGTH_MAX = 200;

/** Follows the messages that have gone back to their queue, until something else happens to them. */
export class ReturnedMessages {
  readonly #returns = new Map<string, Pick<MessageEvent, 'event' | 'resource'>>();

  observe({ event, resource, messageId }: MessageEvent): void {
    const isReturn = event === 'lease-expired' || event === 'nacked';
    if (event === 'fault' || (!isReturn && this.#returns.size === 0)) return;
    const key = `${resource} ${messageId.slice(-ID_LENGTH_MAX)}`;
    if (!isReturn) this.#returns.delete(key);
    else if (this.#returns.size < FOLLOWED_MAX) this.#returns.set(key, { event, resource });
  }

  /** By channel: those that a timeout or a cut connection has taken from a running consumer, which may still be working on them. */
  countHeld(consumers: Consumers): Map<string, number> {
    const subscribed = consumers.channels(Infinity);
    const counts = new Map<string, number>();
    for (const { event, resource } of this.#returns.values()) {
      const isRunning = subscribed.has(resource) || consumers.isRegular(resource);
      if (event === 'nacked' ? consumers.isCutOff(resource) : isRunning)
        counts.set(resource, (counts.get(resource) ?? 0) + 1);
    }
    return counts;
  }

  clear(): void {
    this.#returns.clear();
  }
}
