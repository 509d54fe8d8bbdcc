import { realTime, type Clock, type Timer } from '../../../base/clock.js';
import type { IdSource } from '../../../base/ids.js';
import type { Holder } from '../../../base/memory/holder.js';
import { HELD_MESSAGE_BYTES } from '../../../base/memory/holder.js';
import { BrokerError } from '../../../core/errors.js';
import { keptBySender, type OutgoingMessage } from '../../../core/message.js';
import type { LeaseToken, SendOutcome } from '../../../core/queue-types.js';
import type { AmqpChannel } from '../channel/amqp-channel.js';
import type { ClientWriter } from '../channel/client-writer.js';
import type { DirectReplies, ReplyConsumer } from '../channel/direct-replies.js';
import { isReplyName, REPLY_QUEUE } from '../channel/direct-replies.js';
import { AMQP_LIMITS, RABBITMQ_4_DEFAULTS, type AmqpConfig } from '../config.js';
import type { PublishProperties } from '../mapping/publish-properties.js';
import { forStream } from '../topology/stream-delays.js';
import type { Queue } from '../topology/types.js';
import type { PublishMethod } from '../wire/command-reader.js';
import type { Content } from '../wire/frame-writer.js';
import { decodeProperties, encodeProperties } from '../wire/properties.js';
import { ReplyError } from '../wire/reply.js';
import type { Spread } from './batch.js';
import { Batch, UNROUTED } from './batch.js';
import { dropCopy, NOT_STORED, withoutDeletedStreams } from './dropped-copies.js';
import { withoutGone, type Taken } from './gone-queues.js';
import { PublishEvents, type Published, type Reached } from './publish-events.js';
import { keysOf, PublishRouter } from './publish-router.js';
import { reportRefusedCopies, type RefusalHost } from './refused-publishes.js';
import type { Grants } from '../../../core/access/grants.js';
import type { SessionBroker } from '../channel/host.js';
import { checkLargeMessage, checkUserId } from './publish-checks.js';
import { countConfirm, countPublish, countUnroutable } from './publish-counts.js';

export interface PublisherHost extends RefusalHost {
  /** Set for a client without a connection, whose caller reports what is refused. */
  readonly isInProcess?: boolean;
  /** Charged for the publishes that wait while it is blocked. */
  readonly memory?: Holder;
  /** See `SessionLine`. */
  readonly isMoving?: () => boolean;
  readonly broker: SessionBroker;
  readonly grants: Grants;
  readonly ids: IdSource;
  readonly clock: Clock;
  readonly config: AmqpConfig;
  readonly replies: DirectReplies;
  readonly writer: ClientWriter;
  flushSoon(): void;
  /**
   * Called when the broker stops accepting publishes. The connection stops reading until
   * `onUnblocked`.
   */
  onBlocked(reason: string): void;
  onUnblocked(): void;
  /** `pendingBytes` went down. */
  updateReading(): void;
  onFailure(caught: unknown): void;
}

/** RabbitMQ hands a message to a waiting consumer before the disk has it, and confirms it when the disk does. */
const EARLY = { early: true };

type Requester = Pick<ReplyConsumer, 'deliver'>;

const NO_REQUESTERS: readonly Requester[] = [];

/** RabbitMQ 4 counts a direct reply as routed without checking that its requester is still there. */
const ABSENT_REQUESTER: Requester = { deliver: () => true };

/** Sends a publish to its requesters, if it is a direct reply. */
function deliverReply(requesters: readonly Requester[], { publish, read, body }: Published): Reached {
  if (requesters.length === 0) return 'unrouted';
  const content = { route: publish.route, properties: read.bytes, body, sections: read.sections };
  const takers = requesters.filter((requester) => requester.deliver(content));
  if (takers.length === 0) return 'slow-subscriber';
  return takers.every((one) => one === ABSENT_REQUESTER) ? 'inactive-subscriber' : 'requester';
}

