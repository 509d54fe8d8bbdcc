import { DurationHistogram } from '../../base/duration-histogram.ts';
import { CongestionWindow } from '../../base/congestion-window.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import type { Batch } from './batch.ts';
import type { CommitterParts } from './committer-parts.ts';
import { readGroup, stampGroup } from './group.ts';
import { IN_FLIGHT_MAX } from './log-reader.ts';
import { renewFencingRecord } from './fencing-records.ts';
import { PublishError, type StoredMessage } from './stream.ts';
import { byVote } from './vote.ts';

/** Pause before a request that got no answer is repeated. */
const RETRY_MS = 100;
/**
 * When the oldest batch has been in flight for this long, the journal raises a resource alarm and new messages are
 * refused.
 */
const OVERDUE_MS = 2_000;
/**
 * Attempts to read the unknown messages at the end of the stream before a batch is published after them. A server that
 * then returns the batch has those messages too.
 */
const READS_BEFORE_REPUBLISH = 3;
/**
 * How often the stream's leader may reject a new fencing record while it lacks this writer's previous one. A server
 * that is only behind catches up sooner.
 */
const UNSEEN_MAX = 50;
/** Bounds on the bytes in flight. The renewal of the node lease uses the same connection and queues behind them. */
const WINDOW_BYTES_MIN = 256 << 10;
const WINDOW_BYTES_MAX = 4 << 20;

/**
 * Publishes batches and reports them as committed, in order. Up to eight are in flight, and each expects the sequence
 * of the one before. When a publish fails or times out, the committer reads the stream to find out what was stored.
 * docs/adr/0011 explains why it cannot confirm a batch that a later reader would not find.
 */
export class Committer {
  readonly #parts: CommitterParts;
  #epoch: number;
  /** The newest sequence known to be stored. This writer's batches up to it have been reported. */
  #storedSeq: number;
  /** The sequence at which the next batch is expected to be stored. */
  #nextSeq: number;
  /** The highest sequence at which a batch in flight was stored after messages that this writer has not read yet. */
  #afterGapSeq = 0;
  #inFlight: Batch[] = [];
  readonly #window = new CongestionWindow(WINDOW_BYTES_MIN, WINDOW_BYTES_MAX);
  #isResolving = false;
  #state: 'running' | 'stalled' | 'fenced' | 'closed' = 'running';
  #committed: Position;
  readonly stats = {
    groups: 0,
    syncs: 0,
    commitMsMax: 0,
    commitDurations: new DurationHistogram(),
  };

  constructor(parts: CommitterParts) {
    this.#parts = parts;
    this.#epoch = parts.epoch;
    this.#storedSeq = parts.epoch;
    this.#nextSeq = parts.epoch + 1;
    this.#committed = parts.logEnd;
  }

  get epoch(): number {
    return this.#epoch;
  }

  get committed(): Position {
    return this.#committed;
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  get room(): boolean {
    if (this.#state !== 'running' || this.#isResolving) return false;
    return this.#inFlight.length < IN_FLIGHT_MAX && this.#inFlightBytes < this.#window.size;
  }

  get #inFlightBytes(): number {
    return this.#inFlight.reduce((sum, batch) => sum + batch.bytes, 0);
  }

  get fenced(): boolean {
    return this.#state === 'fenced';
  }

  get overdue(): boolean {
    const oldest = this.#inFlight[0];
    return oldest !== undefined && this.#parts.monotonicMs() - oldest.sentAt > OVERDUE_MS;
  }

  /** Publishes the next batch of the log. */
  send(batch: Batch): void {
    batch.sentAt = this.#parts.monotonicMs();
    this.#inFlight.push(batch);
    this.#publish(batch, this.#nextSeq);
    this.#nextSeq += 1;
  }

  close(): void {
    if (this.#state !== 'fenced') this.#state = 'closed';
  }

  #publish(batch: Batch, seq: number): void {
    this.#attempt(batch, seq).then(
      () => this.#onAnswer(),
      (error: unknown) =>
        this.#parts.log.error('Internal error while committing a batch to the journal', { error }),
    );
  }

