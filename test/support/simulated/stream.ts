import type { Clock } from '../../../src/base/clock.js';
import { BrokerError } from '../../../src/core/errors.js';
import {
  PublishError,
  type Expected,
  type FencedStream,
  type StoredMessage,
} from '../../../src/journal/jetstream/stream.js';
import type { Random } from '../harness/random.js';

/** How often things go wrong, each in [0, 1). */
export interface StreamFaults {
  /** A message never arrives. */
  readonly lost: number;
  /** It is stored, but the answer never comes. */
  readonly ackLost: number;
  /** It arrives long after its publisher gave up waiting. */
  readonly late: number;
  /** It is refused for want of space. */
  readonly full: number;
  /** A read or a question gets no answer. */
  readonly readLost: number;
}

export const NO_FAULTS: StreamFaults = { lost: 0, ackLost: 0, late: 0, full: 0, readLost: 0 };

const TRIP_MS_MAX = 5;
const TIMEOUT_MS = 50;
const LATE_MS_MAX = 400;

/** What one server has of a stream. */
interface Replica {
  readonly messages: readonly StoredMessage[];
  readonly lastSeq: number;
}

/** Who answers a question; `certain`: the leader, and its answer is not lost. */
type Asked = 'any' | 'leader' | 'certain';

/** What servers hold: shared by all who are connected. */
export class SimulatedStream {
  messages: StoredMessage[] = [];
  /** How often the server that fell behind is the one that answers a question, while there is one. */
  behindShare = 0;
  #behind: Replica | undefined;
  /** As the journal has it before NATS 2.12: a message is stored whatever last sequence it expects, and replicas may differ. */
  isOld = false;
  /** Replicas may differ, in any NATS version. */
  isReplicated = false;
  /** What one replica of three shows in the place of what was stored, by sequence; and whether that one leads. */
  readonly wrong = new Map<number, StoredMessage>();
  wrongOneLeads = false;
  /** How often a message that is lost has reached that one. */
  wrongShare = 0;
  /** A planted fault: takes whatever comes, whatever it expects. */
  isUnfenced = false;
  #lastSeq = 0;
  /** What was let in and is not stored yet. */
  readonly #letIn: (() => void)[] = [];

  get lastSeq(): number {
    return this.#lastSeq;
  }

  /** Whether a message's subject is as it expects. */
  admits(subject: string, { lastSubjectSeq }: Expected): boolean {
    if (this.isUnfenced || lastSubjectSeq === undefined) return true;
    const last =
      this.#replica(this.wrongOneLeads).messages.findLast((message) => message.subject === subject)?.seq ?? 0;
    return last === lastSubjectSeq;
  }

