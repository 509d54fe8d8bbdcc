import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import { ANYWHERE, GROUP_HEADER_BYTES, GroupKind, readGroup, stampGroup, type GroupHeader } from './group.ts';
import { NewerLeaderError } from './newer-leader-error.ts';
import type { JournalIdentity } from './identity.ts';
import type { JournalNames } from './names.ts';
import type { FencingRecord } from './replay.ts';
import { PublishError, type Expected, type FencedStream } from './stream.ts';
import { firstFrom } from './survey.ts';
import { byVote } from './vote.ts';

const DEFAULT_EXTENT_BYTES = 32 << 20;
/** Attempts to write a fencing record while other nodes write theirs or NATS does not answer. */
const TRIES = 20;
const RETRY_MS = 200;

export interface FencingOptions {
  readonly stream: FencedStream;
  readonly names: JournalNames;
  readonly identity?: JournalIdentity | undefined;
  readonly extentBytes?: number;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Encodes a fencing record. `before` is the sequence of the previous one, or 0 if there is none. Without `prev`, the
 * record does not fix the end of the log.
 */
export function encodeFencingRecord(record: {
  extentBytes: number;
  leaderEpoch: number;
  before: number;
  prev?: Position;
  identity?: JournalIdentity | undefined;
}): Buffer {
  const message = Buffer.alloc(GROUP_HEADER_BYTES);
  const { extentBytes, leaderEpoch, before, prev = ANYWHERE } = record;
  stampGroup(message, {
    kind: GroupKind.fencingRecord,
    extentBytes,
    epoch: before,
    start: record.identity?.cluster ?? 0,
    prev,
    leaderEpoch,
  });
  return message;
}

/**
 * Writes a new leader's fencing record. It is a compare-and-set, so a server that is behind cannot hide another
 * leader's record.
 */
export async function writeFencingRecord(
  options: FencingOptions,
  leaderEpoch: number,
  lifecycle: { readonly isOver: boolean },
): Promise<FencingRecord & { readonly extentBytes: number }> {
  const { stream, names, clock } = options;
  for (let tries = 1; ; tries++) {
    try {
      const { expected, before, header } = await lastFencingRecord(options);
      if (lifecycle.isOver) throw closedWhileFollowing();
      if ((header?.leaderEpoch ?? 0) > leaderEpoch) throw new NewerLeaderError('the journal');
      const extentBytes = header?.extentBytes ?? options.extentBytes ?? DEFAULT_EXTENT_BYTES;
      const payload = encodeFencingRecord({ extentBytes, leaderEpoch, before, identity: options.identity });
      return {
        leaderEpoch,
        epoch: await stream.publish(names.fencingRecord, payload, expected),
        payload,
        extentBytes,
      };
    } catch (error) {
      if (error instanceof NewerLeaderError || (error instanceof BrokerError && error.kind === 'draining'))
        throw error;
      if (tries >= TRIES || (error instanceof PublishError && error.failure === 'full'))
        throw new BrokerError(
          'unavailable',
          'Cannot take over the journal: failed to write the fencing record to NATS',
          { cause: error },
        );
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
  }
}

interface LastFencingRecord {
  /** The condition under which the stream's leader accepts the next fencing record. */
  readonly expected: Expected;
  /** The sequence of the last fencing record, or 0 if there is none or it is unknown. */
  readonly before: number;
  /** The header of that record or, if there is none, of any other message of the journal. */
  readonly header: GroupHeader | undefined;
}

/**
 * Finds the last fencing record. If the stream's leader has diverged, it may have a record that the other replicas
 * lack, or lack the only one.
 */
async function lastFencingRecord(options: FencingOptions): Promise<LastFencingRecord> {
  const { stream, names } = options;
  const last = await stream.last(names.fencingRecord);
  if (last !== undefined) {
    const { subject, payload } = await byVote(options, last);
    const before = subject === names.fencingRecord ? last.seq : 0;
    return { expected: { lastSubjectSeq: last.seq }, before, header: readGroup(payload) };
  }
  const any = stream.mayDiffer === true ? await firstFrom(stream, 1) : undefined;
  // If the stream's leader has the record now, another node has just written it, and this attempt must fail.
  const isNew = any?.subject === names.fencingRecord && (await stream.last(any.subject)) !== undefined;
  if (any === undefined || isNew) return { expected: { lastSubjectSeq: 0 }, before: 0, header: undefined };
  // Each replica checks "no message on this subject" by itself, so the others would reject a record that the stream's
  // leader acknowledges.
  return { expected: {}, before: 0, header: readGroup(any.payload) };
}

export interface RenewedFencingRecord {
  readonly extentBytes: number;
  readonly leaderEpoch: number;
  /** The position at which the log ends. */
  readonly prev: Position;
  /** The sequence of this writer's previous fencing record. */
  readonly before: number;
  /** The writer knows that no other fencing record follows its own up to this sequence. */
  readonly storedSeq: number;
}

/**
 * The fencing record that is now in force, and whether it is this writer's. Undefined if that is unknown, and `unseen`
 * if the stream's leader does not have this writer's previous record.
 */
type Renewal = { readonly seq: number; readonly isOwn: boolean } | 'unseen' | undefined;

/** Makes one attempt to write a further fencing record for the same leadership. */
export async function renewFencingRecord(
  options: FencingOptions,
  record: RenewedFencingRecord,
): Promise<Renewal> {
  const message = encodeFencingRecord({ ...record, identity: options.identity });
  try {
    const seq = await storeOrFind(options, message, record.before);
    if (seq === undefined) return 'unseen';
    // The stream's leader may accept the record after another writer's record that it has not stored yet, or has lost.
    // So the messages in between are checked. Readers detect this case by the predecessor that the record names.
    for (let at = record.storedSeq + 1; at <= seq;) {
      const shown = await firstFrom(options.stream, at);
      if (shown === undefined) return undefined;
      const { subject, payload } = await byVote(options, shown);
      // An identical record is an earlier attempt of this writer whose answer was lost.
      const isOwn = Buffer.compare(payload, message) === 0;
      if (shown.seq >= seq || (subject === options.names.fencingRecord && !isOwn))
        return { seq: shown.seq, isOwn };
      at = shown.seq + 1;
    }
    return 'unseen';
  } catch {
    return undefined;
  }
}

/**
 * Returns the sequence at which the record was stored, or that of the record that caused its rejection. Returns
 * undefined if the stream's leader has no record after `before`.
 */
async function storeOrFind(
  { stream, names }: FencingOptions,
  message: Buffer,
  before: number,
): Promise<number | undefined> {
  try {
    return await stream.publish(names.fencingRecord, message, { lastSubjectSeq: before });
  } catch (error) {
    if (!(error instanceof PublishError) || error.failure !== 'conflict') throw error;
  }
  const found = await stream.last(names.fencingRecord);
  return found !== undefined && found.seq > before ? found.seq : undefined;
}

export function closedWhileFollowing(): BrokerError {
  return new BrokerError('draining', 'The journal was closed while this node was following it');
}
