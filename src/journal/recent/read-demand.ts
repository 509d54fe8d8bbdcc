import type { Position } from '../../core/ports/journal.ts';

/** What stays in memory while all readers keep up. */
export const CAUGHT_UP_BYTES = 4 << 20;
/** A reader keeps up if it is at most this far behind. The difference is the time that the cache has to grow before that reader misses it. */
const LAG_BYTES_MAX = 3 << 20;
/** A reader that was further behind is expected again until this much has been written. */
export const LAG_REMEMBERED_BYTES = 128 << 20;

/**
 * Decides how many of the newest bytes are worth keeping. When consumers keep up, all but the last few MiB have been delivered and are
 * not read again. While a reader lags, or nobody reads, the whole cache is used.
 */
export class ReadDemand {
  /** The end of the journal at the last read of each kind. */
  #nearReadAt = -Infinity;
  #laggingReadAt = -Infinity;

  noteRead(position: Position, end: Position): void {
    if (end - position <= LAG_BYTES_MAX) this.#nearReadAt = end;
    else this.#laggingReadAt = end;
  }

  /** Infinity means the whole cache. */
  bytesAt(end: Position): number {
    const isCaughtUp =
      end - this.#nearReadAt <= LAG_BYTES_MAX && end - this.#laggingReadAt > LAG_REMEMBERED_BYTES;
    return isCaughtUp ? CAUGHT_UP_BYTES : Infinity;
  }
}
