import { within } from '../../../base/within.js';
import { BrokerError, isOutage } from '../../../core/errors.js';
import type { Consumer as BrokerConsumer, Delivery, ConsumeRequest } from '../../../core/queue-types.js';
import { refusedPermission } from '../access/refused.js';
import { AMQP_LIMITS } from '../config.js';
import { deliveryParts, isRedelivery } from '../mapping/delivery-parts.js';
import { withEncodedValue } from '../mapping/value-bodies.js';
import { queueLock } from '../topology/lock-names.js';
import type { Queue } from '../topology/types.js';
import type { MethodArgs, MethodName } from '../wire/methods.js';
import { ReplyError } from '../wire/reply.js';
import { replyErrorOf } from '../errors.js';
import type { AckedChannel } from './acknowledgements.js';
import { Acknowledgements } from './acknowledgements.js';
import type { DeliveredContent } from './client-writer.js';
import { Confirms } from './confirms.js';
import type { ConsumerOptions } from './consuming/consumer.js';
import { Consumer, inExclusiveUse } from './consuming/consumer.js';
import type { ReplyConsumer } from './direct-replies.js';
import type { ChannelHost } from './host.js';
import { StreamReader } from './consuming/stream-reader.js';
import { recount } from './remote-queue.js';
import type { Transaction } from './transaction.js';
import { countsOf, MessageCounts } from '../topology/message-counts.js';
import type { Content } from '../wire/frame-writer.js';

/** How long a channel's consumers wait for one whose queue's leader does not answer. */
const HEAD_START_MS_MAX = 100;

/** The state of one AMQP channel. The operations in `operations/` work on it. */
export class AmqpChannel implements AckedChannel {
  readonly number: number;
  readonly host: ChannelHost;
  readonly consumers = new Map<string, Consumer>();
  readonly acknowledgements = new Acknowledgements(this);
  readonly counts = new MessageCounts();
  /** Set by confirm.select. */
  confirms: Confirms | undefined;
  /** Set while a translated protocol publishes a message whose confirm its client will not see. */
  isConfirmIgnored = false;
  /** Set by tx.select. */
  transaction: Transaction | undefined;
  /** The channel's consumer for direct reply-to. */
  replyConsumer: ReplyConsumer | undefined;
  /** The last queue declared on this channel, which an empty queue name refers to. */
  lastQueue = '';
  /** Prefetch of consumers started from now on; 0 = unlimited. */
  prefetch = 0;
  /** The number of publishes that were passed to the broker and have no outcome yet. */
  publishesInFlight = 0;
  closed = false;
  /** Whether consumers get messages (channel.flow). */
  flowing = true;
  /** For a link of AMQP 1.0: how many more messages its client has asked for. */
  linkCredit: (() => number) | undefined;
  /** For a link of AMQP 1.0 with filters. */
  selector: Pick<ConsumeRequest, 'selector' | 'selectorSource'> | undefined;
  /** Prefetch shared by all consumers (basic.qos with global); 0 = unlimited. */
  #sharedPrefetch = 0;
  #hasHeadStart = false;
  #onPublishesDone: (() => void)[] = [];

