import type { ResourceKey } from './types.ts';

/** A resource to sort by `value`, and then by name. */
export interface Ranked extends ResourceKey {
  readonly value: number;
  /** In lower case. */
  readonly name: string;
}

/** Keeps the first `limit` items of a sort order while they arrive in batches, so that no step sorts them all. */
export class Ranking {
  readonly items: Ranked[] = [];
  readonly #limit: number;
  readonly #compare: (a: Ranked, b: Ranked) => number;

  /** The directions are 1 for ascending and -1 for descending. */
  constructor(limit: number, valueDirection: number, nameDirection: number) {
    this.#limit = limit;
    this.#compare = (a, b) =>
      valueDirection * (a.value - b.value) ||
      nameDirection * (compareText(a.name, b.name) || compareText(a.kind, b.kind) || compareText(a.id, b.id));
  }

  add(batch: readonly Ranked[]): void {
    const { items } = this;
    const last = items[this.#limit - 1];
    const added = batch
      .filter((item) => last === undefined || this.#compare(item, last) < 0)
      .sort(this.#compare);
    // Merged in place from the back, because a deep page keeps very many items.
    let end = items.length;
    items.push(...added);
    for (let i = added.length - 1; i >= 0; i--) {
      const item = added[i] as Ranked;
      for (const place = this.#placeOf(item, end); end > place; end--)
        items[end + i] = items[end - 1] as Ranked;
      items[end + i] = item;
    }
    items.length = Math.min(items.length, this.#limit);
  }

  /** How many of the first `end` items precede it. */
  #placeOf(item: Ranked, end: number): number {
    let [low, high] = [0, end];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(this.items[middle] as Ranked, item) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function compareText(a: string, b: string): number {
  return a === b ? 0 : a < b ? -1 : 1;
}
