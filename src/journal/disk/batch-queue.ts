import { performance } from 'node:perf_hooks';
import type { Clock, Timer } from '../../base/clock.js';
import type { Batch } from './batch.js';
import type { Committer } from './committer.js';

/** A batch of this size goes out before the turn ends, beside the one that is being written. */
const BATCH_BYTES_MAX = 512 * 1024;
/** Runs of a batch, below what the system takes in one call. */
const BATCH_RUNS_MAX = 1000;
/** An unforced entry waits this long for a forced one to ride with. */
const UNFORCED_DELAY_MS = 2;
/**
 * How long a commit waits for callers that are about to come back: those the commit before it has just answered. A commit costs
 * the processor more than a dozen entries do, so one for all of them beats two for a few each.
 */
const GATHER_MS = 0.5;
/** So many entries are worth a commit of their own: it goes out while the callers of the one before are being served. */
const WORTH_ENTRIES = 64;
/** So many bytes wait for nobody at the end of a turn, not for the batch being written either: a few callers with much each fill no count. */
const WORTH_BYTES = 32 * 1024;
/**
 * Entries that are worth a commit of their own while as many more are encoded. Fewer are not: where one processor serves and writes, each
 * commit costs it more than the disk would wait.
 */
const HALF_ENTRIES = 128;

export interface BatchQueueOptions {
  readonly committer: Committer;
  readonly clock: Clock;
  /** A turn that `endTurn` was called in is over. */
  readonly onTurnEnded: () => void;
}

/** Batches on their way to the disk: the one that gathers entries, those that are full, and when each goes out. */
export class BatchQueue {
  /** The one that entries are added to. */
  open: Batch | undefined;
  /** Bytes taken and not yet committed. */
  pendingBytes = 0;
  readonly #o: BatchQueueOptions;
  readonly #committer: Committer;
  #full: Batch[] = [];
  #turnEnds = false;
  /** Entries of the newest batch that began to be written. */
  #takenEntries = 0;
  /** Entries that may be expected soon: those of the commit that ended last, and those that waited for its end. */
  #expected = 0;
  #committedAt = -Infinity;
  #due = false;
  #unforcedDue = false;
  #timer: Timer | undefined;

  constructor(options: BatchQueueOptions) {
    this.#o = options;
    this.#committer = options.committer;
  }

  /** An entry was added to the open batch. */
  added(batch: Batch, bytes: number, forced: boolean): void {
    this.pendingBytes += bytes;
    if (forced) batch.forced = true;
    if (batch.bytes >= BATCH_BYTES_MAX || batch.runs >= BATCH_RUNS_MAX) {
      this.#sendOpen();
    } else if (forced) {
      // Half of those who are expected: the disk writes theirs while the other half is encoded. With one batch of all, each would wait for the other.
      if (batch.entries >= Math.max(HALF_ENTRIES, this.#expected / 2) && this.#committer.hasRoom)
        this.#sendOpen();
      else if (!this.#due && !this.#turnEnds) this.endTurn();
    } else if (this.#timer === undefined && !this.#unforcedDue) {
      this.#armUnforced();
    }
  }

  /** Nothing more is added to the open batch. */
  closeOpen(): void {
    if (this.open === undefined) return;
    this.#full.push(this.open);
    this.open = undefined;
  }

  /** What is open goes out as soon as the disk takes it. */
  hurry(): void {
    this.#due = this.open !== undefined;
  }

  /** See `BatchSource`. */
  peek(busy: boolean): Batch | undefined {
    const full = this.#full[0];
    if (full !== undefined) return full;
    const { open } = this;
    if (open === undefined || busy) return undefined;
    const urgent = open.forced || this.#committer.hurried;
    const many = open.entries >= Math.max(WORTH_ENTRIES, this.#takenEntries);
    return this.#unforcedDue || (urgent && (this.#due || many)) ? open : undefined;
  }

  take(batch: Batch): void {
    this.#takenEntries = batch.entries;
    if (batch === this.open) this.open = undefined;
    else this.#full.shift();
    if (this.open === undefined) {
      this.#due = false;
      this.#unforcedDue = false;
    }
  }

  /** A commit ended; `answer` tells its callers, who are expected to come back. */
  committed(answer: () => void): void {
    this.pendingBytes = this.#full.reduce((sum, batch) => sum + batch.bytes, this.open?.bytes ?? 0);
    this.#expected = this.#takenEntries + (this.open?.entries ?? 0);
    this.#committedAt = performance.now();
    answer();
    if (this.open?.forced === true && !this.#due && !this.#turnEnds) this.endTurn();
  }

  /** Gives up what waits, oldest first. */
  clear(): Batch[] {
    this.closeOpen();
    const given = this.#full;
    this.#full = [];
    this.pendingBytes = 0;
    return given;
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Everything that this turn of the event loop appends goes out together, and what the next ones bring while it is worth it. */
  endTurn(): void {
    if (this.#turnEnds) return;
    this.#turnEnds = true;
    setImmediate(this.#turnEnded);
  }

  readonly #turnEnded = (): void => {
    this.#o.onTurnEnded();
    if (this.open?.forced === true && this.open.bytes >= WORTH_BYTES && this.#committer.hasRoom)
      this.#sendOpen();
    const pending = this.open?.entries ?? 0;
    if (pending > 0 && pending < this.#expected && performance.now() - this.#committedAt < GATHER_MS) {
      setImmediate(this.#turnEnded);
      return;
    }
    this.#turnEnds = false;
    // While a batch is being written, its end looks again: until then more may come.
    if (this.#committer.busy && !this.#committer.hurried) return;
    // What was open may have gone out already, behind the batch that was being written.
    this.hurry();
    this.#committer.pump();
  };

  #sendOpen(): void {
    this.closeOpen();
    this.#committer.pump();
  }

  #armUnforced(): void {
    this.#timer = this.#o.clock.after(UNFORCED_DELAY_MS, () => {
      this.#timer = undefined;
      this.#unforcedDue = this.open !== undefined;
      this.#committer.pump();
    });
  }
}
