import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { BrokerError } from '../errors.ts';
import { InvariantViolation, type OnViolation } from '../ports/invariants.ts';
import {
  ENTRY_HEADER_BYTES,
  type Checkpoint,
  type Journal,
  type JournalListener,
  type JournalSpace,
  type JournalStats,
  type Position,
} from '../ports/journal.ts';

const STOPPED = 'the store has stopped after an internal consistency check failed';

/**
 * The core's only access to its journal. After a broken invariant it passes on nothing that would change the store, so a restart
 * finds the state from before. To the core it then looks like a journal whose disk has failed: every new entry is reported as lost.
 */
export class GuardedJournal implements Journal {
  readonly extentBytes: number;
  readonly givesCheckpointAway: boolean;
  readonly detectsDamage: boolean;
  readonly syncsEveryCommit: boolean;
  // Define each of these only if the inner journal has it, because the core acts differently when one is missing.
  readonly arena?: NonNullable<Journal['arena']>;
  readonly lend?: NonNullable<Journal['lend']>;
  readonly scan?: NonNullable<Journal['scan']>;
  readonly raiseFormat?: NonNullable<Journal['raiseFormat']>;
  readonly withRoom?: NonNullable<Journal['withRoom']>;
  readonly streamCheckpoint?: NonNullable<Journal['streamCheckpoint']>;
  readonly #inner: Journal;
  readonly #log: Log;
  #listener: JournalListener | undefined;
  #hasWarned = false;
  #checkpointAt: Position = 0;
  /** Set once the store has stopped. */
  #refusal: BrokerError | undefined;
  /** The positions of the refused entries whose loss has not been reported yet. */
  #refusedFrom: Position = 0;
  #refusedEnd: Position = 0;

  constructor(inner: Journal, log: Log) {
    this.#inner = inner;
    this.#log = log;
    this.extentBytes = inner.extentBytes;
    this.givesCheckpointAway = inner.givesCheckpointAway === true;
    this.detectsDamage = inner.detectsDamage === true;
    this.syncsEveryCommit = inner.syncsEveryCommit === true;
    if (inner.lend !== undefined) this.lend = inner.lend.bind(inner);
    if (inner.scan !== undefined) this.scan = inner.scan.bind(inner);
    const arena = inner.arena?.bind(inner);
    // The core may read a refused entry again, so its arena must not be reused.
    if (arena !== undefined)
      this.arena = (bytes, former) =>
        this.#refusal === undefined ? arena(bytes, former) : Buffer.alloc(bytes);
    const raiseFormat = inner.raiseFormat?.bind(inner);
    if (raiseFormat !== undefined) this.raiseFormat = (format) => this.#rejection() ?? raiseFormat(format);
    const withRoom = inner.withRoom?.bind(inner);
    if (withRoom !== undefined)
      this.withRoom = (work, options) => this.#rejection() ?? withRoom(work, options);
    const stream = inner.streamCheckpoint?.bind(inner);
    if (stream !== undefined)
      this.streamCheckpoint = (position, bytes, parts) =>
        this.#checkpointRejection(position) ?? stream(position, bytes, parts);
  }

  /** Stops the store. While it is being loaded this only warns, because what is already stored must still open. */
  readonly violated: OnViolation = (problem) => {
    if (this.#listener !== undefined) this.#stop(new InvariantViolation(problem));
    else if (!this.#hasWarned) {
      this.#hasWarned = true;
      this.#log.warn('An internal consistency check failed while loading the store', { problem });
    }
  };

  #stop(cause: InvariantViolation): void {
    if (this.#refusal !== undefined) return;
    this.#refusal = new BrokerError('unavailable', `Cannot write: ${STOPPED}`, { cause });
    // Give refused entries positions beyond anything that the journal may still report as committed, including the entry
    // that it writes when it closes.
    this.#refusedEnd = this.#inner.position + 2 * this.extentBytes;
    this.#refusedFrom = this.#refusedEnd;
    this.#log.error(
      'The store has stopped because an internal consistency check failed. Restart the broker, and report this line as a bug',
      { problem: cause.message, error: cause.stack },
    );
  }

  #rejection(): Promise<never> | undefined {
    return this.#refusal === undefined ? undefined : Promise.reject(this.#refusal);
  }

  start(listener: JournalListener): void {
    this.#listener = listener;
    this.#inner.start(listener);
  }

  append(entry: Uint8Array, synced: boolean): Position {
    try {
      if (this.#refusal === undefined) return this.#inner.append(entry, synced);
    } catch (caught) {
      if (!(caught instanceof InvariantViolation)) throw caught;
      this.#stop(caught);
    }
    const position = this.#refusedEnd;
    this.#refusedEnd += entry.length;
    if (position === this.#refusedFrom) void nextTurn().then(() => this.#reportRefused());
    return position + ENTRY_HEADER_BYTES;
  }

  #reportRefused(): void {
    const from = this.#refusedFrom;
    this.#refusedFrom = this.#refusedEnd;
    if (this.#refusal !== undefined) this.#listener?.lost(from, this.#refusal);
  }

  flush(): Promise<void> {
    return this.#rejection() ?? this.#inner.flush();
  }

  writeCheckpoint(position: Position, parts: readonly Uint8Array[]): Promise<void> {
    return this.#checkpointRejection(position) ?? this.#inner.writeCheckpoint(position, parts);
  }

  #checkpointRejection(position: Position): Promise<void> | undefined {
    if (position < this.#checkpointAt || position > this.position)
      this.violated(
        `a checkpoint at position ${position} is not between the last one at ${this.#checkpointAt} and the journal's end at ${this.position}`,
      );
    this.#checkpointAt = position;
    return this.#rejection();
  }

  discard(extents: readonly number[]): void {
    if (this.#refusal === undefined) this.#inner.discard(extents);
  }

  get broken(): boolean {
    return this.#refusal !== undefined || this.#inner.broken;
  }

  get resourceAlarm(): string | undefined {
    return this.#refusal === undefined ? this.#inner.resourceAlarm : STOPPED;
  }

  get moveRoomBytes(): number {
    return this.#refusal === undefined ? this.#inner.moveRoomBytes : 0;
  }

  get position(): Position {
    return this.#inner.position;
  }

  checkpoint(): Promise<Checkpoint | undefined> {
    return this.#inner.checkpoint();
  }

  replay(from: Position, visit: (position: Position, payload: Uint8Array) => void): Promise<void> {
    return this.#inner.replay(from, visit);
  }

  peek(position: Position, length: number, isBorrowed?: boolean): Uint8Array | undefined {
    return this.#inner.peek(position, length, isBorrowed);
  }

  read(position: Position, length: number, isStreaming?: boolean): Promise<Uint8Array> {
    return this.#inner.read(position, length, isStreaming);
  }

  readAhead(bodies: Iterable<readonly [Position, number]>): void {
    this.#inner.readAhead?.(bodies);
  }

  holdsLongLogs(): void {
    this.#inner.holdsLongLogs?.();
  }

  extents(): readonly number[] {
    return this.#inner.extents();
  }

  extentsFreedWith(extent: number): readonly number[] {
    return this.#inner.extentsFreedWith?.(extent) ?? [extent];
  }

  space(): JournalSpace {
    return this.#inner.space();
  }

  stats(): JournalStats {
    return this.#inner.stats();
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