  async #attempt(batch: Batch, seq: number): Promise<void> {
    const { stream, names, extentBytes } = this.#parts;
    batch.seq = seq;
    batch.state = 'sent';
    const message = batch.message();
    stampGroup(message, {
      kind: batch.kind,
      extentBytes,
      epoch: this.#epoch,
      start: batch.start,
      prev: batch.prev,
      confirmed: this.#committed,
    });
    try {
      batch.seq = await stream.publish(names.extent(batch.subject), message, { lastSeq: seq - 1 });
      if (batch.seq === seq) batch.state = 'stored';
      // Do not rely on the server's check alone. A message in between may be another writer's fencing record.
      else this.#awaitGapCheck(batch);
    } catch (error) {
      batch.state = error instanceof PublishError ? error.failure : 'unknown';
    }
  }

  /** The batch is stored, but it is committed only after the messages before it have been read and checked. */
  #awaitGapCheck(batch: Batch): void {
    this.#afterGapSeq = Math.max(this.#afterGapSeq, batch.seq);
    batch.state = 'unknown';
  }

  /** Runs after each publish has succeeded or failed. */
  #onAnswer(): void {
    if (this.#isResolving || this.#state !== 'running') return;
    this.#reportStored();
    if (this.#inFlight.every((batch) => batch.state === 'stored' || batch.state === 'sent')) return;
    // The batches after a rejected one are rejected too. Wait for all answers, then read the stream to see what it
    // holds.
    if (this.#inFlight.some((batch) => batch.state === 'sent')) return;
    this.#isResolving = true;
    this.#resolveInFlight().then(
      () => {
        this.#isResolving = false;
        if (this.#state === 'running') this.#parts.committed(this.#committed);
      },
      (error: unknown) =>
        this.#parts.log.error('Internal error while resolving unconfirmed journal commits', { error }),
    );
  }

  #reportStored(): void {
    let first = this.#inFlight[0];
    if (first?.state !== 'stored') return;
    const before = this.#committed;
    while (first?.state === 'stored') {
      this.#inFlight.shift();
      this.#report(first);
      first = this.#inFlight[0];
    }
    if (this.#committed > before) this.#parts.committed(this.#committed);
    else this.#parts.roomAvailable();
  }

  #report(batch: Batch): void {
    const tookMs = this.#parts.monotonicMs() - batch.sentAt;
    this.#window.answered(tookMs, this.#inFlightBytes + batch.bytes, batch.bytes);
    this.stats.groups += 1;
    this.stats.syncs += 1;
    this.stats.commitDurations.observe(tookMs);
    this.stats.commitMsMax = Math.max(this.stats.commitMsMax, tookMs);
    this.#storedSeq = batch.seq;
    this.#parts.stored(batch);
    if (batch.whole) this.#committed = batch.end;
  }

  /**
   * Gets the batches in flight stored, one at a time, or gives up on them. If a batch is stored more than once, the
   * first copy that continues the log counts, both here and for every reader.
   */
  async #resolveInFlight(): Promise<void> {
    const deadline = { isOver: false };
    const timer = this.#parts.clock.after(this.#parts.giveUpMs, () => (deadline.isOver = true));
    try {
      await this.#resolveUntil(deadline);
    } finally {
      timer.cancel();
    }
  }

  async #resolveUntil(deadline: { readonly isOver: boolean }): Promise<void> {
    // A "stream full" rejection is final only if no earlier publish of these batches has an unknown outcome.
    let mayBeStored = this.#inFlight.some((batch) => batch.state === 'unknown');
    let failedReads = 0;
    for (;;) {
      const first = this.#inFlight[0];
      if (first === undefined) {
        this.#nextSeq = this.#storedSeq + 1;
        return;
      }
      if (first.state === 'full' && !mayBeStored) {
        this.#giveUp(
          new BrokerError(
            'unavailable',
            "the journal's NATS stream is full (see NATS_MAX_BYTES and the NATS account's max_file)",
          ),
        );
        return;
      }
      const lastSeq = await this.#catchUp();
      if (this.#hasEnded()) return;
      if (this.#inFlight[0] !== first) continue;
      failedReads = lastSeq > this.#storedSeq ? failedReads + 1 : 0;
      if (
        failedReads === 0 ||
        (failedReads > READS_BEFORE_REPUBLISH && this.#afterGapSeq <= this.#storedSeq)
      ) {
        if (await this.#publishAgain(first, lastSeq)) continue;
        if (this.#hasEnded()) return;
        if (first.state === 'unknown') mayBeStored = true;
      }
      if (deadline.isOver) {
        this.#giveUp(new BrokerError('unavailable', 'NATS is not responding', OUTCOME_UNKNOWN));
        return;
      }
      if (first.state !== 'full' || mayBeStored) await this.#pause();
    }
  }

  /**
   * Publishes the oldest batch in flight after `lastSeq`, and returns true if that commits it. It does not if unread
   * messages precede the batch, because they may include another writer's fencing record or an earlier copy of the
   * batch. A server that has the batch has those messages too, so `#catchUp` can read them.
   */
  async #publishAgain(first: Batch, lastSeq: number): Promise<boolean> {
    await this.#attempt(first, lastSeq + 1);
    if (this.#hasEnded() || (first.state as string) !== 'stored') return false;
    if (first.seq > this.#storedSeq + 1) {
      this.#awaitGapCheck(first);
      return false;
    }
    this.#inFlight.shift();
    this.#report(first);
    this.#parts.committed(this.#committed);
    return true;
  }

  /** Must be checked again after every `await`. */
  #hasEnded(): boolean {
    return this.#state !== 'running' && this.#state !== 'stalled';
  }

  /**
   * Reads the messages after `#storedSeq`, as far as a server returns them. Returns a lower bound for the stream's last
   * sequence.
   */
  async #catchUp(): Promise<number> {
    const { stream, names } = this.#parts;
    const last = await this.#tryRequest(() => stream.lastSeq());
    const lastSeq = Math.max(last?.answer ?? 0, this.#afterGapSeq);
    while (this.#storedSeq < lastSeq) {
      // One `next` request, because only a server that returns a message can vouch that there is none before it.
      const message = (await this.#tryRequest(() => this.#readNext()))?.answer;
      if (message === undefined || this.#hasEnded()) break;
      if (message.subject === names.fencingRecord) {
        this.#becomeFenced(`message ${message.seq} of the stream is another leader's fencing record`);
        break;
      }
      if (message.seq > this.#storedSeq + 1) {
        this.#becomeFenced(
          `the messages before message ${message.seq} were removed and may have included a fencing record`,
        );
        break;
      }
      this.#storedSeq = message.seq;
      this.#matchInFlight(message);
    }
    return Math.max(lastSeq, this.#storedSeq);
  }

  async #readNext(): Promise<StoredMessage | undefined> {
    const shown = await this.#parts.stream.next(this.#storedSeq + 1);
    return shown === undefined ? undefined : byVote(this.#parts, shown);
  }

  /** Reports the oldest batch in flight as stored if this message is a copy of it. */
  #matchInFlight({ seq, payload }: StoredMessage): void {
    const header = readGroup(payload);
    const first = this.#inFlight[0];
    if (first === undefined || header?.epoch !== this.#epoch) return;
    if (header.start !== first.start || header.prev !== first.prev) return;
    first.seq = seq;
    first.state = 'stored';
    this.#inFlight.shift();
    this.#report(first);
  }

  /**
   * Returns undefined, after a pause, if the request fails. Only the request is guarded, so errors in handling its
   * answer are not swallowed.
   */
  async #tryRequest<T>(ask: () => Promise<T>): Promise<{ readonly answer: T } | undefined> {
    try {
      return { answer: await ask() };
    } catch {
      await this.#pause();
      return undefined;
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#parts.clock.after(RETRY_MS, resolve));
  }

  #becomeFenced(reason: string): void {
    if (this.#state === 'closed') return;
    this.#state = 'fenced';
    this.#inFlight = [];
    try {
      // Batches that were found before the other writer's fencing record are part of the log, and their senders must be
      // told.
      this.#parts.committed(this.#committed);
    } finally {
      // This node must stop leading even if that callback throws.
      this.#parts.fenced(reason);
      this.#parts.failed(
        new BrokerError('unavailable', 'this node is no longer the leader', OUTCOME_UNKNOWN),
      );
    }
  }

  /**
   * Reports the batches in flight as lost. A new fencing record then fixes the end of the log, so they stay void even
   * if they are stored later.
   */
  #giveUp(error: BrokerError): void {
    this.#state = 'stalled';
    this.#inFlight = [];
    this.#parts.committed(this.#committed);
    this.#parts.failed(error);
    this.#writeNewFencingRecord().then(
      () => undefined,
      (caught: unknown) =>
        this.#parts.log.error("Internal error while writing the journal's fencing record", { error: caught }),
    );
  }

  async #writeNewFencingRecord(): Promise<void> {
    const { extentBytes, leaderEpoch } = this.#parts;
    for (let unseen = 0; !this.#hasEnded();) {
      await this.#pause();
      if (this.#hasEnded()) return;
      const record = {
        extentBytes,
        leaderEpoch,
        prev: this.#committed,
        before: this.#epoch,
        storedSeq: this.#storedSeq,
      };
      const renewed = await renewFencingRecord(this.#parts, record);
      if (renewed === undefined || this.#hasEnded()) continue;
      if (renewed === 'unseen') {
        // Give up the leadership: a new leader's fencing record is accepted whatever that server holds.
        if (++unseen >= UNSEEN_MAX)
          this.#becomeFenced(
            "the NATS server that leads the stream does not have this node's fencing record",
          );
        continue;
      }
      if (!renewed.isOwn) {
        this.#becomeFenced(`message ${renewed.seq} of the stream is another leader's fencing record`);
        return;
      }
      this.#epoch = renewed.seq;
      this.#storedSeq = renewed.seq;
      this.#nextSeq = renewed.seq + 1;
      this.#state = 'running';
      this.#isResolving = false;
      this.#parts.resumed();
      return;
    }
  }
}
