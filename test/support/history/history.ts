import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import { isOwed, takeTurn } from './fates.ts';
import { Pause } from './pause.ts';
import type { Arrival, Fate, Group, HistoryOptions, Order, Transaction } from './types.ts';
import { Violation, type Verdict } from './violation.ts';

const VIOLATIONS_KEPT = 20;

/**
 * Numbers the messages of one queue, records what its clients see, and collects the violations. It keeps only the
 * messages that may still be delivered, so its memory does not grow with the length of a run.
 */
export class History {
  readonly name: string;
  /** `received` counts first deliveries, and `redelivered` the further ones that were allowed. */
  readonly counts = { sent: 0, confirmed: 0, received: 0, redelivered: 0 };
  /** The number of messages with each verdict. */
  readonly verdicts = { lost: 0, repeated: 0, reordered: 0, altered: 0, unexpected: 0 };
  /** The first violations. */
  readonly violations: Violation[] = [];
  readonly pauses: { readonly sends: Pause; readonly receives: Pause };
  /** When the latest confirmed send began. Whatever its journal had accepted before that is durable too. */
  durableUntil = -Infinity;
  readonly #order: Order;
  readonly #prefix: string;
  readonly #bodyBytes: number;
  readonly #now: () => number;
  readonly #disturbedAt: HistoryOptions['disturbedAt'];
  readonly #fates = new Map<number, Fate>();
  readonly #groups = new Map<string, Group>();
  /** The number of confirmed messages that nothing may have removed. */
  #stored = 0;
  #latencyMicros: RecordableHistogram | undefined;

