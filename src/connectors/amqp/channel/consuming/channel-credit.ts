import { within } from '../../../../base/within.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { replyErrorOf } from '../../errors.ts';
import type { Queue } from '../../model/types.ts';
import type { ReplyError } from '../../wire/reply.ts';
import type { ChannelHost } from '../host.ts';
import { isRemote, recount } from '../remote-queue.ts';
import type { Consumer, ConsumerChannel } from './consumer.ts';

/** How long a channel's consumers wait for one whose queue's leader does not answer. */
const HEAD_START_MS_MAX = 100;

interface CreditedChannel {
  readonly host: ChannelHost;
  readonly closed: boolean;
  readonly consumers: Map<string, Consumer>;
  readonly acknowledgements: { readonly ofConsumers: number };
  readonly roomWait: { readonly isWaiting: boolean } | undefined;
  /** The broker has refused a consumer that started again after a pause. */
  onCancel(consumer: Consumer, reason: BrokerError): void;
  fail(error: ReplyError): void;
}

/**
 * Gives a channel's consumers credit within their own prefetch, the shared one, channel.flow and a link's credit. Each consumer may use all
 * of the shared prefetch that is free, so together they can be sent too much. The surplus goes back to its queue.
 */
export class ChannelCredit implements ConsumerChannel {
  /** Whether consumers get messages (channel.flow). */
  flowing = true;
  /** For a link of AMQP 1.0: how many more messages its client has asked for. */
  linkCredit: (() => number) | undefined;
  /** For a link of AMQP 1.0: whether its socket or its session's window is full. The link refills the credit when that ends. */
  isLinkBlocked: (() => boolean) | undefined;
  /** The prefetch that all consumers share (basic.qos with global); 0 = unlimited. */
  sharedPrefetch = 0;
  readonly #channel: CreditedChannel;
  /** The queues to which messages may be on their way back. Their consumers wait, because a later message would overtake those. */
  readonly #recalls = new Map<Queue, Promise<unknown>>();
  #hasHeadStart = false;
  #hasOverdue = false;

  constructor(channel: CreditedChannel) {
    this.#channel = channel;
  }

