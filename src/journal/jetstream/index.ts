import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { JournalCache } from './cache.ts';
import { readGroup } from './group.ts';
import { JetStreamJournal, type JetStreamJournalParts } from './journal.ts';
import type { JournalIdentity } from './identity.ts';
import type { JournalNames } from './names.ts';
import { closedWhileFollowing, writeFencingRecord } from './fencing-records.ts';
import type { SharedStorage } from './stream-space.ts';
import type { FencedStream } from './stream.ts';

export { CACHE_BYTES_MAX, JournalCache } from './cache.ts';
export { journalNames, partitionCount } from './names.ts';
export { serverStateIn } from './stream-leader.ts';
export { isStreamMissing, natsStreamNames, openNatsStream } from './nats-stream.ts';

const FIRST_RECORD_POLL_MS = 100;
/** After this many polls, a follower suspects that the fencing record exists and is not shown. */
const FIRST_RECORD_POLLS = 20;
const DEFAULT_GIVE_UP_MS = 10_000;

export interface JetStreamJournalOptions {
  readonly stream: FencedStream;
  readonly checkpoints: FencedStream;
  readonly names: JournalNames;
  readonly identity?: JournalIdentity | undefined;
  /**
   * The epoch of this node's leadership, or a promise of it while the node follows. An epoch older than the last
   * fencing record's is refused.
   */
  readonly leaderEpoch: number | Promise<number>;
  /** The extent size for a new journal. An existing journal keeps its own. */
  readonly extentBytes?: number;
  /** Holds recently written entries and those that were read back from the stream. By default the journal has its own. */
  readonly cache?: JournalCache;
  /** The journal raises a resource alarm when the stream has fewer free bytes than this. */
  readonly minFreeBytes?: number;
  readonly storage?: SharedStorage | undefined;
  /** If the stream does not answer for this long, the uncommitted entries are reported as lost. */
  readonly giveUpMs?: number;
  /** While this node leads, it keeps the NATS leaders of both streams on its own server. */
  readonly placesLeaders?: boolean;
  /** An overdue commit raises no alarm, so new entries wait for an election of NATS too. */
  readonly isPatient?: boolean;
  readonly clock: Clock;
  /** Milliseconds from a clock that neither an operator nor a time server can set. */
  readonly monotonicMs: () => number;
  readonly log: Log;
  readonly onFollow?: (lag: number) => void;
  readonly onFenced?: (reason: string) => void;
  /** Called when the journal is closed and writes no more. */
  readonly onClosed?: () => void;
}

/**
 * Opens the journal as its leader or as a follower.
 *
 * - If `leaderEpoch` is an epoch, a fencing record is written before anything is read, which fences all earlier leaders.
 * - If `leaderEpoch` is a promise, the replay follows the current leader. The fencing record is written when the promise
 *   resolves, and the replay ends at that record.
 *
 * Rejects with `unavailable` if a newer leader has taken over or NATS does not answer. A follower gets these errors
 * from `replay`.
 */
export async function openJetStreamJournal(options: JetStreamJournalOptions): Promise<Journal> {
  const { stream, names, leaderEpoch } = options;
  if (typeof leaderEpoch === 'number') return openAsLeader(options, leaderEpoch);
  // The rejection is handled below or in the replay, but it may come before either awaits the promise.
  leaderEpoch.catch(() => undefined);
  let record = await stream.last(names.fencingRecord);
  // The nodes of a new cluster start together, so the elected leader may not have written its fencing record yet.
  for (let polls = 1; record === undefined && (await isStillFollowing(leaderEpoch, options.clock)); polls++) {
    record = await stream.last(names.fencingRecord);
    // A replica that differs may lack the only fencing record. Any other message has the journal's header too.
    if (polls >= FIRST_RECORD_POLLS && stream.mayDiffer === true) record ??= await stream.next(1);
  }
  const header = record === undefined ? undefined : readGroup(record.payload);
  // The journal is empty, so there is nothing to follow.
  if (header === undefined) return openAsLeader(options, await leaderEpoch);
  // A follower that is closed must not write its fencing record later, because that would fence the next journal that
  // this node opens.
  const closed = Promise.withResolvers<never>();
  const lifecycle = { isOver: false };
  const takenOver = Promise.race([leaderEpoch, closed.promise]).then((epoch) =>
    writeFencingRecord(options, epoch, lifecycle),
  );
  takenOver.catch(() => undefined);
  const onClose = (): void => {
    lifecycle.isOver = true;
    closed.reject(closedWhileFollowing());
  };
  return journalOf(options, header.extentBytes, { takenOver, onClose });
}

/**
 * Waits for one poll interval and returns true, or returns false as soon as the leadership is acquired. Rejects if
 * `leaderEpoch` rejects.
 */
function isStillFollowing(
  leaderEpoch: Promise<number>,
  clock: JetStreamJournalOptions['clock'],
): Promise<boolean> {
  const paused = new Promise<boolean>((resolve) => clock.after(FIRST_RECORD_POLL_MS, () => resolve(true)));
  return Promise.race([leaderEpoch.then(() => false), paused]);
}

async function openAsLeader(options: JetStreamJournalOptions, leaderEpoch: number): Promise<Journal> {
  const record = await writeFencingRecord(options, leaderEpoch, { isOver: false });
  return journalOf(options, record.extentBytes, {
    takenOver: Promise.resolve(record),
    onClose: () => undefined,
  });
}

function journalOf(
  options: JetStreamJournalOptions,
  extentBytes: number,
  lifecycle: Pick<JetStreamJournalParts, 'takenOver' | 'onClose'>,
): Journal {
  return new JetStreamJournal({
    ...options,
    extentBytes,
    ...lifecycle,
    cache: options.cache ?? new JournalCache(options.clock),
    minFreeBytes: options.minFreeBytes ?? 0,
    giveUpMs: options.giveUpMs ?? DEFAULT_GIVE_UP_MS,
    onFollow: options.onFollow,
    onFenced: options.onFenced ?? (() => undefined),
  });
}
