/** Keys in one chunk before it is split: an insertion moves at most this many. */
const CHUNK_KEYS_MAX = 512;

/** A set of strings in code unit order. Adding, deleting and seeking take logarithmic time. */
export class SortedKeys {
  /** Sorted, and none is empty. */
  readonly #chunks: string[][] = [];

  get isEmpty(): boolean {
    return this.#chunks.length === 0;
  }

  get size(): number {
    return this.#chunks.reduce((sum, { length }) => sum + length, 0);
  }

  add(key: string): void {
    const index = Math.min(this.#chunkOf(key), this.#chunks.length - 1);
    const chunk = this.#chunks[index];
    if (chunk === undefined) {
      this.#chunks.push([key]);
      return;
    }
    const at = placeOf(chunk, key);
    if (chunk[at] === key) return;
    chunk.splice(at, 0, key);
    if (chunk.length > CHUNK_KEYS_MAX) this.#chunks.splice(index + 1, 0, chunk.splice(CHUNK_KEYS_MAX / 2));
  }

  delete(key: string): void {
    const index = this.#chunkOf(key);
    const chunk = this.#chunks[index] ?? [];
    const at = placeOf(chunk, key);
    if (chunk[at] !== key) return;
    chunk.splice(at, 1);
    if (chunk.length === 0) this.#chunks.splice(index, 1);
  }

  /** The keys that are not below `first`, in order. The set must not change during the iteration. */
  *from(first: string): Generator<string> {
    for (let index = this.#chunkOf(first); index < this.#chunks.length; index++) {
      const chunk = this.#chunks[index] as string[];
      for (let at = placeOf(chunk, first); at < chunk.length; at++) yield chunk[at] as string;
    }
  }

  /** The first chunk whose last key is not below `key`; the number of chunks when there is none. */
  #chunkOf(key: string): number {
    return firstNotBelow(this.#chunks.length, (i) => this.#chunks[i]?.at(-1) as string, key);
  }
}

function placeOf(chunk: readonly string[], key: string): number {
  return firstNotBelow(chunk.length, (i) => chunk[i] as string, key);
}

function firstNotBelow(length: number, keyAt: (index: number) => string, key: string): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keyAt(middle) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
