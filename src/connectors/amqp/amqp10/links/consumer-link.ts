import { realTime, type Timer } from '../../../../base/clock.ts';
import { RELEASED, type DeliveryState } from '../../../../transport/amqp10/delivery-state.ts';
import type {
  AttachAnswer,
  OutgoingDelivery,
  OutgoingLink,
  Sender,
  Terminus,
} from '../../../../transport/amqp10/dialect.ts';
import { refuseSelector } from '../../../../transport/amqp10/jms-selector.ts';
import { AmqpError, CONDITIONS } from '../../../../transport/amqp10/types/errors.ts';
import { as, NO_FIELDS } from '../../../../transport/amqp10/types/value.ts';
import { channelOf } from '../../mapping/queue-channel.ts';
import { readyCount } from '../../channel/checks.ts';
import type { Consumer } from '../../channel/consuming/consumer.ts';
import { REPLY_QUEUE } from '../../topology/direct-replies.ts';
import type { SettleHow } from '../../channel/host.ts';
import { recount } from '../../channel/remote-queue.ts';
import { AMQP_LIMITS } from '../../config.ts';
import type { Queue } from '../../model/types.ts';
import type { ChannelDelivery, TranslatedChannel } from '../../translated/channel.ts';
import type { TranslatedConnection } from '../../translated/connection.ts';
import { EMPTY_TABLE, type FieldTable, type FieldValue } from '../../wire/field-table.ts';
import { decodeProperties } from '../../wire/properties.ts';
import { VOLATILE_QUEUE } from '../descriptor.ts';
import { endLink, notFound } from '../errors.ts';
import { Presenter } from '../messages/delivered.ts';
import { shortText } from '../messages/field-values.ts';
import { settleAnnotated } from './annotated-outcomes.ts';
import { readFilters, type Filters } from './filters.ts';
import {
  dynamicTerminus,
  addressOf,
  bind,
  declareForLink,
  declareNamed,
  requireTemporary,
  TEMPORARY_QUEUE,
} from './nodes.ts';
import { OverdueDeliveries } from './overdue-deliveries.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import { decodeSelector, encodeSelector } from './queue-selector.ts';
import { AMQP_POINTS } from '../../strict-points.ts';
import { LINK_RIGHTS } from '../rights.ts';
import { addRecheck } from './rechecks.ts';

/** While a client drains, the pause between two looks at whether the queue has more for it. */
const DRAIN_POLL_MS = 2;
const OUTCOMES = ['accepted', 'rejected', 'released', 'modified'].map((name) => `amqp:${name}:list`);
const STREAM_CAPABILITIES = ['AMQP_FILTEX_PROP_V1_0', 'AMQP_FILTEX_SQL_V1_0'];

/** Serves a link on which the client receives. */
export async function attachConsumer(connection: TranslatedConnection, link: OutgoingLink): Promise<void> {
  const { source } = link.request;
  const consumer = new ConsumerLink(connection, link);
  if (source?.dynamic === true && source.capabilities?.includes(VOLATILE_QUEUE) === true)
    await consumer.takeReplies();
  else await consumer.consume();
}

class ConsumerLink {
  readonly #connection: TranslatedConnection;
  readonly #link: OutgoingLink;
  readonly #channel: TranslatedChannel;
  readonly #isSettled: boolean;
  /** Undefined for direct reply-to. */
  #queue: Queue | undefined;
  #consumer: Consumer | undefined;
  #sender: Sender<number> | undefined;
  #presenter = new Presenter('classic');
  #matches: Filters['matches'];
  #poll: Timer | undefined;
  /** Set if a consumer timeout does not end the link. */
  #overdue: OverdueDeliveries | undefined;

