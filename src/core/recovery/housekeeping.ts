import { BrokerError } from '../errors.ts';
import type { Changes } from '../registry/changes.ts';
import type { PartitionState } from './checkpoint.ts';
import { writeCheckpoint } from './checkpoint.ts';
import { Reclaimer } from './reclaimer.ts';
import { Pager } from '../log/pages/pager.ts';
import { CheckpointDraft } from './checkpoint-draft.ts';
import { EVENT_TABLE } from './index-tables.ts';
import { Cleaner } from './cleaner.ts';

/** Journal bytes between checkpoints, as a multiple of the last one's size. Lower means faster replay. */
const CHECKPOINT_SPACING = 1.5;

/** Checkpoint bytes allowed per commit, where the number of commits triggers checkpoints. */
const CHECKPOINT_BYTES_PER_COMMIT = 2048;

/** The share of the commit interval between checkpoints that earlier leaders' commits may fill. */
const INHERITED_SHARE_MAX = 0.75;

/** A store is at rest if, in this many ticks of its journal, it wrote less than this share of the bytes between two checkpoints. */
const REST_TICKS = 20;
const REST_WRITTEN_SHARE_MAX = 1 / 128;
/** A store at rest writes a checkpoint once it has written this share of the usual bytes between two checkpoints. */
const REST_REPLAY_SHARE_MIN = 1 / 16;

/** Initial buffer size for the acknowledgements that are repeated after a checkpoint. */
const CHECKPOINT_ACKS_BYTES = 4096;

/**
 * Keeps restarts fast and the store small: writes a checkpoint when enough was journaled since the last one,
 * discards unreferenced extents, and compacts sparse extents by copying their live bodies forward.
 */
export class Housekeeping {
  readonly #state: PartitionState;
  readonly #changes: Changes;
  readonly #cleaner: Cleaner;
  readonly #pager: Pager;
  readonly #reclaimer: Reclaimer;
  /** The last extent of each open snapshot. Nothing up to it is discarded. */
  readonly #pins = new Set<{ readonly extent: number }>();
  #running: Promise<void> | undefined;
  #checkpointAt: number;
  /** The journal position when the last checkpoint began, so that its duration does not delay the next. */
  #begunAt: number;
  #checkpointBytes = 0;
  /** Commits since the last checkpoint began. */
  #commits: number;
  #failedAt = -Infinity;
  #rests = false;
  #ticks = 0;
  #positionAtRestCheck = 0;
  checkpoints = 0;

