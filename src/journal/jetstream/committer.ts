import { DurationHistogram } from '../../base/duration-histogram.js';
import { CongestionWindow } from '../../base/congestion-window.js';
import { BrokerError } from '../../core/errors.js';
import type { Position } from '../../core/ports/journal.js';
import type { Batch } from './batch.js';
import type { CommitterParts } from './committer-parts.js';
import { readGroup, stampGroup } from './group.js';
import { IN_FLIGHT_MAX } from './log-reader.js';
import { renewMark } from './marks.js';
import { PublishError, type StoredMessage } from './stream.js';
import { byVote } from './vote.js';

/** Pause before something is asked again that got no answer. */
const RETRY_MS = 100;
/** Longest that a commit may be overdue before new messages are refused. */
const OVERDUE_MS = 2_000;
/** How often what is in front of a message is looked for before the message is stored, to see it then. */
const LOOKS_BEFORE = 3;
/** How often a leader may refuse this writer's mark for one that it lacks: one that is behind has caught up by then. */
const UNSEEN_MAX = 50;
/** Bytes under way: the renewal of the lease shares their connection, and waits behind them. */
const WINDOW_BYTES_MIN = 256 << 10;
const WINDOW_BYTES_MAX = 4 << 20;

/**
 * Publishes batches, several ahead, each expecting the sequence in front of its own; finds out what became of those without an
 * answer; and reports in order. docs/adr/0011 says why nothing here can confirm a batch that a later reader does not find.
 */
export class Committer {
  readonly #parts: CommitterParts;
  #epoch: number;
  /** Newest message known to be stored; those of this writer up to it are reported. */
  #storedSeq: number;
  /** Expected of the next message. */
  #nextSeq: number;
  /** The newest place where one under way was stored with messages in front of it that no server has shown yet. */
  #unshownSeq = 0;
  #inFlight: Batch[] = [];
  readonly #window = new CongestionWindow(WINDOW_BYTES_MIN, WINDOW_BYTES_MAX);
  #settling = false;
  #state: 'running' | 'stalled' | 'deposed' | 'closed' = 'running';
  #committed: Position;
  readonly stats = {
    groups: 0,
    syncs: 0,
    commitMsMax: 0,
    commitMsTotal: 0,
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
    if (this.#state !== 'running' || this.#settling) return false;
    return this.#inFlight.length < IN_FLIGHT_MAX && this.#inFlightBytes < this.#window.size;
  }

  get #inFlightBytes(): number {
    return this.#inFlight.reduce((sum, batch) => sum + batch.bytes, 0);
  }

