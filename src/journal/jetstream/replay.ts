import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import { GroupKind, readGroup } from './group.ts';
import type { LogReader } from './log-reader.ts';
import { readRange, readAvailable } from './range.ts';
import type { FencedStream, StoredMessage } from './stream.ts';
import { byVote, isOutvoted } from './vote.ts';

/** How often a follower polls the stream for new messages. */
const FOLLOW_MS = 100;
/**
 * The longest poll interval, which is reached after ten idle seconds. Each poll is expensive for the servers. This is
 * shorter than the default node lease, so a follower finds a crashed leader's last entries before it may take over.
 */
const FOLLOW_IDLE_MS = 1_500;
/**
 * How often the checkpoint head is read when the log is inconsistent. The server that answers may not have the newest
 * head yet.
 */
const HEAD_POLLS = 60;
const HEAD_POLL_MS = 200;
/**
 * How much of each turn of the event loop a new leader's replay takes, while its node serves other partitions. A fair share (`Slice`)
 * would be too little among many busy connections. A follower has no limit, because it must keep up with its leader.
 */
const TURN_MS = 4;

/** A leader's fencing record. `leaderEpoch` is the epoch of its leadership, and `epoch` is the record's stream sequence. */
export interface FencingRecord {
  readonly leaderEpoch: number;
  readonly epoch: number;
  readonly payload: Uint8Array;
}

export interface ReplayParts {
  readonly stream: FencedStream;
  /**
   * Resolves when this node has written its fencing record, after which no other writer's entries count. The replay
   * follows the log until then.
   */
  readonly takenOver: Promise<FencingRecord>;
  /**
   * Reads the oldest checkpoint from the stream. Entries below `position` and fencing records below `seq` may have been
   * purged.
   */
  readonly oldestCheckpoint: () => Promise<{ readonly position: Position; readonly seq: number }>;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  readonly log: Log;
  /** Called at each poll of a follower with the number of stream messages that it has not read yet. */
  readonly onFollow: ((lag: number) => void) | undefined;
}

/**
 * Reads the log up to this node's fencing record. Until that record is written, it follows what the current leader
 * writes.
 */
export class Replay {
  readonly #parts: ReplayParts;
  readonly #reader: LogReader;
  readonly #from: number;
  #next: number;
  #own: FencingRecord | undefined;
  /** True while the reader applies a message, and afterwards if that threw. The reader has then moved past the entry that failed. */
  #isApplying = false;
  #resumedAt = 0;

  /** `from` is the first sequence to read. */
  constructor(parts: ReplayParts, reader: LogReader, from: number) {
    this.#parts = parts;
    this.#reader = reader;
    this.#from = from;
    this.#next = from;
  }

