import type { Clock, Timer } from '../../base/clock.ts';
import type { Capacity } from './capacity.ts';

const IDLE_POLL_MS = 15_000;
const LOW_POLL_MS = 1_000;
/** A write causes a new reading if the last one is older than this. */
const WRITING_POLL_MS = 2_000;
const STALE_MS = 60_000;
/** How far an account's usage on other servers is behind. */
const USAGE_DELAY_MS = 400;
/** The most of a limit that is kept free, where `STORE_MIN_FREE_BYTES` would be more. */
const RESERVE_SHARE_MAX = 1 / 5;
/** The share of the reserve that all nodes together may write between two readings. */
const UNREAD_SHARE = 1 / 4;
/** The same as a share of the free storage. The larger amount applies. */
const UNREAD_FREE_SHARE = 1 / 100;

/** A journal that this node leads. */
interface StorageUser {
  /** Appended, but not committed yet. */
  readonly pendingBytes: number;
  /** The expected size of its next checkpoint. */
  readonly checkpointBytes: number;
  /** The bytes left under the limit of the journal's own stream. */
  readonly streamFreeBytes: number;
}

export interface StorageParts {
  /** See `CapacityReader.read`. */
  readonly read: (isLow: boolean) => Promise<readonly Capacity[]>;
  /** The number of nodes that may be writing. */
  readonly writers: () => number;
  readonly partitions: number;
  /** `STORE_MIN_FREE_BYTES` */
  readonly minFreeBytes: number;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
}

/**
 * The storage that all partitions share. A full NATS accepts neither acknowledgements nor leases, so sends must stop before that. A
 * node cannot see what the others have written since its last reading, and assumes that each has written as much as itself.
 */
export class NatsStorage {
  readonly partitions: number;
  /** Sends are refused below this many free bytes. */
  reserveBytes = 0;
  readonly #parts: StorageParts;
  readonly #users = new Set<StorageUser>();
  #writtenBytes = 0;
  /** `seenBytes` is the part of `#writtenBytes` that `freeBytes` allows for. */
  #reading = { atMs: -Infinity, freeBytes: Infinity, seenBytes: 0, writers: 1 };
  #recent: { readonly atMs: number; readonly committedBytes: number }[] = [];
  /** The value of `#writtenBytes` that causes the next reading. */
  #readAtBytes = 0;
  #running: Promise<void> | undefined;
  #timers: Timer[] = [];
  #isStopped = false;

  constructor(parts: StorageParts) {
    this.#parts = parts;
    this.partitions = parts.partitions;
  }

  /** A cautious estimate. Infinity if no limit is known. */
  get freeBytes(): number {
    const { freeBytes, seenBytes, writers } = this.#reading;
    return Math.max(0, freeBytes - (this.#writtenBytes - seenBytes) * writers);
  }

  get isLow(): boolean {
    return this.freeBytes < this.reserveBytes;
  }

  /** The free bytes at the last reading, unless that is stale or found no limit. */
  get measuredBytes(): number | undefined {
    const { atMs, freeBytes } = this.#reading;
    const isKnown = freeBytes !== Infinity && this.#parts.monotonicMs() - atMs <= STALE_MS;
    return isKnown ? Math.max(0, freeBytes) : undefined;
  }

  /** What the fullest journal of this node can still store. `Number.MAX_SAFE_INTEGER` if that is unknown. */
  get leastFreeBytes(): number {
    const inStreams = [...this.#users].map(({ streamFreeBytes }) => streamFreeBytes);
    return Math.min(this.measuredBytes ?? Number.MAX_SAFE_INTEGER, ...inStreams);
  }

  /** Returns a function that removes the user. */
  attach(user: StorageUser): () => void {
    this.#users.add(user);
    return () => void this.#users.delete(user);
  }

  wrote(bytes: number): void {
    this.#writtenBytes += bytes;
    if (this.#writtenBytes >= this.#readAtBytes) void this.refresh();
  }

  /** Takes a reading, or joins the running one, and keeps polling afterwards. Never rejects. */
  refresh(): Promise<void> {
    this.#running ??= this.#read().then(() => {
      this.#running = undefined;
      this.#schedule();
    });
    return this.#running;
  }

  stop(): void {
    this.#isStopped = true;
    this.#schedule();
  }

  #schedule(): void {
    const { clock } = this.#parts;
    for (const timer of this.#timers) timer.cancel();
    if (this.#isStopped) return;
    const tick = (): void => {
      // Take a reading now if the estimate is low, and otherwise at the next write. A low estimate refuses sends, so no
      // write would come to cause a reading.
      if (this.isLow) void this.refresh();
      else this.#readAtBytes = 0;
    };
    this.#timers = [
      clock.after(this.isLow ? LOW_POLL_MS : IDLE_POLL_MS, () => void this.refresh()),
      clock.after(WRITING_POLL_MS, tick),
    ];
  }

  async #read(): Promise<void> {
    const { read, minFreeBytes, monotonicMs } = this.#parts;
    const atMs = monotonicMs();
    const writtenBytes = this.#writtenBytes;
    const committedBytes = writtenBytes - this.#sumOf('pendingBytes');
    this.#recent = [
      ...this.#recent.filter((one) => atMs - one.atMs <= USAGE_DELAY_MS),
      { atMs, committedBytes },
    ];
    this.#readAtBytes = Infinity;
    const limits = await read(this.isLow).catch(() => undefined);
    // After a failed reading, the estimate continues from the last successful reading.
    if (limits === undefined) return;
    const writers = Math.max(1, this.#parts.writers());
    const reserveOf = ({ limitBytes }: Capacity): number =>
      Math.min(minFreeBytes, limitBytes * RESERVE_SHARE_MAX);
    const [tightest] = [...limits].sort((a, b) => a.freeBytes - reserveOf(a) - (b.freeBytes - reserveOf(b)));
    const seenBytes = tightest?.isDelayed === true ? (this.#recent[0]?.committedBytes ?? 0) : committedBytes;
    this.#reading = { atMs, freeBytes: tightest?.freeBytes ?? Infinity, seenBytes, writers };
    this.reserveBytes = 0;
    if (tightest === undefined || minFreeBytes === 0) return;
    // Also reserve room for new checkpoints, which grow with the backlog. Consumed data is freed only after they are
    // written.
    this.reserveBytes = reserveOf(tightest) + this.#sumOf('checkpointBytes') * writers;
    // Far from the limit, the step is larger, so that a small reserve does not cause a reading for each write.
    const stepBytes = Math.max(this.reserveBytes * UNREAD_SHARE, tightest.freeBytes * UNREAD_FREE_SHARE);
    this.#readAtBytes = writtenBytes + stepBytes / writers;
  }

  #sumOf(field: keyof StorageUser): number {
    return [...this.#users].reduce((sum, user) => sum + user[field], 0);
  }
}
