import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError, isOutage } from '../../../core/errors.ts';
import type { Consumer as BrokerConsumer, Delivery, ConsumeRequest } from '../../../core/queue-types.ts';
import { refusedPermission } from '../access/permissions.ts';
import { AMQP_LIMITS } from '../config.ts';
import { deliveryParts, isRedelivery } from '../mapping/delivery-parts.ts';
import { withEncodedValue } from '../mapping/value-bodies.ts';
import type { Queue } from '../model/types.ts';
import type { MethodArgs, MethodName } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import { deliveriesLost, replyErrorOf } from '../errors.ts';
import { type AckedChannel, Acknowledgements } from './acknowledgements.ts';
import type { DeliveredContent, ReplyConsumer } from '../topology/direct-replies.ts';
import { Confirms } from './confirms.ts';
import { type ConsumerOptions, Consumer, inExclusiveUse } from './consuming/consumer.ts';
import type { ChannelHost } from './host.ts';
import { PendingPublishes } from './pending-publishes.ts';
import { StreamReader } from './consuming/stream-reader.ts';
import { ChannelCredit } from './consuming/channel-credit.ts';
import { rulesOf } from '../rabbitmq-versions.ts';
import type { Transaction } from './transaction.ts';
import { countsOf, MessageCounts } from '../model/message-counts.ts';
import type { Content } from '../wire/frame-writer.ts';
import { queueLock } from '../topology/lock-names.ts';
import type { RoomWait } from '../../../transport/publishes/room-wait.ts';
import { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** The state of one AMQP channel. The operations in `operations/` work on it. */
export class AmqpChannel implements AckedChannel {
  readonly number: number;
  readonly host: ChannelHost;
  readonly consumers = new Map<string, Consumer>();
  readonly acknowledgements = new Acknowledgements(this);
  readonly credit = new ChannelCredit(this);
  readonly counts = new MessageCounts();
  /** Set by confirm.select. */
  confirms: Confirms | undefined;
  /** Set while a translated protocol publishes a message whose confirm its client will not see. */
  isConfirmIgnored = false;
  /** For a client without frames. Gets the confirm number of a publish that is returned, before its confirm. */
  onReturned: ((number: number) => void) | undefined;
  /** For a client without frames. Gets the confirm number of a publish that a full queue has refused, before its nack. */
  onQueueFull: ((number: number, queue: ChannelName) => void) | undefined;
  onOverdue: AckedChannel['onOverdue'];
  /** Set by tx.select. */
  transaction: Transaction | undefined;
  /** The channel's consumer for direct reply-to. */
  replyConsumer: ReplyConsumer | undefined;
  /** The last queue declared on this channel, which an empty queue name refers to. */
  lastQueue = '';
  /** Prefetch of consumers started from now on; 0 = unlimited. */
  prefetch = 0;
  readonly publishes = new PendingPublishes();
  readonly ledger: PublishLedger;
  /** Made by the first publish that may have to wait. */
  roomWait: RoomWait | undefined;
  closed = false;
  /** Set while a commit runs. A loss of deliveries closes the channel after it, so that the client learns its outcome. */
  runningCommit: { loss?: ReplyError } | undefined;
  /** For a link of AMQP 1.0 with filters. */
  selector: Pick<ConsumeRequest, 'selector' | 'selectorSource'> | undefined;
  readonly #unwatch: () => void;

  constructor(number: number, host: ChannelHost) {
    this.number = number;
    this.host = host;
    this.ledger = host.connectionLedger ?? new PublishLedger(() => false);
    const unsettled = (): readonly number[] => this.acknowledgements.unsettled();
    this.#unwatch = this.ledger.watch({ clock: host.clock, unsettled });
  }

  /**
   * Answers a command, unless the channel was closed while it ran. A new channel may have the same
   * number by now.
   */
  answer<N extends MethodName>(name: N, args: MethodArgs<N>): void {
    if (!this.closed) this.host.writer.method(this.number, name, args);
  }

  enableConfirms(): void {
    const { writer } = this.host;
    this.confirms ??= new Confirms({
      ack: (tag, multiple) => writer.ack(this.number, tag, multiple),
      nack: (tag) => writer.nack(this.number, tag),
    });
  }

  /**
   * Resolves when the outcome of every publish so far is known, and the acknowledgements behind them have gone to the broker.
   * Undefined when there is nothing to wait for. It ends a wait for room, because the caller may be what makes that room.
   */
  publishesDone(): Promise<void> | undefined {
    this.roomWait?.end();
    return this.publishes.done()?.then(() => this.host.flushSettlements());
  }

  returnUnroutable(content: Content): void {
    if (!this.closed) this.host.writer.return(this.number, 312, 'NO_ROUTE', content);
  }

  // Consuming

  /**
   * Starts a consumer. Throws `forbidden` on a conflict over exclusive use, and `not-found` if the
   * queue's channel is gone.
   */
  addConsumer(options: ConsumerOptions, trial?: Consumer['trial']): Consumer {
    if (this.consumers.size >= AMQP_LIMITS.consumersPerChannel) {
      throw new ReplyError(
        530,
        `limit of ${AMQP_LIMITS.consumersPerChannel} consumers on a channel is reached`,
      );
    }
    const consumer = new Consumer(options, this.credit, (self, credit) => this.#startDispatch(self, credit));
    consumer.trial = trial;
    const resourceKind = options.queue.type === 'stream' ? 'log' : 'queue';
    consumer.stopListening = this.host.faults?.calls.listen(
      { resource: options.queue.channel, resourceKind },
      (fault) => this.fail(replyErrorOf(fault)),
    );
    this.consumers.set(options.tag, consumer);
    options.queue.consumers++;
    try {
      this.credit.run(consumer);
    } catch (caught) {
      consumer.stopListening?.();
      this.consumers.delete(options.tag);
      options.queue.consumers--;
      throw caught;
    }
    const { access, identity, vhost } = this.host;
    consumer.stopWatchingAccess = access.whileReadable(identity, vhost.name, options.queue.name, () =>
      this.#onAccessLost(consumer),
    );
    this.host.remoteUses?.noteConsumer(vhost, options.queue);
    return consumer;
  }

  /**
   * The user may no longer read the queue. Cancels the consumer, or closes the channel if the
   * client does not support cancel notifications.
   */
  #onAccessLost(consumer: Consumer): void {
    const { identity, vhost } = this.host;
    const refusal = refusedPermission(`queue '${consumer.options.queue.name}'`, vhost.name, identity);
    if (this.host.capabilities.consumerCancelNotify)
      this.#onConsumerGone(consumer, new BrokerError('forbidden', refusal.message));
    else this.host.closeChannel(this, refusal);
  }

  #startDispatch(consumer: Consumer, credit: number): BrokerConsumer {
    const { grant, queue, noAck, exclusive, single } = consumer.options;
    const common = {
      channel: queue.channel,
      consumer: consumer.options.tag,
      connection: this.host.connection,
      profile: consumer.profile,
      credit,
      creditBytes: AMQP_LIMITS.consumerWindowBytes,
      onDeliveries: (deliveries: readonly Delivery[]) => this.#onDeliveries(consumer, deliveries),
      onCancel: (reason: BrokerError) => this.onCancel(consumer, reason),
    };
    if (queue.type === 'stream') {
      const unacknowledged = this.host.faults && ((): number => consumer.unacked);
      return new StreamReader(this.host, {
        ...common,
        grant,
        unacknowledged,
        sequence: consumer.streamSequence,
      });
    }
    const isQuorum = queue.type === 'quorum';
    const dispatchMode = noAck ? ({ kind: 'auto' } as const) : ({ kind: 'lease', leaseMs: 0 } as const);
    return grant.consume({
      ...common,
      dispatchMode,
      priority: consumer.priority,
      exclusive,
      single,
      takesOver: isQuorum && rulesOf(this.host.config).takesOverByPriority,
      rejoinsLast: isQuorum,
      early: true,
      pendingCredit: () => consumer.pendingCredit,
      onReattach: (sent: Promise<void>) => {
        if (consumer.trial !== undefined) consumer.trial.reattachment = sent;
      },
      ...this.selector,
    });
  }

  onCancel(consumer: Consumer, reason: BrokerError): void {
    if (reason.kind === 'lease-lost') this.onDeliveriesLost(reason);
    else if (consumer.trial !== undefined) consumer.trial.refusal = reason;
    // A consumer that has started gets this refusal from a queue on another node, or after a pause.
    else if (reason.kind === 'forbidden')
      this.fail(inExclusiveUse(consumer.options.queue, this.host.vhost.name));
    // With several partitions, an outage ends a consumer only on a stopping node, which closes the connection after its confirms.
    else if (reason.kind === 'unavailable' && !this.host.placement.isPartitioned)
      this.fail(replyErrorOf(reason));
    else this.#onConsumerGone(consumer, reason);
  }

  /** Ends a consumer; its unacknowledged deliveries stay with the channel. */
  removeConsumer(tag: string): Consumer | undefined {
    const consumer = this.consumers.get(tag);
    if (consumer === undefined) return undefined;
    consumer.end();
    this.consumers.delete(tag);
    consumer.options.queue.consumers--;
    this.host.topology.touch(consumer.options.queue);
    return consumer;
  }

  dropConsumer({ options: { tag } }: Consumer): boolean {
    return this.removeConsumer(tag) !== undefined;
  }

  onDeliveriesLost(reason: BrokerError): void {
    const error = deliveriesLost(reason, this.transaction !== undefined);
    if (this.runningCommit === undefined) this.fail(error);
    else this.runningCommit.loss = error;
  }

  fail(error: ReplyError): void {
    this.host.closeChannel(this, error);
  }

  #onDeliveries(consumer: Consumer, deliveries: readonly Delivery[]): void {
    const { noAck, queue } = consumer.options;
    if (queue.type === 'stream') {
      this.#onStreamDeliveries(consumer, deliveries);
      return;
    }
    let bytes = 0;
    let hasSurplus = false;
    for (const delivery of deliveries) {
      // A no-ack delivery cannot be requeued.
      if (noAck || this.credit.admits(queue)) this.#deliver(consumer, delivery);
      else {
        this.host.settle(delivery, requeue('unsent'));
        hasSurplus = true;
      }
      bytes += delivery.message.body.length;
    }
    consumer.took(deliveries.length, bytes);
    if (consumer.requestCredit()) this.host.creditDue(consumer);
    this.credit.afterDeliveries(consumer, hasSurplus);
    this.host.flushSoon();
  }

  /**
   * Events beyond the available credit are not delivered now. They stay in the stream and are read
   * again later.
   */
  #onStreamDeliveries(consumer: Consumer, deliveries: readonly Delivery[]): void {
    let bytes = 0;
    let count = 0;
    for (const delivery of deliveries) {
      if (!this.credit.admits(consumer.options.queue)) {
        consumer.stop();
        break;
      }
      this.#deliver(consumer, delivery);
      bytes += delivery.message.body.length;
      consumer.streamSequence = delivery.sequence + 1;
      count++;
    }
    consumer.took(count, bytes);
    if (consumer.requestCredit()) this.host.creditDue(consumer);
    this.host.flushSoon();
  }

  #deliver(consumer: Consumer, delivery: Delivery): void {
    const { noAck, queue, ackTimeoutMs } = consumer.options;
    const { acknowledgements } = this;
    const tag = noAck
      ? acknowledgements.nextTag()
      : acknowledgements.add(delivery, { queue, consumer, ackTimeoutMs });
    const { body } = delivery.message;
    const { frameMax, config } = this.host;
    const { route, properties, sections } = deliveryParts(delivery, queue, {
      countsFirst: false,
      frameMax,
      config,
    });
    const content = this.#forClient({ route, properties, body, delivery, sections });
    const redelivered = isRedelivery(delivery, queue, config);
    this.counts.countDelivery(noAck, redelivered);
    this.host.vhost.counts.countDelivery(noAck, redelivered);
    this.host.traffic.receiving[queue.type].countDelivery(noAck, redelivered);
    countsOf(queue).countDelivery(noAck, redelivered);
    this.host.writer.deliver(this.number, consumer.tagBytes, tag, redelivered, content);
    this.host.vhost.tracer?.delivered(this, content, queue, redelivered);
  }

  /** A link of AMQP 1.0 gets the stored form, from which it restores the original message. */
  #forClient(content: DeliveredContent): DeliveredContent {
    return this.credit.linkCredit === undefined ? withEncodedValue(content) : content;
  }

  /** Returns the function that writes direct replies to this channel. It drops them while the client does not read. */
  replyDelivery(tagBytes: Buffer): ReplyConsumer['deliver'] {
    return (content) => {
      if (this.host.bufferedBytes > AMQP_LIMITS.replyBufferBytes) return false;
      this.host.writer.deliver(
        this.number,
        tagBytes,
        this.acknowledgements.nextTag(),
        false,
        this.#forClient(content),
      );
      this.host.flushSoon();
      return true;
    };
  }

  dropReplyConsumer(): void {
    if (this.replyConsumer !== undefined) this.host.replies.remove(this.replyConsumer);
    this.replyConsumer = undefined;
  }

  #onConsumerGone(consumer: Consumer, reason: BrokerError): void {
    const { tag, queue } = consumer.options;
    if (this.consumers.get(tag) !== consumer) return;
    consumer.end();
    this.consumers.delete(tag);
    queue.consumers--;
    if (this.closed || isOutage(reason) || !this.host.capabilities.consumerCancelNotify) return;
    // Deferred, so that basic.cancel follows the answer if a command on this channel caused it.
    const notify = (): void => {
      if (this.closed) return;
      this.host.writer.method(this.number, 'basic.cancel', { consumerTag: tag, nowait: true });
      this.host.flushSoon();
    };
    // The deletion must be complete, so that the client can declare the queue again on any node.
    const { placement, topology, vhost } = this.host;
    const deleting = placement.isPartitioned ? topology.settles(queueLock(vhost, queue.name)) : undefined;
    if (deleting === undefined) setImmediate(notify);
    else void deleting.then(() => setImmediate(notify));
  }

  /**
   * Ends the channel: stops its consumers and requeues unacknowledged deliveries. Returns the
   * consumers' queues.
   */
  end(): readonly Queue[] {
    this.roomWait?.end();
    this.closed = true;
    this.host.reports?.sendSoon();
    this.acknowledgements.stop();
    this.#unwatch();
    this.dropReplyConsumer();
    // Pending confirms are dropped, because the channel is gone.
    this.confirms = undefined;
    const queues = [...this.consumers.values()].map((consumer) => consumer.options.queue);
    for (const tag of [...this.consumers.keys()]) this.removeConsumer(tag);
    this.acknowledgements.restore(this.transaction?.take().settlements ?? []);
    return queues;
  }
}
