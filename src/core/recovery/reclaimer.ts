import { BrokerError } from '../errors.ts';
import type { CoreContext } from '../core-context.ts';

/** With enough free space, extents are freed at most this often, and not within this time of a regular checkpoint. */
const AT_REST_PAUSE_MS = 10_000;
/** The pause between two attempts while space is short. */
const SHORT_PAUSE_MS = 5_000;
/** A slow attempt is followed by a pause of this many times its duration, up to the maximum, so that a large state is not written all the time. */
const PAUSE_FACTOR = 10;
const PAUSE_MS_MAX = 15_000;
/** The share of an extent that compaction may copy on a full disk. The journal's reserve has room for it. */
const FULL_DISK_COPY_SHARE = 1 / 64;
/** While space is short, the extent being written is freed too, if it is nearly empty and has reached this share of its size. */
const CURRENT_EXTENT_SHARE_MIN = 1 / 16;
/** The journal keeps two checkpoints, and retains the extents that replay from the older one needs. */
const CHECKPOINTS_KEPT = 2;

/** The steps of housekeeping that free extents. */
export interface ReclaimSteps {
  /** Resolves with false when no checkpoint can be taken at the moment. */
  checkpoint(): Promise<boolean>;
  /** Copies up to `bytes` of live messages out of sparse extents. */
  clean(bytes: number): Promise<void>;
  /** Hands the extents that nothing refers to back to the journal. */
  discard(): void;
}

/**
 * Frees the space of consumed messages when writes alone would not: regular checkpoints follow the amount written, and
 * acknowledgements write very little.
 */
export class Reclaimer {
  readonly #core: CoreContext;
  readonly #steps: ReclaimSteps;
  #shortAgainAt = -Infinity;
  #restAgainAt: number;
  /** The live bytes of sparse extents at the previous check. One that is still being consumed is not worth copying. */
  #sparseBefore = new Map<number, number>();
  /** The extents that the last complete attempt could not free, so that it is not repeated in vain. */
  #stuck = '';

  constructor(core: CoreContext, steps: ReclaimSteps) {
    this.#core = core;
    this.#steps = steps;
    this.#restAgainAt = core.clock.now() + AT_REST_PAUSE_MS;
    core.clock.onRewind?.((ms) => {
      this.#restAgainAt -= ms;
      this.#shortAgainAt -= ms;
    });
  }

  /** A regular checkpoint has freed what it could. */
  checkpointed(): void {
    this.#restAgainAt = Math.max(this.#restAgainAt, this.#core.clock.now() + AT_REST_PAUSE_MS);
  }

  /** Extents that could not be freed before may be free now. */
  tryAgain(): void {
    this.#stuck = '';
  }

  /** Starts freeing space while there is enough of it; undefined when there is nothing to do yet. */
  atRest(): Promise<void> | undefined {
    const { clock, limits } = this.#core;
    if (clock.now() < this.#restAgainAt) return undefined;
    this.#restAgainAt = clock.now() + AT_REST_PAUSE_MS;
    const before = this.#sparseBefore;
    this.#sparseBefore = this.#sparse(Infinity);
    const idle = new Map(
      [...this.#sparseBefore].filter(([extent, live]) => live === 0 || before.get(extent) === live),
    );
    if (idle.size === 0 || describe(idle) === this.#stuck) return undefined;
    const copyBytes = [...idle.values()].some((live) => live > 0) ? limits.cleanBytesPerRound : 0;
    return this.#attempt(() => this.#free(copyBytes));
  }

  /** Starts freeing space while it is short; undefined when nothing can be freed, so that the journal's reserve is not spent in vain. */
  whenShort(): Promise<void> | undefined {
    const { clock, journal, limits } = this.#core;
    if (clock.now() < this.#shortAgainAt) return undefined;
    const { extentBytes, position } = journal;
    const room = Math.max(journal.space().freeBytes / 2, extentBytes * FULL_DISK_COPY_SHARE);
    const copyBytes = Math.min(limits.cleanBytesPerRound, room);
    const sparse = this.#sparse(copyBytes);
    const current = Math.floor(position / extentBytes);
    const newExtent =
      journal.withRoom !== undefined &&
      position % extentBytes >= extentBytes * CURRENT_EXTENT_SHARE_MIN &&
      this.#liveBytesWith(current) <= extentBytes * FULL_DISK_COPY_SHARE;
    if (!newExtent && (sparse.size === 0 || describe(sparse) === this.#stuck)) return undefined;
    const work = (): Promise<void> => this.#free(copyBytes);
    return this.#attempt(() => journal.withRoom?.(work, { newExtent }) ?? work());
  }

  async #attempt(work: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#core;
    const began = clock.now();
    try {
      await work();
    } catch (caught) {
      log.warn('Failed to free disk space; retrying later', { error: BrokerError.from(caught).message });
    }
    const now = clock.now();
    const pause = Math.min(PAUSE_MS_MAX, (now - began) * PAUSE_FACTOR);
    this.#shortAgainAt = now + Math.max(SHORT_PAUSE_MS, pause);
    this.#restAgainAt = Math.max(this.#restAgainAt, now + pause);
  }

  /** Frees extents. It begins with the extents that need no new checkpoint, so that there is room to write a checkpoint. */
  async #free(copyBytes: number): Promise<void> {
    const { pipeline } = this.#core;
    await this.#discard();
    const targets = this.#sparse(copyBytes);
    const remaining = (): Map<number, number> =>
      new Map([...this.#sparse(copyBytes)].filter(([extent]) => targets.has(extent)));
    for (let round = 0; round < CHECKPOINTS_KEPT && remaining().size > 0; round++) {
      // An empty entry: a checkpoint at the same position would replace the newest instead of the oldest.
      pipeline.deferred(0);
      if (!(await this.#steps.checkpoint())) return;
      if (round === 0 && copyBytes > 0) await this.#steps.clean(copyBytes);
      await this.#discard();
    }
    const left = remaining();
    // After any progress, the next attempt goes on with a new copy budget.
    this.#stuck = describe(left) === describe(targets) ? describe(left) : '';
  }

  /** The journal frees an extent once everything written before the discard is durable. */
  async #discard(): Promise<void> {
    const { journal, pipeline } = this.#core;
    pipeline.deferred(0);
    pipeline.flushDeferred();
    await journal.flush();
    this.#steps.discard();
    await journal.flush();
  }

  /** Maps each finished extent that is empty or worth compacting to its live bytes, if at most `most`. */
  #sparse(most: number): Map<number, number> {
    const { journal, limits } = this.#core;
    const current = Math.floor(journal.position / journal.extentBytes);
    const few = journal.extentBytes * limits.cleanBelowShare;
    const found = new Map<number, number>();
    for (const extent of journal.extents()) {
      if (extent >= current) break;
      const live = this.#liveBytesWith(extent);
      if (live < few && live <= most) found.set(extent, live);
    }
    return found;
  }

  #liveBytesWith(extent: number): number {
    const { journal, queues } = this.#core;
    return (journal.extentsFreedWith?.(extent) ?? [extent]).reduce(
      (sum, one) => sum + queues.live.of(one),
      0,
    );
  }
}

function describe(extents: ReadonlyMap<number, number>): string {
  return [...extents].join(';');
}
