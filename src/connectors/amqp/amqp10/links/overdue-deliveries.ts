import { RELEASED } from '../../../../transport/amqp10/delivery-state.ts';
import type { OutgoingDelivery } from '../../../../transport/amqp10/dialect.ts';
import type { Consumer } from '../../channel/consuming/consumer.ts';
import type { TranslatedChannel } from '../../translated/channel.ts';

/**
 * The consumer timeout of a link in RabbitMQ 4.3. The channel requeues an overdue message, and the client is told that its delivery is
 * released. The link gets no more messages until the client has settled every overdue delivery.
 */
export class OverdueDeliveries {
  readonly #channel: TranslatedChannel;
  /** The unsettled deliveries that are still in time, by the channel's delivery tag. */
  readonly #inTime = new Map<number, OutgoingDelivery<number>>();
  readonly #overdue = new Set<number>();

  constructor(channel: TranslatedChannel) {
    this.#channel = channel;
  }

  add(delivery: OutgoingDelivery<number>): void {
    this.#inTime.set(delivery.context, delivery);
  }

  /** Call it when the channel has taken the delivery back, and before its message can be dispatched again. */
  release(consumer: Consumer, tag: number): void {
    const delivery = this.#inTime.get(tag);
    this.#inTime.delete(tag);
    if (delivery?.isSent === true) {
      this.#overdue.add(tag);
      delivery.update(RELEASED);
    } else {
      // The client cannot settle a delivery that it has not received.
      this.#channel.handOver(tag);
      delivery?.settle(RELEASED);
    }
    this.updatePause(consumer);
  }

  /** Forgets a delivery that the client has settled. Returns true if it was overdue, so that its outcome must have no effect. */
  forget(tag: number): boolean {
    this.#inTime.delete(tag);
    return this.#overdue.delete(tag);
  }

  /** Pauses or resumes the consumer. Call it after each settlement. */
  updatePause(consumer: Consumer): void {
    this.#channel.model.credit.setOverdue(consumer, this.#overdue.size > 0);
  }
}