/** The maximum number of queues that one batch may send this publish to. */
function queuesPerBatch(queues: readonly Queue[], { read, body }: Published): number {
  // Streams and queues in memory each take a copy of their own.
  const shared = queues.every(({ durable, type }) => durable && type !== 'stream');
  const bytesMax = shared ? AMQP_LIMITS.widePublishBytes : AMQP_LIMITS.batchBytes;
  const fitting = Math.floor(bytesMax / (body.length + read.bytes.length));
  return Math.max(1, Math.min(AMQP_LIMITS.widePublish, fitting));
}

/**
 * Converts publishes to sends. All publishes of one socket read go to the broker in one call. While
 * the broker has no room, batches are held and retried, reading stops, and the client gets
 * connection.blocked.
 */
export class Publisher {
  readonly #host: PublisherHost;
  readonly #router: PublishRouter;
  readonly #events: PublishEvents;
  #batch = new Batch();
  /** Batches the broker had no room for, in order. */
  readonly #held: Batch[] = [];
  #retry: Timer | undefined;
  #stopped = false;
  #pendingBytes = 0;
  /** Counted since the connection opened. */
  published = 0;
  returned = 0;

  constructor(host: PublisherHost) {
    this.#host = host;
    this.#router = new PublishRouter(host);
    this.#events = new PublishEvents(host);
  }

  /** Body bytes whose outcome is not known. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get blocked(): boolean {
    return this.#held.length > 0;
  }

  /** Takes one publish. Throws ReplyError when RabbitMQ would close the channel or connection for it. */
  publish(channel: AmqpChannel, publish: PublishMethod, properties: Buffer, body: Buffer): void {
    const read = this.#forReply(channel, this.#router.read(properties));
    if (read.userId !== undefined) checkUserId(channel.host, publish, read.userId);
    if (body.length > RABBITMQ_4_DEFAULTS.maxMessageSize)
      checkLargeMessage(channel.host, publish, body.length, this.#router.origin(publish, read));
    const routed = this.#router.route(publish, read);
    const delayMs = read.policy?.delayMs ?? 0;
    const queues = delayMs === 0 ? routed : (this.#router.delayQueue(publish, read, routed) ?? routed);
    const observed = this.#host.events.isObserved ? this.#events.observe(publish, read, routed) : undefined;
    const given = { publish, read, body, observed };
    const content = queues === routed ? given : this.#forDelayQueue(given, delayMs);
    const requesters =
      queues.length === 0 || read.extraKeys.length > 0 ? this.#requesters(content) : NO_REQUESTERS;
    this.published++;
    if (this.#router.lastExchange !== undefined) this.#router.lastExchange.published++;
    this.#host.vhost.tracer?.published(
      channel,
      { route: publish.route, properties: read.bytes, body },
      routed,
    );
    if (channel.transaction !== undefined) {
      this.#holdBack(channel, queues, requesters, content);
      if (this.#batch.channels.length === 0 && this.#alarm() !== undefined) {
        // Nothing is stored before the commit. An empty entry in the batch blocks the connection now.
        this.#batch.add(channel, 0, [], []);
        channel.publishesInFlight++;
      }
      return;
    }
    countPublish(channel, this.#router.lastExchange, routed.length);
    const number = channel.confirms?.take() ?? 0;
    const replied = deliverReply(requesters, content);
    if (queues.length === 0) this.#onNoQueue(channel, content, replied);
    else if (observed !== undefined) this.#events.report(content, 'queues');
    if (queues.length > 1 && queues.length > queuesPerBatch(queues, content)) {
      this.#publishWide(channel, number, queues, content);
      return;
    }
    const batch = this.#batch;
    batch.add(channel, number, queues, this.#messages(queues, content));
    channel.publishesInFlight++;
    batch.bytes += body.length;
    batch.sentBytes += (body.length + read.bytes.length) * queues.length;
    this.#pendingBytes += body.length;
    const count = batch.messages.length + batch.events.length;
    if (count >= AMQP_LIMITS.batchMessages || batch.sentBytes >= AMQP_LIMITS.batchBytes) this.flush();
  }

  /** A message's expiration begins when it is routed. */
  #forDelayQueue(content: Published, delayMs: number): Published {
    const publication = content.observed?.provenance?.publication;
    const metadata =
      publication === undefined ? undefined : this.#host.topology.delays?.metadataFor(publication);
    return { ...content, read: { ...content.read, policy: { delayMs } }, metadata };
  }

  #onNoQueue(channel: AmqpChannel, content: Published, reached: Reached): void {
    const { publish, read, body } = content;
    this.#events.report(content, reached);
    if (reached === 'unrouted') countUnroutable(channel, publish.args.mandatory);
    if (publish.args.mandatory && (reached === 'unrouted' || reached === 'slow-subscriber'))
      this.#return(channel, publish, read, body);
  }

  /**
   * Splits a publish that reaches very many queues into several batches, each within the broker's
   * batch limits.
   */
  #publishWide(channel: AmqpChannel, number: number, queues: readonly Queue[], content: Published): void {
    this.flush();
    const { body } = content;
    const step = queuesPerBatch(queues, content);
    const spread: Spread = { parts: Math.ceil(queues.length / step), stored: true };
    this.#pendingBytes += body.length;
    channel.publishesInFlight++;
    for (let from = 0; from < queues.length; from += step) {
      const batch = this.#batch;
      const some = queues.slice(from, from + step);
      batch.add(channel, number, some, this.#messages(some, content));
      batch.spread = spread;
      // The body is pending until the last part has its outcome.
      if (from + step >= queues.length) batch.bytes = body.length;
      this.flush();
    }
  }

  /**
   * For a direct reply-to request, replaces `reply-to` with the name of the channel's reply
   * consumer.
   */
  #forReply(channel: AmqpChannel, read: PublishProperties): PublishProperties {
    if (read.replyTo !== REPLY_QUEUE) return read;
    const { replyConsumer } = channel;
    if (replyConsumer === undefined) throw new ReplyError(406, 'fast reply consumer does not exist');
    const properties = { ...decodeProperties(read.bytes), replyTo: replyConsumer.name };
    return { ...read, replyTo: replyConsumer.name, bytes: encodeProperties(properties) };
  }

  /** The direct reply consumers that a publish reaches. */
  #requesters({ publish, read }: Published): readonly Requester[] {
    if (publish.args.exchange !== '') return NO_REQUESTERS;
    const { config, replies, vhost } = this.#host;
    return [...new Set(keysOf(publish, read))].flatMap(
      (key) =>
        replies.find(vhost, key) ?? (config.rabbitmq4Strict && isReplyName(key) ? ABSENT_REQUESTER : []),
    );
  }

