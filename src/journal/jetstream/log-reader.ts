import { BrokerError } from '../../core/errors.js';
import { ENTRY_HEADER_BYTES } from '../../core/ports/journal.js';
import type { Position } from '../../core/ports/journal.js';
import { ANYWHERE, GROUP_HEADER_BYTES, GroupKind, readGroup, type GroupHeader } from './group.js';
import type { StoredMessage } from './stream.js';

/** Messages a writer has under way at once: so many at most may be stored and yet be taken back by its next mark. */
export const IN_FLIGHT_MAX = 8;

/** More in a row of the newest writer that do not continue the log than it could have had under way: something is missing. */
const STRAYS_MAX = 128;

/** Where a reader stands: behind all messages below `seq`. */
export interface ReadState {
  readonly seq: number;
  readonly epoch: number;
  /** End of the log there; undefined: nothing was ever written. */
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
 * Tells what of a stream is the log. A writer publishes ahead, so a message may be stored although one in front of it was not, and
 * late copies of deposed writers may come at any time. Part of the log is what the newest mark's writer wrote and what
 * continues the log where it ends: every other message is passed over.
 */
export class LogReader {
  #epoch: number;
  #end: Position;
  /** Where the log ended at the newest mark that was read. */
  #endAtMark: Position = 0;
  /** Below this, messages of the log say that their writer had it confirmed. */
  #confirmed: Position = 0;
  /** Parts of an entry that is not whole yet. */
  #parts: LoggedGroup[] = [];
  /** Whole ones that a mark may still take back. */
  #held: (readonly LoggedGroup[])[] = [];
  readonly #visit: (groups: readonly LoggedGroup[]) => void;
  /** One past the last byte of anything in the stream, log or not. */
  reached: Position = 0;
  passedOver = 0;
  /** Of the newest writer, since the last one that was part of the log. */
  strays = 0;

  /** `visit` gets one message, or all parts of one entry. */
  constructor(state: ReadState | undefined, visit: (groups: readonly LoggedGroup[]) => void) {
    this.#epoch = state?.epoch ?? 0;
    this.#end = state?.end ?? 0;
    this.#visit = visit;
  }

  /** Sequence of the newest mark. */
  get epoch(): number {
    return this.#epoch;
  }

  get end(): Position {
    return this.#end;
  }

  /** The last messages of the log, of which no later one says that they were stored. */
  get unconfirmed(): readonly LoggedGroup[] {
    const groups = this.#held.flat().filter((group) => endOf(group) > this.#confirmed);
    return groups.slice(-IN_FLIGHT_MAX);
  }

  /** Throws `internal` for a damaged message, and when messages are missing in front of it. */
  take(message: StoredMessage): void {
    if (this.takeIfNext(message)) return;
    const { seq } = message;
    const header = readGroup(message.payload);
    if (header === undefined)
      throw new BrokerError('internal', `Message ${seq} of the journal's stream is damaged`);
    if (header.kind === GroupKind.mark) {
      this.#mark(seq, header);
      return;
    }
    // Of a writer whose mark was not read.
    if (header.epoch > this.#epoch) throw lacking(seq);
    this.reached = Math.max(this.reached, endOf({ ...message, header }));
    this.passedOver += 1;
    if (header.epoch === this.#epoch) this.#stray(seq, header);
  }

  /** Takes it if it continues the log. False: it is a mark, or is to be passed over, and nothing has changed. */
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

  /** Nothing follows. */
  finish(): void {
    for (const groups of this.#held.splice(0)) this.#visit(groups);
  }

  #isNext({ kind, epoch, start, prev }: GroupHeader): boolean {
    if (kind === GroupKind.mark || epoch !== this.#epoch) return false;
    const last = this.#parts.at(-1);
    if (kind === GroupKind.middle || kind === GroupKind.last)
      return last !== undefined && endOf(last) === start;
    // A copy of the first part does not begin anew: what continues the entry may stand between the two.
    return prev === this.#end && this.#parts[0]?.header.start !== start;
  }

  #accept(groups: readonly LoggedGroup[], end: Position): void {
    this.#parts = [];
    this.#end = end;
    this.#held.push(groups);
    if (this.#held.length <= IN_FLIGHT_MAX) return;
    const oldest = this.#held.shift();
    if (oldest !== undefined) this.#visit(oldest);
  }

  /** Throws `internal` when its writer knew another log than this one: a longer one, or a shorter one when he began. */
  #stray(seq: number, { prev, confirmed = 0 }: GroupHeader): void {
    this.strays += 1;
    if (this.strays > STRAYS_MAX || confirmed > this.#end || prev < this.#endAtMark) throw lacking(seq);
  }

  /** Throws `internal` when the log ends behind what was read, or a mark is missing: what its writer wrote was passed over. */
  #mark(seq: number, header: GroupHeader): void {
    // Two that were written at once name the same one: NATS 2.9 looks at a subject's last message before what is under way is stored.
    if (header.epoch > this.#epoch) throw lacking(seq);
    // Who did not know of the mark in front of his own takes nothing back: he finds it, and writes no more.
    const endsLog = header.prev !== ANYWHERE && header.epoch === this.#epoch;
    if (endsLog && header.prev > this.#end) throw lacking(seq);
    this.#epoch = seq;
    this.strays = 0;
    this.#parts = [];
    if (endsLog) {
      this.#held = this.#held.filter(([first]) => (first?.header.start ?? 0) < header.prev);
      this.#end = header.prev;
    }
    this.#endAtMark = this.#end;
  }
}

function lacking(seq: number): BrokerError {
  return new BrokerError('internal', `The journal's stream is missing messages before message ${seq}`);
}

function endOf(group: LoggedGroup): Position {
  return group.header.start + group.payload.byteLength - GROUP_HEADER_BYTES;
}

/** Visits the entries of a message, or the one entry of several parts, from `from` on. */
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
