import type { Clock } from '../../../src/base/clock.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import {
  avoidingSilentReplicas,
  unlessOverdue,
  type HedgingParts,
} from '../../../src/journal/jetstream/hedging.ts';
import {
  PublishError,
  type Expected,
  type FencedStream,
  type Query,
  type StoredMessage,
} from '../../../src/journal/jetstream/stream.ts';
import type { Random } from '../harness/random.ts';

/** The probability of each fault, from 0 to below 1. */
export interface StreamFaults {
  /** A published message never arrives. */
  readonly lost: number;
  /** A message is stored, but its acknowledgement is lost. */
  readonly ackLost: number;
  /** A message arrives long after its publisher has timed out. */
  readonly late: number;
  /** A message is rejected because the stream is full. */
  readonly full: number;
  /** A read or another query gets no reply. */
  readonly readLost: number;
}

export const NO_FAULTS: StreamFaults = { lost: 0, ackLost: 0, late: 0, full: 0, readLost: 0 };

const TRIP_MS_MAX = 5;
const TIMEOUT_MS = 50;
const LATE_MS_MAX = 400;
const HOLE_MAX = 20;

/** One server's copy of a stream. */
interface Replica {
  readonly messages: readonly StoredMessage[];
  readonly lastSeq: number;
}

function lookUp({ messages }: Replica, query: Query): StoredMessage | undefined {
  if ('lastOf' in query) return messages.findLast(({ subject }) => subject === query.lastOf);
  return messages.find(({ seq }) => ('from' in query ? seq >= query.from : seq === query.seq));
}

/** The `sample` of a scripted stream without gaps, whose replicas answer as `get` does. */
export function sampleBy(get: FencedStream['get']): FencedStream['sample'] {
  return (query) => {
    if ('lastOf' in query) throw new Error('A scripted stream has no subjects');
    return get('from' in query ? query.from : query.seq);
  };
}

/** Which server answers a query. `certain` means the leader, with a reply that is never lost. */
type Asked = 'any' | 'leader' | 'certain';

/** The servers' state of a stream, which all connections share. */
export class SimulatedStream {
  messages: StoredMessage[] = [];
  /** The probability that a query is answered by the server that has fallen behind, if there is one. */
  behindShare = 0;
  #behind: Replica | undefined;
  /**
   * Does not check the expected last sequence, and lets replicas differ. So the stream gets the void messages that
   * old servers have left in stored journals.
   */
  isOld = false;
  /** Replicas may differ, in any NATS version. */
  isReplicated = false;
  /** The wrong messages that one of three replicas returns, by sequence, and whether that replica is the leader. */
  readonly wrong = new Map<number, StoredMessage>();
  wrongOneLeads = false;
  /** The probability that a lost message was stored by that one replica. */
  wrongShare = 0;
  /** The sequences that this replica has lost from its files. */
  readonly holes = new Set<number>();
  /** One replica of three, which is not the leader, never answers. */
  hasSilentReplica = false;
  /** An injected fault: the stream accepts every message, whatever sequence it expects. */
  isUnfenced = false;
  #lastSeq = 0;
  /** Messages that were accepted but are not stored yet. */
  readonly #accepted: (() => void)[] = [];

  get lastSeq(): number {
    return this.#lastSeq;
  }

  /** Whether the subject's last sequence is the one that the message expects. */
  admits(subject: string, { lastSubjectSeq }: Expected): boolean {
    if (this.isUnfenced || lastSubjectSeq === undefined) return true;
    const last =
      this.#replica(this.wrongOneLeads).messages.findLast((message) => message.subject === subject)?.seq ?? 0;
    return last === lastSubjectSeq;
  }

