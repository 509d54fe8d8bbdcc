import { inSlices } from '../../../base/slices.ts';
import type { MessageRange, MessageRef, MessageState } from '../../browse-types.ts';
import type { ConsumePlace } from '../channels.ts';
import { CHUNK_SLOTS, State } from '../state/message-table.ts';
import type { QueueStore } from '../state/queue-store.ts';
import { SequenceIndex } from '../state/sequence-index.ts';

/** The range of sequences that one pass collects grows by this factor, up to the limit. */
const WINDOW_GROWTH = 8;
const WINDOW_MAX = 65_536;

/** A picked message is on its way to a consumer or to another queue. */
const STATE_NAMES: Readonly<Record<number, MessageState>> = {
  [State.ready]: 'ready',
  [State.delayed]: 'delayed',
  [State.inFlight]: 'in-flight',
  [State.picked]: 'in-flight',
};

/** Where a message was found. The slot may hold another message after the next `await`. */
export interface Found {
  readonly slot: number;
  readonly sequence: number;
}

/**
 * Finds the messages of one queue by sequence. It scans the columns of the message table, because the queue's lists change under a
 * reader that yields to the event loop, and an index would cost every message memory and time. Only a search in any state, which
 * clients page through, gives the queue an index.
 */
export class SlotSearch {
  readonly #store: QueueStore;
  readonly #place: ConsumePlace;

  constructor(store: QueueStore, place: ConsumePlace) {
    this.#store = store;
    this.#place = place;
  }

  /** Undefined if the message is no longer in the queue. */
  stateOf({ slot, sequence }: Found): MessageState | undefined {
    const { table, byId } = this.#store;
    const { groupedQueue, only } = this.#place;
    if (table.sequence(slot) !== sequence || sequence < groupedQueue.rewoundBelow) return undefined;
    const queue = byId.get(table.queue(slot));
    const isMember = queue?.groupedQueue === groupedQueue && (only ?? queue.name) === queue.name;
    return isMember ? STATE_NAMES[table.state(slot)] : undefined;
  }

  /** The messages of `refs` that exist, in sequence order. */
  async byRefs(refs: readonly MessageRef[]): Promise<readonly Found[]> {
    const wanted = new Set(refs.map(({ sequence, enqueuedAt }) => `${sequence} ${enqueuedAt}`));
    const sequences = new Set(refs.map(({ sequence }) => sequence));
    const range = { after: Math.min(...sequences) - 1, upTo: Math.max(...sequences) };
    const found: Found[] = [];
    await this.#scan(range, (slot, sequence) => {
      if (!sequences.has(sequence) || this.stateOf({ slot, sequence }) === undefined) return;
      if (wanted.has(`${sequence} ${this.#store.table.enqueuedAt(slot)}`)) found.push({ slot, sequence });
    });
    return found.sort(bySequence);
  }

  /** The first `count` messages of a range, in sequence order. */
  async first(
    { state, after, upTo }: MessageRange & { readonly upTo: number },
    count: number,
  ): Promise<readonly Found[]> {
    if (state === 'any') return this.#firstInAnyState(after, upTo, count);
    const found: Found[] = [];
    let window = count;
    for (let from = after + 1; from <= upTo && found.length < count;) {
      window = Math.min(window * WINDOW_GROWTH, WINDOW_MAX);
      const end = from + window;
      // The lowest sequence beyond the window, where the next pass begins.
      const range = { after: from - 1, upTo };
      let next = Infinity;
      await this.#scan(range, (slot, sequence) => {
        if (this.stateOf({ slot, sequence }) !== state) return;
        if (sequence < end) found.push({ slot, sequence });
        else range.upTo = next = sequence;
      });
      from = next;
    }
    return found.sort(bySequence).slice(0, count);
  }

  #firstInAnyState(after: number, upTo: number, count: number): readonly Found[] {
    const { groupedQueue, only } = this.#place;
    const group = only === undefined ? undefined : this.#store.byName.get(only);
    const found: Found[] = [];
    if (only !== undefined && group === undefined) return found;
    for (const slot of SequenceIndex.of(this.#store, groupedQueue).after(after, group)) {
      const one = { slot, sequence: this.#store.table.sequence(slot) };
      if (one.sequence > upTo || found.length === count) break;
      if (this.stateOf(one) !== undefined) found.push(one);
    }
    return found;
  }

  /** Visits the slots of all queues whose sequence is in the range. `visit` may narrow the range. */
  #scan(
    range: { readonly after: number; readonly upTo: number },
    visit: (slot: number, sequence: number) => void,
  ): Promise<void> {
    const { table } = this.#store;
    return inSlices(table.chunks.entries(), ([index, chunk]) => {
      const base = index * CHUNK_SLOTS;
      const used = Math.min(CHUNK_SLOTS, table.end - base);
      for (let i = 0; i < used; i++) {
        const sequence = chunk.sequence[i] as number;
        if (sequence > range.after && sequence <= range.upTo && chunk.state[i] !== State.free)
          visit(base + i, sequence);
      }
    });
  }
}

function bySequence(a: Found, b: Found): number {
  return a.sequence - b.sequence;
}
