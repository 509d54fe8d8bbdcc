/** For the messages that are being written to a queue, oldest first: whether a waiting receiver will take each, and its group key. */
export class ExpectedArrivals {
  /** A key, `null` for a message without one, or undefined for a message that nobody will take. */
  readonly #entries: (string | null | undefined)[] = [];
  readonly #keys = new Set<string>();
  taken = 0;

  hasKey(key: string): boolean {
    return this.#keys.has(key);
  }

  addTaken(key: string | null): void {
    this.#entries.push(key);
    this.taken++;
    if (key !== null) this.#keys.add(key);
  }

  addLeft(): void {
    this.#entries.push(undefined);
  }

  /** Forgets the messages that have arrived. They do so in the order in which they were written. */
  keepLast(arriving: number): void {
    for (const key of this.#entries.splice(0, this.#entries.length - arriving)) {
      if (key !== undefined) this.taken--;
      if (typeof key === 'string') this.#keys.delete(key);
    }
  }
}
