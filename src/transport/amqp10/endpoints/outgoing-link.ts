import type { DeliveryState, Outcome } from '../delivery-state.ts';
import type {
  AttachAnswer,
  OutgoingDelivery,
  OutgoingHandler,
  OutgoingLink,
  Sender,
  SendOptions,
} from '../dialect.ts';
import type { Outbound } from '../frames/output.ts';
import type { LinkFlow } from '../frames/traffic.ts';
import { CONDITIONS } from '../types/errors.ts';
import { LinkEndpoint } from './link.ts';
import type { Unsettled } from './session-traffic.ts';
import { distance, next } from './shared.ts';

const TAG_BYTES_MAX = 32;
const NOT_BEGUN = -1;
const NO_TAG = Buffer.alloc(0);

class Delivery implements OutgoingDelivery<unknown>, Outbound, Unsettled {
  readonly #link: OutgoingEndpoint;
  readonly handle: number;
  readonly context: unknown;
  readonly format: number;
  tag: Buffer;
  id = NOT_BEGUN;
  isSent = false;
  isSettled = false;
  pieces: readonly Buffer[];
  leftBytes = 0;
  pieceIndex = 0;
  pieceOffset = 0;

  constructor(link: OutgoingEndpoint, pieces: readonly Buffer[], tag: Buffer, options: SendOptions<unknown>) {
    this.#link = link;
    this.handle = link.handle;
    this.context = options.context;
    this.format = options.format ?? 0;
    this.tag = tag;
    this.pieces = pieces;
    for (const piece of pieces) this.leftBytes += piece.length;
  }

  /** A delivery may stay unsettled for long, and these views would keep larger buffers alive. */
  forgetBytes(): void {
    this.pieces = [];
    this.tag = NO_TAG;
  }

  settle(state?: DeliveryState): void {
    if (!this.isSettled) this.#link.settle(this, state);
  }

  update(state: DeliveryState): void {
    if (this.isSent && !this.isSettled) this.#link.update(this, state);
  }

  onDisposition(isSettled: boolean, state: DeliveryState | undefined): void {
    this.#link.onDisposition(this, isSettled, state);
  }
}

/** A link on which the client receives: it keeps to the client's credit, and tracks deliveries until they are settled. */
export class OutgoingEndpoint extends LinkEndpoint implements OutgoingLink, Sender<unknown> {
  readonly direction = 'outgoing';
  waitingBytes = 0;
  #handler: OutgoingHandler<unknown> | undefined;
  #sendsSettled = false;
  #defaultOutcome: Outcome | undefined;
  #deliveryCount = 0;
  #credit = 0;
  /** `finished`: the dialect has nothing more, and the client is told once the waiting messages are written. */
  #drain: 'none' | 'asked' | 'finished' = 'none';
  #tagCount = 0;
  #isNotifying = false;
  #owesEcho = false;
  /** Not completely written, in order. */
  readonly #waiting = new Set<Delivery>();
  readonly #unsettled = new Set<Delivery>();