  constructor(name: string, options: HistoryOptions = {}) {
    this.name = name;
    this.#order = options.order ?? 'none';
    this.#prefix = `${options.source ?? name}#`;
    this.#bodyBytes = options.bodyBytes ?? 0;
    this.#now = options.now ?? (() => performance.now());
    this.#disturbedAt = options.disturbedAt;
    this.pauses = { sends: new Pause(this.#now), receives: new Pause(this.#now) };
  }

  /** Starts a send and returns the message's number. The messages of one key must be sent in this order. */
  send(key = '', transaction?: Transaction): number {
    const number = this.counts.sent++;
    const group = this.#groups.get(key) ?? { waiting: new Map<number, Fate>(), lastDelivered: -1 };
    const fate: Fate = {
      sentAt: this.#now(),
      group,
      transaction,
      outcome: 'unknown',
      isAcking: false,
    };
    this.#groups.set(key, group);
    this.#fates.set(number, fate);
    if (this.#order === 'strict') group.waiting.set(number, fate);
    return number;
  }

  /** The filling repeats the number, so a body that is mixed with another one's shows. */
  bodyOf(number: number): string {
    const head = `${this.#prefix}${number}.`;
    return head.padEnd(this.#bodyBytes, head);
  }

  /** Returns NaN for a body from another source. */
  numberOf(body: Arrival['body']): number {
    const text = decode(body);
    return text.startsWith(this.#prefix) ? parseInt(text.slice(this.#prefix.length), 10) : NaN;
  }

  /** Undefined once the message is gone for good. */
  sentAt(number: number): number | undefined {
    return this.#fates.get(number)?.sentAt;
  }

  /** The broker has confirmed the send, or the commit of its transaction. The message must arrive. */
  confirm(number: number, id?: Arrival['id']): void {
    if (!this.#wasSent(number)) throw new RangeError(`${this.name}: ${this.nameOf(number)} was never sent`);
    this.counts.confirmed++;
    this.pauses.sends.end();
    const fate = this.#fates.get(number);
    if (fate === undefined) return;
    this.#change(fate, 'confirmed', fate.isAcking);
    // AMQP may confirm a message without storing it, once a consumer has acknowledged it.
    if (!fate.isAcking) this.durableUntil = Math.max(this.durableUntil, fate.sentAt);
    this.identify(number, id);
  }

  /** The broker has given the message an id or offset, which must never change. */
  identify(number: number, id: Arrival['id']): void {
    const fate = this.#fates.get(number);
    if (fate === undefined || id === undefined) return;
    fate.id ??= id;
    if (fate.id === id) return;
    this.#accuse(fate.wasDelivered ? 'repeated' : 'altered', number, `has the ids ${fate.id} and ${id}`);
  }

  /** The sender has given up while its request may still be on its way. The message may arrive at any time, or never. */
  abandon(number: number): void {
    const fate = this.#fates.get(number);
    if (fate !== undefined) this.#change(fate, 'abandoned', fate.isAcking);
    fate?.group.waiting.delete(number);
  }

  /** The send was refused for certain, or its transaction was aborted. The message must never arrive. */
  abort(number: number): void {
    const fate = this.#fates.get(number);
    if (fate === undefined || fate.wasDelivered) this.#accuse('unexpected', number, 'came, and was aborted');
    else this.#change(fate, 'aborted', fate.isAcking);
    fate?.group.waiting.delete(number);
  }

  /** Records a delivery that may be repeated until it is acknowledged. Returns the message's number. */
  deliver(arrival: Arrival): number {
    const body = decode(arrival.body);
    const number = this.numberOf(body);
    const fate = this.#fates.get(number);
    this.pauses.receives.end();
    if (fate !== undefined && body !== this.bodyOf(number))
      this.#accuse('altered', number, `came as "${body}"`);
    if (fate !== undefined && !fate.wasDelivered)
      (this.#latencyMicros ??= createHistogram()).record(
        Math.max(1, Math.round((this.#now() - fate.sentAt) * 1000)),
      );
    if (this.#wasSent(number)) this.arrived(number, arrival);
    else this.#report('unexpected', `nobody sent "${body.slice(0, 100)}"`);
    return number;
  }

  /** Like `deliver`, for a sender that has made the body itself. */
  arrived(number: number, arrival: Omit<Arrival, 'body'> = {}): void {
    const fate = this.#fates.get(number);
    if (!this.#wasSent(number)) this.#report('unexpected', `nobody sent ${this.nameOf(number)}`);
    else if (fate === undefined) this.#accuse('repeated', number, 'was gone for good, and came back');
    else if (fate.outcome === 'aborted') this.#accuse('unexpected', number, 'was aborted, and came');
    else {
      this.identify(number, arrival.id);
      this.#checkLease(number, fate);
      this.#checkOrder(number, fate, arrival);
      this.counts[fate.wasDelivered ? 'redelivered' : 'received']++;
      fate.wasDelivered = true;
      fate.lease = { until: arrival.heldUntil ?? -Infinity };
      if (fate.transaction !== undefined) fate.transaction.isVisible = true;
    }
  }

  /** Records a delivery that must be the message's last. Returns the message's number. */
  consume(arrival: Arrival): number {
    const number = this.deliver(arrival);
    this.removed(number);
    return number;
  }

  /** Like `consume`, for a sender that has made the body itself. */
  take(number: number, id?: Arrival['id']): void {
    this.arrived(number, { id });
    this.removed(number);
  }

  /** An acknowledgement or a purge is about to be sent. From now on the message may be gone. */
  acking(number: number): void {
    const fate = this.#fates.get(number);
    if (fate !== undefined) this.#change(fate, fate.outcome, true);
    fate?.group.waiting.delete(number);
  }

  /** The message has outlasted what might have removed it, so it is owed again. */
  kept(number: number): void {
    const fate = this.#fates.get(number);
    if (fate !== undefined) this.#change(fate, fate.outcome, false);
  }

  /** Its consumer has given the message back. It must come again, unless it may be gone. */
  released(number: number): void {
    const fate = this.#fates.get(number);
    if (fate !== undefined) fate.lease = undefined;
  }

  /** The broker has read the acknowledgement. If that was within the lease, only a restart may bring the message back. */
  acked(number: number): void {
    this.acking(number);
    const lease = this.#fates.get(number)?.lease;
    if (lease !== undefined && this.#now() < lease.until) lease.ackedAt = this.#now();
  }

  /** The message's removal is durable, so it must never come again, unless there was a disturbance while it was under way. */
  removed(number: number): void {
    this.acking(number);
    const fate = this.#fates.get(number);
    if (fate === undefined || this.#isDisturbed(fate)) return;
    this.#fates.delete(number);
  }

  /** The consumer has a new connection. Leases without a time limit have ended with the old one. */
  reconnected(): void {
    for (const { lease } of this.#fates.values()) if (lease?.until === Infinity) lease.until = -Infinity;
    if (this.#order === 'connection') for (const group of this.#groups.values()) group.lastDelivered = -1;
  }

  /** The broker has restarted. It may have forgotten its leases, and the acknowledgements since `durableUntil`. */
  restarted(durableUntil = this.durableUntil): void {
    for (const group of this.#groups.values()) group.lastDelivered = -1;
    for (const [number, fate] of this.#fates) {
      if ((fate.lease?.ackedAt ?? Infinity) < durableUntil) this.removed(number);
      fate.lease = undefined;
    }
  }

  /** Nothing more will arrive. The missing messages are lost, and others that have not come must not come later. */
  emptied(): void {
    const { loss } = this;
    if (loss !== undefined) this.#report('lost', loss, this.missing.length);
    for (const [number, fate] of this.#fates)
      if (fate.lease === undefined && (fate.outcome !== 'abandoned' || isOwed(fate))) this.removed(number);
  }

  /** The broker says how many messages it has, including those that consumers hold. */
  counted(count: number): void {
    const stored = this.#stored;
    if (count < stored) this.#report('lost', `${count} are there, and ${stored} must be`, stored - count);
    if (count > this.size) this.#report('repeated', `${count} are there, and ${this.size} can be`);
  }

  /** The messages that must still arrive. */
  get missing(): number[] {
    return [...this.#fates].flatMap(([number, fate]) => (isOwed(fate) && !fate.lease ? [number] : []));
  }

  /** Names the first of the missing messages, if there are any. */
  get loss(): string | undefined {
    const { missing } = this;
    const names = missing.slice(0, 10).map((number) => this.nameOf(number));
    return missing.length > 0 ? `${missing.length} never came: ${names.join(', ')}` : undefined;
  }

  /** The number of messages that may still be delivered. */
  get size(): number {
    return this.#fates.size;
  }

  /** Throws the first violation. */
  check(): void {
    if (this.violations[0] !== undefined) throw this.violations[0];
  }

  /** The p99 from send to first delivery since the last call, or NaN if nothing arrived. */
  takeP99Ms(): number {
    const p99 = this.#latencyMicros?.count ? this.#latencyMicros.percentile(99) / 1000 : NaN;
    this.#latencyMicros?.reset();
    return p99;
  }

  /** What a violation calls the message. */
  nameOf(number: number): string {
    return String(number);
  }

  #wasSent(number: number): boolean {
    return number >= 0 && number < this.counts.sent;
  }

  #change(fate: Fate, outcome: Fate['outcome'], isAcking: boolean): void {
    this.#stored -= Number(fate.outcome === 'confirmed' && !fate.isAcking);
    this.#stored += Number(outcome === 'confirmed' && !isAcking);
    fate.outcome = outcome;
    fate.isAcking = isAcking;
  }

  #isDisturbed({ sentAt }: Fate): boolean {
    return this.#disturbedAt !== undefined && this.#disturbedAt() >= sentAt;
  }

  #checkLease(number: number, { lease }: Fate): void {
    if (lease === undefined) return;
    if (lease.ackedAt !== undefined) this.#accuse('repeated', number, 'came after its acknowledgement');
    else if (this.#now() < lease.until) this.#accuse('repeated', number, 'came again within its lease');
  }

  #checkOrder(number: number, fate: Fate, { redelivered }: Omit<Arrival, 'body'>): void {
    const order = this.#order;
    if (order === 'none' || (order === 'connection' && redelivered === true)) return;
    for (const [how, other] of takeTurn(order, number, fate, this.#isDisturbed(fate)))
      this.#accuse('reordered', number, `came ${how} ${this.nameOf(other)}`);
  }

  #accuse(verdict: Verdict, number: number, what: string): void {
    this.#report(verdict, `${this.nameOf(number)} ${what}`);
  }

  #report(verdict: Verdict, what: string, count = 1): void {
    this.verdicts[verdict] += count;
    if (this.violations.length < VIOLATIONS_KEPT)
      this.violations.push(new Violation(verdict, `${this.name}: ${verdict}: ${what}`));
  }
}

function decode(body: Arrival['body']): string {
  return typeof body === 'string' ? body : Buffer.from(body).toString();
}
