/** A slice of the catalog is the work of one turn of the event loop. It ends at whichever limit it reaches first. */
export const SLICE_ENTRIES = 500;
const SLICE_CHARS = 256 * 1024;

/** Tells where slices end. It counts work and not time, so that simulations stay repeatable. */
export class SliceCounter {
  readonly #entriesMax: number;
  #entries = 0;
  #chars = 0;

  constructor(entriesMax: number) {
    this.#entriesMax = entriesMax;
  }

  /** Counts an entry with this much JSON, and returns whether it is the last of its slice. */
  endsWith(chars: number): boolean {
    this.#chars += chars;
    if (++this.#entries < this.#entriesMax && this.#chars < SLICE_CHARS) return false;
    this.#entries = 0;
    this.#chars = 0;
    return true;
  }
}
