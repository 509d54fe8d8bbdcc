import { BrokerError } from '../../core/errors.ts';
import { ENTRY_HEADER_BYTES } from '../../core/ports/journal.ts';
import type { Position } from '../../core/ports/journal.ts';
import { ANYWHERE, GROUP_HEADER_BYTES, GroupKind, readGroup, type GroupHeader } from './group.ts';
import type { StoredMessage } from './stream.ts';

/**
 * The most messages that a writer has in flight. At most this many can be stored and then voided by its next fencing
 * record.
 */
export const IN_FLIGHT_MAX = 8;

/**
 * If more consecutive messages of the current writer than this fail to continue the log, messages are missing: it
 * cannot have had so many in flight.
 */
const STRAYS_MAX = 128;

/** The state of a reader that has read all messages below `seq`. */
export interface ReadState {
  readonly seq: number;
  readonly epoch: number;
  /** The position at which the log ends at that point. */
  readonly end: Position;
}

/** A stored message that is part of the log. */
export interface LoggedGroup {
  readonly seq: number;
  readonly subject: string;
  readonly header: GroupHeader;
  readonly payload: Uint8Array;
}

/**
 * Decides which messages of a stream belong to the log. A writer has several messages in flight, so one may be stored
 * although an earlier one was not, and late messages of fenced writers may arrive at any time. A message belongs to the
 * log if it has the epoch of the newest fencing record and continues the log exactly where it ends. All other messages
 * are skipped.
 */
export class LogReader {
  #epoch: number;
  #end: Position;
  /** Where the log ended at the newest fencing record read so far. */
  #endAtFencingRecord: Position = 0;
  /** The highest position that a message of the log reports as confirmed by its writer. */
  #confirmed: Position = 0;
  /** The parts read so far of an incomplete large entry. */
  #parts: LoggedGroup[] = [];
  /**
   * Complete messages and large entries that are not visited yet, because a later fencing record may still void them.
   */
  #held: (readonly LoggedGroup[])[] = [];
  readonly #visit: (groups: readonly LoggedGroup[]) => void;
  /** The highest end position of any message in the stream, including skipped ones. */
  reached: Position = 0;
  skipped = 0;
  /** How many messages of the current writer were skipped since the last one that continued the log. */
  strays = 0;

  /** `visit` is called with one message, or with all parts of one large entry. */
  constructor(state: ReadState | undefined, visit: (groups: readonly LoggedGroup[]) => void) {
    this.#epoch = state?.epoch ?? 0;
    this.#end = state?.end ?? 0;
    this.#visit = visit;
  }

  /** The sequence of the newest fencing record. */
  get epoch(): number {
    return this.#epoch;
  }

  get end(): Position {
    return this.#end;
  }

  /** The messages that have been read and not visited yet. */
  get held(): readonly (readonly LoggedGroup[])[] {
    return this.#held;
  }

  /** The last messages of the log, which no later message reports as confirmed. */
  get unconfirmed(): readonly LoggedGroup[] {
    const groups = this.#held.flat().filter((group) => endOf(group) > this.#confirmed);
    return groups.slice(-IN_FLIGHT_MAX);
  }

