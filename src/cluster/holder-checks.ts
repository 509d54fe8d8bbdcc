import type { PlainCause } from '../core/lease-ends.ts';
import type { LeaseHolder } from '../core/reclaim-types.ts';
import { PING_SERVICE, type Bus } from './contract.ts';

/** A node that does not answer for so long may not have passed its deliveries on either. */
const ANSWER_MS_MAX = 2_000;
const NOTHING = new Uint8Array(0);

/**
 * Finds out whose failure it is when a lease that went to another node expires. The member list cannot tell, because a node that has
 * crashed stays in it until its node lease ends. So the node is asked: if it still answers, its client has had the message.
 */
export class HolderChecks {
  readonly #bus: Pick<Bus, 'request'>;
  /** By node. The leases that expire together share one question. */
  readonly #asking = new Map<string, Promise<PlainCause>>();

  constructor(bus: Pick<Bus, 'request'>) {
    this.#bus = bus;
  }

  of(node: string): LeaseHolder {
    return { node, causeOfExpiry: () => this.causeOfExpiry(node) };
  }

  /** Never rejects. */
  causeOfExpiry(node: string): ReturnType<LeaseHolder['causeOfExpiry']> {
    return this.#asking.getOrInsertComputed(node, () =>
      this.#ask(node).finally(() => this.#asking.delete(node)),
    );
  }

  async #ask(id: string): Promise<PlainCause> {
    try {
      await this.#bus.request({ id }, PING_SERVICE, NOTHING, ANSWER_MS_MAX);
      return 'expired';
    } catch {
      return 'interrupted';
    }
  }
}