  /** Stores a message unless it expects something else; its sequence, or undefined. */
  offer(subject: string, payload: Uint8Array, expected: Expected): number | undefined {
    const compares = !this.isOld && !this.isUnfenced;
    if (compares && expected.lastSeq !== undefined && expected.lastSeq !== this.#lastSeq) return undefined;
    if (!this.admits(subject, expected)) return undefined;
    this.#lastSeq += 1;
    // As on a wire: what the publisher does to its buffer later changes nothing here.
    this.messages.push({ seq: this.#lastSeq, subject, payload: Buffer.from(payload) });
    return this.#lastSeq;
  }

  /** A message that only a leader got who was cut off: he will show it under the next sequence, whatever is stored there. */
  lose(subject: string, payload: Uint8Array, random: Random): void {
    if (this.wrongShare === 0 || !random.chance(this.wrongShare)) return;
    let seq = this.#lastSeq + 1;
    while (this.wrong.has(seq)) seq++;
    this.wrong.set(seq, { seq, subject, payload });
  }

  /** Runs what was let in `delayMs` later, behind what was let in before: a leader proposes and stores in one order. */
  inTurn(delayMs: number, clock: Pick<Clock, 'after'>, store: () => void): void {
    this.#letIn.push(store);
    clock.after(delayMs, () => {
      const upTo = this.#letIn.indexOf(store);
      for (const due of this.#letIn.splice(0, upTo + 1)) due();
    });
  }

  /** One server applies nothing from now on, and answers questions all the same: one cut off, or a leader that is new. */
  fallBehind(share: number): void {
    this.#behind = { messages: [...this.messages], lastSeq: this.#lastSeq };
    this.behindShare = share;
  }

  /** All servers have everything. */
  catchUp(): void {
    this.#behind = undefined;
  }

  /** Whoever answers the next question. */
  answerer(random: Random, asked: Asked): Replica {
    if (this.#behind !== undefined && random.chance(this.behindShare)) return this.#behind;
    return this.#replica(
      this.wrong.size > 0 && (asked === 'any' ? random.chance(1 / 3) : this.wrongOneLeads),
    );
  }

  #replica(isWrong: boolean): Replica {
    if (!isWrong) return this;
    return { messages: this.messages.map((one) => this.wrong.get(one.seq) ?? one), lastSeq: this.#lastSeq };
  }

  purge(subject: string, below = Infinity): void {
    this.messages = this.messages.filter((message) => message.subject !== subject || message.seq >= below);
  }
}

export interface ConnectionParts {
  readonly stream: SimulatedStream;
  /** The world's: of what is on its way. */
  readonly clock: Pick<Clock, 'after'>;
  /** The process's own, when it is not the world's: its timers, and what comes back to it. */
  readonly own?: { after: Clock['after']; input(run: () => void): void };
  readonly random: Random;
  readonly payloadBytesMax?: number;
}

/** One connection to a simulated stream: messages are delayed, reordered, lost; their answers too. Everything by seed and clock. */
export class SimulatedConnection implements FencedStream {
  readonly payloadBytesMax: number;
  faults: StreamFaults = NO_FAULTS;
  /** Refuses the next publish for want of space. */
  failNext = false;
  /** Nothing comes through, in either direction. */
  isSevered = false;
  /** How much longer than usual the servers take to store. */
  slowMs = 0;
  readonly #stream: SimulatedStream;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #own: { after: Clock['after']; input(run: () => void): void };
  readonly #random: Random;
  #isCut = false;

  constructor(parts: ConnectionParts) {
    const { stream, clock, random, payloadBytesMax = 1 << 20 } = parts;
    this.#stream = stream;
    this.#clock = clock;
    this.#own = parts.own ?? { after: (delayMs, run) => clock.after(delayMs, run), input: (run) => run() };
    this.#random = random;
    this.payloadBytesMax = payloadBytesMax;
  }

  get mayDiffer(): boolean {
    return this.#stream.isOld || this.#stream.isReplicated;
  }

  /** The process is gone: what it sent may still arrive, nothing comes back. */
  cut(): void {
    this.#isCut = true;
  }

  publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number> {
    const { lost, ackLost, late, full } = this.faults;
    const random = this.#random;
    const message = Buffer.from(payload);
    return new Promise((resolve, reject) => {
      if (this.#isCut) return;
      const give = (act: () => void): void => {
        if (!this.#isCut) act();
      };
      let isAnswered = false;
      const answer = (act: () => void): void => {
        if (isAnswered) return;
        isAnswered = true;
        timer.cancel();
        give(act);
      };
      const timer = this.#own.after(TIMEOUT_MS, () =>
        answer(() => reject(new PublishError('unknown', 'timeout'))),
      );
      if (random.chance(lost) || this.isSevered) {
        this.#stream.lose(subject, message, random);
        return;
      }
      const isFull = this.failNext || random.chance(full);
      this.failNext = false;
      const delayMs = random.chance(late)
        ? TIMEOUT_MS + random.below(LATE_MS_MAX)
        : random.below(TRIP_MS_MAX) + this.slowMs;
      const store = (stored: Expected | undefined): void => {
        const seq = stored === undefined ? undefined : this.#stream.offer(subject, message, stored);
        if (random.chance(ackLost)) return;
        const fault = isFull ? 'full' : 'conflict';
        this.#back(() =>
          answer(() => (seq === undefined ? reject(new PublishError(fault, 'refused')) : resolve(seq))),
        );
      };
      this.#clock.after(delayMs, () => {
        const isAdmitted = !isFull && this.#stream.admits(subject, expected);
        const { lastSeq, lastSubjectSeq } = expected;
        if (!isAdmitted) store(undefined);
        else if (lastSubjectSeq === undefined) store(expected);
        // As NATS 2.9: a subject is looked at before what others have under way is stored, and not again.
        else
          this.#stream.inTurn(random.below(TRIP_MS_MAX), this.#clock, () =>
            store(lastSeq === undefined ? {} : { lastSeq }),
          );
      });
    });
  }

  get(seq: number): Promise<StoredMessage | undefined> {
    return this.#ask(({ messages }) => messages.find((message) => message.seq === seq), 'any');
  }

  next(seq: number): Promise<StoredMessage | undefined> {
    return this.#ask(({ messages }) => messages.find((message) => message.seq >= seq));
  }

  last(subject: string): Promise<StoredMessage | undefined> {
    return this.#ask(({ messages }) => messages.findLast((message) => message.subject === subject));
  }

  lastSeq(): Promise<number> {
    return this.#ask(({ lastSeq }) => lastSeq);
  }

  async purge(subject: string, below?: number): Promise<void> {
    await this.#ask(() => this.#stream.purge(subject, below), 'certain');
  }

  subjects(): Promise<readonly string[]> {
    return this.#ask(({ messages }) => [...new Set(messages.map(({ subject }) => subject))], 'certain');
  }

  async freeBytes(): Promise<undefined> {
    await Promise.resolve();
    return undefined;
  }

  #ask<T>(look: (replica: Replica) => T, asked: Asked = 'leader'): Promise<T> {
    const isLost = this.isSevered || (asked !== 'certain' && this.#random.chance(this.faults.readLost));
    return new Promise((resolve, reject) => {
      if (this.#isCut) return;
      this.#clock.after(this.#random.below(TRIP_MS_MAX), () => {
        // What was asked is looked at when it gets there.
        const found = isLost ? undefined : { answer: look(this.#stream.answerer(this.#random, asked)) };
        this.#own.input(() => {
          if (this.#isCut) return;
          // As the real one, which has tried often by then.
          if (found === undefined) reject(new BrokerError('unavailable', 'no answer'));
          else resolve(found.answer);
        });
      });
    });
  }

  /** The way back. */
  #back(act: () => void): void {
    this.#clock.after(this.#random.below(TRIP_MS_MAX), () => {
      if (!this.isSevered) this.#own.input(act);
    });
  }
}
