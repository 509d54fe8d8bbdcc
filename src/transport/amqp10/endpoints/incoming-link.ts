import { ACCEPTED, RELEASED, type DeliveryState } from '../delivery-state.ts';
import type { AttachAnswer, IncomingDelivery, IncomingHandler, IncomingLink } from '../dialect.ts';
import type { Attach } from '../frames/performatives.ts';
import type { LinkFlow, Transfer } from '../frames/traffic.ts';
import { Encoder } from '../types/encoder.ts';
import { AmqpError, CONDITIONS } from '../types/errors.ts';
import { LinkEndpoint } from './link.ts';
import type { SessionTraffic } from './session-traffic.ts';
import { discardTransfer, LINK_ENDED, next } from './shared.ts';
import type { RecordedPublish } from '../../publishes/publish-ledger.ts';
import type { RefusalCause } from '../../publishes/refusal-causes.ts';

const DEFAULT_WINDOW = 1000;
/** What is kept of a message that is too large, for its trace. */
const BEGINNING_BYTES = 16 * 1024;
const EMPTY = Buffer.alloc(0);

class Delivery implements IncomingDelivery {
  readonly id: number;
  readonly format: number;
  readonly recorded: RecordedPublish;
  payload: Buffer = EMPTY;
  isSettled = false;
  state: DeliveryState | undefined;
  /** Of all its frames so far, including those that were discarded. */
  sizeBytes = 0;
  isTooLarge = false;
  beginning: Buffer | undefined;
  #link: IncomingEndpoint | undefined;

  constructor(link: IncomingEndpoint, id: number, format: number, recorded: RecordedPublish) {
    this.recorded = recorded;
    this.#link = link;
    this.id = id;
    this.format = format;
  }

  settle(state: DeliveryState): void {
    const link = this.#link;
    this.#link = undefined;
    link?.onSettled(this, state);
  }
}

/** For a message whose dialect has recorded no cause of its own. */
function causeOfRejection({ isTooLarge }: Delivery): RefusalCause {
  return isTooLarge ? 'too-large' : 'invalid-message';
}

/** A link on which the client sends: it grants credit and puts messages together. */
export class IncomingEndpoint extends LinkEndpoint implements IncomingLink {
  readonly direction = 'incoming';
  #handler: IncomingHandler | undefined;
  #messageBytesMax = Infinity;
  #deliveryCount: number;
  #credit = 0;
  #window = 0;
  /** Deliveries that have begun and that the dialect has not settled. */
  #openCount = 0;
  #current: Delivery | undefined;
  /** The frames so far of a message that has several. They are copied, because each view would keep a whole read alive. */
  #parts: Encoder | undefined;

  constructor(session: SessionTraffic, attach: Attach) {
    super(session, attach);
    this.#deliveryCount = attach.initialDeliveryCount;
  }

  accept(answer: AttachAnswer, handler: IncomingHandler): boolean {
    if (this.isEnded) return false;
    const messageBytesMax = answer.messageBytesMax ?? this.session.connection.limits.messageBytesMax;
    this.answer({ ...answer, messageBytesMax });
    this.#messageBytesMax = answer.messageBytesMax ?? Infinity;
    this.#handler = handler;
    this.setWindow(handler.window ?? DEFAULT_WINDOW);
    return !this.isEnded;
  }

  setWindow(messages: number): void {
    this.#window = messages;
    this.#renewCredit(1);
  }