  /** Stores a message if its expectations hold. Returns its sequence, or undefined if it was rejected. */
  offer(subject: string, payload: Uint8Array, expected: Expected): number | undefined {
    const compares = !this.isOld && !this.isUnfenced;
    if (compares && expected.lastSeq !== undefined && expected.lastSeq !== this.#lastSeq) return undefined;
    if (!this.admits(subject, expected)) return undefined;
    this.#lastSeq += 1;
    // Copy the payload, as a network would, so that the publisher can reuse its buffer.
    this.messages.push({ seq: this.#lastSeq, subject, payload: Buffer.from(payload) });
    return this.#lastSeq;
  }

  /**
   * Loses a message that only a cut-off leader received. That replica will return it for the next sequence, whatever is
   * really stored there.
   */
  lose(subject: string, payload: Uint8Array, random: Random): void {
    if (this.wrongShare === 0 || !random.chance(this.wrongShare)) return;
    let seq = this.#lastSeq + 1;
    while (this.wrong.has(seq)) seq++;
    this.wrong.set(seq, { seq, subject, payload });
  }

  /**
   * Stores an accepted message after `delayMs`, and after all that were accepted earlier, because a leader stores in
   * the order in which it accepts.
   */
  inTurn(delayMs: number, clock: Pick<Clock, 'after'>, store: () => void): void {
    this.#accepted.push(store);
    clock.after(delayMs, () => {
      const upTo = this.#accepted.indexOf(store);
      for (const due of this.#accepted.splice(0, upTo + 1)) due();
    });
  }

  /**
   * Makes one server stop applying messages while it still answers queries, like a server that is cut off or was just
   * elected.
   */
  fallBehind(share: number): void {
    this.#behind = { messages: [...this.messages], lastSeq: this.#lastSeq };
    this.behindShare = share;
  }

  /** Makes that one replica lose a run of messages, in the middle or up to the end of what is stored now. */
  truncate(random: Random): void {
    const from = 1 + random.below(this.#lastSeq + 1);
    const to = random.chance(0.5) ? this.#lastSeq : Math.min(this.#lastSeq, from + random.below(HOLE_MAX));
    for (let seq = from; seq <= to; seq++) this.holes.add(seq);
  }

  /** Brings all servers up to date. */
  catchUp(): void {
    this.#behind = undefined;
  }

  /** Chooses the replica that answers the next query. */
  answerer(random: Random, asked: Asked): Replica {
    if (this.#behind !== undefined && random.chance(this.behindShare)) return this.#behind;
    return this.#replica(
      this.wrong.size + this.holes.size > 0 && (asked === 'any' ? random.chance(1 / 3) : this.wrongOneLeads),
    );
  }

  #replica(isWrong: boolean): Replica {
    if (!isWrong) return this;
    const kept = this.messages.filter(({ seq }) => !this.holes.has(seq));
    return { messages: kept.map((one) => this.wrong.get(one.seq) ?? one), lastSeq: this.#lastSeq };
  }

  purge(subject: string, below = Infinity): void {
    this.messages = this.messages.filter((message) => message.subject !== subject || message.seq >= below);
  }
}

export interface ConnectionParts {
  readonly stream: SimulatedStream;
  /** The simulation's global clock, which times the messages in transit. */
  readonly clock: Pick<Clock, 'after'>;
  /** The process's own clock, if it has one. It runs the process's timers and delivers its replies. */
  readonly own?: { after: Clock['after']; input(run: () => void): void };
  readonly random: Random;
  readonly payloadBytesMax?: number;
}

/**
 * One connection to a simulated stream. Messages and replies are delayed, reordered and lost, depending only on the
 * seed and the clock.
 */
export class SimulatedConnection implements FencedStream {
  readonly payloadBytesMax: number;
  faults: StreamFaults = NO_FAULTS;
  /** Rejects the next publish as if the stream were full. */
  failNext = false;
  /** When set, no message gets through in either direction. */
  isSevered = false;
  /** Extra time that the servers take to store a message. */
  slowMs = 0;
  readonly #stream: SimulatedStream;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #own: { after: Clock['after']; input(run: () => void): void };
  readonly #random: Random;
  readonly #hedging: HedgingParts;
  readonly #getAroundSilence: FencedStream['get'];
  #isCut = false;

  constructor(parts: ConnectionParts) {
    const { stream, clock, random, payloadBytesMax = 1 << 20 } = parts;
    this.#stream = stream;
    this.#clock = clock;
    this.#own = parts.own ?? { after: (delayMs, run) => clock.after(delayMs, run), input: (run) => run() };
    this.#random = random;
    this.payloadBytesMax = payloadBytesMax;
    this.#hedging = { clock: this.#own, ping: () => Promise.resolve() };
    this.#getAroundSilence = avoidingSilentReplicas(
      this.#hedging,
      (seq) => this.#askAny({ seq }),
      (seq) => this.#ask((replica) => lookUp(replica, { seq })),
    );
  }

  get mayDiffer(): boolean {
    return this.#stream.isOld || this.#stream.isReplicated;
  }

  /** Simulates the death of the process. What it has sent may still arrive, but it gets no replies. */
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
        this.#reply(() =>
          answer(() => (seq === undefined ? reject(new PublishError(fault, 'refused')) : resolve(seq))),
        );
      };
      this.#clock.after(delayMs, () => {
        const isAdmitted = !isFull && this.#stream.admits(subject, expected);
        const { lastSeq, lastSubjectSeq } = expected;
        if (!isAdmitted) store(undefined);
        else if (lastSubjectSeq === undefined) store(expected);
        // Like NATS 2.9, check the subject's sequence only once, before concurrent writes are stored.
        else
          this.#stream.inTurn(random.below(TRIP_MS_MAX), this.#clock, () =>
            store(lastSeq === undefined ? {} : { lastSeq }),
          );
      });
    });
  }

  get(seq: number): Promise<StoredMessage | undefined> {
    return this.#stream.hasSilentReplica ? this.#getAroundSilence(seq) : this.#askAny({ seq });
  }

  sample(query: Query, timeoutMs: number): Promise<StoredMessage | undefined> {
    const answer = this.#askAny(query);
    return this.#stream.hasSilentReplica ? unlessOverdue(this.#hedging, timeoutMs, answer) : answer;
  }

  #askAny(query: Query): Promise<StoredMessage | undefined> {
    if (this.#stream.hasSilentReplica && this.#random.chance(1 / 3)) return new Promise(() => undefined);
    return this.#ask((replica) => lookUp(replica, query), 'any');
  }

  next(seq: number): Promise<StoredMessage | undefined> {
    return this.#ask((replica) => lookUp(replica, { from: seq }));
  }

  last(subject: string): Promise<StoredMessage | undefined> {
    return this.#ask((replica) => lookUp(replica, { lastOf: subject }));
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
        // The query is evaluated when it reaches the server, not when it was sent.
        const found = isLost ? undefined : { answer: look(this.#stream.answerer(this.#random, asked)) };
        this.#own.input(() => {
          if (this.#isCut) return;
          // The real stream also rejects in this way, after many retries.
          if (found === undefined) reject(new BrokerError('unavailable', 'no answer'));
          else resolve(found.answer);
        });
      });
    });
  }

  /** Delivers a reply to the process. */
  #reply(act: () => void): void {
    this.#clock.after(this.#random.below(TRIP_MS_MAX), () => {
      if (!this.isSevered) this.#own.input(act);
    });
  }
}
