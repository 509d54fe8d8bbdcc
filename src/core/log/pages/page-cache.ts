import { EVENT_MEMORY_BYTES } from '../event-index.ts';
import type { PageContent } from './page-codec.ts';
import type { StoredPage } from './stored-page.ts';

const EMPTY_PAGE_BYTES = 2048;
const ABORTED_BYTES = 64;

function sizeOf({ index, aborted }: PageContent): number {
  return EMPTY_PAGE_BYTES + index.capacity * EVENT_MEMORY_BYTES + aborted.length * ABORTED_BYTES;
}

/** The decoded index pages that were used most recently. It always keeps the newest one. */
export class PageCache {
  readonly #contents = new Map<StoredPage, PageContent>();
  readonly #bytesMax: number;
  bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get(page: StoredPage): PageContent | undefined {
    const content = this.#contents.get(page);
    if (content === undefined) return undefined;
    this.#contents.delete(page);
    this.#contents.set(page, content);
    return content;
  }

  add(page: StoredPage, content: PageContent): void {
    this.bytes += sizeOf(content);
    for (const oldest of this.#contents.keys()) {
      if (this.bytes <= this.#bytesMax) break;
      this.remove(oldest);
    }
    this.#contents.set(page, content);
  }

  remove(page: StoredPage): void {
    const content = this.#contents.get(page);
    if (content !== undefined) this.bytes -= sizeOf(content);
    this.#contents.delete(page);
  }
}
