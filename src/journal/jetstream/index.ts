import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { deferred } from '../../base/deferred.js';
import type { Journal } from '../../core/ports/journal.js';
import { readGroup } from './group.js';
import { JetStreamJournal, type JetStreamJournalParts } from './journal.js';
import type { JournalNames } from './names.js';
import { closedWhileFollowing, writeMark } from './marks.js';
import type { FencedStream } from './stream.js';

export { journalNames, partitionCount } from './names.js';
export { natsStreamExists, natsStreamNames, openNatsStream } from './nats-stream.js';

const FIRST_MARK_LOOK_MS = 100;
/** After this many polls, a follower suspects that the fencing record exists and is not shown. */
const FIRST_MARK_POLLS = 20;
const DEFAULT_GIVE_UP_MS = 10_000;
const DEFAULT_FRESH_BYTES_MAX = 64 << 20;

export interface JetStreamJournalOptions {
  readonly stream: FencedStream;
  readonly checkpoints: FencedStream;
  readonly names: JournalNames;
  /** Epoch of the claim this owner holds, or is to hold: an owner with an older one is refused. */
  readonly claim: number | Promise<number>;
  /** Bytes of an extent, for a new journal; one that exists keeps its own. */
  readonly extentBytes?: number;
  /** Memory for what was written lately, and for what was read back. */
  readonly freshBytesMax?: number;
  readonly cacheBytesMax?: number;
  /** A shortage of space when the stream's own bound leaves less. */
  readonly minFreeBytes?: number;
  /** Without a word from the stream for that long, what waits is reported as lost. */
  readonly giveUpMs?: number;
  readonly clock: Clock;
  /** A clock that no operator and no time server moves, in ms. */
  readonly monotonicMs: () => number;
  readonly log: Log;
  readonly onFollow?: (lag: number) => void;
  readonly onDeposed?: (reason: string) => void;
}

/**
 * Opens the journal. With a claim, takes it over: the mark that is written here fences every earlier owner, before anything is read. With
 * the promise of one, follows it: the mark is written when the claim is there, which ends the replay. Rejects with `unavailable` when a
 * later owner was here already, or NATS does not answer; what happens to one who follows, its replay tells.
 */
export async function openJetStreamJournal(options: JetStreamJournalOptions): Promise<Journal> {
  const { stream, names, claim } = options;
  if (typeof claim === 'number') return take(options, claim);
  // Heard below or by the replay, however early it fails.
  claim.catch(() => undefined);
  let mark = await stream.last(names.mark);
  // Nodes of a new cluster start together: the one that won the claim is about to write its mark.
  for (let polls = 1; mark === undefined && (await isStillOpen(claim, options.clock)); polls++) {
    mark = await stream.last(names.mark);
    // A replica that differs may lack the only fencing record. Any other message has the journal's header too.
    if (polls >= FIRST_MARK_POLLS && stream.mayDiffer === true) mark ??= await stream.next(1);
  }
  const header = mark === undefined ? undefined : readGroup(mark.payload);
  // Nobody has written anything that could be followed.
  if (header === undefined) return take(options, await claim);
  // One that is closed while it follows must not write its mark later: the node's next one would be deposed by it.
  const closed = deferred<never>();
  const life = { isOver: false };
  const takenOver = Promise.race([claim, closed.promise]).then((epoch) => writeMark(options, epoch, life));
  takenOver.catch(() => undefined);
  const onClose = (): void => {
    life.isOver = true;
    closed.reject(closedWhileFollowing());
  };
  return journalOf(options, header.extentBytes, { takenOver, onClose });
}

/** Waits a moment, or less when the claim is decided; rejects when that does. */
function isStillOpen(claim: Promise<number>, clock: JetStreamJournalOptions['clock']): Promise<boolean> {
  const paused = new Promise<boolean>((resolve) => clock.after(FIRST_MARK_LOOK_MS, () => resolve(true)));
  return Promise.race([claim.then(() => false), paused]);
}

async function take(options: JetStreamJournalOptions, claim: number): Promise<Journal> {
  const mark = await writeMark(options, claim, { isOver: false });
  return journalOf(options, mark.extentBytes, { takenOver: Promise.resolve(mark), onClose: () => undefined });
}

function journalOf(
  options: JetStreamJournalOptions,
  extentBytes: number,
  life: Pick<JetStreamJournalParts, 'takenOver' | 'onClose'>,
): Journal {
  return new JetStreamJournal({
    ...options,
    extentBytes,
    ...life,
    freshBytesMax: options.freshBytesMax ?? DEFAULT_FRESH_BYTES_MAX,
    minFreeBytes: options.minFreeBytes ?? 0,
    giveUpMs: options.giveUpMs ?? DEFAULT_GIVE_UP_MS,
    onFollow: options.onFollow,
    onDeposed: options.onDeposed ?? (() => undefined),
  });
}
