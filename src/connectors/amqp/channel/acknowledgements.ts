import { realTime } from '../../../base/clock.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { hasLengthLimit } from '../../../core/queue-state.ts';
import { AMQP_LIMITS } from '../config.ts';
import { isRemote } from './remote-queue.ts';
import { refusedPermission } from '../access/permissions.ts';
import type { Queue } from '../model/types.ts';
import { ReplyError } from '../wire/reply.ts';
import { AckTimeouts } from './ack-timeouts.ts';
import type { Consumer } from './consuming/consumer.ts';
import type { ChannelHost, SettleHow } from './host.ts';
import type { HeldSettlement, Transaction } from './transaction.ts';
import { isOfDeletedQueue, isStreamDelivery, UnackedDeliveries, type Unacked } from './unacked.ts';
import { RABBITMQ_4_DEFAULTS } from '../rabbitmq-versions.ts';
import { AMQP_POINTS } from '../strict-points.ts';
import {
  countsOnlyFailures,
  isQuorumWithoutLimit,
  requeueOf,
  type RequeueCause,
} from '../mapping/requeues.ts';
import { causeOfClose } from '../../../transport/net/close-cause.ts';
import { countsOf, type MessageCounts } from '../model/message-counts.ts';
import type { BrokerError } from '../../../core/errors.ts';
import type { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';

/** The channel whose deliveries are acknowledged. */
export interface AckedChannel {
  readonly number: number;
  readonly host: ChannelHost;
  readonly transaction: Transaction | undefined;
  readonly closed: boolean;
  readonly counts: MessageCounts;
  readonly ledger: PublishLedger;
  /** If set, a consumer outlives its timeout. This gets each overdue delivery, after it was taken back and before the broker requeues it. */
  readonly onOverdue: ((consumer: Consumer, tag: number) => void) | undefined;
  /** Removes a consumer. Returns false if it was already removed. */
  dropConsumer(consumer: Consumer): boolean;
  onDeliveriesLost(reason: BrokerError): void;
  fail(error: ReplyError): void;
}

/** The recipient of a delivery. */
export interface Holder {
  readonly queue: Queue;
  /** Undefined for a delivery through basic.get. */
  readonly consumer: Consumer | undefined;
  /** The acknowledgement timeout. 0 means no limit. */
  readonly ackTimeoutMs: number;
}

/** Assigns the delivery tags of one channel and settles its unacknowledged deliveries. */
export class Acknowledgements {
  readonly #channel: AckedChannel;
  readonly #unacked = new UnackedDeliveries();
  #lastTag = 0;
  /**
   * The number of unacknowledged deliveries to consumers, which count against the shared prefetch.
   */
  #ofConsumers = 0;
  #timeouts: AckTimeouts | undefined;
  /** The queue whose messages the client was last allowed to settle, and the version of the rights at that time. */
  #allowedQueue: Queue | undefined;
  #allowedVersion = 0;

  constructor(channel: AckedChannel) {
    this.#channel = channel;
  }

  get size(): number {
    return this.#unacked.size;
  }

  /** See `DeliverySource`. */
  unsettled(): readonly number[] {
    return this.#unacked.publishesBefore();
  }

  get ofConsumers(): number {
    return this.#ofConsumers;
  }

  /** The tag of a delivery that needs no acknowledgement. It takes a place in the output, because later deliveries wait behind it. */
  nextTag(): number {
    this.#channel.host.memory.output.next();
    return ++this.#lastTag;
  }

  /** Registers a delivery that needs an acknowledgement, and returns its tag. */
  add(
    { channel, sequence, attempt, receiveCount }: Delivery,
    { queue, consumer, ackTimeoutMs }: Holder,
  ): number {
    if (receiveCount === RABBITMQ_4_DEFAULTS.quorumDeliveryLimit + 2) this.#onDefaultLimitPassed(queue);
    const tag = ++this.#lastTag;
    const owner = this.#channel;
    const publishesBefore = owner.ledger.count;
    const position = owner.host.memory.output.next();
    const unacked = {
      channel,
      sequence,
      attempt,
      receiveCount,
      queue,
      consumer,
      owner,
      publishesBefore,
      position,
    };
    this.#unacked.add(tag, unacked);
    if (consumer !== undefined) {
      consumer.unacked++;
      this.#ofConsumers++;
    }
    if (ackTimeoutMs > 0) this.#clock().add(tag, ackTimeoutMs);
    return tag;
  }

  #onDefaultLimitPassed({ name, type, channel, effective }: Queue): void {
    if (type !== 'quorum' || effective.has('x-delivery-limit')) return;
    this.#channel.host.strict?.allowed(
      AMQP_POINTS['rabbitmq-delivery-limit'],
      channel,
      `Quorum queue '${name}' has redelivered a message more than ${RABBITMQ_4_DEFAULTS.quorumDeliveryLimit} times, and has no delivery limit of its own.`,
    );
  }

  /**
   * Settles the delivery with `tag`. With `multiple`, it settles all deliveries up to that tag, and
   * 0 means all of them. Throws 406 if the tag is not outstanding.
   */
  settle(tag: number, multiple: boolean, how: SettleHow): void {
    if (!multiple) {
      this.#settleOne(tag, how);
      return;
    }
    for (const outstanding of this.#unacked.upTo(tag)) this.#settleOne(outstanding, how);
  }

  /** Removes a delivery that the caller will settle at the broker. Throws 406 if the tag is not outstanding. */
  handOver(tag: number): Unacked {
    if (this.#channel.host.access.hasRules) this.#requireHeld(this.#unacked.find(tag));
    const unacked = this.#unacked.take(tag);
    this.#settled(unacked);
    return unacked;
  }

  #settleOne(tag: number, how: SettleHow): void {
    const { host, transaction } = this.#channel;
    if (host.access.hasRules) this.#requireHeld(this.#unacked.find(tag));
    const unacked = this.#unacked.take(tag);
    if (transaction !== undefined) {
      transaction.settle({ tag, unacked, how });
      return;
    }
    if (how === 'ack') this.#countAck(unacked);
    this.#settled(unacked);
    if (how === 'reject') this.#creditAhead(unacked);
    this.#pass(unacked, how, how !== 'disconnected');
  }

  /**
   * Sends the credit that a rejection frees ahead of that rejection. A queue on another node cannot ask for pending credit, and would
   * have no room for a dead letter that returns to it.
   */
  #creditAhead({ queue, consumer }: Unacked): void {
    const { host } = this.#channel;
    if (consumer === undefined || !isRemote(host, queue) || !hasLengthLimit(host.broker, queue.channel))
      return;
    // The credit must not overtake earlier requeues.
    host.flushSettlements();
    if (host.bufferedBytes <= AMQP_LIMITS.socketBufferBytes) consumer.channel.refillCredit(consumer);
  }

  #countAck({ queue }: Unacked): void {
    this.#channel.counts.acknowledged++;
    this.#channel.host.vhost.counts.acknowledged++;
    this.#channel.host.traffic.receiving[queue.type].acknowledged++;
    countsOf(queue).acknowledged++;
  }

  /** Passes a settlement to the broker. A stream keeps its messages, so it needs none. `isAsked`: the client has asked for it. */
  #pass(unacked: Unacked, how: SettleHow, isAsked: boolean): void {
    if (isStreamDelivery(unacked) || isOfDeletedQueue(unacked)) return;
    const { host } = this.#channel;
    if (how === 'ack' || how === 'reject') {
      host.remove(unacked, how, this.#channel.ledger);
      return;
    }
    const { queue, consumer } = unacked;
    const nack = requeueOf(host.config, unacked, how === 'disconnected' ? this.#causeOfClose(unacked) : how);
    host.settle(unacked, isAsked && isQuorumWithoutLimit(queue) ? { ...nack, to: 'tail' } : nack);
    if (consumer !== undefined) host.requeuedBy(consumer);
  }

  #causeOfClose({ position, publishesBefore }: Unacked): RequeueCause {
    const { host, ledger } = this.#channel;
    const cause = causeOfClose(host.memory, position);
    return cause === 'disconnected' && ledger.hasKeptFromRelaying(publishesBefore) ? 'refused' : cause;
  }

  /** For a delivery that the client has not named, and so may not have got. */
  #unlessUnsent({ position }: Unacked, cause: RequeueCause): RequeueCause {
    return this.#channel.host.memory.output.hasBegun(position) ? cause : 'unconfirmed';
  }

  /**
   * Under the broker's access rules, a client that may no longer read a queue may not settle its
   * messages either. RabbitMQ does not check this.
   */
  #requireHeld(unacked: Unacked | undefined): void {
    const { access, identity, vhost } = this.#channel.host;
    if (unacked === undefined) return;
    const { queue } = unacked;
    const { version } = access;
    if (queue === this.#allowedQueue && version === this.#allowedVersion) return;
    if (!access.allows(identity, vhost.name, 'read', queue.name)) {
      access.noteRefusal(identity, vhost.name, 'read', queue.name);
      throw refusedPermission(`queue '${queue.name}'`, vhost.name, identity);
    }
    this.#allowedQueue = queue;
    this.#allowedVersion = version;
  }

  #clock(): AckTimeouts {
    // On real time, because this timeout cancels the consumer or closes its channel.
    this.#timeouts ??= new AckTimeouts(realTime(this.#channel.host.clock), {
      isOutstanding: (tag) => {
        const unacked = this.#unacked.find(tag);
        return unacked !== undefined && unacked.late !== true;
      },
      isHeldUp: () => {
        const { placement, hasWaitingCommands = false } = this.#channel.host;
        return placement.isPartitioned && (hasWaitingCommands || placement.leaseCalls.isCatchingUp);
      },
      onLate: (tag, timeoutMs) => this.#onLate(tag, timeoutMs),
    });
    return this.#timeouts;
  }

  /**
   * Handles a delivery that was not acknowledged in time. If the client supports cancel notifications, the consumer is cancelled.
   * Otherwise, and for basic.get, the channel is closed.
   */
  #onLate(tag: number, timeoutMs: number): void {
    const { host, number, onOverdue } = this.#channel;
    const late = this.#unacked.find(tag) as Unacked;
    const { consumer, queue } = late;
    if (timeoutMs === host.config.consumerTimeoutMs)
      host.logRefusal?.(
        'CONNECTORS_AMQP_CONSUMER_TIMEOUT_MS',
        `a delivery was not acknowledged within ${timeoutMs} ms`,
      );
    if (consumer !== undefined && onOverdue !== undefined) {
      this.#markLate(tag, late);
      onOverdue(consumer, tag);
      this.#requeueLate(late);
      host.flushSettlements();
      host.flushSoon();
      return;
    }
    if (consumer === undefined || !host.capabilities.consumerCancelNotify) {
      const text = `delivery acknowledgement on channel ${number} timed out. Timeout value used: ${timeoutMs} ms. This timeout value can be configured, see consumers doc guide to learn more`;
      this.#takeBack(tag, late);
      this.#channel.fail(new ReplyError(406, text));
      return;
    }
    // The consumer is cancelled first, or it would receive the requeued messages again.
    if (this.#channel.dropConsumer(consumer)) {
      const { tag: consumerTag } = consumer.options;
      host.writer.method(number, 'basic.cancel', { consumerTag, nowait: true });
    }
    // As in RabbitMQ 4.3, the consumer's other deliveries have their own time. An AMQP 1.0 link that ends with its consumer keeps none.
    if (countsOnlyFailures(host.config, queue) && !host.isAmqp10) this.#takeBack(tag, late);
    else for (const [held, unacked] of this.#unacked.of(consumer)) this.#takeBack(held, unacked);
    host.flushSettlements();
    host.flushSoon();
  }

  #takeBack(tag: number, unacked: Unacked): void {
    this.#requeueLate(unacked);
    this.#markLate(tag, unacked);
  }

  #requeueLate(unacked: Unacked): void {
    this.#pass(unacked, this.#unlessUnsent(unacked, 'timed-out'), false);
  }

  /** The tag stays valid, so that a late acknowledgement is accepted and has no effect. */
  #markLate(tag: number, unacked: Unacked): void {
    this.#settled(unacked);
    this.#unacked.replace(tag, { ...unacked, consumer: undefined, late: true });
  }

  /** The unacknowledged messages are gone from their queues. They stop counting against a prefetch, and their tags stay valid. */
  releaseAll(): void {
    for (const tag of this.#unacked.upTo(0)) this.#markLate(tag, this.#unacked.find(tag) as Unacked);
    this.#channel.host.flushSoon();
  }

  /** Frees the prefetch slot of a settled delivery. */
  #settled({ consumer }: Unacked): void {
    if (consumer === undefined) return;
    this.#ofConsumers--;
    consumer.unacked--;
    if (consumer.requestCredit()) this.#channel.host.creditDue(consumer);
  }

  /** Requeues all unacknowledged deliveries, at the client's request or because the channel has closed. */
  requeueAll(): void {
    const { host, closed } = this.#channel;
    // A shovel that stops, or moves to another node, has not failed to handle its messages.
    const how = host.isMoving !== undefined ? 'recalled' : closed ? 'disconnected' : 'failed';
    for (const tag of this.#unacked.upTo(0)) {
      // A stream keeps its messages after delivery, so there is nothing to requeue.
      if (isStreamDelivery(this.#unacked.find(tag) as Unacked)) continue;
      const unacked = this.#unacked.take(tag);
      this.#pass(unacked, how === 'failed' ? this.#unlessUnsent(unacked, how) : how, !closed);
      this.#settled(unacked);
    }
  }

  /** Makes the deliveries of a failed or rolled-back transaction unacknowledged again. */
  restore(settlements: readonly HeldSettlement[]): void {
    this.#unacked.restore(settlements.map(({ tag, unacked }) => [tag, unacked]));
    if (this.#channel.closed) this.requeueAll();
  }

  /**
   * Called once a transaction and its acknowledgements are stored. Applies its rejections and
   * requeues.
   */
  committed(settlements: readonly HeldSettlement[]): void {
    for (const { unacked, how } of settlements) {
      this.#settled(unacked);
      if (how === 'reject') this.#creditAhead(unacked);
      if (how === 'ack') this.#countAck(unacked);
      else this.#pass(unacked, how, true);
    }
  }

  stop(): void {
    this.#timeouts?.stop();
  }
}
