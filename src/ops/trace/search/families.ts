import { isSend } from '../shared-ids.js';
import type { TraceEntry, TracedEvent } from '../store.js';

/** Tells which ids belong to one message and its copies. It is a union-find structure. */
export class Families {
  readonly #parents = new Map<string, string>();
  /** For each id, a publish that had it. */
  readonly #publishes = new Map<string, number>();
  readonly #shared = new Set<string>();

  /** Notes the publish that an event belongs to, if it names one. */
  countPublish(entry: TraceEntry): void {
    if (entry.publication === undefined && !isSend(entry)) return;
    const known = this.#publishes.get(entry.messageId);
    if (known === undefined) this.#publishes.set(entry.messageId, publishOf(entry));
    else if (known !== publishOf(entry)) this.#shared.add(entry.messageId);
  }

  /** Whether several publishes had this id. */
  isShared(messageId: string): boolean {
    return this.#shared.has(messageId);
  }

  /** Stands for the message of an event: its family, or its publish if the id is shared. */
  messageOf(entry: TraceEntry): string {
    const family = this.of(entry.messageId);
    return this.isShared(entry.messageId) ? `${family} ${publishOf(entry)}` : family;
  }

  link({ messageId, parentId }: Pick<TracedEvent, 'messageId' | 'parentId'>): void {
    if (parentId === undefined || parentId === '' || messageId === '') return;
    const [own, parent] = [this.of(messageId), this.of(parentId)];
    if (own !== parent) this.#parents.set(own, parent);
  }

  /** The id that stands for the whole family. */
  of(messageId: string): string {
    for (let id = messageId; ;) {
      const parent = this.#parents.get(id);
      if (parent === undefined) return id;
      const next = this.#parents.get(parent) ?? parent;
      this.#parents.set(id, next);
      id = next;
    }
  }
}

function publishOf({ publication, sequence }: TraceEntry): number {
  return publication ?? -1 - sequence;
}