  get deposed(): boolean {
    return this.#state === 'deposed';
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
    if (this.#state !== 'deposed') this.#state = 'closed';
  }

  #publish(batch: Batch, seq: number): void {
    this.#attempt(batch, seq).then(
      () => this.#look(),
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
      // The fence of a stream that does not refuse: what came in between may be the mark of another writer.
      else this.#awaitShown(batch);
    } catch (error) {
      batch.state = error instanceof PublishError ? error.fault : 'unknown';
    }
  }

  /** It is stored, and counts when a server has shown what is in front of it. */
  #awaitShown(batch: Batch): void {
    this.#unshownSeq = Math.max(this.#unshownSeq, batch.seq);
    batch.state = 'unknown';
  }

  /** Something was answered. */
  #look(): void {
    if (this.#settling || this.#state !== 'running') return;
    this.#reportStored();
    if (this.#inFlight.every((batch) => batch.state === 'stored' || batch.state === 'sent')) return;
    // What is behind a refused one is refused too; once all have their answer, the stream says what it has.
    if (this.#inFlight.some((batch) => batch.state === 'sent')) return;
    this.#settling = true;
    this.#settle().then(
      () => {
        this.#settling = false;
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
    else this.#parts.roomCame();
  }

  #report(batch: Batch): void {
    const tookMs = this.#parts.monotonicMs() - batch.sentAt;
    this.#window.answered(tookMs, this.#inFlightBytes + batch.bytes, batch.bytes);
    this.stats.groups += 1;
    this.stats.syncs += 1;
    this.stats.commitMsTotal += tookMs;
    this.stats.commitDurations.observe(tookMs);
    this.stats.commitMsMax = Math.max(this.stats.commitMsMax, tookMs);
    this.#storedSeq = batch.seq;
    this.#parts.stored(batch);
    if (batch.whole) this.#committed = batch.end;
  }

  /**
   * Brings what is under way into the stream, one after the other, or gives it up. Of several copies of a message the first one counts
   * that continues the log, here as for every reader.
   */
  async #settle(): Promise<void> {
    const patience = { isOver: false };
    const timer = this.#parts.clock.after(this.#parts.giveUpMs, () => (patience.isOver = true));
    try {
      await this.#settleWhile(patience);
    } finally {
      timer.cancel();
    }
  }

  async #settleWhile(patience: { readonly isOver: boolean }): Promise<void> {
    // A refusal for want of space is final only when no earlier copy is unanswered.
    let mayBeThere = this.#inFlight.some((batch) => batch.state === 'unknown');
    let looks = 0;
    for (;;) {
      const first = this.#inFlight[0];
      if (first === undefined) {
        this.#nextSeq = this.#storedSeq + 1;
        return;
      }
      if (first.state === 'full' && !mayBeThere) {
        this.#giveUp(
          new BrokerError(
            'unavailable',
            "the journal's NATS stream is full (see NATS_MAX_BYTES and the NATS account's max_file)",
          ),
        );
        return;
      }
      const lastSeq = await this.#catchUp();
      if (this.#gone()) return;
      if (this.#inFlight[0] !== first) continue;
      looks = lastSeq > this.#storedSeq ? looks + 1 : 0;
      if (looks === 0 || (looks > LOOKS_BEFORE && this.#unshownSeq <= this.#storedSeq)) {
        if (await this.#publishAgain(first, lastSeq)) continue;
        if (this.#gone()) return;
        if (first.state === 'unknown') mayBeThere = true;
      }
      if (patience.isOver) {
        this.#giveUp(new BrokerError('unavailable', 'NATS is not responding'));
        return;
      }
      if (first.state !== 'full' || mayBeThere) await this.#pause();
    }
  }

  /**
   * Stores the first one under way behind `lastSeq`; true when it counts. With messages in front of it that nobody has shown it does not yet: there
   * may be the mark of another writer among them, or its own earlier copy. Whoever shows it shows them, too.
   */
  async #publishAgain(first: Batch, lastSeq: number): Promise<boolean> {
    await this.#attempt(first, lastSeq + 1);
    if (this.#gone() || (first.state as string) !== 'stored') return false;
    if (first.seq > this.#storedSeq + 1) {
      this.#awaitShown(first);
      return false;
    }
    this.#inFlight.shift();
    this.#report(first);
    this.#parts.committed(this.#committed);
    return true;
  }

  /** Asked anew after every wait. */
  #gone(): boolean {
    return this.#state !== 'running' && this.#state !== 'stalled';
  }

  /** Looks at what the stream has behind what is known, as far as it is shown; how far the stream goes at least. */
  async #catchUp(): Promise<number> {
    const { stream, names } = this.#parts;
    const last = await this.#asked(() => stream.lastSeq());
    const lastSeq = Math.max(last?.answer ?? 0, this.#unshownSeq);
    while (this.#storedSeq < lastSeq) {
      // By one answer: that there is nothing in front of a message only whoever shows that message knows.
      const message = (await this.#asked(() => this.#shownNext()))?.answer;
      if (message === undefined || this.#gone()) break;
      if (message.subject === names.mark) {
        this.#depose(`message ${message.seq} of the stream is another leader's fencing record`);
        break;
      }
      if (message.seq > this.#storedSeq + 1) {
        this.#depose(
          `the messages before message ${message.seq} were removed and may have included a fencing record`,
        );
        break;
      }
      this.#storedSeq = message.seq;
      this.#find(message);
    }
    return Math.max(lastSeq, this.#storedSeq);
  }

  async #shownNext(): Promise<StoredMessage | undefined> {
    const shown = await this.#parts.stream.next(this.#storedSeq + 1);
    return shown === undefined ? undefined : byVote(this.#parts, shown);
  }

  /** The first one under way is stored when this message is it. */
  #find({ seq, payload }: StoredMessage): void {
    const header = readGroup(payload);
    const first = this.#inFlight[0];
    if (first === undefined || header?.epoch !== this.#epoch) return;
    if (header.start !== first.start || header.prev !== first.prev) return;
    first.seq = seq;
    first.state = 'stored';
    this.#inFlight.shift();
    this.#report(first);
  }

  /** Undefined, a pause later, when the stream does not answer. What the answer leads to is not to be caught with it. */
  async #asked<T>(ask: () => Promise<T>): Promise<{ readonly answer: T } | undefined> {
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

  #depose(reason: string): void {
    if (this.#state === 'closed') return;
    this.#state = 'deposed';
    this.#inFlight = [];
    try {
      // What was found in front of the other's mark is in the log: nobody else tells those who wait for it.
      this.#parts.committed(this.#committed);
    } finally {
      // Whatever comes of that, this node has to stop.
      this.#parts.deposed(reason);
      this.#parts.failed(new BrokerError('unavailable', 'this node is no longer the leader'));
    }
  }

  /** What is under way is not part of the log: a new mark says where the log ends, whatever may yet be stored. */
  #giveUp(error: BrokerError): void {
    this.#state = 'stalled';
    this.#inFlight = [];
    this.#parts.committed(this.#committed);
    this.#parts.failed(error);
    this.#markAgain().then(
      () => undefined,
      (caught: unknown) =>
        this.#parts.log.error("Internal error while writing the journal's fencing record", { error: caught }),
    );
  }

  async #markAgain(): Promise<void> {
    const { extentBytes, claim } = this.#parts;
    for (let unseen = 0; !this.#gone();) {
      await this.#pause();
      if (this.#gone()) return;
      const mark = {
        extentBytes,
        claim,
        prev: this.#committed,
        before: this.#epoch,
        storedSeq: this.#storedSeq,
      };
      const renewed = await renewMark(this.#parts, mark);
      if (renewed === undefined || this.#gone()) continue;
      if (renewed === 'unseen') {
        // An owner that begins gets in, whatever the leader has.
        if (++unseen >= UNSEEN_MAX)
          this.#depose("the NATS server that leads the stream does not have this node's fencing record");
        continue;
      }
      if (!renewed.isOwn) {
        this.#depose(`message ${renewed.seq} of the stream is another leader's fencing record`);
        return;
      }
      this.#epoch = renewed.seq;
      this.#storedSeq = renewed.seq;
      this.#nextSeq = renewed.seq + 1;
      this.#state = 'running';
      this.#settling = false;
      this.#parts.resumed();
      return;
    }
  }
}
