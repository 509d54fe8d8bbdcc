import { BrokerError } from '../errors.js';
import { ENTRY_HEADER_BYTES } from '../ports/journal.js';
import type { Journal, JournalListener, Position } from '../ports/journal.js';
import { EntryWriter } from './entry-writer.js';
import { LostEntries, type Lasting } from './lost-entries.js';

/** What waits for an entry: `commit` when it is durable (written, when unforced), `lose` when it never will be. */
export interface PendingOperation {
  /** Set by the pipeline: where the entry begins. */
  position: Position;
  /** Messages or events whose senders wait with it; none when absent. The same from its append to its end. */
  readonly size?: number;
  /** Slots that arrive in their queues with it: a checkpoint taken meanwhile counts them as arrived. */
  readonly slots?: readonly number[];
  /** What leaves with it: a checkpoint taken meanwhile still has it, and is followed by an entry that says so again. */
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

  commit(): void {
    this.#lasting.commit();
  }

  lose(): void {
    this.#lost.add(this.#lasting);
  }
}

const NO_SLOTS: readonly number[] = [];

/**
 * Memory that one operation holds until its commit, whatever it carries: itself, its promise, and the call of a client behind it
 * (measured: 0.9 KiB in process, 2.8 KiB with a gRPC call).
 */
const OPERATION_BYTES = 4096;
/** Likewise for each of its messages, beside the bytes in the entry (measured: 0.1 KiB in process, 0.35 KiB with an AMQP publish). */
const MESSAGE_BYTES = 512;

/**
 * The way from the core to its journal. Arrivals go out as entries of their own (`main`, `append`). Effects on messages that are
 * already there (hand-out, settlement) gather in the side entry and go out together at the end of the turn. An arrival may
 * overtake effects, never the other way round: what was handed out early has its entry in front of its effects.
 */
export class Pipeline implements JournalListener {
  readonly main: EntryWriter;
  readonly #side: EntryWriter;
  readonly #journal: Journal;
  readonly #afterCommit: () => void;
  #sideForced = false;
  #sideWaiting: PendingOperation[] = [];
  #scheduled = false;
  // Operations in order of their entries; those before #head are done.
  #pending: PendingOperation[] = [];
  #head = 0;
  /** Messages of operations that wait, bytes that were put aside, and where the entries of those that wait begin. */
  #messages = 0;
  #setAside = 0;
  #committedBelow: Position | undefined;
  /** The newest entry was not forced: when it is written it is not on disk. */
  #loose = false;
  #closed: BrokerError | undefined;
  #refusal: BrokerError | undefined;
  readonly #lost = new LostEntries();
  /** What to do when the journal is short of space. */
  lacksSpace = NOTHING;
  /** See `JournalListener`. */
  tick = NOTHING;
  recoveryBytes = (): number => 0;
  /** Some of what was lost is being written again. */
  #retrying = false;

  /** `afterCommit` runs once a committed group was applied, before the journal goes on. */
  constructor(journal: Journal, afterCommit: () => void) {
    this.#journal = journal;
    const memory = journal.arena?.bind(journal);
    this.main = new EntryWriter(undefined, memory);
    this.#side = new EntryWriter(undefined, memory);
    this.#afterCommit = afterCommit;
  }

  /** About how much memory is held by what waits for the journal: entries, operations, their messages, and what was put aside. */
  get backlogBytes(): number {
    const operations = this.#pending.length - this.#head + this.#lost.size;
    const written = this.#journal.position - (this.#committedBelow ?? this.#journal.position);
    const side = this.#side.open ? this.#side.size : 0;
    const entries = written + side + this.#lost.bytes;
    return operations * OPERATION_BYTES + this.#messages * MESSAGE_BYTES + entries + this.#setAside;
  }

  /** Something that holds already is to be written again: the next append or `flushSide` does, or `tryAgain` does by and by. */
  get writesAgain(): boolean {
    return this.#lost.size > 0;
  }

  /** Counts something that waits for its turn to be written: `bytes` and what an operation takes. Call what is returned at its end, once. */
  setAside(bytes: number): () => void {
    const held = OPERATION_BYTES + bytes;
    this.#setAside += held;
    return () => {
      this.#setAside -= held;
    };
  }

  /** Appends the open entry of `writer`; `operation` hears what becomes of it. */
  append(writer: EntryWriter, forced: boolean, operation: PendingOperation | undefined): Position {
    this.#writeLost();
    const position = this.#write(writer.take(), forced);
    if (operation !== undefined) this.#expect(operation, position);
    return position;
  }

