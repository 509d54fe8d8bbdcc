import { BrokerError, shuttingDown } from '../errors.ts';
import { ENTRY_HEADER_BYTES, type Journal, type JournalListener, type Position } from '../ports/journal.ts';
import { EntryWriter } from './entry-writer.ts';
import { LostEntries, type Lasting } from './lost-entries.ts';

/** Waits for an entry: `commit` runs when it is durable (written, if unsynced), `lose` if it fails. */
export interface PendingOperation {
  /** Set by the pipeline: where the entry begins. */
  position: Position;
  /** How many messages or events it carries (default 0). Must not change while it is pending. */
  readonly size?: number;
  /** The slots that it enqueues. A checkpoint taken while it is pending counts them as enqueued. */
  readonly slots?: readonly number[];
  /** Acknowledgements in the same entry. A checkpoint taken meanwhile lacks them, so they are repeated. */
  readonly acks?: { readonly durable: boolean; write(writer: EntryWriter): void } | undefined;
  commit(): void;
  lose(error: BrokerError): void;
}

class LastingOperation implements PendingOperation {
  position = -1;
  readonly slots: readonly number[];
  readonly size: number;
  readonly #lasting: Lasting;
  readonly #lost: LostEntries;

  constructor(lasting: Lasting, lost: LostEntries) {
    this.#lasting = lasting;
    this.#lost = lost;
    this.slots = lasting.slots ?? NO_SLOTS;
    this.size = lasting.size ?? 0;
  }

  get isPatient(): boolean {
    return this.#lasting.isPatient === true;
  }

  /** Whether no caller waits for its commit. */
  get isIdle(): boolean {
    return this.isPatient || this.#lasting.commit === NOTHING;
  }

  commit(): void {
    this.#lasting.commit();
  }

  lose(): void {
    this.#lost.add(this.#lasting);
  }
}

const NO_SLOTS: readonly number[] = [];

/**
 * Memory that any operation holds until its commit: the object, its promise and the client's request
 * (measured: 0.9 KiB in process, 2.8 KiB with a gRPC call).
 */
const OPERATION_BYTES = 4096;
/** Memory per message, on top of its entry bytes (measured: 0.1 KiB in process, 0.35 KiB over AMQP). */
const MESSAGE_BYTES = 512;
const LARGE_ENTRY_BYTES = 8 * 1024 * 1024;

/**
 * The write path from the core to its journal. Enqueues are written as entries of their own (`main`,
 * `append`). Records about existing messages (dispatch, settlement) collect in the deferred batch, which is
 * written at the end of the tick. An enqueue may overtake deferred records, but never the reverse, so the
 * entry of a message that was dispatched early precedes the records about it.
 */
export class Pipeline implements JournalListener {
  readonly main: EntryWriter;
  readonly #deferred: EntryWriter;
  readonly #journal: Journal;
  readonly #afterCommit: () => void;
  #deferredSynced = false;
  #deferredWaiting: PendingOperation[] = [];
  #scheduled = false;
  // Operations in entry order. Those before #head are done.
  #pending: PendingOperation[] = [];
  #head = 0;
  /** For `backlogBytes`: pending messages, bytes from `setAside`, and the start of uncommitted entries. */
  #messages = 0;
  #setAside = 0;
  #committedBelow: Position | undefined;
  /** The newest large entry. */
  #large = { position: -1, bytes: 0 };
  /** The newest entry is unsynced, so its commit does not make it durable. */
  #loose = false;
  #closed: BrokerError | undefined;
  #refusal: BrokerError | undefined;
  readonly #lost = new LostEntries();
  /** Called when the journal is short of space. */
  lacksSpace = NOTHING;
  /** See `JournalListener`. */
  tick = NOTHING;
  recoveryBytes = (): number => 0;
  /** A retry of lost entries is in progress. */
  #retrying = false;
  /** While commits are held back: the end of those that the journal has reported meanwhile. */
  #held: { below?: Position } | undefined;

