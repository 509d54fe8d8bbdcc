import { BrokerError } from '../errors.js';
import type { EventLog } from '../log/event-log.js';
import { setAsideEvent } from '../log/damaged-events.js';
import { DamagedBytes } from '../ports/journal.js';
import { State } from '../queue/state/message-table.js';
import type { Changes } from '../registry/changes.js';
import type { PartitionState } from './checkpoint.js';
import { writeCheckpoint } from './checkpoint.js';
import { readOrDamage, setAsideWaiting } from '../queue/state/damaged-bodies.js';
import { EntryWriter } from '../records/entry-writer.js';
import { Reclaimer } from './reclaimer.js';
import { RecordType } from '../records/records.js';
import { SparseExtents } from './sparse-extents.js';
import { addBlankChunks, lacksBlankChunks } from './table-image.js';

/** Journal bytes between checkpoints, as a multiple of the last one's size. Lower means faster replay. */
const CHECKPOINT_SPACING = 1.5;

/** Checkpoint bytes allowed per commit, where the number of commits triggers checkpoints. */
const CHECKPOINT_BYTES_PER_COMMIT = 2048;

/** The share of the commit interval between checkpoints that earlier leaders' commits may fill. */
const INHERITED_SHARE_MAX = 0.75;

/** Bytes of live bodies that compaction puts into one entry. */
const CLEAN_ENTRY_BYTES = 1024 * 1024;

/** Initial buffer size for the acknowledgements that are repeated after a checkpoint. */
const CHECKPOINT_ACKS_BYTES = 4096;

/** A live body that compaction copies, with the messages and events that refer to it. */
interface Survivor {
  readonly position: number;
  readonly length: number;
  readonly slots: number[];
  /** See `EventLog.keyOf`. */
  readonly events: { readonly log: EventLog; readonly key: number }[];
}

/**
 * Keeps restarts fast and the store small: writes a checkpoint when enough was journaled since the last one,
 * discards unreferenced extents, and compacts sparse extents by copying their live bodies forward.
 */
export class Housekeeping {
  readonly #state: PartitionState;
  readonly #changes: Changes;
  readonly #sparse: SparseExtents;
  readonly #reclaimer: Reclaimer;
  readonly #writer = new EntryWriter(CLEAN_ENTRY_BYTES + 64 * 1024);
  /** Buffers allocated in advance, to shorten the tick in which the table is copied. */
  readonly #blanks: Uint8Array[] = [];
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
  #cleans = true;
  #rests = false;
  checkpoints = 0;
  cleanedBytes = 0;

  /** `replayed`: where replay began, and how many entries it read. Each entry counts as one commit. */
  constructor(state: PartitionState, changes: Changes, replayed: { from: number; entries: number }) {
    this.#state = state;
    this.#changes = changes;
    this.#sparse = new SparseExtents(state);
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

  /** Called after each group commit. Starts a checkpoint if enough was written since the last one. */
  poll(): void {
    const { journal, limits, clock } = this.#state.core;
    this.#commits++;
    if (!this.#mayBegin) return;
    const due = Math.max(limits.checkpointEveryBytes, this.#checkpointBytes * CHECKPOINT_SPACING);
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
  }

  #occupy(work: Promise<void> | undefined): void {
    this.#running = work?.finally(() => {
      this.#running = undefined;
    });
  }

