import { realTime, type Timer } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { within } from '../../base/within.ts';
import { BrokerError } from '../errors.ts';
import { ENTRY_HEADER_BYTES, type Position } from '../ports/journal.ts';
import { notLeader } from '../ports/leadership.ts';
import { EntryWriter } from '../records/entry-writer.ts';
import { writeCheckpoint, type PartitionState } from './checkpoint.ts';
import type { Housekeeping } from './housekeeping.ts';
import type { CheckpointImage } from './checkpoint-image.ts';
import { CheckpointDraft } from './checkpoint-draft.ts';

/** How long a snapshot waits for a moment with a valid lease, and without a registry change or a seek in progress. */
const QUIET_WAIT_MS_MAX = 10_000;
const LEASE_POLL_MS = 20;

/** What a reader needs in order to treat a snapshot as a journal. */
export interface SnapshotHead {
  readonly position: Position;
  readonly extentBytes: number;
  /** The size of the checkpoint, which `readState` returns in parts. */
  readonly stateBytes: number;
  /** Records to replay after the checkpoint. */
  readonly tail: Uint8Array;
}

/**
 * The state of a running partition at one moment, for a backup. It is a checkpoint that stays in memory. Until `close`, the journal
 * keeps the bodies that it refers to.
 */
export class Snapshot {
  readonly #state: PartitionState;
  readonly #housekeeping: Housekeeping;
  #draft: CheckpointDraft | undefined;
  #image: CheckpointImage | undefined;
  #position = 0;
  #unpin: (() => void) | undefined;
  #hold: Timer | undefined;
  #isClosed = false;

  constructor(state: PartitionState, housekeeping: Housekeeping) {
    this.#state = state;
    this.#housekeeping = housekeeping;
  }

  /** Encodes the large parts of the state in small steps, so that `take` is short. */
  async prepare(): Promise<void> {
    this.#draft = new CheckpointDraft(this.#state);
    await this.#draft.prepare();
  }

  /**
   * Takes the snapshot. With `holdMs`, the partition then confirms nothing until `resume`, or for that long at most. If all partitions
   * are held at one moment, their snapshots fit together: a message that one has given up is in the snapshot of the one that took it.
   */
  async take(holdMs = 0): Promise<SnapshotHead> {
    const { pipeline, journal, leadership } = this.#state.core;
    const clock = realTime(this.#state.core.clock);
    // One hold at a time, or the end of another backup's would end this one's unnoticed.
    const began = clock.now();
    while (!leadership.held || !this.#housekeeping.canCheckpoint || pipeline.holdsCommits) {
      const leftMs = began + QUIET_WAIT_MS_MAX - clock.now();
      if (leftMs <= 0) {
        if (!leadership.held) throw notLeader();
        throw new BrokerError(
          'unavailable',
          'A change of resources or a seek is still in progress. Try again later',
        );
      }
      if (leadership.held) await within(clock, leftMs, this.#housekeeping.pauseChanges() ?? nextTurn());
      // Wait for the leadership. A node that is short of CPU renews its node lease late, and is still the leader afterwards.
      else await new Promise<void>((resolve) => clock.after(LEASE_POLL_MS, resolve));
    }
    if (this.#isClosed) throw new BrokerError('unavailable', 'The backup has ended');
    pipeline.flushDeferred();
    const waiting = pipeline.waiting();
    const arriving = waiting.flatMap((operation) => operation.slots ?? []);
    this.#image?.close();
    this.#image = writeCheckpoint(this.#state, arriving, this.#draft);
    this.#draft = undefined;
    const tail = new EntryWriter();
    tail.begin(0);
    for (const { acks } of waiting) if (acks?.durable === true) acks.write(tail);
    const position = (this.#position = journal.position);
    this.#unpin = this.#housekeeping.pin(position);
    if (holdMs > 0) {
      pipeline.holdCommits();
      this.#hold = realTime(clock).after(holdMs, () => this.resume());
    }
    await journal.flush();
    return {
      position,
      extentBytes: journal.extentBytes,
      stateBytes: this.#image.byteLength,
      tail: tail.take().slice(ENTRY_HEADER_BYTES),
    };
  }

  /** Ends the hold. Returns false if it had ended before. */
  resume(): boolean {
    if (this.#hold === undefined) return false;
    this.#hold.cancel();
    this.#hold = undefined;
    return this.#state.core.pipeline.resumeCommits();
  }

  readState(offset: number, length: number): Uint8Array {
    return this.#image?.read(offset, length) ?? new Uint8Array(0);
  }

  /** Returns a copy, because the journal reuses its buffers. May reject with `DamagedBytes`. */
  async readBody(position: Position, length: number): Promise<Uint8Array> {
    const { journal } = this.#state.core;
    if (position + length > this.#position)
      throw new BrokerError('invalid-argument', `Position ${position} is not part of the snapshot`);
    return Buffer.from(journal.peek(position, length) ?? (await journal.read(position, length)));
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.resume();
    this.#unpin?.();
    this.#image?.close();
  }
}
