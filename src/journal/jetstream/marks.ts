import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import type { Position } from '../../core/ports/journal.js';
import { ANYWHERE, GROUP_HEADER_BYTES, GroupKind, readGroup, stampGroup, type GroupHeader } from './group.js';
import { LaterOwner } from './later-owner.js';
import type { JournalNames } from './names.js';
import type { Mark } from './replay.js';
import { PublishError, type Expected, type FencedStream } from './stream.js';
import { byVote } from './vote.js';

const DEFAULT_EXTENT_BYTES = 32 << 20;
/** How often a mark is tried while others write theirs or nobody answers. */
const TRIES = 20;
const RETRY_MS = 200;

export interface MarkOptions {
  readonly stream: FencedStream;
  readonly names: JournalNames;
  readonly extentBytes?: number;
  readonly clock: Clock;
  readonly log: Log;
}

/** A mark; `before`: sequence of the one before it, 0 = there is none; `prev` ANYWHERE leaves the end of the log to what is stored. */
export function markMessage(mark: {
  extentBytes: number;
  claim: number;
  before: number;
  prev?: Position;
}): Buffer {
  const message = Buffer.alloc(GROUP_HEADER_BYTES);
  const { extentBytes, claim, before, prev = ANYWHERE } = mark;
  stampGroup(message, { kind: GroupKind.mark, extentBytes, epoch: before, start: 0, prev, claim });
  return message;
}

/** The mark of an owner that begins: by compare-and-set, so a server that is behind can hide no other's. */
export async function writeMark(
  options: MarkOptions,
  claim: number,
  life: { readonly isOver: boolean },
): Promise<Mark & { readonly extentBytes: number }> {
  const { stream, names, clock } = options;
  for (let tries = 1; ; tries++) {
    try {
      const { expected, before, header } = await lastMark(options);
      if (life.isOver) throw closedWhileFollowing();
      if ((header?.claim ?? 0) > claim) throw new LaterOwner('the journal');
      const extentBytes = header?.extentBytes ?? options.extentBytes ?? DEFAULT_EXTENT_BYTES;
      const payload = markMessage({ extentBytes, claim, before });
      return { claim, epoch: await stream.publish(names.mark, payload, expected), payload, extentBytes };
    } catch (error) {
      if (error instanceof LaterOwner || (error instanceof BrokerError && error.kind === 'draining'))
        throw error;
      if (tries >= TRIES || (error instanceof PublishError && error.fault === 'full'))
        throw new BrokerError(
          'unavailable',
          'Cannot take over the journal: failed to write the fencing record to NATS',
          { cause: error },
        );
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
  }
}

interface LastMark {
  /** What the leader lets the next one in with. */
  readonly expected: Expected;
  /** Its sequence; 0 = there is none, or it is not known. */
  readonly before: number;
  /** Its own, or else that of any message of the journal. */
  readonly header: GroupHeader | undefined;
}

/** A leader whose replica differs may have a mark that the others have not, or lack the only one. */
async function lastMark(options: MarkOptions): Promise<LastMark> {
  const { stream, names } = options;
  const last = await stream.last(names.mark);
  if (last !== undefined) {
    const { subject, payload } = await byVote(options, last);
    const before = subject === names.mark ? last.seq : 0;
    return { expected: { lastSubjectSeq: last.seq }, before, header: readGroup(payload) };
  }
  const any = stream.mayDiffer === true ? await stream.next(1) : undefined;
  if (any === undefined || any.subject === names.mark)
    return { expected: { lastSubjectSeq: 0 }, before: 0, header: undefined };
  // That there is none each replica would compare for itself, and the others refuse what the leader acknowledges.
  return { expected: {}, before: 0, header: readGroup(any.payload) };
}

export interface RenewedMark {
  readonly extentBytes: number;
  readonly claim: number;
  /** Where the log ends. */
  readonly prev: Position;
  /** Sequence of this writer's mark before. */
  readonly before: number;
  /** Up to here it knows that there is no other. */
  readonly storedSeq: number;
}

/** Whose mark it is that counts. Undefined: not known. `unseen`: the leader does not show this writer's last one. */
type Renewal = { readonly seq: number; readonly isOwn: boolean } | 'unseen' | undefined;

/** Another mark of the same owner, tried once. */
export async function renewMark(options: MarkOptions, mark: RenewedMark): Promise<Renewal> {
  const message = markMessage(mark);
  try {
    const seq = await storeOrFind(options, message, mark.before);
    if (seq === undefined) return 'unseen';
    // A leader lets it in behind another's mark that he has not stored yet, or has not at all. Readers know that by the one it names.
    for (let at = mark.storedSeq + 1; at <= seq;) {
      const shown = await options.stream.next(at);
      if (shown === undefined) return undefined;
      const { subject, payload } = await byVote(options, shown);
      // This writer's own, whose answer was lost, says the same.
      const isOwn = Buffer.compare(payload, message) === 0;
      if (shown.seq >= seq || (subject === options.names.mark && !isOwn)) return { seq: shown.seq, isOwn };
      at = shown.seq + 1;
    }
    return 'unseen';
  } catch {
    return undefined;
  }
}

/** Where it is stored, or where the mark is that kept it out. Undefined: the leader shows none behind `before`. */
async function storeOrFind(
  { stream, names }: MarkOptions,
  message: Buffer,
  before: number,
): Promise<number | undefined> {
  try {
    return await stream.publish(names.mark, message, { lastSubjectSeq: before });
  } catch (error) {
    if (!(error instanceof PublishError) || error.fault !== 'conflict') throw error;
  }
  const found = await stream.last(names.mark);
  return found !== undefined && found.seq > before ? found.seq : undefined;
}

export function closedWhileFollowing(): BrokerError {
  return new BrokerError('draining', 'The journal was closed while this node was following it');
}
