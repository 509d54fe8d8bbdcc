const BITS_MIN = 3;
/** A table of up to 2^11 cells does not shrink when its keys are deleted. */
const KEPT_BITS_MAX = 11;
const FREE = -1;
/** 2^32 divided by the golden ratio (Fibonacci hashing), which spreads consecutive keys far apart. */
const SPREAD = 0x9e3779b1;
const NONE: never[] = [];

/**
 * A hash map for non-negative safe integers, using open addressing with linear probing. It suits keys that are constantly added
 * and deleted: a Map rebuilds its table whenever half of the entries were deleted, and the old table keeps its values alive
 * (ADR-0020).
 */
export class NumberMap<V> implements Iterable<[number, V]> {
  // Parallel arrays, allocated when the first key is added.
  #keys: number[] = NONE;
  #values: (V | undefined)[] = NONE;
  #bits = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: number): V | undefined {
    return this.#size === 0 ? undefined : this.#values[this.#find(key)];
  }

  has(key: number): boolean {
    return this.get(key) !== undefined;
  }

  set(key: number, value: V): void {
    if (this.#size * 2 >= this.#keys.length) this.#resize(Math.max(BITS_MIN, this.#bits + 1));
    const at = this.#find(key);
    if (this.#keys[at] === FREE) this.#size++;
    this.#keys[at] = key;
    this.#values[at] = value;
  }

  delete(key: number): void {
    if (this.#size === 0) return;
    const keys = this.#keys;
    const values = this.#values;
    const mask = keys.length - 1;
    let hole = this.#find(key);
    if (keys[hole] === FREE) return;
    // Keys that probed past the freed cell move back into it, so that no later search stops at the gap.
    for (let at = (hole + 1) & mask; keys[at] !== FREE; at = (at + 1) & mask) {
      if (((at - this.#firstCell(keys[at] as number)) & mask) < ((at - hole) & mask)) continue;
      keys[hole] = keys[at] as number;
      values[hole] = values[at];
      hole = at;
    }
    keys[hole] = FREE;
    values[hole] = undefined;
    if (--this.#size * 16 < keys.length && this.#bits > KEPT_BITS_MAX) this.#resize(this.#bits - 2);
  }

  clear(): void {
    this.#keys = this.#values = NONE;
    this.#bits = this.#size = 0;
  }

  /** A snapshot of the keys in ascending order. */
  keys(): number[] {
    return Array.from(Float64Array.from(this.#keys.filter((key) => key !== FREE)).sort());
  }

  /** A snapshot of the values in ascending order of their keys. */
  values(): V[] {
    return this.keys().map((key) => this.get(key) as V);
  }

  some(test: (value: V) => boolean): boolean {
    return this.#keys.some((key, at) => key !== FREE && test(this.#values[at] as V));
  }

  /** Up to `max` values in no particular order, without the cost of sorting. */
  sample(max: number): V[] {
    const found: V[] = [];
    for (let at = 0; at < this.#keys.length && found.length < Math.min(max, this.#size); at++)
      if (this.#keys[at] !== FREE) found.push(this.#values[at] as V);
    return found;
  }

  /** Iterates in ascending key order. Keys that are added or deleted during the iteration are skipped. */
  *[Symbol.iterator](): Iterator<[number, V]> {
    for (const key of this.keys()) {
      const value = this.get(key);
      if (value !== undefined) yield [key, value];
    }
  }

  #firstCell(key: number): number {
    return Math.imul(key, SPREAD) >>> (32 - this.#bits);
  }

  /** The index of the key's cell, or of the free cell where it would be inserted. */
  #find(key: number): number {
    const keys = this.#keys;
    let at = this.#firstCell(key);
    while (keys[at] !== key && keys[at] !== FREE) at = (at + 1) & (keys.length - 1);
    return at;
  }

  #resize(bits: number): void {
    const keys = this.#keys;
    const values = this.#values;
    this.#keys = new Array<number>(1 << bits).fill(FREE);
    this.#values = new Array<V | undefined>(1 << bits).fill(undefined);
    this.#bits = bits;
    this.#size = 0;
    for (let at = 0; at < keys.length; at++)
      if (keys[at] !== FREE) this.set(keys[at] as number, values[at] as V);
  }
}