  /** `afterCommit` runs after each group commit or failure is applied, before the journal continues. */
  constructor(journal: Journal, afterCommit: () => void) {
    this.#journal = journal;
    const memory = journal.arena?.bind(journal);
    this.main = new EntryWriter(undefined, memory);
    this.#deferred = new EntryWriter(undefined, memory);
    this.#afterCommit = afterCommit;
  }

  /** Estimated memory held by uncommitted work: entries, operations, their messages and `setAside` bytes. */
  get backlogBytes(): number {
    const operations = this.#pending.length - this.#head + this.#lost.size;
    const written = this.#journal.position - (this.#committedBelow ?? this.#journal.position);
    const deferred = this.#deferred.open ? this.#deferred.size : 0;
    const entries = written + deferred + this.#lost.bytes;
    return operations * OPERATION_BYTES + this.#messages * MESSAGE_BYTES + entries + this.#setAside;
  }

  /** The bytes that a new entry's commit would wait behind. */
  get unwrittenBytes(): number {
    const oldest = this.#pending[this.#head];
    return oldest === undefined ? 0 : this.#journal.position - oldest.position;
  }

  /** `backlogBytes` without the newest large entry. One message may exceed the whole limit, and must not stop everybody else. */
  get commonBacklogBytes(): number {
    const { position, bytes } = this.#large;
    return this.backlogBytes - (position >= (this.#committedBelow ?? Infinity) ? bytes : 0);
  }

  /** Whether lost entries await a retry, by the next append or `flushDeferred`, or gradually by `tryAgain`. */
  get writesAgain(): boolean {
    return this.#lost.size > 0;
  }

  /** Counts a queued operation of `bytes` in the backlog. Call the returned function once when it ends. */
  setAside(bytes: number): () => void {
    const held = OPERATION_BYTES + bytes;
    this.#setAside += held;
    return () => {
      this.#setAside -= held;
    };
  }

  /** Appends the open entry of `writer` and reports the outcome to `operation`. */
  append(writer: EntryWriter, synced: boolean, operation: PendingOperation | undefined): Position {
    this.#writeLost();
    const position = this.#write(writer.take(), synced);
    if (operation !== undefined) this.#expect(operation, position);
    return position;
  }

  #write(entry: Uint8Array, synced: boolean): Position {
    const before = entry.length > LARGE_ENTRY_BYTES ? this.#journal.position : undefined;
    const position = this.#journal.append(entry, synced);
    if (before !== undefined) this.#large = { position, bytes: this.#journal.position - before };
    this.#loose = !synced;
    return position;
  }

  /** Appends an unsynced entry for changes that are already applied. It is retried if its commit fails. */
  appendLasting(writer: EntryWriter, settled: () => void): void {
    this.#writeLost();
    const entry = this.#takeBehindMain(writer);
    const lose = (): void => {
      this.writeAgain(entry);
      settled();
    };
    const position = this.#write(entry, false);
    this.#expect({ position, commit: settled, lose }, position);
  }

  /**
   * Appends an entry, synced by default, for messages that exist nowhere else or were already delivered. It
   * is retried after a failure, and its `commit` callback runs when an attempt succeeds.
   */
  appendKept(
    writer: EntryWriter,
    enqueued: Omit<Lasting, 'entry' | 'synced'> & { readonly synced?: boolean },
  ): void {
    this.#writeLost();
    this.#lasting({ ...enqueued, entry: writer.take(), synced: enqueued.synced ?? true });
  }

  /** Ends the open entry of `writer`. A small one is copied into `main`'s arena to keep writes contiguous. */
  #takeBehindMain(writer: EntryWriter): Uint8Array {
    return !this.main.open && writer.size <= ADOPT_BYTES_MAX ? this.main.adopt(writer) : writer.take();
  }

