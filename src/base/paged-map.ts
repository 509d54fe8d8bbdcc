import { NumberMap } from './number-map.ts';

const PAGE_BITS = 5;
const CELL_MASK = (1 << PAGE_BITS) - 1;

interface Page<V> {
  readonly cells: (V | undefined)[];
  used: number;
}

/**
 * A map for 32-bit keys that come in runs, such as the slots of a backlog. Neighbouring keys share a page, whereas a large `NumberMap`
 * misses the processor's cache for every key.
 */
export class PagedMap<V extends object | string> {
  readonly #pages = new NumberMap<Page<V>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: number): V | undefined {
    return this.#pages.get(key >>> PAGE_BITS)?.cells[key & CELL_MASK];
  }

  set(key: number, value: V): void {
    let page = this.#pages.get(key >>> PAGE_BITS);
    if (page === undefined) {
      page = { cells: new Array<V | undefined>(1 << PAGE_BITS), used: 0 };
      this.#pages.set(key >>> PAGE_BITS, page);
    }
    if (page.cells[key & CELL_MASK] === undefined) {
      page.used++;
      this.#size++;
    }
    page.cells[key & CELL_MASK] = value;
  }

  delete(key: number): void {
    const page = this.#pages.get(key >>> PAGE_BITS);
    if (page?.cells[key & CELL_MASK] === undefined) return;
    page.cells[key & CELL_MASK] = undefined;
    this.#size--;
    if (--page.used === 0) this.#pages.delete(key >>> PAGE_BITS);
  }
}