  #write(entry: Uint8Array, forced: boolean): Position {
    const position = this.#journal.append(entry, forced);
    this.#loose = !forced;
    return position;
  }

  /** Likewise, unforced, for an entry about what already holds: when its commit fails, it is written again. */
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
   * Likewise, forced unless it says otherwise, for messages that are nowhere else any more, or that somebody has already: `arrival`
   * hears of the commit that succeeds in the end.
   */
  appendKept(
    writer: EntryWriter,
    arrival: Omit<Lasting, 'entry' | 'forced'> & { readonly forced?: boolean },
  ): void {
    this.#writeLost();
    this.#lasting({ ...arrival, entry: writer.take(), forced: arrival.forced ?? true });
  }

  /** Ends the open entry of `writer`; a small one is laid behind the arrivals, so that they stay one piece of memory. */
  #takeBehindMain(writer: EntryWriter): Uint8Array {
    return !this.main.open && writer.size <= ADOPT_BYTES_MAX ? this.main.adopt(writer) : writer.take();
  }

  #lasting(lasting: Lasting): Position {
    const position = this.#write(lasting.entry, lasting.forced);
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

  /** An entry for the next append to begin with. For `lose`, which runs newest first: the last one called goes first. */
  writeAgain(entry: Uint8Array): void {
    this.#lost.add({ entry, forced: false, commit: NOTHING });
  }

  /**
   * At the end of a turn, and again later: when something was lost, a little of it first, and all else, the side entry too, when that
   * was committed. While the disk is full, turns do not write all of it over and over.
   */
  tryAgain(): void {
    if (this.#lost.size === 0 || this.#closed !== undefined) {
      this.flushSide();
      return;
    }
    if (this.#retrying) return;
    try {
      this.#writeAgain(this.#lost.takeSome());
    } catch (caught) {
      // The journal closed underneath.
      this.#closed = BrokerError.from(caught);
      this.#lost.refuse(this.#closed);
      this.flushSide();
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

  /** `operation` hears when everything appended before is committed; at once when nothing waits. */
  afterPending(operation: PendingOperation): void {
    const last = this.#pending[this.#pending.length - 1];
    if (last === undefined) {
      operation.commit();
      return;
    }
    operation.position = last.position;
    this.#push(operation);
  }

  /** The side entry, to write a record to. It goes out at the end of this turn of the event loop at the latest. */
  side(sizeHint: number): EntryWriter {
    if (!this.#side.open) this.#side.begin(Math.max(sizeHint, SIDE_BYTES));
    if (!this.#scheduled) {
      this.#scheduled = true;
      queueMicrotask(this.#flushScheduled);
    }
    return this.#side;
  }

  /** Makes the side entry forced; `operation` hears when it is durable. Write at least one record first. */
  forceSide(operation: PendingOperation | undefined): void {
    this.#sideForced = true;
    if (operation !== undefined) this.#sideWaiting.push(operation);
  }

  /** `operation` hears when everything said so far is durable. */
  whenDurable(operation: PendingOperation): void {
    if (this.#loose || this.#lost.size > 0) this.side(0);
    if (this.#side.open) this.forceSide(operation);
    else this.afterPending(operation);
  }

  readonly #flushScheduled = (): void => {
    this.#scheduled = false;
    this.tryAgain();
  };

  /** Sends the side entry out now: before anything whose record must come after it. */
  flushSide(): void {
    if (this.#closed === undefined) this.#writeLost();
    if (!this.#side.open) return;
    const entry = this.#takeBehindMain(this.#side);
    const waiting = this.#sideWaiting;
    const forced = this.#sideForced;
    this.#sideForced = false;
    if (waiting.length > 0) this.#sideWaiting = [];
    if (this.#closed !== undefined) {
      for (const operation of waiting) operation.lose(this.#closed);
      return;
    }
    let position: Position;
    try {
      position = this.#lasting({ entry, forced, commit: NOTHING });
    } catch (caught) {
      // The journal closed underneath: whoever waits hears so, now and from here on.
      this.#closed = BrokerError.from(caught);
      for (const operation of waiting) operation.lose(this.#closed);
      return;
    }
    for (const operation of waiting) this.#expect(operation, position);
  }

  committed(below: Position): void {
    const pending = this.#pending;
    let head = this.#head;
    for (;;) {
      const operation = pending[head];
      if (operation === undefined || operation.position >= below) break;
      // Not kept until the list is cut: what it leads to would outlive the young generation.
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
    const pending = this.#pending;
    // Newest first, so that each finds the state its own append left.
    let kept = this.#head;
    while (kept < pending.length && (pending[kept]?.position ?? 0) < from) kept++;
    const gone = pending.splice(kept);
    for (const { size } of gone) this.#messages -= size ?? 0;
    for (const operation of gone.reverse()) operation.lose(error);
    this.#lost.tell();
    // Who waits with the side entry waits for what comes before it, and that just failed.
    if (this.#lost.size > 0) for (const operation of this.#sideWaiting.splice(0)) operation.lose(error);
    const refusal = this.#closed ?? this.#refusal;
    if (refusal !== undefined) this.#lost.refuse(refusal);
    this.#compact();
    if (this.#pending.length === 0) this.#committedBelow = undefined;
    // What was to force it is gone.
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

  /** Operations that wait for their commit, oldest first. */
  waiting(): readonly PendingOperation[] {
    return this.#pending.slice(this.#head);
  }

  /**
   * Nobody waits any longer for what is to be written again: they are told now, and do not know whether it will be. `lasting`: from here
   * on, too.
   */
  refuseWaiters(error: BrokerError, lasting: boolean): void {
    if (lasting) this.#refusal = error;
    this.#lost.refuse(error);
  }

  /** Ends it: what the side entry gathers from now on is refused. */
  close(): void {
    this.flushSide();
    const error = new BrokerError('draining', 'The broker is shutting down');
    this.#closed = error;
    this.#lost.refuse(error);
  }
}

const NOTHING = (): void => undefined;

/** Stands in the place of an operation that is done. */
const DONE: PendingOperation = { position: -1, commit: NOTHING, lose: NOTHING };

/** Side entries up to this size are copied behind the arrivals in front of them. */
const ADOPT_BYTES_MAX = 64 * 1024;

/** Room a side entry begins with; it grows when a turn has more to say. */
const SIDE_BYTES = 4096;
