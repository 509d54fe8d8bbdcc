import { History } from '../../test/support/history/history.ts';
import type { Verdict } from '../../test/support/history/violation.ts';

const SENT = 1;
const CONFIRMED = 2;
/** Of the first copy; each further one has the next bit. */
const RECEIVED = 4;
const COPIES_MAX = 14;

export interface LedgerCounts {
  readonly sent: number;
  readonly confirmed: number;
  /** Different messages received; of messages that go to several queues, each copy. */
  readonly received: number;
  /** Receptions beyond the first of the same message. */
  readonly duplicated: number;
  /** Confirmed and never received, by copies. */
  readonly lost: number;
  /** Bodies that no message of this run has. */
  readonly foreign: number;
}

/** Records what happened to every sequence number of a run, cheaply enough for a timed phase. The rig's history judges it afterwards. */
export class Ledger {
  #states = new Uint16Array(1 << 16);
  #sentAt = new Float64Array(0);
  readonly #timed: boolean;
  readonly #copies: number;
  #next = 0;
  #confirmed = 0;
  #received = 0;
  /** The receptions that were not the first of a sent message. */
  readonly #further: { readonly sequence: number; readonly copy: number }[] = [];
  readonly latenciesMs: number[] = [];

  /**
   * `timed`: also keep when each message was sent, and how long it took to arrive. `copies`: how many queues get each message,
   * at most 14.
   */
  constructor(timed = false, copies = 1) {
    if (copies > COPIES_MAX) throw new Error(`a ledger has room for ${String(COPIES_MAX)} copies`);
    this.#timed = timed;
    this.#copies = copies;
    if (timed) this.#sentAt = new Float64Array(1 << 16);
  }

  get sent(): number {
    return this.#next;
  }

  get confirmed(): number {
    return this.#confirmed;
  }

  get received(): number {
    return this.#received;
  }

  /** Whether every copy of everything sent was received. */
  get complete(): boolean {
    return this.#received >= this.#next * this.#copies;
  }

  /** The next sequence number, noted as sent. */
  send(): number {
    const sequence = this.#next++;
    if (sequence >= this.#states.length) this.#grow();
    this.#states[sequence] = SENT;
    if (this.#timed) this.#sentAt[sequence] = performance.now();
    return sequence;
  }

  confirm(sequence: number): void {
    const state = this.#states[sequence] ?? 0;
    if ((state & CONFIRMED) !== 0) return;
    this.#states[sequence] = state | CONFIRMED;
    this.#confirmed++;
  }

  /** `copy`: in which of the queues, from 0. */
  receive(sequence: number, copy = 0): void {
    const received = RECEIVED << copy;
    const state = sequence < 0 || sequence >= this.#next ? 0 : (this.#states[sequence] ?? 0);
    if (state === 0 || (state & received) !== 0) {
      // A number that is sent only later must stay foreign.
      this.#further.push({ sequence: state === 0 ? -1 : sequence, copy });
    } else {
      this.#states[sequence] = state | received;
      this.#received++;
      if (this.#timed) this.latenciesMs.push(performance.now() - (this.#sentAt[sequence] ?? 0));
    }
  }

  counts(): LedgerCounts {
    const verdicts = Array.from({ length: this.#copies }, (_, copy) => this.#replay(copy).verdicts);
    const total = (verdict: Verdict): number => verdicts.reduce((sum, one) => sum + one[verdict], 0);
    return {
      sent: this.#next,
      confirmed: this.#confirmed,
      received: this.#received,
      duplicated: total('repeated'),
      lost: total('lost'),
      foreign: total('unexpected'),
    };
  }

  /** Throws if a message was lost, repeated or never sent. */
  check(): void {
    for (let copy = 0; copy < this.#copies; copy++) this.#replay(copy).check();
  }

  #replay(copy: number): History {
    const history = new History(`copy ${String(copy)}`, { now: () => 0 });
    for (const state of this.#states.subarray(0, this.#next)) {
      const sequence = history.send();
      if ((state & CONFIRMED) !== 0) history.confirm(sequence);
      if ((state & (RECEIVED << copy)) !== 0) history.take(sequence);
    }
    for (const one of this.#further) if (one.copy === copy) history.take(one.sequence);
    history.emptied();
    return history;
  }

  #grow(): void {
    const states = new Uint16Array(this.#states.length * 2);
    states.set(this.#states);
    this.#states = states;
    if (!this.#timed) return;
    const sentAt = new Float64Array(this.#sentAt.length * 2);
    sentAt.set(this.#sentAt);
    this.#sentAt = sentAt;
  }
}