  async run(): Promise<FencingRecord> {
    try {
      await this.#follow();
      const record = await this.#parts.takenOver;
      this.#own = record;
      this.#resumedAt = this.#parts.monotonicMs();
      // The fencing record is stored, so a server that has it can return everything before it.
      await readRange(this.#parts, { from: this.#next, to: record.epoch }, async (message) => {
        await this.#take(message);
        await this.#giveWay();
      });
      await this.#checkEnd(record);
      while (this.#reader.visitHeld()) await this.#giveWay();
      return record;
    } catch (error) {
      // This is worth a retry, because other replicas may answer next time.
      if (isInternal(error) && this.#parts.stream.mayDiffer === true)
        throw new BrokerError(
          'unavailable',
          `The NATS servers returned an inconsistent journal: ${error.message}`,
          {
            cause: error,
          },
        );
      // Messages that were purged before this node read them look like damage.
      if (isInternal(error) && (await this.#pollForNewerStart())) throw fellBehind();
      throw error;
    }
  }

  async #giveWay(): Promise<void> {
    const { monotonicMs } = this.#parts;
    if (monotonicMs() - this.#resumedAt < TURN_MS) return;
    await nextTurn();
    this.#resumedAt = monotonicMs();
  }

  async #follow(): Promise<void> {
    const { stream, takenOver, clock, onFollow } = this.#parts;
    // `Promise.race` in each round would leak: a pending promise retains every race that it is part of, and a node may
    // follow for months.
    const state = { isOver: false, wake: (): void => undefined };
    const end = (): void => {
      state.isOver = true;
      state.wake();
    };
    takenOver.then(end, end);
    // Yield once, so that a node that has already taken over skips the loop.
    await Promise.resolve();
    for (let idlePolls = 0; !state.isOver;) {
      try {
        const last = await stream.lastSeq();
        idlePolls = last < this.#next ? idlePolls + 1 : 0;
        onFollow?.(Math.max(0, last + 1 - this.#next));
        this.#next = await readAvailable(this.#parts, { from: this.#next, to: last }, (message) =>
          this.#take(message),
        );
        if (this.#reader.strays > 0 && (await this.#isBehind())) throw fellBehind();
      } catch (error) {
        // A request that fails is repeated at the next poll. An inconsistent log or an unreadable entry ends the replay.
        if (this.#isApplying || error instanceof FellBehindError || isInternal(error)) throw error;
      }
      await new Promise<void>((resolve) => {
        state.wake = resolve;
        if (state.isOver) resolve();
        else clock.after(Math.min(FOLLOW_MS * (idlePolls + 1), FOLLOW_IDLE_MS), resolve);
      });
    }
  }

  /**
   * Only a message that does not continue the log is put to a vote. A diverged replica's message rarely continues it,
   * and if it does, the following messages do not fit.
   */
  async #take(message: StoredMessage): Promise<void> {
    const own = message.seq === this.#own?.epoch ? { ...message, payload: this.#own.payload } : undefined;
    // A stream leader that has lost the end of its replica gives out sequences at which the others hold confirmed messages.
    if (own !== undefined && (await isOutvoted(this.#parts, own))) throw notAsStored(own.seq);
    if (own !== undefined || !this.#apply(() => this.#reader.takeIfNext(message))) {
      const voted = own ?? (await byVote(this.#parts, message));
      this.#apply(() => this.#reader.take(voted));
    }
    this.#next = message.seq + 1;
  }

  #apply<T>(take: () => T): T {
    this.#isApplying = true;
    const result = take();
    this.#isApplying = false;
    return result;
  }

  /**
   * Puts the last messages of the log to a vote. No later message would expose a wrong one, and this leader must
   * continue the log that every other reader finds.
   */
  async #checkEnd({ epoch }: FencingRecord): Promise<void> {
    if (this.#reader.epoch < epoch) throw notAsStored(epoch);
    for (const group of this.#reader.unconfirmed) {
      const stored = await byVote(this.#parts, group);
      const header = stored === group ? group.header : readGroup(stored.payload);
      if (header?.start !== group.header.start || header.epoch !== group.header.epoch)
        throw notAsStored(group.seq);
      if (header.kind === GroupKind.fencingRecord) throw notAsStored(group.seq);
    }
  }

  async #isBehind(): Promise<boolean> {
    return this.#reader.end < (await this.#parts.oldestCheckpoint()).position;
  }

  /** Whether a new replay would start at a later checkpoint, past the messages that were purged. */
  async #hasNewerStart(): Promise<boolean> {
    const { position, seq } = await this.#parts.oldestCheckpoint();
    return this.#reader.end < position || this.#from < seq;
  }

  async #pollForNewerStart(): Promise<boolean> {
    for (let polls = 1; !(await this.#hasNewerStart().catch(() => false)); polls++) {
      if (polls >= HEAD_POLLS) return false;
      await new Promise<void>((resolve) => this.#parts.clock.after(HEAD_POLL_MS, resolve));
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

/** Messages that this node had not read were purged after a checkpoint. It must start again from a newer checkpoint. */
class FellBehindError extends BrokerError {}

export function fellBehind(): BrokerError {
  return new FellBehindError(
    'unavailable',
    'This node fell too far behind: journal entries that it had not read were removed',
  );
}