  get #sharedRoom(): number {
    const { sharedPrefetch } = this;
    return sharedPrefetch === 0 ? Infinity : sharedPrefetch - this.#channel.acknowledgements.ofConsumers;
  }

  setSharedPrefetch(count: number): void {
    this.sharedPrefetch = count;
    if (this.#sharedRoom <= 0) {
      this.pauseAll();
      return;
    }
    for (const consumer of this.#channel.consumers.values()) consumer.limitCredit(this.#sharedRoom);
    this.#resumeAll();
  }

  setFlow(active: boolean): void {
    this.flowing = active;
    if (active) this.#resumeAll();
    else this.pauseAll();
  }

  get hasOverdue(): boolean {
    return this.#hasOverdue;
  }

  /**
   * Pauses the consumer of an AMQP 1.0 link while it has overdue deliveries to settle. A single active consumer that holds no other
   * message registers again with the lowest priority. It must stay registered, or its queue would count as unused and could expire.
   */
  setOverdue(consumer: Consumer, hasOverdue: boolean): void {
    if (!hasOverdue && !this.#hasOverdue) return;
    this.#hasOverdue = hasOverdue;
    if (hasOverdue) this.pause(consumer);
    const isYielding = hasOverdue && consumer.options.single && consumer.unacked === 0;
    if (isYielding !== consumer.isYielding) consumer.stop();
    consumer.isYielding = isYielding;
    this.#resume(consumer);
  }

  pauseReason(): string | undefined {
    if (this.#hasOverdue) return 'its link has not settled the deliveries that timed out';
    if (this.linkCredit?.() === 0) return 'its link has no credit';
    if (!this.flowing) return 'its channel was stopped with channel.flow';
    if (this.#channel.roomWait?.isWaiting === true)
      return 'a publish on its channel waits for a storage quota';
    if (this.#sharedRoom > 0) return undefined;
    return `its channel is at its shared prefetch limit of ${this.sharedPrefetch}`;
  }

  /** Whether the client may be sent a message from this queue now. */
  admits(queue: Queue): boolean {
    if (this.#channel.host.hasEndedDeliveries === true || this.#hasOverdue) return false;
    return this.flowing && this.#sharedRoom > 0 && !this.#isRecalling(queue);
  }

  /** Call it after a consumer's deliveries. With `hasSurplus`, some of them were requeued, and are not flushed yet. */
  afterDeliveries(consumer: Consumer, hasSurplus: boolean): void {
    if (this.sharedPrefetch > 0) this.#serveLast(consumer);
    // Pausing comes first, or the requeued messages would come straight back.
    if (this.#sharedRoom <= 0) this.pauseAll();
    if (hasSurplus) this.#recall(consumer.options.queue);
  }

  /** Starts or tops up a consumer. Throws what `Broker.consume` throws. */
  run(consumer: Consumer): void {
    // Credit may still be due for a consumer that was cancelled in the same tick.
    if (this.#channel.closed || this.#channel.consumers.get(consumer.options.tag) !== consumer) return;
    // A refill would also renew the consumer's window of bytes, which must stay shut while nothing is written.
    if (consumer.isRegistered && this.isLinkBlocked?.() === true) return;
    consumer.run(this.creditFor(consumer));
  }

  creditFor(consumer: Consumer): number {
    const { prefetch, noAck, queue } = consumer.options;
    // A no-ack consumer does not use the shared prefetch, but waits while that is exhausted (measured on RabbitMQ).
    if (!this.admits(queue)) return 0;
    if (noAck) return prefetch;
    // The acknowledgements wait behind that publish, so they do not make room for more messages yet.
    if (this.#channel.roomWait?.isWaiting === true) return 0;
    return Math.min(prefetch - consumer.unacked, this.linkCredit?.() ?? Infinity, this.#sharedRoom);
  }

  /** Refills the credit of `consumer`, or of all consumers if they share a prefetch. */
  refillCredit(consumer: Consumer): void {
    if (this.sharedPrefetch > 0 && !consumer.options.noAck) {
      if (this.#hasHeadStart || this.#giveHeadStart()) return;
      this.#resumeAll();
    }
    this.#resume(consumer);
  }

  /** Takes a consumer's credit back, until the next refill. */
  pause(consumer: Consumer): void {
    const { host } = this.#channel;
    const { queue, noAck } = consumer.options;
    if (consumer.credit <= 0) return;
    consumer.park();
    if (queue.type !== 'stream' && isRemote(host, queue)) this.#recall(queue);
    // That registers it again, without credit.
    else if (noAck) host.creditDue(consumer);
  }

  #isRecalling(queue: Queue): boolean {
    return this.#recalls.size > 0 && this.#recalls.has(queue);
  }

  /** After a round trip, what another node had dispatched has arrived and been requeued. */
  #recall(queue: Queue): void {
    const { host, consumers } = this.#channel;
    if (!this.#recalls.has(queue))
      for (const consumer of consumers.values()) if (consumer.options.queue === queue) consumer.park();
    host.flushSettlements();
    const stored = host.broker.baseOf(queue.channel);
    const returned = host.settlementsDone(({ channel }) => host.broker.baseOf(channel) === stored);
    const done = Promise.all([returned, recount(host.broker, [queue.channel])]);
    this.#recalls.set(queue, done);
    done
      .then(() => {
        if (this.#recalls.get(queue) !== done) return;
        this.#recalls.delete(queue);
        for (const consumer of consumers.values())
          if (consumer.options.queue === queue) host.creditDue(consumer);
      })
      .catch((caught: unknown) => this.#channel.fail(replyErrorOf(caught)));
  }

  pauseAll(): void {
    for (const consumer of this.#channel.consumers.values()) this.pause(consumer);
  }

  #resumeAll(): void {
    // Iterates over a copy, because a consumer that gets a delivery moves to the end of the map.
    const consumers = [...this.#channel.consumers.values()];
    for (const consumer of consumers.sort((a, b) => b.options.priority - a.options.priority))
      this.#resume(consumer);
  }

  /** The broker does not know a paused consumer, so its queue may have been deleted or taken meanwhile. */
  #resume(consumer: Consumer): void {
    try {
      this.run(consumer);
    } catch (caught) {
      if (!(caught instanceof BrokerError)) throw caught;
      this.#channel.onCancel(consumer, caught);
    }
  }

  /** Consumers that share a prefetch are served round-robin, so the one just served moves to the end. */
  #serveLast(consumer: Consumer): void {
    const { consumers } = this.#channel;
    const { tag } = consumer.options;
    if (consumers.get(tag) !== consumer) return;
    consumers.delete(tag);
    consumers.set(tag, consumer);
  }

  /** A queue on another node would lose every race for the shared prefetch, so the others wait while it has its turn. */
  #giveHeadStart(): boolean {
    const { host, consumers } = this.#channel;
    if (!host.placement.isPartitioned || consumers.size < 2 || this.#sharedRoom <= 0) return false;
    const [next] = consumers.values();
    if (next === undefined) return false;
    const { queue } = next.options;
    const answered = this.#recalls.get(queue) ?? this.#resumeAndAsk(next);
    if (!this.#isRecalling(queue)) this.#serveLast(next);
    if (answered === undefined) return false;
    this.#hasHeadStart = true;
    const isRecalling = this.#isRecalling(queue);
    within(host.clock, HEAD_START_MS_MAX, answered)
      .then(() => {
        this.#hasHeadStart = false;
        // Its turn begins only now, unless its leader has not answered.
        if (!isRecalling || this.#isRecalling(queue) || !this.#giveHeadStart()) this.#resumeAll();
      })
      .catch((caught: unknown) => this.#channel.fail(replyErrorOf(caught)));
    return true;
  }

  /** Resolves when a consumer that was paused has had the chance to get messages from another node. */
  #resumeAndAsk(consumer: Consumer): Promise<void> | undefined {
    const wasPaused = consumer.credit === 0;
    this.#resume(consumer);
    return wasPaused ? recount(this.#channel.host.broker, [consumer.options.queue.channel]) : undefined;
  }
}
