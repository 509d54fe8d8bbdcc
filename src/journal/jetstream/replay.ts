import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import type { Position } from '../../core/ports/journal.js';
import { GroupKind, readGroup } from './group.js';
import type { LogReader } from './log-reader.js';
import { readRange, readShown } from './range.js';
import type { FencedStream, StoredMessage } from './stream.js';
import { byVote } from './vote.js';

/** How often a node that follows looks for more. */
const FOLLOW_MS = 100;
/** Of a log that rests. Little comes meanwhile that a take-over could not read, and the question is a dear one for the servers. */
const FOLLOW_AT_REST_MS = 500;
/** How often the newest checkpoint is asked for, when the log does not fit together: the server that answers may not know it yet. */
const LOOKS = 60;
const LOOK_MS = 200;

/** An owner's beginning: the epoch of its claim, and the mark that was written for it with its sequence. */
export interface Mark {
  readonly claim: number;
  readonly epoch: number;
  readonly payload: Uint8Array;
}

export interface ReplayParts {
  readonly stream: FencedStream;
  /** Resolves when this owner has written its mark: nobody else's entries follow. Until then a replay goes on. */
  readonly takenOver: Promise<Mark>;
  /** Entries below this position are needed by no checkpoint, nor marks below this sequence, as the stream says now. */
  readonly oldestCheckpoint: () => Promise<{ readonly position: Position; readonly seq: number }>;
  readonly clock: Clock;
  readonly log: Log;
  /** While this one follows: how many messages of the stream it had not read yet. */
  readonly onFollow: ((lag: number) => void) | undefined;
}

/** Reads the log up to this owner's mark: until that is there, what the owner of the time writes. */
export class Replay {
  readonly #parts: ReplayParts;
  readonly #reader: LogReader;
  readonly #from: number;
  #next: number;
  #own: Mark | undefined;

  /** `from`: the sequence it begins with. */
  constructor(parts: ReplayParts, reader: LogReader, from: number) {
    this.#parts = parts;
    this.#reader = reader;
    this.#from = from;
    this.#next = from;
  }

  async run(): Promise<Mark> {
    try {
      await this.#follow();
      const mark = await this.#parts.takenOver;
      this.#own = mark;
      // Its own mark is there, so everything in front of it can be shown.
      await readRange(this.#parts, { from: this.#next, to: mark.epoch }, (message) => this.#take(message));
      await this.#checkEnd(mark);
      this.#reader.finish();
      return mark;
    } catch (error) {
      // Other replicas answer the next time.
      if (isInternal(error) && this.#parts.stream.mayDiffer === true)
        throw new BrokerError(
          'unavailable',
          `The NATS servers returned an inconsistent journal: ${error.message}`,
          {
            cause: error,
          },
        );
      // What was purged unread looks like damage.
      if (isInternal(error) && (await this.#isBehindByNow())) throw lostWay();
      throw error;
    }
  }

  async #follow(): Promise<void> {
    const { stream, takenOver, clock, onFollow } = this.#parts;
    // Not a race in each round: a promise keeps all races that it is in, and a node may follow for months.
    const state = { isOver: false, wake: (): void => undefined };
    const end = (): void => {
      state.isOver = true;
      state.wake();
    };
    takenOver.then(end, end);
    // A turn later: one that has taken over already has nobody to follow.
    await Promise.resolve();
    for (let rests = 0; !state.isOver;) {
      try {
        const last = await stream.lastSeq();
        rests = last < this.#next ? rests + 1 : 0;
        onFollow?.(Math.max(0, last + 1 - this.#next));
        this.#next = await readShown(this.#parts, { from: this.#next, to: last }, (message) =>
          this.#take(message),
        );
        if (this.#reader.strays > 0 && (await this.#isBehind())) throw lostWay();
      } catch (error) {
        // Silence is waited out; what does not fit together is not.
        if (error instanceof LostWay || isInternal(error)) throw error;
      }
      await new Promise<void>((resolve) => {
        state.wake = resolve;
        if (state.isOver) resolve();
        else clock.after(Math.min(FOLLOW_MS * (rests + 1), FOLLOW_AT_REST_MS), resolve);
      });
    }
  }

  /** What a replica shows in the place of a message seldom continues the log; if it does, what follows does not fit. */
  async #take(message: StoredMessage): Promise<void> {
    if (message.seq === this.#own?.epoch) this.#reader.take({ ...message, payload: this.#own.payload });
    else if (!this.#reader.takeIfNext(message)) this.#reader.take(await byVote(this.#parts, message));
    this.#next = message.seq + 1;
  }

  /** Nothing follows that would show a wrong message here, and this owner's entries are to continue the log that everybody finds. */
  async #checkEnd({ epoch }: Mark): Promise<void> {
    if (this.#reader.epoch < epoch) throw notAsStored(epoch);
    for (const group of this.#reader.unconfirmed) {
      const stored = await byVote(this.#parts, group);
      const header = stored === group ? group.header : readGroup(stored.payload);
      if (header?.start !== group.header.start || header.epoch !== group.header.epoch)
        throw notAsStored(group.seq);
      if (header.kind === GroupKind.mark) throw notAsStored(group.seq);
    }
  }

  async #isBehind(): Promise<boolean> {
    return this.#reader.end < (await this.#parts.oldestCheckpoint()).position;
  }

  /** Or the checkpoint that this one began with is not the oldest any more: who begins anew begins behind what was purged. */
  async #couldBegin(): Promise<boolean> {
    const { position, seq } = await this.#parts.oldestCheckpoint();
    return this.#reader.end < position || this.#from < seq;
  }

  async #isBehindByNow(): Promise<boolean> {
    for (let looks = 1; !(await this.#couldBegin().catch(() => false)); looks++) {
      if (looks >= LOOKS) return false;
      await new Promise<void>((resolve) => this.#parts.clock.after(LOOK_MS, resolve));
    }
    return true;
  }
}

function notAsStored(seq: number): BrokerError {
  return new BrokerError(
    'internal',
    `Message ${seq} of the journal's stream differs from the one that was stored`,
  );
}

function isInternal(error: unknown): error is BrokerError {
  return error instanceof BrokerError && error.kind === 'internal';
}

/** Messages that this node had not read were purged behind checkpoints: it has to begin with one of these. */
class LostWay extends BrokerError {}

export function lostWay(): BrokerError {
  return new LostWay(
    'unavailable',
    'This node fell too far behind: journal entries that it had not read were removed',
  );
}