  constructor(connection: TranslatedConnection, link: OutgoingLink) {
    this.#connection = connection;
    this.#link = link;
    this.#isSettled = link.request.senderSettleMode === 'settled';
    this.#channel = connection.openChannel({
      deliver: (delivery) => this.#guard(() => this.#deliver(delivery)),
      cancelled: () => this.#guard(() => this.#onCancelled()),
      closed: (error) => endLink(connection, link, error),
    });
    const { model } = this.#channel;
    model.prefetch = connection.context.config.maxUnacked;
    model.credit.linkCredit = () => (this.#sender?.isBlocked === false ? this.#sender.credit : 0);
    model.credit.isLinkBlocked = () => this.#sender?.isBlocked === true;
    link.onEnd(() => {
      this.#poll?.cancel();
      this.#channel.close();
    });
  }

  async consume(): Promise<void> {
    const { queue, source, isPrivate } = await resolveSource(this.#connection, this.#channel, this.#link);
    const isStream = queue.type === 'stream';
    const { applied, offset, matches } = readFilters(this.#link.request, isStream);
    if (!isStream && matches !== undefined)
      this.#connection.context.strict.hit(
        AMQP_POINTS['rabbitmq-queue-filter'],
        isPrivate ? (source.address ?? '') : queue.channel,
        `A receiver of '${source.address ?? ''}' has a selector or a filter, which RabbitMQ applies only to streams.`,
        (problem) => new AmqpError(CONDITIONS.notImplemented, problem),
      );
    this.#warnOfIgnored(queue, applied);
    const priority = as.integer(this.#link.request.properties.get('rabbitmq:priority'));
    const table = new Map<string, FieldValue>();
    if (offset !== undefined) table.set('x-stream-offset', offset);
    if (priority !== undefined) table.set('x-priority', { tag: 'l', value: BigInt(priority) });
    if (rulesOf(this.#connection.context.config).releasesOverdue) this.#releaseOverdue(table);
    this.#queue = queue;
    if (isStream || isPrivate) this.#matches = matches;
    else if (matches !== undefined) this.#select(encodeSelector(queue.name, applied));
    this.#presenter = new Presenter(
      queue.type,
      (name) => this.#connection.session.vhost.queues.get(name)?.type,
    );
    await this.#start(queue.name, table);
    [this.#consumer] = this.#channel.model.consumers.values();
    const outcomes = source.outcomes?.length ? source.outcomes : OUTCOMES;
    this.#accept({
      source: { ...source, filter: applied, defaultOutcome: RELEASED, outcomes },
      offeredCapabilities: isStream ? STREAM_CAPABILITIES : [],
    });
  }

  /** Adds the link's own timeout to the consumer's arguments in `table`. */
  #releaseOverdue(table: Map<string, FieldValue>): void {
    const own = as.integer(this.#link.request.properties.get('rabbitmq:consumer-timeout'));
    if (own !== undefined) table.set('x-consumer-timeout', { tag: 'l', value: BigInt(own) });
    if (this.#isSettled) return;
    const overdue = new OverdueDeliveries(this.#channel);
    this.#overdue = overdue;
    this.#channel.model.onOverdue = (consumer, tag) => this.#guard(() => overdue.release(consumer, tag));
  }

  /** The messages that do not match stay in the queue for other consumers. */
  #select(selectorSource: string): void {
    const { clock, placement } = this.#connection.context;
    // In a cluster, the queue's leader compiles it.
    this.#channel.model.selector = placement.isPartitioned
      ? { selectorSource }
      : { selector: decodeSelector(selectorSource, clock) };
  }

  #warnOfIgnored({ name: queue }: Queue, applied: Filters['applied']): void {
    const { topology, vhost } = this.#connection.session;
    const names = [...(this.#link.request.source?.filter?.keys() ?? [])].filter((name) => !applied.has(name));
    topology.ignored.check('link filter', names, { vhost: vhost.name, queue });
  }

  /** Direct reply-to: replies come straight from their publishers, and are never stored. */
  async takeReplies(): Promise<void> {
    refuseSelector(this.#link.request, 'with direct reply-to');
    if (!this.#isSettled)
      throw new AmqpError(
        CONDITIONS.notImplemented,
        `'${VOLATILE_QUEUE}' needs the sender settle mode 'settled'`,
      );
    await this.#start(REPLY_QUEUE, EMPTY_TABLE);
    const source = dynamicTerminus(this.#channel.model.replyConsumer?.name ?? '', VOLATILE_QUEUE);
    this.#accept({ source: { ...source, distributionMode: 'move' } });
  }

  /** Settled deliveries are acknowledged when they are sent, so that one which finds no credit can go back to its queue. */
  async #start(queue: string, table: FieldTable): Promise<void> {
    await this.#channel.call('basic.consume', {
      ticket: 0,
      queue,
      consumerTag: shortText(this.#link.request.name) ?? '',
      noLocal: false,
      noAck: this.#queue === undefined,
      exclusive: false,
      nowait: false,
      arguments: table,
    });
  }

  #accept(answer: AttachAnswer): void {
    this.#sender = this.#link.accept<number>(
      { ...answer, senderSettleMode: this.#isSettled ? 'settled' : 'unsettled' },
      {
        flow: () => this.#guard(() => this.#onFlow()),
        disposition: (delivery, state) => this.#guard(() => this.#onDisposition(delivery, state)),
      },
    );
  }

  #guard(step: () => void): void {
    try {
      step();
    } catch (caught) {
      endLink(this.#connection, this.#link, caught);
    }
  }

  #deliver({ tag, content }: ChannelDelivery): void {
    const sender = this.#sender;
    if (sender === undefined || this.#link.isEnded) return;
    if (this.#queue === undefined) {
      // As in RabbitMQ, a reply is dropped if its requester has no credit or does not read.
      if (sender.credit > 0 && sender.waitingBytes < AMQP_LIMITS.replyBufferBytes)
        sender.send(this.#presenter.present(content), { context: tag });
      else this.#dropReply(content);
      return;
    }
    const pieces = this.#presenter.present(content);
    if (this.#matches?.(pieces, this.#connection.context.clock.now()) === false) {
      this.#channel.settle(tag, 'ack');
      return;
    }
    this.#checkSize(pieces);
    const delivery = sender.send(pieces, { context: tag });
    if (this.#isSettled) this.#channel.settle(tag, 'ack');
    else if (delivery !== undefined) this.#overdue?.add(delivery);
  }

  #dropReply({ properties }: ChannelDelivery['content']): void {
    const { events, clock, topology, vhost } = this.#connection.session;
    events.drop('slow-subscriber', () => ({
      at: clock.now(),
      resource: channelOf(topology.mapping, vhost.name, REPLY_QUEUE),
      messageId: decodeProperties(properties).messageId ?? '',
      reason: 'the requester of this direct reply has no credit or does not read',
    }));
  }

  #checkSize(pieces: readonly Buffer[]): void {
    const { messageBytesMax } = this.#link.request;
    if (messageBytesMax === undefined) return;
    const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
    if (bytes <= messageBytesMax) return;
    const description = `message size (${bytes} bytes) > maximum message size (${messageBytesMax} bytes)`;
    throw new AmqpError(CONDITIONS.messageSizeExceeded, description);
  }

  #onFlow(): void {
    const [sender, consumer] = [this.#sender, this.#consumer];
    if (sender === undefined) return;
    if (consumer === undefined) {
      sender.finishDrain();
      return;
    }
    if (consumer.credit > sender.credit) this.#channel.model.credit.pause(consumer);
    this.#channel.model.credit.refillCredit(consumer);
    if (sender.isDraining && this.#poll === undefined) this.#pollDrain(0);
  }

  #pollDrain(delayMs: number): void {
    const { broker, clock } = this.#connection.context;
    this.#poll = realTime(clock).after(delayMs, () => {
      const counted = recount(broker, [(this.#queue as Queue).channel]);
      void Promise.resolve(counted).then(() => this.#guard(() => this.#continueDrain()));
    });
  }

  #continueDrain(): void {
    this.#poll = undefined;
    if (this.#sender?.isDraining !== true) return;
    if (this.#hasMore()) {
      this.#pollDrain(DRAIN_POLL_MS);
      return;
    }
    this.#sender.finishDrain();
    this.#onFlow();
  }

  #hasMore(): boolean {
    const { broker } = this.#connection.context;
    const [queue, consumer] = [this.#queue as Queue, this.#consumer as Consumer];
    if (!consumer.active || this.#sender?.credit === 0 || consumer.unacked >= consumer.options.prefetch)
      return false;
    if (this.#channel.model.credit.hasOverdue) return false;
    if (this.#channel.model.selector !== undefined)
      return consumer.isLoading || this.#sender?.isBlocked === true;
    if (queue.type !== 'stream')
      return (
        consumer.isLoading ||
        (readyCount(broker, queue) > 0 && broker.queueStats(queue.channel)?.isBlocked !== true)
      );
    const { events = 0, lastSequence = 0 } = broker.logStats(queue.channel) ?? {};
    return events > 0 && consumer.streamSequence <= lastSequence;
  }

  #onDisposition(delivery: OutgoingDelivery<number>, state: DeliveryState | undefined = RELEASED): void {
    if (this.#connection.session.isLeaving || (state.kind === 'received' && !delivery.isSettled)) return;
    if (this.#overdue?.forget(delivery.context) === true) {
      this.#channel.handOver(delivery.context);
      delivery.settle(RELEASED);
    } else this.#settle(delivery, state);
    if (this.#consumer !== undefined) this.#overdue?.updatePause(this.#consumer);
  }

  #settle(delivery: OutgoingDelivery<number>, state: DeliveryState): void {
    const isAnnotated = state.kind === 'modified' && (state.annotations?.size ?? 0) > 0;
    // As in RabbitMQ, other types of queue ignore the annotations.
    if (isAnnotated && this.#queue?.type === 'quorum') this.#settleAnnotated(delivery.context, state);
    else this.#channel.settle(delivery.context, this.#settlementOf(state));
    delivery.settle(state);
  }

  #settleAnnotated(tag: number, state: DeliveryState & { kind: 'modified' }): void {
    const { annotations = NO_FIELDS, deliveryFailed, undeliverableHere } = state;
    const reserved = [...annotations.keys()].find((name) => !name.startsWith('x-'));
    if (reserved !== undefined)
      throw new AmqpError(
        CONDITIONS.invalidField,
        `The annotation '${reserved}' is reserved. Use a name that begins with 'x-'`,
      );
    const unacked = this.#channel.handOver(tag);
    if (unacked === undefined) return;
    const back = deliveryFailed === true ? 'failed' : 'returned';
    settleAnnotated(this.#connection, unacked, undeliverableHere === true ? 'reject' : back, annotations);
  }

  #settlementOf(state: DeliveryState): SettleHow {
    if (state.kind === 'accepted') return 'ack';
    const modified = state.kind === 'modified' ? state : undefined;
    if (state.kind === 'rejected' || modified?.undeliverableHere === true) return 'reject';
    return modified?.deliveryFailed === true ? 'failed' : 'released';
  }

  /** The queue is gone, the user may no longer read it, or a delivery was not settled in time. */
  #onCancelled(): void {
    const { session } = this.#connection;
    const { name, alive, channel } = this.#queue as Queue;
    LINK_RIGHTS.receiver.needs(session, name);
    const subject = `queue '${name}' in vhost '${session.vhost.name}'`;
    const exists = (session.broker.queueStats(channel) ?? session.broker.logStats(channel)) !== undefined;
    if (!alive || !exists) throw new AmqpError(CONDITIONS.resourceDeleted, `${subject} was deleted`);
    throw new AmqpError(
      CONDITIONS.detachForced,
      `The consumer of ${subject} was cancelled. It may have exceeded its consumer timeout`,
    );
  }
}

/** Finds or declares the queue that a link reads, and gives the source for the answer. A private queue holds only this link's copies. */
async function resolveSource(
  connection: TranslatedConnection,
  channel: TranslatedChannel,
  link: OutgoingLink,
): Promise<{ readonly queue: Queue; readonly source: Terminus; readonly isPrivate: boolean }> {
  const { session, context } = connection;
  const { vhost } = session;
  let source = link.request.source ?? {};
  let name: string;
  let isPrivate = false;
  if (source.dynamic === true) {
    requireTemporary(source);
    name = await declareForLink(channel, link, context.supervise);
    source = { ...dynamicTerminus(name, TEMPORARY_QUEUE), distributionMode: 'move' };
  } else {
    const address = addressOf(context, source);
    if (
      address.queue === undefined &&
      (address.exchange === '' || source.address?.startsWith('/exchanges/') === true)
    )
      throw new AmqpError(
        CONDITIONS.invalidField,
        `Attach refused: '${source.address ?? ''}' is not a source. Use /queues/{queue}`,
      );
    await declareNamed(channel, address, source);
    name = address.queue ?? (await declareForLink(channel, link, context.supervise));
    isPrivate = address.queue === undefined;
    if (address.queue === undefined) await bind(channel, name, address);
  }
  LINK_RIGHTS.receiver.needs(session, name);
  addRecheck(connection, link, () => LINK_RIGHTS.receiver.needs(session, name));
  const queue = vhost.queues.get(name);
  if (queue === undefined) throw notFound('queue', name, vhost.name);
  // A browser would take the messages that it only wants to look at.
  if (source.distributionMode === 'copy' && queue.type !== 'stream')
    throw new AmqpError(
      CONDITIONS.notImplemented,
      `Queue '${name}' cannot be browsed. Only a stream keeps what is read`,
    );
  return { queue, source, isPrivate };
}