  /** `replayed`: where replay began, and how many entries it read. Each entry counts as one commit. */
  constructor(state: PartitionState, changes: Changes, replayed: { from: number; entries: number }) {
    this.#state = state;
    state.core.clock.onRewind?.((ms) => (this.#failedAt -= ms));
    this.#changes = changes;
    this.#cleaner = new Cleaner(state);
    this.#pager = new Pager(state.core, state.logs, {
      mayRun: () => !this.#rests && this.#running === undefined,
      passed: (events) => this.#paged(events),
    });
    this.#reclaimer = new Reclaimer(state.core, {
      checkpoint: () => this.#checkpoint(),
      clean: (bytes) => this.#clean(bytes),
      discard: () => this.#discard(),
    });
    this.#checkpointAt = replayed.from;
    this.#begunAt = replayed.from;
    // Capped to avoid an immediate checkpoint: a new leader is busy taking over the old one's clients.
    this.#commits = Math.min(
      replayed.entries,
      state.core.limits.checkpointEveryCommits * INHERITED_SHARE_MAX,
    );
  }

  get cleanedBytes(): number {
    return this.#cleaner.cleanedBytes;
  }

  /** Called once the store is open, because it may have long indexes without pages. */
  start(): void {
    this.#pager.poll();
  }

  /** Called after each group commit. */
  poll(): void {
    this.#commits++;
    this.#checkpointIfDue();
    this.#pager.poll();
  }

  #paged(events: number): void {
    // Write a checkpoint at once if many events were paged. The last checkpoint still holds those events, so its size would
    // slow down a restart and delay the next checkpoint.
    const isConverted = events * EVENT_TABLE.rowBytes > this.#state.core.limits.checkpointEveryBytes / 2;
    if (isConverted && this.#mayBegin) void this.run();
    else this.#checkpointIfDue();
    this.#pager.poll();
  }

  get #spacingBytes(): number {
    return Math.max(this.#state.core.limits.checkpointEveryBytes, this.#checkpointBytes * CHECKPOINT_SPACING);
  }

  #checkpointIfDue(due = this.#spacingBytes): void {
    const { journal, limits, clock } = this.#state.core;
    if (!this.#mayBegin) return;
    const dueCommits = Math.max(
      limits.checkpointEveryCommits,
      this.#checkpointBytes / CHECKPOINT_BYTES_PER_COMMIT,
    );
    if (journal.position - this.#begunAt < due && this.#commits < dueCommits) return;
    if (clock.now() < this.#failedAt + RETRY_AFTER_MS) return;
    void this.run();
  }

  /** Frees whatever can be freed now. Called while sends are refused for lack of space. */
  makeRoom(): void {
    if (this.#mayBegin) this.#occupy(this.#reclaimer.whenShort());
  }

  /** Called periodically to free the space of consumed messages, even if nothing is being written. */
  tick(): void {
    if (this.#mayBegin) this.#occupy(this.#reclaimer.atRest());
    if (++this.#ticks % REST_TICKS === 0) this.#checkpointAtRest();
    this.#pager.poll();
  }

  /**
   * Writes a checkpoint early if the store is at rest. Such a checkpoint delays no client, and shortens the replay after a
   * crash.
   */
  #checkpointAtRest(): void {
    const { position } = this.#state.core.journal;
    const isAtRest = position - this.#positionAtRestCheck < this.#spacingBytes * REST_WRITTEN_SHARE_MAX;
    this.#positionAtRestCheck = position;
    if (isAtRest) this.#checkpointIfDue(this.#spacingBytes * REST_REPLAY_SHARE_MIN);
  }

  #occupy(work: Promise<void> | undefined): void {
    this.#running = work?.finally(() => {
      this.#running = undefined;
      this.#pager.poll();
    });
  }

  get #mayBegin(): boolean {
    return (
      !this.#rests &&
      (this.#running ?? this.#pager.running) === undefined &&
      this.#state.logs.rewinds.active === 0
    );
  }

  /**
   * False while a registry change, a seek or the rewrite of a batch log is under way. A checkpoint cannot represent half of
   * a seek, nor a change or rewrite that takes effect only once it is durable.
   */
  get canCheckpoint(): boolean {
    const { rewinds, batches } = this.#state.logs;
    return this.#changes.pending === 0 && rewinds.active === 0 && batches.pendingRewrites === 0;
  }

  /** See `Changes.pause`. */
  pauseChanges(): Promise<void> | undefined {
    return this.#changes.pause();
  }

  /** Keeps everything below `position` readable until the returned function is called. */
  pin(position: number): () => void {
    const pin = { extent: Math.floor(position / this.#state.core.journal.extentBytes) };
    this.#pins.add(pin);
    return () => {
      if (this.#pins.delete(pin)) this.#reclaimer.tryAgain();
    };
  }

  /** Resolves when the running housekeeping work, if any, has finished. */
  async idle(): Promise<void> {
    await (this.#running ?? this.#pager.running);
  }

  /** See `OpenBroker.rest`. */
  rest(): Promise<void> {
    this.#rests = true;
    this.#cleaner.isEnabled = false;
    return this.idle();
  }

  /** Writes a checkpoint and compacts, or joins the work in progress. Resolves even if that fails. */
  run(): Promise<void> {
    this.#running ??= this.#round().finally(() => {
      this.#running = undefined;
      this.#pager.poll();
    });
    return this.#running;
  }

  async #round(): Promise<void> {
    const { log, clock, limits, journal } = this.#state.core;
    try {
      if (!(await this.#checkpoint())) return;
      this.#reclaimer.checkpointed();
      // Copies must not take the last free space.
      await this.#clean(
        Math.min(
          limits.cleanBytesPerRound,
          journal.withRoom === undefined ? Infinity : journal.space().freeBytes / 2,
        ),
      );
    } catch (caught) {
      // A failed checkpoint loses nothing: the journal is intact, and the next start replays more.
      this.#failedAt = clock.now();
      log.warn('Failed to write a checkpoint; retrying later', {
        error: BrokerError.from(caught).message,
      });
    }
  }

  async #checkpoint(): Promise<boolean> {
    const { pipeline, journal } = this.#state.core;
    const { batches } = this.#state.logs;
    const [begunAt, commits] = [journal.position, this.#commits];
    // A page takes effect once it is durable, so a checkpoint cannot represent a pending one. The pager stops after its current step.
    if (this.#pager.running !== undefined) await this.#pager.running;
    const draft = new CheckpointDraft(this.#state);
    if (draft.isLarge) await draft.prepare();
    // Compaction of a batch log may have begun a rewrite meanwhile.
    if (batches.pendingRewrites > 0) await journal.flush();
    if (this.#changes.pending > 0) await this.#changes.pause();
    if (!this.canCheckpoint) return false;
    pipeline.flushDeferred();
    const position = journal.position;
    const arriving = pipeline.waiting().flatMap((operation) => operation.slots ?? []);
    const image = writeCheckpoint(this.#state, arriving, draft);
    try {
      this.#repeatAcks();
      // The entries that the checkpoint depends on must be durable before it is.
      await journal.flush();
      if (journal.streamCheckpoint === undefined)
        await journal.writeCheckpoint(position, await image.collect());
      else await journal.streamCheckpoint(position, image.byteLength, image.stream());
    } finally {
      image.close();
    }
    this.#checkpointAt = position;
    this.#begunAt = begunAt;
    this.#commits -= commits;
    this.#checkpointBytes = image.byteLength;
    this.checkpoints++;
    this.#discard();
    return true;
  }

  /** Repeats the acknowledgements of uncommitted entries after the checkpoint, where replay begins. */
  #repeatAcks(): void {
    const { pipeline } = this.#state.core;
    const waiting = pipeline.waiting().filter((operation) => operation.acks?.durable === true);
    if (waiting.length === 0) return;
    pipeline.main.begin(CHECKPOINT_ACKS_BYTES);
    for (const { acks } of waiting) acks?.write(pipeline.main);
    // This entry is lost only together with the entries that it repeats.
    pipeline.append(pipeline.main, false, undefined);
  }

  #discard(): void {
    const { journal, queues, pipeline } = this.#state.core;
    // The records that emptied the extents must be in the journal before the extents are discarded.
    pipeline.flushDeferred();
    const boundary = Math.floor(this.#checkpointAt / journal.extentBytes);
    const live = new Set(queues.live.extents());
    const pinned = Math.max(-1, ...[...this.#pins].map(({ extent }) => extent));
    const idle = journal
      .extents()
      .filter((extent) => extent > pinned && extent < boundary && !live.has(extent));
    if (idle.length > 0) journal.discard(idle);
  }

  #clean(bytesMax: number): Promise<void> {
    return this.#cleaner.clean(
      Math.floor(this.#checkpointAt / this.#state.core.journal.extentBytes),
      bytesMax,
    );
  }

  /** Waits for running work, then checkpoints if asked. If not, compaction is left to the next leader. */
  async close(lastCheckpoint: boolean): Promise<void> {
    this.#rests = true;
    this.#cleaner.isEnabled = lastCheckpoint;
    await this.idle();
    if (lastCheckpoint) await this.run();
  }
}

/** Pause after a checkpoint that failed. */
const RETRY_AFTER_MS = 10_000;
