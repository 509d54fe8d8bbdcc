import type { Clock, Timer } from '../../../base/clock.ts';
import type { Batch } from './batch.ts';
import type { Committer } from './committer.ts';
import { Gathering } from './gathering.ts';

/** A batch of this size is written before the tick ends, in parallel with the write in progress. */
const BATCH_BYTES_MAX = 512 * 1024;
/** Buffers per batch, kept below the system's limit for one vectored write. */
const BATCH_RUNS_MAX = 1000;
/** How long an unsynced entry waits to share the commit of a synced one. */
const UNSYNCED_DELAY_MS = 2;
/** A batch with this many entries is committed while the previous commit's callers are being answered. */
const WORTH_ENTRIES = 64;
/** A batch of this size is written at the end of the tick without waiting, even if it has few entries. */
const WORTH_BYTES = 32 * 1024;
/**
 * The fewest entries that are committed early while as many more are encoded. For fewer, the CPU cost of the
 * extra commit exceeds the disk wait that it saves, when one core both serves and writes.
 */
const HALF_ENTRIES = 128;

export interface BatchQueueOptions {
  readonly committer: Committer;
  readonly clock: Clock;
  readonly gatherClock: Clock;
  /** Called at the end of a tick in which `commitAtTickEnd` was called. */
  readonly onTickEnded: () => void;
}

/** Holds the open batch and the full batches that wait for the disk, and decides when each is written. */
export class BatchQueue {
  /** The batch that new entries are added to. */
  open: Batch | undefined;
  /** Bytes appended but not yet committed. */
  pendingBytes = 0;
  readonly #options: BatchQueueOptions;
  readonly #committer: Committer;
  #full: Batch[] = [];
  #isTickEndScheduled = false;
  /** The number of entries and of callers in the last batch whose write began. */
  #takenEntries = 0;
  #takenCallers = 0;
  /** Entries expected soon: as many as the last commit had, plus those that waited for it. */
  #expected = 0;
  readonly #gathering: Gathering;
  #due = false;
  #unsyncedDue = false;
  #timer: Timer | undefined;

  constructor(options: BatchQueueOptions) {
    this.#options = options;
    this.#committer = options.committer;
    this.#gathering = new Gathering(options.gatherClock, () => this.commitAtTickEnd());
  }

  /** An entry was added to the open batch. */
  added(batch: Batch, bytes: number, needsSync: boolean): void {
    this.pendingBytes += bytes;
    if (needsSync) batch.callers++;
    if (batch.bytes >= BATCH_BYTES_MAX || batch.runs >= BATCH_RUNS_MAX) {
      this.#sendOpen();
    } else if (needsSync) {
      // Write half of the expected entries now, so that the disk works while the other half is encoded.
      if (batch.entries >= Math.max(HALF_ENTRIES, this.#expected / 2) && this.#committer.hasRoom)
        this.#sendOpen();
      else if (!this.#due && !this.#isTickEndScheduled) this.commitAtTickEnd();
    } else if (this.#timer === undefined && !this.#unsyncedDue) {
      this.#armUnsyncedDelay();
    }
  }

  /** Closes the open batch to further entries. */
  closeOpen(): void {
    if (this.open === undefined) return;
    this.#full.push(this.open);
    this.open = undefined;
  }

  /** Makes the open batch due, so that it is written as soon as the disk is free. */
  hurry(): void {
    this.#due = this.open !== undefined;
  }

  /** See `BatchSource`. */
  peek(busy: boolean): Batch | undefined {
    const full = this.#full[0];
    if (full !== undefined) return full;
    const { open } = this;
    if (open === undefined || busy) return undefined;
    const urgent = open.needsSync || this.#committer.hurried;
    const many = open.entries >= Math.max(WORTH_ENTRIES, this.#takenEntries);
    return this.#unsyncedDue || (urgent && (this.#due || many)) ? open : undefined;
  }

  take(batch: Batch): void {
    this.#takenEntries = batch.entries;
    this.#takenCallers = batch.callers;
    this.#gathering.end(batch.callers);
    if (batch === this.open) this.open = undefined;
    else this.#full.shift();
    if (this.open === undefined) {
      this.#due = false;
      this.#unsyncedDue = false;
    }
  }

  /** Called after a commit. `answer` notifies its callers, which are expected to send again. */
  committed(answer: () => void): void {
    this.pendingBytes = this.#full.reduce((sum, batch) => sum + batch.bytes, this.open?.bytes ?? 0);
    this.#expected = this.#takenEntries + (this.open?.entries ?? 0);
    this.#gathering.expect(Math.min(this.#takenCallers + (this.open?.callers ?? 0), WORTH_ENTRIES));
    answer();
    if (this.open?.needsSync === true && !this.#due && !this.#isTickEndScheduled) this.commitAtTickEnd();
  }

  /** Removes and returns the waiting batches, oldest first. */
  clear(): Batch[] {
    this.closeOpen();
    const given = this.#full;
    this.#full = [];
    this.pendingBytes = 0;
    return given;
  }

  close(): void {
    this.#timer?.cancel();
    this.#gathering.end(0);
  }

  /** Schedules a commit for the end of this tick. It waits longer while more callers are expected. */
  commitAtTickEnd(): void {
    if (this.#isTickEndScheduled) return;
    this.#isTickEndScheduled = true;
    setImmediate(this.#tickEnded);
  }

  readonly #tickEnded = (): void => {
    this.#options.onTickEnded();
    if (this.open?.needsSync === true && this.open.bytes >= WORTH_BYTES && this.#committer.hasRoom)
      this.#sendOpen();
    this.#isTickEndScheduled = false;
    // The batch being written checks again when it finishes, and more entries may arrive until then.
    const mayWait = !this.#committer.hurried;
    if (mayWait && (this.#committer.busy || this.#gathering.waits(this.open?.callers ?? 0))) return;
    // The open batch may already have been written, right after the previous one.
    this.hurry();
    this.#committer.pump();
  };

  #sendOpen(): void {
    this.closeOpen();
    this.#committer.pump();
  }

  #armUnsyncedDelay(): void {
    this.#timer = this.#options.clock.after(UNSYNCED_DELAY_MS, () => {
      this.#timer = undefined;
      this.#unsyncedDue = this.open !== undefined;
      this.#committer.pump();
    });
  }
}
