import { RecentIds } from './recent-ids.ts';
import { NO_EVENT, type Slot, type TraceEntry } from './slot.ts';

/** The outcome of a publish is linked to it if fewer than this many other publishes came between. */
const PUBLICATIONS_MAX = 1 << 17;
/** How many events back the message of a failed call is looked for. */
const FAULT_LOOK_BACK_MAX = 2_000;

/**
 * Links each new event to its publish and to its message's content. Clients choose some ids and use them again, so the links go by
 * the number of the publish and by the slot in the queue. An id is used only where the broker has made it.
 */
export class EventLinks {
  readonly #entryAt: (sequence: number) => TraceEntry | undefined;
  /** These three hold sequences, which may be those of events that have been forgotten. */
  readonly #byPublication: number[] = [];
  readonly #byQueueSlot: number[] = [];
  readonly #byId = new RecentIds<number>();

  constructor(entryAt: (sequence: number) => TraceEntry | undefined) {
    this.#entryAt = entryAt;
  }

  /** `hasContent`: the event came with content, whether or not the store has kept it. */
  link(slot: Slot, hasContent: boolean): void {
    const { event, sequence, publication, queueSlot } = slot;
    if (event === 'published') {
      if (publication === undefined) this.#byId.set(slot.messageId, sequence);
      else this.#byPublication[publication % PUBLICATIONS_MAX] = sequence;
      return;
    }
    const published = this.#publishOf(slot);
    slot.publishedAt = published?.sequence ?? NO_EVENT;
    if (queueSlot !== undefined && (event === 'enqueued' || event === 'delivered'))
      this.#byQueueSlot[queueSlot] = sequence;
    else if (!hasContent) {
      const earlier =
        queueSlot === undefined ? (published ?? this.#sentBefore(slot)) : this.#held(slot, queueSlot);
      slot.contentAt = earlier?.contentAt ?? NO_EVENT;
    }
  }

  #publishOf(slot: Slot): TraceEntry | undefined {
    const {
      event,
      publication,
      queueSlot,
      messageId,
      parentId = messageId,
      resource,
      source = resource,
    } = slot;
    if (publication === undefined && queueSlot !== undefined && event !== 'enqueued') return undefined;
    const sequence =
      publication === undefined
        ? this.#byId.get(parentId)
        : this.#byPublication[publication % PUBLICATIONS_MAX];
    const published = this.#entryAt(sequence ?? NO_EVENT);
    if (published === undefined || published.publication !== publication) return undefined;
    return publication !== undefined || published.resource === source ? published : undefined;
  }

  /** The latest `enqueued` or `delivered` event of the message in a queue's slot. */
  #held({ messageId, parentId }: Slot, queueSlot: number): TraceEntry | undefined {
    const held = this.#entryAt(this.#byQueueSlot[queueSlot] ?? NO_EVENT);
    return held?.messageId === messageId || held?.messageId === parentId ? held : undefined;
  }

  /** The message of a send whose response a fault has dropped. */
  #sentBefore({ event, sequence, resource, messageId }: Slot): TraceEntry | undefined {
    if (event !== 'fault' || messageId === '') return undefined;
    for (let back = 1; back <= FAULT_LOOK_BACK_MAX; back++) {
      const earlier = this.#entryAt(sequence - back);
      if (earlier === undefined) break;
      if (earlier.messageId === messageId && earlier.resource === resource) return earlier;
    }
    return undefined;
  }
}
