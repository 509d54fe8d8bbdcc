/** The place of an item in one connection's output. */
export type OutputPosition = number & { readonly brand: 'OutputPosition' };

/** The position of an item that has no output to wait in. */
export const NO_OUTPUT = 0 as OutputPosition;

/**
 * Tells which items of a connection's output have left the process. It counts items and not bytes, because layers such as TLS and HTTP/2
 * add and reorder bytes. So it knows only what was written before the buffers were last empty, unless the writer tells it more.
 */
export class OutputProgress {
  readonly #hasSocket: boolean;
  #queued = 0;
  #written = 0;
  #sent = 0;
  /** Set once writes are discarded. */
  #lastBegun: number | undefined;

  constructor(hasSocket: boolean) {
    this.#hasSocket = hasSocket;
  }

  /** Call it just before an item is passed to the connection's writer. */
  next(): OutputPosition {
    return this.#hasSocket ? (++this.#queued as OutputPosition) : NO_OUTPUT;
  }

  /** The position of the latest item. */
  get last(): OutputPosition {
    return this.#queued as OutputPosition;
  }

  /** Notes a write to the socket. Returns whether an item's progress depends on the end of that write. */
  onWrite(): boolean {
    this.#written = this.#queued;
    return this.#sent < this.#written;
  }

  /** Notes that a write has ended, and that no buffer of the connection holds anything. */
  onEmpty(): void {
    this.onSent(this.#written as OutputPosition);
  }

  /** Notes that the items up to this position have left. */
  onSent(position: OutputPosition): void {
    this.#sent = Math.max(this.#sent, position);
  }

  /** From now on, writes report success although nothing is sent. `hasSentMore`: something has left since the buffers were last empty. */
  onDiscard(hasSentMore: boolean): void {
    this.#lastBegun ??= this.#sent + (hasSentMore ? 1 : 0);
  }

  /** Whether the item is known to have begun to leave: it was sent, or it is the first one in the writes that have not ended. */
  hasBegun(position: OutputPosition): boolean {
    return position <= Math.min(this.#lastBegun ?? this.#sent + 1, this.#written);
  }
}