  onFlow(_flow: LinkFlow, echo: boolean): void {
    if (echo && this.#handler !== undefined) this.#writeFlow();
  }

  onTransfer(transfer: Transfer): void {
    const handler = this.#handler;
    if (handler === undefined || (this.#current === undefined && this.#credit === 0)) {
      const description = 'A message was sent on a link that has no credit';
      discardTransfer(this.session.connection, transfer);
      this.detach({ condition: CONDITIONS.transferLimitExceeded, description });
      return;
    }
    const delivery = this.#deliveryOf(transfer);
    this.#current = transfer.more && !transfer.isAborted ? delivery : undefined;
    delivery.isSettled ||= transfer.isSettled;
    if (transfer.state !== undefined) this.#setState(delivery, transfer.state);
    delivery.sizeBytes += transfer.payload.length;
    const bytesMax = Math.min(this.#messageBytesMax, this.session.connection.limits.messageBytesMax);
    delivery.isTooLarge ||= delivery.sizeBytes > bytesMax;
    if (transfer.isAborted) {
      // The client has withdrawn it, so its transaction goes on.
      delivery.recorded.accept('withdrawn');
      this.#endPart(delivery, ACCEPTED);
      this.#takeParts();
      this.#openCount--;
    } else if (delivery.isTooLarge) this.#refuseTooLarge(delivery, handler, bytesMax, transfer.payload);
    else if (transfer.more || this.#parts !== undefined) {
      (this.#parts ??= new Encoder(transfer.payload.length * 2)).raw(transfer.payload);
      this.session.connection.intake.addPartial(transfer.payload.length);
      if (!transfer.more) this.#deliver(delivery, this.#takeParts(), (one) => handler.message(one));
    } else this.#deliver(delivery, transfer.payload, (one) => handler.message(one));
    this.#renewCredit();
  }

  /** For `Delivery`. */
  onSettled(delivery: Delivery, state: DeliveryState): void {
    if (state.kind !== 'rejected' || delivery.isSettled) this.#answer(delivery, state);
    else delivery.recorded.whenAnswerable(causeOfRejection(delivery), () => this.#answer(delivery, state));
  }

  #answer(delivery: Delivery, state: DeliveryState): void {
    const { connection, channel } = this.session;
    this.#endPart(delivery, state);
    if (!delivery.isSettled && !this.isEnded) connection.output.settle(channel, true, delivery.id, state);
    this.#openCount--;
    this.#renewCredit();
    connection.intake.removeUnsettled(delivery.isTooLarge ? 0 : delivery.sizeBytes);
  }

  protected release(): void {
    this.#takeParts();
    if (this.#current !== undefined) this.#endPart(this.#current, RELEASED);
  }

  /** A message stays in the transaction that it named first. */
  #setState(delivery: Delivery, state: DeliveryState): void {
    if (delivery.state?.kind === 'transactional') return;
    delivery.state = state;
    if (this.request.coordinator === undefined) this.session.transactionParts.begin(state, delivery);
  }

  /** Every message ends here, and so gets an outcome in the connection's ledger and in its transaction. */
  #endPart(delivery: Delivery, answer: DeliveryState): void {
    const { recorded, isSettled } = delivery;
    if (delivery.state?.kind === 'transactional') recorded.accept('in-transaction');
    else if (answer.kind === 'accepted') recorded.accept('stored');
    else if (answer.kind !== 'rejected') recorded.refuse(LINK_ENDED);
    else recorded.refuse({ cause: causeOfRejection(delivery), isAnswered: !isSettled && !this.isEnded });
    if (delivery.state !== undefined) this.session.transactionParts.end(delivery.state, delivery, answer);
  }

  #deliveryOf({ deliveryId, format = 0, isSettled }: Transfer): Delivery {
    const current = this.#current;
    if (current !== undefined && (deliveryId ?? current.id) === current.id) return current;
    if (current !== undefined)
      throw new AmqpError(CONDITIONS.invalidField, 'A delivery began before the one before it was complete');
    if (deliveryId === undefined)
      throw new AmqpError(
        CONDITIONS.invalidField,
        'The first transfer of a delivery must have a delivery-id',
      );
    this.#credit--;
    this.#openCount++;
    this.#deliveryCount = next(this.#deliveryCount);
    return new Delivery(this, deliveryId, format, this.session.connection.publishes.record(!isSettled));
  }

  #deliver(delivery: Delivery, payload: Buffer, take: IncomingHandler['message']): void {
    delivery.payload = payload;
    this.session.connection.intake.addUnsettled(payload.length);
    this.guard(
      () => take(delivery),
      () => delivery.settle(RELEASED),
    );
  }

  /** A settled message cannot be rejected, so it always ends the link. */
  #refuseTooLarge(delivery: Delivery, handler: IncomingHandler, bytesMax: number, latest: Buffer): void {
    const earlier = this.#takeParts();
    const beginning = (delivery.beginning ??= Buffer.concat(
      [earlier, latest],
      Math.min(delivery.sizeBytes, BEGINNING_BYTES),
    ));
    if (handler.tooLarge === undefined || delivery.isSettled) {
      const description = `A message is larger than the limit of ${bytesMax} bytes`;
      const error = { condition: CONDITIONS.messageSizeExceeded, description };
      delivery.recorded.refuse({ cause: 'too-large', isAnswered: false });
      this.#endPart(delivery, { kind: 'rejected', error });
      this.detach(error);
    } else if (this.#current === undefined)
      this.#deliver(delivery, EMPTY, ({ state }) => {
        const error = handler.tooLarge?.(delivery.sizeBytes, bytesMax, beginning);
        const outcome = { kind: 'rejected', error } as const;
        delivery.settle(state?.kind === 'transactional' ? { ...state, outcome } : outcome);
      });
  }

  #takeParts(): Buffer {
    const parts = this.#parts;
    if (parts === undefined) return EMPTY;
    this.#parts = undefined;
    this.session.connection.intake.removePartial(parts.length);
    return parts.written();
  }

  /** Credit is granted in steps of half the window, or as soon as there is any if the client has none. */
  #renewCredit(stepMin = this.#credit === 0 ? 1 : this.#window / 2): void {
    const free = this.#window - this.#openCount - this.#credit;
    if (free < stepMin || free <= 0 || this.#handler === undefined) return;
    if (this.isEnded || this.session.connection.isDraining) return;
    this.#credit += free;
    this.#writeFlow();
  }

  #writeFlow(): void {
    const { handle } = this;
    this.session.writeFlow({
      handle,
      deliveryCount: this.#deliveryCount,
      credit: this.#credit,
      drain: false,
    });
  }
}
