const BITS_MIN = 5;
/** Up to so many bits a table keeps its size when it runs empty. */
const KEPT_BITS_MAX = 11;
const FREE = -1;
/** 2^32 divided by the golden ratio: keys that count up land far apart. */
const SPREAD = 0x9e3779b1;
const NONE: number[] = [];

/**
 * Numbers by safe integers ≥ 0: open addressing with linear probing. For keys that come and go all the time: a Map builds
 * its table anew whenever half of it was deleted, and boxes keys above 2^31.
 */
export class NumberMap {
  /** Key, value, key, value… Made with the first key. */
  #cells = NONE;
  #bits = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: number): number | undefined {
    if (this.#size === 0) return undefined;
    const at = this.#find(key);
    return this.#cells[at] === FREE ? undefined : this.#cells[at + 1];
  }

  has(key: number): boolean {
    return this.get(key) !== undefined;
  }

  set(key: number, value: number): void {
    if (this.#size * 4 >= this.#cells.length) this.#resize(Math.max(BITS_MIN, this.#bits + 1));
    const at = this.#find(key);
    if (this.#cells[at] === FREE) this.#size++;
    this.#cells[at] = key;
    this.#cells[at + 1] = value;
  }

  delete(key: number): void {
    if (this.#size === 0) return;
    const cells = this.#cells;
    const mask = cells.length - 1;
    let hole = this.#find(key);
    if (cells[hole] === FREE) return;
    // Keys that had to pass this cell move up, so that no search ends early.
    for (let at = (hole + 2) & mask; cells[at] !== FREE; at = (at + 2) & mask) {
      if (((at - this.#home(cells[at] as number)) & mask) < ((at - hole) & mask)) continue;
      cells[hole] = cells[at] as number;
      cells[hole + 1] = cells[at + 1] as number;
      hole = at;
    }
    cells[hole] = FREE;
    if (--this.#size * 32 < cells.length && this.#bits > KEPT_BITS_MAX) this.#resize(this.#bits - 2);
  }

  clear(): void {
    this.#cells = NONE;
    this.#bits = this.#size = 0;
  }

  /** All there are now, by rising keys. */
  values(): number[] {
    const keys = Float64Array.from(this.#cells.filter((key, at) => at % 2 === 0 && key !== FREE));
    return Array.from(keys.sort(), (key) => this.get(key) as number);
  }

  #home(key: number): number {
    return (Math.imul(key, SPREAD) >>> (32 - this.#bits)) << 1;
  }

  /** The key's cell, or the free one where it belongs. */
  #find(key: number): number {
    const cells = this.#cells;
    let at = this.#home(key);
    while (cells[at] !== key && cells[at] !== FREE) at = (at + 2) & (cells.length - 1);
    return at;
  }

  #resize(bits: number): void {
    const before = this.#cells;
    this.#cells = new Array<number>(2 << bits).fill(FREE);
    this.#bits = bits;
    this.#size = 0;
    for (let at = 0; at < before.length; at += 2)
      if (before[at] !== FREE) this.set(before[at] as number, before[at + 1] as number);
  }
}
