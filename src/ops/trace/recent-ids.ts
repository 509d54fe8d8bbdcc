/** At least this many ids are remembered, and at most twice as many. */
const IDS_MIN = 50_000;
/** A longer id is not remembered. */
const ID_LENGTH_MAX = 1100;

/** A value for each of the message ids that were set most recently. */
export class RecentIds<T> {
  #newer = new Map<string, T>();
  #older = new Map<string, T>();

  get isEmpty(): boolean {
    return this.#newer.size === 0;
  }

  get(id: string | undefined): T | undefined {
    return id === undefined ? undefined : (this.#newer.get(id) ?? this.#older.get(id));
  }

  set(id: string, value: T): void {
    if (id.length > ID_LENGTH_MAX) return;
    if (this.#newer.size >= IDS_MIN) [this.#newer, this.#older] = [new Map<string, T>(), this.#newer];
    this.#newer.set(id, value);
  }
}
