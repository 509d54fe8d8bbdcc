const SHIFT = 6;
/** The number of ids in one page. */
const PAGE_IDS = 1 << SHIFT;
const MASK = PAGE_IDS - 1;

interface Page<T> {
  used: number;
  readonly items: (T | undefined)[];
}

/**
 * A map for small integer ids that are allocated in sequence. A lookup is two array accesses, with no hashing. Empty pages are
 * freed, so ids that are never reused cost almost nothing. Ids must be below 2^32.
 */
export class IdTable<T extends object> {
  readonly #pages: (Page<T> | undefined)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): T | undefined {
    return this.#pages[id >>> SHIFT]?.items[id & MASK];
  }

  has(id: number): boolean {
    return this.get(id) !== undefined;
  }

  set(id: number, item: T): void {
    const number = id >>> SHIFT;
    // The page is filled completely, because V8 may turn an array with holes into a hash table.
    while (this.#pages.length <= number) this.#pages.push(undefined);
    const page = (this.#pages[number] ??= {
      used: 0,
      items: Array.from({ length: PAGE_IDS }, () => undefined),
    });
    if (page.items[id & MASK] === undefined) {
      page.used++;
      this.#size++;
    }
    page.items[id & MASK] = item;
  }

  delete(id: number): void {
    const page = this.#pages[id >>> SHIFT];
    if (page?.items[id & MASK] === undefined) return;
    page.items[id & MASK] = undefined;
    this.#size--;
    if (--page.used === 0) this.#pages[id >>> SHIFT] = undefined;
  }

  /** A snapshot of the values in ascending order of their ids. */
  values(): T[] {
    const out: T[] = [];
    for (const page of this.#pages) {
      if (page === undefined) continue;
      for (const item of page.items) if (item !== undefined) out.push(item);
    }
    return out;
  }
}