  /**
   * Reads the next message of the stream. Throws `internal` if it is damaged or shows that earlier messages are
   * missing.
   */
  take(message: StoredMessage): void {
    if (this.takeIfNext(message)) return;
    const { seq } = message;
    const header = readGroup(message.payload);
    if (header === undefined)
      throw new BrokerError('internal', `Message ${seq} of the journal's stream is damaged`);
    if (header.kind === GroupKind.fencingRecord) {
      this.#applyFencingRecord(seq, header);
      return;
    }
    // The fencing record of this message's writer was never read.
    if (header.epoch > this.#epoch) throw missingMessages(seq);
    this.reached = Math.max(this.reached, endOf({ ...message, header }));
    this.skipped += 1;
    if (header.epoch === this.#epoch) this.#countStray(seq, header);
  }

  /**
   * Reads the message if it continues the log. Returns false, and changes nothing, for a fencing record or a message to
   * skip.
   */
  takeIfNext({ seq, subject, payload }: StoredMessage): boolean {
    const header = readGroup(payload);
    if (header === undefined || !this.#isNext(header)) return false;
    const group = { seq, subject, header, payload };
    const end = endOf(group);
    this.reached = Math.max(this.reached, end);
    this.#confirmed = Math.max(this.#confirmed, header.confirmed ?? 0);
    this.strays = 0;
    if (header.kind === GroupKind.entries || header.kind === GroupKind.first) this.#parts = [];
    this.#parts.push(group);
    if (header.kind === GroupKind.entries || header.kind === GroupKind.last) this.#accept(this.#parts, end);
    return true;
  }

  /** Visits the oldest message that is held back, or returns false if there is none. At the end of the replay, call it until then. */
  visitHeld(): boolean {
    const oldest = this.#held.shift();
    if (oldest !== undefined) this.#visit(oldest);
    return oldest !== undefined;
  }

  #isNext({ kind, epoch, start, prev }: GroupHeader): boolean {
    if (kind === GroupKind.fencingRecord || epoch !== this.#epoch) return false;
    const last = this.#parts.at(-1);
    if (kind === GroupKind.middle || kind === GroupKind.last)
      return last !== undefined && endOf(last) === start;
    // A second copy of a first part must not restart the entry, because later parts may be stored between the two
    // copies.
    return prev === this.#end && this.#parts[0]?.header.start !== start;
  }

  #accept(groups: readonly LoggedGroup[], end: Position): void {
    this.#parts = [];
    this.#end = end;
    this.#held.push(groups);
    if (this.#held.length > IN_FLIGHT_MAX) this.visitHeld();
  }

  /**
   * Counts a skipped message of the current writer. Throws `internal` if the writer had confirmed more of the log than
   * was read, or had begun with a shorter log.
   */
  #countStray(seq: number, { prev, confirmed = 0 }: GroupHeader): void {
    this.strays += 1;
    if (this.strays > STRAYS_MAX || confirmed > this.#end || prev < this.#endAtFencingRecord)
      throw missingMessages(seq);
  }

  /**
   * Applies a fencing record. Throws `internal` if it ends the log beyond what was read, or if it names a fencing
   * record that was not read, whose writer's messages were then wrongly skipped.
   */
  #applyFencingRecord(seq: number, header: GroupHeader): void {
    // Naming an older record is allowed. NATS may check a subject's last sequence before pending writes are stored, so
    // two concurrent records can name the same predecessor.
    if (header.epoch > this.#epoch) throw missingMessages(seq);
    // A fencing record voids messages only if it names the record directly before it. Otherwise its writer had missed
    // another leader's record, and stops when it finds that one.
    const endsLog = header.prev !== ANYWHERE && header.epoch === this.#epoch;
    if (endsLog && header.prev > this.#end) throw missingMessages(seq);
    this.#epoch = seq;
    this.strays = 0;
    this.#parts = [];
    if (endsLog) {
      this.#held = this.#held.filter(([first]) => (first?.header.start ?? 0) < header.prev);
      this.#end = header.prev;
    }
    this.#endAtFencingRecord = this.#end;
  }
}

function missingMessages(seq: number): BrokerError {
  return new BrokerError('internal', `The journal's stream is missing messages before message ${seq}`);
}

function endOf(group: LoggedGroup): Position {
  return group.header.start + group.payload.byteLength - GROUP_HEADER_BYTES;
}

/** Visits the entries at or after `from` in one message, or the single entry that several parts form. */
export function visitEntries(
  groups: readonly LoggedGroup[],
  from: Position,
  visit: (position: Position, payload: Uint8Array) => void,
): void {
  const [first] = groups;
  if (first === undefined) return;
  const bodies = groups.map(({ payload }) => payload.subarray(GROUP_HEADER_BYTES));
  const bytes = bodies.length === 1 ? (bodies[0] as Uint8Array) : Buffer.concat(bodies);
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const { start } = first.header;
  for (let at = 0; at < view.length;) {
    const length = view.readUInt32LE(at);
    const payloadAt = at + ENTRY_HEADER_BYTES;
    if (payloadAt + length > view.length)
      throw new BrokerError('internal', `The entry at position ${start + at} of the journal is damaged`);
    if (start + at >= from) visit(start + payloadAt, view.subarray(payloadAt, payloadAt + length));
    at = payloadAt + length;
  }
}