  get credit(): number {
    if (this.isEnded || this.#drain === 'finished') return 0;
    const room = this.session.connection.limits.deliveriesMax - this.#unsettled.size;
    return Math.max(0, Math.min(this.#credit, room) - this.#waiting.size);
  }

  /** Whoever is told that the link is blocked gets a call of `flow` when that ends. */
  get isBlocked(): boolean {
    if (this.isEnded || !this.session.isBlocked) return false;
    this.session.wait(this);
    return true;
  }

  get isDraining(): boolean {
    return this.#drain === 'asked' && !this.isEnded;
  }

  accept<Context>(answer: AttachAnswer, handler: OutgoingHandler<Context>): Sender<Context> | undefined {
    if (this.isEnded) return undefined;
    this.#defaultOutcome = this.answer(answer)?.defaultOutcome;
    this.#sendsSettled = (answer.senderSettleMode ?? this.request.senderSettleMode) === 'settled';
    this.#handler = handler;
    if (this.#owesEcho) this.#writeFlow(false);
    if (this.#credit > 0 || this.#drain !== 'none') this.pump();
    return this as Sender<unknown> as Sender<Context>;
  }

  send(payload: Buffer | readonly Buffer[], options: SendOptions<unknown>): Delivery | undefined {
    const countMax = 2 * this.session.connection.limits.deliveriesMax;
    if (this.#waiting.size + this.#unsettled.size >= countMax) {
      const description = `${countMax} messages wait for the client to receive or settle them`;
      this.detach({ condition: CONDITIONS.resourceLimitExceeded, description });
    }
    if (this.isEnded) return undefined;
    const tag = options.tag ?? this.#nextTag();
    if (tag.length > TAG_BYTES_MAX) throw new RangeError(`A delivery tag has at most ${TAG_BYTES_MAX} bytes`);
    const delivery = new Delivery(this, Buffer.isBuffer(payload) ? [payload] : payload, tag, options);
    delivery.isSettled = options.isSettled ?? this.#sendsSettled;
    this.#countWaiting(delivery.leftBytes);
    if (this.#waiting.size > 0 || !this.#write(delivery)) this.#waiting.add(delivery);
    this.#endDrainIfDue();
    return delivery;
  }

  finishDrain(): void {
    if (!this.isDraining) return;
    this.#drain = 'finished';
    this.#endDrainIfDue();
  }

  onFlow({ deliveryCount = 0, credit, drain }: LinkFlow, echo: boolean): void {
    if (credit !== undefined)
      this.#credit = Math.max(0, credit - Math.max(0, distance(this.#deliveryCount, deliveryCount)));
    this.#drain = drain ? 'asked' : 'none';
    if (this.#handler === undefined) {
      this.#owesEcho ||= echo;
      return;
    }
    this.pump();
    if (echo) this.#writeFlow(false);
  }

  pump(): void {
    if (this.isEnded) return;
    for (const delivery of this.#waiting) {
      if (!this.#write(delivery)) break;
      this.#waiting.delete(delivery);
    }
    this.#endDrainIfDue();
    this.#notify();
  }

  /** For `Delivery`. One that is partly written says in its remaining frames that it is settled. */
  settle(delivery: Delivery, state: DeliveryState | undefined): void {
    const { connection, channel } = this.session;
    this.#forget(delivery);
    if (this.isEnded) return;
    if (delivery.isSent) connection.output.settle(channel, false, delivery.id, state);
    else if (delivery.id === NOT_BEGUN) {
      this.#waiting.delete(delivery);
      this.#countWaiting(-delivery.leftBytes);
      this.#endDrainIfDue();
      this.#notify();
    }
  }

  /** For `Delivery`. */
  update({ id }: Delivery, state: DeliveryState): void {
    if (!this.isEnded) this.session.connection.output.update(this.session.channel, id, state);
  }

  /** For `Delivery`. */
  onDisposition(delivery: Delivery, isSettled: boolean, state: DeliveryState | undefined): void {
    if (state?.kind === 'transactional' && this.#handler?.takesTransactions !== true) {
      const error = { condition: CONDITIONS.notImplemented, description: 'Transactions not supported' };
      this.session.transactionParts.refuse(state, error);
      this.detach(error);
      return;
    }
    if (isSettled) this.#forget(delivery);
    else if (state === undefined) return;
    this.guard(() => this.#handler?.disposition(delivery, state ?? this.#defaultOutcome));
  }

  protected release(): void {
    const deliveries = [...new Set([...this.#unsettled, ...this.#waiting])];
    for (const { id } of this.#unsettled) this.session.unsettled.delete(id);
    this.#unsettled.clear();
    this.#waiting.clear();
    this.#countWaiting(-this.waitingBytes);
    this.session.forget(this);
    if (deliveries.length > 0) this.#handler?.abandoned?.(deliveries);
  }

  /** Writes as much of a delivery as credit and the session allow. True when it is complete. */
  #write(delivery: Delivery): boolean {
    const { session } = this;
    if ((delivery.id === NOT_BEGUN && this.#credit === 0) || this.isBlocked) return false;
    if (delivery.id === NOT_BEGUN) {
      this.#credit--;
      this.#deliveryCount = next(this.#deliveryCount);
      delivery.id = session.takeDeliveryId();
      if (!delivery.isSettled) {
        this.#unsettled.add(delivery);
        session.unsettled.set(delivery.id, delivery);
      }
    }
    this.#countWaiting(-delivery.leftBytes);
    delivery.isSent = session.write(this, delivery);
    this.#countWaiting(delivery.leftBytes);
    if (delivery.isSent) delivery.forgetBytes();
    else session.wait(this);
    return delivery.isSent;
  }

  #forget(delivery: Delivery): void {
    const { limits } = this.session.connection;
    if (this.#unsettled.size + this.#waiting.size >= limits.deliveriesMax) this.#notify();
    delivery.isSettled = true;
    if (this.#unsettled.delete(delivery)) this.session.unsettled.delete(delivery.id);
  }

  /** The client is told even if messages have used up the credit, because some clients wait for that flow. */
  #endDrainIfDue(): void {
    if (this.#drain === 'none' || this.isEnded) return;
    const [first] = this.#waiting;
    if (first !== undefined && (first.id !== NOT_BEGUN || this.#credit > 0)) return;
    if (this.#drain === 'asked' && this.#credit > 0) return;
    this.#drain = 'none';
    this.#deliveryCount = next(this.#deliveryCount, this.#credit);
    this.#credit = 0;
    this.#writeFlow(true);
  }

  #writeFlow(drain: boolean): void {
    const { handle } = this;
    this.session.writeFlow({ handle, deliveryCount: this.#deliveryCount, credit: this.#credit, drain });
  }

  /** The dialect hears once of all the flows in one read. */
  #countWaiting(bytes: number): void {
    this.waitingBytes += bytes;
    this.session.connection.waitingBytes += bytes;
  }

  #notify(): void {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    queueMicrotask(() => {
      this.#isNotifying = false;
      if (!this.isEnded) this.guard(() => this.#handler?.flow());
    });
  }

  #nextTag(): Buffer {
    const tag = Buffer.allocUnsafe(4);
    tag.writeUInt32BE(this.#tagCount);
    this.#tagCount = next(this.#tagCount);
    return tag;
  }
}