  constructor(number: number, host: ChannelHost) {
    this.number = number;
    this.host = host;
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

  /** Resolves when the outcome of every publish so far is known; undefined when there is nothing to wait for. */
  publishesDone(): Promise<void> | undefined {
    if (this.publishesInFlight === 0) return undefined;
    return new Promise((resolve) => this.#onPublishesDone.push(resolve));
  }

  returnUnroutable(content: Content): void {
    if (!this.closed) this.host.writer.return(this.number, 312, 'NO_ROUTE', content);
  }

  /** Records that a publish has its outcome. */
  publishEnded(): void {
    this.publishesInFlight--;
    if (this.publishesInFlight > 0 || this.#onPublishesDone.length === 0) return;
    for (const resolve of this.#onPublishesDone.splice(0)) resolve();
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
    const consumer = new Consumer(options, this, (self, credit) => this.#startDispatch(self, credit));
    consumer.trial = trial;
    const resourceKind = options.queue.type === 'stream' ? 'log' : 'queue';
    consumer.stopListening = this.host.faults?.calls.listen(
      { resource: options.queue.channel, resourceKind },
      (fault) => this.fail(replyErrorOf(fault)),
    );
    this.consumers.set(options.tag, consumer);
    options.queue.consumers++;
    try {
      this.#run(consumer);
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
    this.host.cluster?.uses.noteConsumer(vhost, options.queue);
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
    const { grant, queue, noAck, priority, exclusive, single } = consumer.options;
    const common = {
      channel: queue.channel,
      consumer: consumer.options.tag,
      connection: this.host.connection,
      profile: consumer.profile,
      credit,
      creditBytes: AMQP_LIMITS.consumerWindowBytes,
      onDeliveries: (deliveries: readonly Delivery[]) => this.#onDeliveries(consumer, deliveries),
      onCancel: (reason: BrokerError) => this.#onCancel(consumer, reason),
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
    const dispatchMode = noAck ? ({ kind: 'auto' } as const) : ({ kind: 'lease', leaseMs: 0 } as const);
    return grant.consume({
      ...common,
      dispatchMode,
      priority,
      exclusive,
      single,
      early: true,
      ...this.selector,
    });
  }

  #onCancel(consumer: Consumer, reason: BrokerError): void {
    if (consumer.trial !== undefined) consumer.trial.refusal = reason;
    // A consumer that has started gets this refusal from a queue on another node, or after a pause.
    else if (reason.kind === 'forbidden')
      this.fail(inExclusiveUse(consumer.options.queue, this.host.vhost.name));
    // With several partitions, an outage ends a consumer only on a stopping node, which closes the connection after its confirms.
    else if (reason.kind === 'unavailable' && this.host.placement === undefined)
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

  fail(error: ReplyError): void {
    this.host.closeChannel(this, error);
  }

  /** The prefetch that all consumers share. 0 means no limit. */
  get sharedPrefetch(): number {
    return this.#sharedPrefetch;
  }

  /** Changes the prefetch that all consumers share, with immediate effect. */
  setSharedPrefetch(count: number): void {
    this.#sharedPrefetch = count;
    this.runConsumers();
  }

  setFlow(active: boolean): void {
    this.flowing = active;
    if (active) this.runConsumers();
    else for (const consumer of this.consumers.values()) consumer.pause();
  }

  /** Starts or tops up every consumer as far as prefetch allows. */
  runConsumers(): void {
    // Iterates over a copy, because a consumer that gets a delivery moves to the end of the map.
    for (const consumer of [...this.consumers.values()]) this.#resume(consumer);
  }

  /** The broker does not know a paused consumer, so its queue may have been deleted or taken meanwhile. */
  #resume(consumer: Consumer): void {
    try {
      this.#run(consumer);
    } catch (caught) {
      if (!(caught instanceof BrokerError)) throw caught;
      this.#onCancel(consumer, caught);
    }
  }

  #run(consumer: Consumer): void {
    const { prefetch, noAck, tag } = consumer.options;
    // Credit may still be due for a consumer that was cancelled in the same tick.
    if (!this.flowing || this.closed || this.consumers.get(tag) !== consumer) return;
    const own = Math.min(prefetch - consumer.unacked, this.linkCredit?.() ?? Infinity);
    const room = this.#sharedRoom();
    // A no-ack consumer does not use the shared prefetch, but waits while that is exhausted
    // (measured on RabbitMQ).
    if (!noAck) consumer.run(Math.min(own, room));
    else if (room > 0) consumer.run(prefetch);
  }

  pauseReason(): string | undefined {
    if (this.linkCredit?.() === 0) return 'its link has no credit';
    if (!this.flowing) return 'its channel was stopped with channel.flow';
    if (this.#sharedRoom() > 0) return undefined;
    return `its channel is at its shared prefetch limit of ${this.#sharedPrefetch}`;
  }

  #sharedRoom(): number {
    return this.#sharedPrefetch === 0 ? Infinity : this.#sharedPrefetch - this.acknowledgements.ofConsumers;
  }

  #onDeliveries(consumer: Consumer, deliveries: readonly Delivery[]): void {
    let bytes = 0;
    let over = false;
    if (consumer.options.queue.type === 'stream') {
      this.#onStreamDeliveries(consumer, deliveries);
      return;
    }
    for (const delivery of deliveries) {
      if (!consumer.options.noAck && (this.#sharedRoom() <= 0 || !this.flowing)) {
        // Consumers of this channel share a prefetch, and another one has used it up meanwhile.
        this.host.settle(delivery, 'return-uncounted');
        bytes += delivery.message.body.length;
        over = true;
        continue;
      }
      bytes += this.#deliver(consumer, delivery);
    }
    consumer.took(deliveries.length, bytes);
    if (this.#sharedPrefetch > 0) this.#serveLast(consumer);
    if (consumer.requestCredit()) this.host.creditDue(consumer);
    // Parking comes first, or the returned messages would come straight back.
    if (this.#sharedRoom() <= 0) this.#parkConsumers();
    if (over) this.host.flushSettlements();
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
      if (this.#sharedRoom() <= 0 || !this.flowing) {
        consumer.stop();
        break;
      }
      bytes += this.#deliver(consumer, delivery);
      consumer.streamSequence = delivery.sequence + 1;
      count++;
    }
    consumer.took(count, bytes);
    if (consumer.requestCredit()) this.host.creditDue(consumer);
    this.host.flushSoon();
  }

  /** Writes one delivery; returns the bytes of its body. */
  #deliver(consumer: Consumer, delivery: Delivery): number {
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
    countsOf(queue).countDelivery(noAck, redelivered);
    this.host.writer.deliver(this.number, consumer.tagBytes, tag, redelivered, content);
    this.host.vhost.tracer?.delivered(this, content, queue, redelivered);
    return body.length;
  }

  /** A link of AMQP 1.0 gets the stored form, from which it restores the original message. */
  #forClient(content: DeliveredContent): DeliveredContent {
    return this.linkCredit === undefined ? withEncodedValue(content) : content;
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

  #parkConsumers(): void {
    for (const consumer of this.consumers.values()) consumer.pause();
  }

  /**
   * Consumers that share a prefetch are served round-robin, so the one just served moves to the
   * end.
   */
  #serveLast(consumer: Consumer): void {
    const { tag } = consumer.options;
    if (this.consumers.get(tag) !== consumer) return;
    this.consumers.delete(tag);
    this.consumers.set(tag, consumer);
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
    const deleting = this.host.cluster && this.host.topology.settles(queueLock(this.host.vhost, queue.name));
    if (deleting === undefined) setImmediate(notify);
    else void deleting.then(() => setImmediate(notify));
  }

  /** Refills the credit of `consumer`, or of all consumers if they share a prefetch. */
  refillCredit(consumer: Consumer): void {
    if (this.#sharedPrefetch > 0 && !consumer.options.noAck) {
      if (this.#hasHeadStart || this.#giveHeadStart()) return;
      this.runConsumers();
    }
    this.#resume(consumer);
  }

  /** A queue on another node would lose every race for the shared prefetch, so the others wait while it has its turn. */
  #giveHeadStart(): boolean {
    const { broker, clock, cluster } = this.host;
    if (cluster?.isShared !== true || this.consumers.size < 2 || this.#sharedRoom() <= 0) return false;
    const [next] = this.consumers.values();
    if (next === undefined) return false;
    const isParked = next.credit === 0;
    this.#resume(next);
    const answered = isParked ? recount(broker, [next.options.queue.channel]) : undefined;
    this.#serveLast(next);
    if (answered === undefined) return false;
    this.#hasHeadStart = true;
    within(clock, HEAD_START_MS_MAX, answered)
      .then(() => {
        this.#hasHeadStart = false;
        this.runConsumers();
      })
      .catch((caught: unknown) => this.fail(replyErrorOf(caught)));
    return true;
  }

  /**
   * Ends the channel: stops its consumers and requeues unacknowledged deliveries. Returns the
   * consumers' queues.
   */
  end(): readonly Queue[] {
    this.closed = true;
    this.host.cluster?.reports.sendSoon();
    this.acknowledgements.stop();
    this.dropReplyConsumer();
    // Pending confirms are dropped, because the channel is gone.
    this.confirms = undefined;
    const queues = [...this.consumers.values()].map((consumer) => consumer.options.queue);
    for (const tag of [...this.consumers.keys()]) this.removeConsumer(tag);
    this.acknowledgements.restore(this.transaction?.take().settlements ?? []);
    return queues;
  }
}