  /**
   * Builds one message for each queue. All but the first are copies, so that the content is stored
   * once.
   */
  #messages(
    queues: readonly Queue[],
    { publish, read, body, observed, metadata }: Published,
  ): OutgoingMessage[] {
    const messages = new Array<OutgoingMessage>(queues.length);
    if (queues.length === 0) return messages;
    const origin = this.#router.origin(publish, read);
    const provenance = publish.isKept === true ? keptBySender(observed?.provenance) : observed?.provenance;
    for (let i = 0; i < queues.length; i++) {
      const { channel, type } = queues[i] as Queue;
      const message = {
        channel,
        body,
        id: observed?.id,
        metadata,
        provenance,
        clientId: this.#host.identity.user,
        policy: read.policy,
        origin,
        priority: read.priority,
        transient: read.transient,
        copyOf: i === 0 ? undefined : messages[0],
      };
      messages[i] = type === 'stream' ? forStream(message) : message;
    }
    return messages;
  }

  /** Adds a publish to a transaction. It is routed now, and sent or returned at the commit. */
  #holdBack(
    channel: AmqpChannel,
    queues: readonly Queue[],
    requesters: readonly Requester[],
    content: Published,
  ): void {
    const { publish, read, body } = content;
    const wire = { route: publish.route, properties: read.bytes, body };
    const returned = queues.length + requesters.length === 0 && publish.args.mandatory;
    if (returned) this.returned++;
    const exchange = this.#router.lastExchange;
    channel.transaction?.publish({
      exchange: publish.args.exchange,
      keys: keysOf(publish, read),
      queues,
      messages: this.#messages(queues, content),
      returned: returned ? wire : undefined,
      committed: () => {
        const reached = deliverReply(requesters, content);
        countPublish(channel, exchange, queues.length);
        if (queues.length > 0) return;
        if (reached === 'unrouted') countUnroutable(channel, returned);
        this.#events.report(content, reached);
      },
      report:
        content.observed && queues.length > 0 ? () => this.#events.report(content, 'queues') : undefined,
      bytes: body.length * Math.max(queues.length, 1),
      memoryBytes: body.length + read.bytes.length + HELD_MESSAGE_BYTES * (queues.length + 1),
    });
  }

  /** Stores messages and acknowledges deliveries atomically, after all earlier publishes. */
  async commit(
    messages: readonly OutgoingMessage[],
    events: readonly OutgoingMessage[],
    acks: readonly LeaseToken[],
  ): Promise<boolean> {
    if (messages.length === 0 && events.length === 0) {
      if (acks.length > 0)
        await this.#host.broker.settle({ tokens: acks, settlement: { kind: 'ack' }, durable: true });
      return true;
    }
    this.flush();
    return new Promise((done) => {
      const batch = new Batch();
      batch.messages.push(...messages);
      batch.events.push(...events);
      batch.commit = { acks, done };
      if (this.blocked) this.#held.push(batch);
      else this.#send(batch);
    });
  }

  /** Passes the current batch to the broker. */
  flush(): void {
    const batch = this.#batch;
    if (batch.channels.length === 0) return;
    this.#batch = new Batch();
    if (this.blocked) {
      this.#addHeld(batch, this.#alarm() ?? 'the broker has no room');
      return;
    }
    this.#send(batch);
  }

  /** Discards the held batches and stops retrying. */
  stop(): void {
    this.#stopped = true;
    this.#retry?.cancel();
    for (const batch of this.#held.splice(0)) {
      const reason = `the connection closed while it was blocked: ${this.#alarm() ?? 'the broker had no room'}`;
      this.#reportRefused([...batch.messages, ...batch.events], () => new BrokerError('unavailable', reason));
      this.#done(batch, undefined);
    }
  }

  #send(batch: Batch): void {
    if (batch.messages.length === 0 && batch.events.length === 0) {
      const alarm = this.#alarm();
      if (alarm === undefined) this.#onOutcomes(batch, []);
      // Deferred, so that the batch is held behind those that the broker is refusing in this tick.
      else setImmediate(() => this.#onRefused(batch, new BrokerError('unavailable', alarm)));
      return;
    }
    this.#store(batch).then(
      (outcomes) => this.#onOutcomes(batch, outcomes),
      (caught: unknown) => this.#onRefused(batch, caught),
    );
  }

  /** The reason for `connection.blocked` during a resource alarm. As in RabbitMQ, a publish that stores nothing blocks too. */
  #alarm(): string | undefined {
    if (this.#host.isMoving?.() === true) return undefined;
    const short = this.#host.broker.resourceAlarms();
    return short.length === 0 ? undefined : `low on ${short.join(' & ')}`;
  }

  /**
   * Stores the messages for queues and streams, and a transaction's acknowledgements, in one
   * journal entry.
   */
  #store({ messages, events, commit }: Batch): Promise<readonly SendOutcome[]> {
    const { grant } = this.#router;
    const isMove = this.#host.isMoving?.() === true;
    if (commit === undefined && events.length === 0 && !isMove) return grant.send(messages, EARLY);
    const append = withoutDeletedStreams(this.#host, events);
    return grant.send(
      messages,
      commit === undefined ? { append, isMove } : { append, allOrNothing: true, acks: commit.acks },
    );
  }

  #onOutcomes(batch: Batch, outcomes: readonly SendOutcome[]): void {
    const taken = withoutGone(this.#host, batch, outcomes);
    this.#reportRefused(batch.messages, (i) => {
      const outcome = outcomes[i];
      return outcome?.ok === false && taken[i]?.ok === false ? outcome.error : undefined;
    });
    this.#done(batch, taken);
    this.#goOn(batch);
  }

  /**
   * If `batch` was the first held batch, sends the next one, or unblocks the connection when none
   * is left.
   */
  #goOn(batch: Batch): void {
    if (this.#held.indexOf(batch) !== 0) return;
    this.#held.shift();
    this.#host.memory?.release('unsettled', batch.bytes);
    const [next] = this.#held;
    if (next !== undefined) this.#send(next);
    else this.#host.onUnblocked();
  }

  #onRefused(batch: Batch, caught: unknown): void {
    const error = BrokerError.from(caught);
    if (error.kind === 'unavailable' && !this.#stopped) {
      this.#hold(batch, error);
      return;
    }
    this.#reportRefused([...batch.messages, ...batch.events], () => error);
    if (error.kind !== 'draining') this.#host.onFailure(error);
    this.#done(batch, undefined);
    this.#goOn(batch);
  }

  #reportRefused(
    copies: readonly OutgoingMessage[],
    errorOf: (index: number) => BrokerError | undefined,
  ): void {
    if (this.#host.events.isObserved && this.#host.isInProcess !== true)
      reportRefusedCopies(this.#host, copies, errorOf);
  }

  #addHeld(batch: Batch, cause: string): void {
    this.#held.push(batch);
    this.#host.memory?.charge('unsettled', batch.bytes);
    const error = new BrokerError(
      'unavailable',
      `the connection is blocked, and the broker will try this message again: ${cause}`,
    );
    this.#reportRefused([...batch.messages, ...batch.events], () => error);
  }

  #hold(batch: Batch, error: BrokerError): void {
    const first = this.#held.length === 0;
    if (!this.#held.includes(batch)) this.#addHeld(batch, error.message);
    if (first) this.#host.onBlocked(error.message);
    this.#retry ??= realTime(this.#host.clock).after(AMQP_LIMITS.blockedRetryMs, () => {
      this.#retry = undefined;
      const next = this.#held[0];
      if (next !== undefined) this.#send(next);
    });
  }

  /** Finishes a batch and resolves its confirms. `outcomes` is undefined if nothing was stored. */
  #done(batch: Batch, outcomes: readonly Taken[] | undefined): void {
    if (batch.ended) return;
    batch.ended = true;
    this.#pendingBytes -= batch.bytes;
    if (outcomes === undefined)
      for (const copy of [...batch.messages, ...batch.events])
        if (copy.provenance?.isKept !== true) dropCopy(this.#host, copy, NOT_STORED);
    const { channels, numbers, counts, spread, returns } = batch;
    if (returns !== undefined)
      for (const { channel, content } of returns) this.#writeReturn(channel, content);
    if (spread !== undefined) {
      if (outcomes?.every((outcome) => outcome.ok) !== true) spread.stored = false;
      if (--spread.parts > 0) return;
      if (!spread.stored) outcomes = undefined;
    }
    let at = 0;
    let last: AmqpChannel | undefined;
    let run = 0;
    for (let i = 0; i < channels.length; i++) {
      const channel = channels[i] as AmqpChannel;
      if (channel !== last) {
        last?.publishesEnded(run);
        last?.confirms?.flush();
        last = channel;
        run = 0;
      }
      run++;
      const count = counts[i] ?? 0;
      let stored = outcomes !== undefined || count === UNROUTED;
      for (const end = at + count; at < end; at++) if (outcomes?.[at]?.ok === false) stored = false;
      const number = numbers[i] ?? 0;
      if (number > 0) channel.confirms?.resolve(number, stored);
      if (number > 0 && stored) countConfirm(channel);
    }
    last?.confirms?.flush();
    last?.publishesEnded(run);
    batch.commit?.done(outcomes?.every((outcome) => outcome.ok) === true);
    this.#host.flushSoon();
    this.#host.updateReading();
  }

  #return(channel: AmqpChannel, publish: PublishMethod, read: PublishProperties, body: Buffer): void {
    this.returned++;
    const content = { route: publish.route, properties: read.bytes, body };
    if (this.#alarm() === undefined) this.#writeReturn(channel, content);
    else (this.#batch.returns ??= []).push({ channel, content });
  }

  #writeReturn(channel: AmqpChannel, content: Content): void {
    if (!channel.closed) this.#host.writer.return(channel.number, 312, 'NO_ROUTE', content);
  }
}
