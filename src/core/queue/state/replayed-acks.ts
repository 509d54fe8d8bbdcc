/** How many of a partition's last acknowledgements are remembered. */
const REPLAYED_ACKS_MAX = 50_000;
/** The queue's id, the sequence and the attempt. */
const FIELDS = 3;

/**
 * The last acknowledgements that were replayed from the journal. Their answers may have been lost with the previous process or leader,
 * so their clients may repeat them. A checkpoint does not keep them.
 */
export class ReplayedAcks {
  /** A ring buffer of plain numbers, because every replay fills it and it is rarely searched. */
  readonly #ring: number[] = [];
  #next = 0;
  #index: Set<string> | undefined;

  add(queueId: number, sequence: number, attempt: number): void {
    this.#ring[this.#next] = queueId;
    this.#ring[this.#next + 1] = sequence;
    this.#ring[this.#next + 2] = attempt;
    this.#next = (this.#next + FIELDS) % (REPLAYED_ACKS_MAX * FIELDS);
    this.#index = undefined;
  }

  has(queueId: number, sequence: number, attempt: number): boolean {
    if (this.#index === undefined) {
      this.#index = new Set();
      for (let at = 0; at < this.#ring.length; at += FIELDS)
        this.#index.add(this.#ring.slice(at, at + FIELDS).join());
    }
    return this.#index.has([queueId, sequence, attempt].join());
  }
}