  #lasting(lasting: Lasting): Position {
    const position = this.#write(lasting.entry, lasting.synced);
    lasting.placed?.(position);
    this.#expect(new LastingOperation(lasting, this.#lost), position);
    return position;
  }

  #expect(operation: PendingOperation, position: Position): void {
    operation.position = position - ENTRY_HEADER_BYTES;
    this.#push(operation);
  }

  #push(operation: PendingOperation): void {
    this.#committedBelow ??= operation.position;
    this.#messages += operation.size ?? 0;
    this.#pending.push(operation);
  }

  /** Queues an entry to precede the next append. Called from `lose`, so the last one queued goes first. */
  writeAgain(entry: Uint8Array): void {
    this.#lost.add({ entry, synced: false, commit: NOTHING });
  }

  /**
   * Flushes the deferred batch at the end of a tick or on a timer. If entries were lost, it retries a few of
   * them first and writes the rest once those commit, so a full disk is not sent everything on every tick.
   */
  tryAgain(): void {
    if (this.#lost.size === 0 || this.#closed !== undefined) {
      this.flushDeferred();
      return;
    }
    if (this.#retrying) return;
    try {
      this.#writeAgain(this.#lost.takeSome());
    } catch (caught) {
      // The journal was closed.
      this.#closed = BrokerError.from(caught);
      this.#lost.refuse(this.#closed);
      this.flushDeferred();
      return;
    }
    this.#retrying = true;
    this.afterPending({
      position: -1,
      commit: () => {
        this.#retrying = false;
        this.#lost.succeeded();
        this.tryAgain();
      },
      lose: () => {
        this.#retrying = false;
      },
    });
  }

  #writeLost(): void {
    if (this.#lost.size > 0) this.#writeAgain(this.#lost.takeAll());
  }

  #writeAgain(entries: readonly Lasting[]): void {
    let written = 0;
    try {
      for (const lasting of entries) {
        this.#lasting(lasting);
        written++;
      }
    } finally {
      if (written < entries.length) this.#lost.putBack(entries.slice(written));
    }
  }

  /** Notifies `operation` when everything appended so far is committed, or at once if nothing is pending. */
  afterPending(operation: PendingOperation): void {
    const last = this.#pending[this.#pending.length - 1];
    if (last === undefined) {
      operation.commit();
      return;
    }
    operation.position = last.position;
    this.#push(operation);
  }

  /** Returns the deferred batch, to add a record to. It is appended by the end of this tick. */
  deferred(sizeHint: number): EntryWriter {
    if (!this.#deferred.open) this.#deferred.begin(Math.max(sizeHint, DEFERRED_BYTES));
    if (!this.#scheduled) {
      this.#scheduled = true;
      queueMicrotask(this.#flushScheduled);
    }
    return this.#deferred;
  }

  /** Makes the deferred batch synced and notifies `operation` once it is durable. Write a record first. */
  syncDeferred(operation: PendingOperation | undefined): void {
    this.#deferredSynced = true;
    if (operation !== undefined) this.#deferredWaiting.push(operation);
  }

  /** Notifies `operation` when every record written so far is durable. */
  whenDurable(operation: PendingOperation): void {
    if (this.#loose || this.#lost.size > 0) this.deferred(0);
    if (this.#deferred.open) this.syncDeferred(operation);
    else this.afterPending(operation);
  }

  readonly #flushScheduled = (): void => {
    this.#scheduled = false;
    this.tryAgain();
  };

  /** Appends the deferred batch now. Call it before writing a record that must follow the batch. */
  flushDeferred(): void {
    if (this.#closed === undefined) this.#writeLost();
    if (!this.#deferred.open) return;
    const entry = this.#takeBehindMain(this.#deferred);
    const waiting = this.#deferredWaiting;
    const synced = this.#deferredSynced;
    this.#deferredSynced = false;
    if (waiting.length > 0) this.#deferredWaiting = [];
    if (this.#closed !== undefined) {
      for (const operation of waiting) operation.lose(this.#closed);
      return;
    }
    let position: Position;
    try {
      position = this.#lasting({ entry, synced, commit: NOTHING });
    } catch (caught) {
      // The journal was closed, so these and all later waiters fail.
      this.#closed = BrokerError.from(caught);
      for (const operation of waiting) operation.lose(this.#closed);
      return;
    }
    for (const operation of waiting) this.#expect(operation, position);
  }

  get holdsCommits(): boolean {
    return this.#held !== undefined;
  }

  /** Keeps operations waiting although their entries are committed, until `resumeCommits`. */
  holdCommits(): void {
    this.#held ??= {};
  }

  /** Returns whether commits were being held back. */
  resumeCommits(): boolean {
    const held = this.#held;
    this.#held = undefined;
    if (held?.below !== undefined) this.committed(held.below);
    return held !== undefined;
  }

  committed(below: Position): void {
    if (this.#held !== undefined) {
      this.#held.below = below;
      return;
    }
    const pending = this.#pending;
    let head = this.#head;
    for (;;) {
      const operation = pending[head];
      if (operation === undefined || operation.position >= below) break;
      // Drop the reference now, or the operation's objects would outlive V8's young generation.
      pending[head] = DONE;
      head++;
      this.#head = head;
      this.#messages -= operation.size ?? 0;
      operation.commit();
    }
    this.#compact();
    this.#committedBelow = below;
    this.#afterCommit();
  }

  lost(from: Position, error: BrokerError): void {
    this.resumeCommits();
    const pending = this.#pending;
    // Roll back newest first, so that each operation sees the state that its own append left.
    let kept = this.#head;
    while (kept < pending.length && (pending[kept]?.position ?? 0) < from) kept++;
    const gone = pending.splice(kept);
    for (const { size } of gone) this.#messages -= size ?? 0;
    for (const operation of gone.reverse()) operation.lose(error);
    this.#lost.tell();
    // The deferred batch must follow the entries that just failed, so its waiters fail too.
    if (this.#lost.size > 0) for (const operation of this.#deferredWaiting.splice(0)) operation.lose(error);
    const refusal = this.#closed ?? this.#refusal;
    if (refusal !== undefined) this.#lost.refuse(refusal);
    this.#compact();
    if (this.#pending.length === 0) this.#committedBelow = undefined;
    // The entry that would have synced the earlier ones may be among those lost.
    this.#loose = true;
    this.#afterCommit();
  }

  #compact(): void {
    if (this.#head === this.#pending.length) {
      this.#pending = [];
      this.#head = 0;
    } else if (this.#head > 4096) {
      this.#pending = this.#pending.slice(this.#head);
      this.#head = 0;
    }
  }

  /**
   * Whether the journal may postpone its commit: no caller waits for it, and a consumer's ack may still confirm a patient
   * send, which then needs no commit of its own (ADR-0016). See `JournalListener`.
   */
  mayDelay(): boolean {
    const waiting = this.waiting();
    const idle = waiting.filter(
      (one): one is LastingOperation => one instanceof LastingOperation && one.isIdle,
    );
    return idle.length === waiting.length && idle.some(({ isPatient }) => isPatient);
  }

  /** Operations that wait for their commit, oldest first. */
  waiting(): readonly PendingOperation[] {
    return this.#pending.slice(this.#head);
  }

  /**
   * Fails the callers that wait for lost entries. The entries may still be written, so the outcome is unknown
   * to them. With `lasting`, callers that wait for entries lost later fail too.
   */
  refuseWaiters(error: BrokerError, lasting: boolean): void {
    if (lasting) this.#refusal = error;
    this.#lost.refuse(error);
  }

  /** Flushes the deferred batch and refuses any records that are added to it later. */
  close(): void {
    this.resumeCommits();
    this.flushDeferred();
    const error = shuttingDown();
    this.#closed = error;
    this.#lost.refuse(error);
  }
}

const NOTHING = (): void => undefined;

const DONE: PendingOperation = { position: -1, commit: NOTHING, lose: NOTHING };

/** Deferred batches up to this size are copied into the main arena, after the preceding enqueues. */
const ADOPT_BYTES_MAX = 64 * 1024;

/** Initial capacity of a deferred batch, which grows as needed. */
const DEFERRED_BYTES = 4096;
