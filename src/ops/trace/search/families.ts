import type { TracedEvent } from '../store.js';

/** Tells which ids belong to one message and its copies. It is a union-find structure. */
export class Families {
  readonly #parents = new Map<string, string>();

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
