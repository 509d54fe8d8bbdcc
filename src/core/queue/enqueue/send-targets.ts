import type { Holding, MemoryAccount } from '../../../base/memory/account.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';

export const LOW_MEMORY = 'memory is nearly full (see STORE_MEMORY_MAX_BYTES)';

/**
 * Adds up the queues that one send reaches while memory is short. Those with a backlog count together as one holder of
 * memory. Otherwise a topic with a thousand absent subscribers would fill the memory before any of their queues is large.
 */
export class SendTargets {
  readonly #memory: MemoryAccount;
  readonly #backlogged = new Set<GroupedQueue>();
  #bytes = 0;
  #largest: Holding | undefined;

  constructor(memory: MemoryAccount) {
    this.#memory = memory;
  }

  /** The reason to refuse the send, if this queue holds more than `bytesMax`, alone or with the earlier ones. */
  add(queue: GroupedQueue, holding: Holding, bytesMax: number): string | undefined {
    const refusal = refusalOfOne(this.#memory, holding, bytesMax);
    if (refusal !== undefined || queue.ready === 0 || this.#backlogged.has(queue)) return refusal;
    this.#backlogged.add(queue);
    this.#bytes += holding.bytes;
    if (this.#largest === undefined || holding.bytes > this.#largest.bytes) this.#largest = holding;
    const largest = this.#largest;
    if (this.#memory.mayGrow(largest, bytesMax - (this.#bytes - largest.bytes))) return undefined;
    return `${LOW_MEMORY}, and the queues that this send reaches, such as '${largest.name}', together hold too much of it. Consume or purge them`;
  }
}

export function refusalOfOne(memory: MemoryAccount, holding: Holding, bytesMax: number): string | undefined {
  if (memory.mayGrow(holding, bytesMax)) return undefined;
  return `${LOW_MEMORY}, and queue '${holding.name}' holds too much of it. Consume or purge that queue`;
}