  get #mayBegin(): boolean {
    return !this.#rests && this.#running === undefined && this.#state.logs.rewinds.active === 0;
  }

  /** Registry changes apply only once durable, so a checkpoint cannot represent a pending one. The same goes for the rewrite of a batch log, and for half a seek. */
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
    await this.#running;
  }

  /** See `OpenBroker.rest`. */
  rest(): Promise<void> {
    this.#rests = true;
    this.#cleans = false;
    return this.idle();
  }

  /** Writes a checkpoint and compacts, or joins the work in progress. Resolves even if that fails. */
  run(): Promise<void> {
    this.#running ??= this.#round().finally(() => {
      this.#running = undefined;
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
    const { pipeline, journal, queues } = this.#state.core;
    const [begunAt, commits] = [journal.position, this.#commits];
    if (lacksBlankChunks(this.#blanks, queues.table)) await addBlankChunks(this.#blanks, queues.table);
    if (this.#changes.pending > 0) await this.#changes.pause();
    if (!this.canCheckpoint) return false;
    pipeline.flushDeferred();
    const position = journal.position;
    const arriving = pipeline.waiting().flatMap((operation) => operation.slots ?? []);
    const parts = writeCheckpoint(this.#state, arriving, this.#blanks.splice(0));
    this.#repeatAcks();
    // The entries that the checkpoint depends on must be durable before it is.
    await journal.flush();
    await journal.writeCheckpoint(position, parts);
    this.#checkpointAt = position;
    this.#begunAt = begunAt;
    this.#commits -= commits;
    this.#checkpointBytes = parts.reduce((sum, part) => sum + part.length, 0);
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

  /** Copies the live bodies of sparse extents forward. The next checkpoint discards those extents. */
  async #clean(bytesMax: number): Promise<void> {
    const { journal } = this.#state.core;
    const sparse = this.#sparse.choose(Math.floor(this.#checkpointAt / journal.extentBytes), bytesMax);
    if (sparse.size === 0) return;
    const survivors = this.#survivors(sparse);
    for (let i = 0; i < survivors.length && this.#cleans;) i = await this.#copy(survivors, i);
  }

  #survivors(extents: ReadonlySet<number>): Survivor[] {
    const { journal, queues } = this.#state.core;
    const { table } = queues;
    const found = new Map<number, Survivor>();
    const poll = (position: number, length: number): Survivor | undefined => {
      if (position < 0 || length === 0 || !extents.has(Math.floor(position / journal.extentBytes)))
        return undefined;
      let survivor = found.get(position);
      if (survivor === undefined) {
        survivor = { position, length, slots: [], events: [] };
        found.set(position, survivor);
      }
      return survivor;
    };
    for (let slot = 0; slot < table.end; slot++) {
      if (table.state(slot) !== State.free) poll(table.position(slot), table.length(slot))?.slots.push(slot);
    }
    for (const log of this.#state.logs.byId.values()) {
      for (let s = log.index.first; s < log.index.end; s++) {
        poll(log.index.position(s), log.index.length(s))?.events.push({ log, key: log.keyOf(s) });
      }
    }
    return [...found.values()].sort((a, b) => a.position - b.position);
  }

  /** Copies about one entry's worth of bodies, starting at `from`. Resolves to the next index on commit. */
  async #copy(survivors: readonly Survivor[], from: number): Promise<number> {
    const { journal, pipeline } = this.#state.core;
    const copied: Survivor[] = [];
    const payloads: Uint8Array[] = [];
    let bytes = 0;
    let next = from;
    while (next < survivors.length && (bytes === 0 || (bytes < CLEAN_ENTRY_BYTES && this.#cleans))) {
      const survivor = survivors[next++] as Survivor;
      const { position, length } = survivor;
      const payload =
        journal.peek(position, length) ?? (await readOrDamage(this.#state.core, position, length));
      // A copy would give the damaged bytes a valid checksum.
      if (payload instanceof DamagedBytes) {
        this.#setAside(survivor, payload);
        continue;
      }
      copied.push(survivor);
      payloads.push(payload);
      bytes += length;
    }
    if (copied.length === 0) return next;
    const w = this.#writer;
    w.begin(bytes + payloads.length * 16);
    const offsets = payloads.map((payload, i) => {
      w.u8(RecordType.relocate);
      w.u64((copied[i] as Survivor).position);
      w.u32(payload.length);
      const offset = w.offset;
      w.bytes(payload);
      return offset;
    });
    await new Promise<void>((resolve, reject) => {
      // Synced, because we await it: an unsynced entry waits for a timer that keeps no process alive.
      const base = pipeline.append(w, true, {
        position: -1,
        commit: () => {
          offsets.forEach((offset, i) => {
            this.#place(copied[i] as Survivor, base + offset);
          });
          this.cleanedBytes += bytes;
          resolve();
        },
        lose: reject,
      });
    });
    return next;
  }

  /** A message that is in flight stays where it is: its consumer has the body already. */
  #setAside({ slots, events, position }: Survivor, damage: DamagedBytes): void {
    const { core } = this.#state;
    for (const slot of slots) setAsideWaiting(core, slot, position, damage);
    for (const { log, key } of events)
      setAsideEvent(core, { log, sequence: log.sequenceOf(key), position }, damage);
  }

  /** Points the messages and events that still refer to a body at its new position. */
  #place(survivor: Survivor, place: number): void {
    const { table, live } = this.#state.core.queues;
    const { position, length } = survivor;
    let moved = 0;
    for (const slot of survivor.slots) {
      // The message was removed, or its slot now belongs to another message.
      if (table.state(slot) === State.free || table.position(slot) !== position) continue;
      table.chunk(slot).position[table.index(slot)] = place;
      live.remove(position, length);
      live.add(place, length);
      moved++;
    }
    for (const { log, key } of survivor.events) {
      const sequence = log.sequenceOf(key);
      if (log.deleted || sequence < log.index.first || sequence >= log.index.end) continue;
      // The event was set aside as damaged, replaced or removed in the meantime.
      if (log.index.length(sequence) === 0 || log.index.position(sequence) !== position) continue;
      log.index.setPosition(sequence, place);
      live.remove(position, length);
      live.add(place, length);
      moved++;
    }
    if (moved > 1) live.share(place);
  }

  /** Waits for running work, then checkpoints if asked. If not, compaction is left to the next leader. */
  async close(lastCheckpoint: boolean): Promise<void> {
    this.#rests = true;
    this.#cleans = lastCheckpoint;
    await this.#running;
    if (lastCheckpoint) await this.run();
  }
}

/** Pause after a checkpoint that failed. */
const RETRY_AFTER_MS = 10_000;
