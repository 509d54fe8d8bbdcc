import { unpinned } from '../../../base/memory/owned-bytes.ts';
import type { IdSource } from '../../../base/ids.ts';
import { HELD_MESSAGE_BYTES } from '../../../base/memory/holder.ts';
import { keptBySender, type OutgoingMessage, type MessagePolicy } from '../../../core/message.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import {
  type DirectReplies,
  type ReplyConsumer,
  isReplyName,
  REPLY_QUEUE,
} from '../topology/direct-replies.ts';
import { AMQP_LIMITS, type AmqpConfig } from '../config.ts';
import { RABBITMQ_4_DEFAULTS, rulesOf } from '../rabbitmq-versions.ts';
import { keysOf, DURATION_MS_MAX, type PublishProperties } from '../mapping/publish-properties.ts';
import { forStream, streamOf } from '../topology/stream-delays.ts';
import type { Exchange, Queue } from '../model/types.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import type { Content } from '../wire/frame-writer.ts';
import { decodeProperties, encodeProperties } from '../wire/properties.ts';
import { ReplyError } from '../wire/reply.ts';
import { PublishEvents, type Published, type Reached } from '../tracing/publish-events.ts';
import { PublishRouter } from './router.ts';
import type { Grants } from '../../../core/access/grants.ts';
import { checkLargeMessage, checkUserId } from '../channel/checks.ts';
import { Batches, type BatchesHost } from './batches.ts';
import { fullQuotaOf, refuseForQuota, reachedLimitOf } from './quota-refusal.ts';
import type { Clock } from '../../../base/clock.ts';
import type { Topology } from '../topology/topology.ts';
import type { Vhost } from '../topology/vhost.ts';
import type { Commit, HeldPublish } from '../channel/transaction.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../../core/errors.ts';
import type { Delays } from '../channel/host.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';
import type { ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import { PendingPublish } from './pending-publish.ts';

export interface PublisherHost extends BatchesHost {
  readonly grants: Grants;
  readonly ids: IdSource;
  readonly config: AmqpConfig;
  readonly replies: DirectReplies;
  readonly delays: Delays;
}

/** A publish as its client has sent it. `properties` is an encoded property list. */
export interface IncomingPublish {
  readonly publish: PublishMethod;
  readonly properties: Buffer;
  readonly body: Buffer;
}

/** A refused publish gets its outcome from the code that answers it. */
export type Taken = PendingPublish | 'refused' | 'in-transaction';

type Requester = Pick<ReplyConsumer, 'deliver'>;

const NO_BODY = Buffer.alloc(0);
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

/** Whether a publish is too large to share a journal entry with others, and may need several. */
function isWide(queues: readonly Queue[], copyBytes: number): boolean {
  // Streams and queues in memory each take a copy of their own.
  const shared = queues.every(({ durable, type }) => durable && type !== 'stream');
  const bytesMax = shared ? AMQP_LIMITS.widePublishBytes : AMQP_LIMITS.batchBytes;
  return queues.length > AMQP_LIMITS.widePublish || queues.length * copyBytes > bytesMax;
}

function wireContent({ publish, read, body }: Published): Content {
  return { route: publish.route, properties: read.bytes, body };
}

/** Counts a publish for the management API. `exchange` is undefined for the default exchange. */
function countPublish(channel: AmqpChannel, exchange: Exchange | undefined, copies: number): void {
  const { traffic, vhost } = channel.host;
  const counts =
    exchange === undefined ? vhost.defaultExchangeCounts : (exchange.counts ??= { in: 0, out: 0 });
  counts.in++;
  counts.out += copies;
  channel.counts.published++;
  vhost.counts.published++;
  traffic.publishing.published++;
  traffic.routed += copies;
}

/** Checks and routes the publishes of one connection, and makes a copy for each queue. `Batches` then stores and confirms them. */
export class Publisher {
  readonly batches: Batches;
  protected readonly router: PublishRouter;
  readonly #host: PublisherHost;
  readonly #events: PublishEvents;
  /** Counted since the connection opened. */
  published = 0;
  returned = 0;

  constructor(host: PublisherHost) {
    this.#host = host;
    this.router = new PublishRouter(host);
    this.batches = new Batches(host, this.router, (pending) => this.#routeAgainSoon(pending));
    this.#events = new PublishEvents(host);
  }

  /** Takes one publish. Throws ReplyError when RabbitMQ would close the channel or connection for it, and the caller then refuses `recorded`. */
  publish(channel: AmqpChannel, recorded: RecordedPublish, message: IncomingPublish): void {
    const next = this.take(channel, recorded, message);
    if (next instanceof PendingPublish) this.#addCopies(next);
    else if (next === 'in-transaction') recorded.accept(next);
  }

  /** The storage quota for which `publish` would refuse this message now. */
  reachedLimitOf(message: IncomingPublish): ReachedLimit | undefined {
    return reachedLimitOf(this.#host, this.router, message);
  }

  /** Checks and routes a publish. The result is its outcome, or what `Batches` gives an outcome. */
  protected take(channel: AmqpChannel, recorded: RecordedPublish, message: IncomingPublish): Taken {
    const { publish, properties, body } = message;
    const read = this.#forReply(channel, this.router.read(properties));
    if (read.userId !== undefined) checkUserId(channel.host, publish, read.userId);
    if (body.length > RABBITMQ_4_DEFAULTS.maxMessageSize)
      checkLargeMessage(channel.host, publish, body.length, this.router.origin(publish, read));
    const routed = this.router.route(publish, read);
    const delayMs = read.policy?.delayMs ?? 0;
    const queues = delayMs === 0 ? routed : (this.router.delayQueue(publish, read, routed) ?? routed);
    const refusal = this.#host.clients.storageQuotas?.refusalFor(
      fullQuotaOf(this.#host, publish, queues, routed),
    );
    if (refusal !== undefined)
      return refuseForQuota(
        this.#host,
        { channel, recorded },
        { publish, read, body, observed: undefined },
        refusal,
      );
    const observed = this.#host.events.isObserved ? this.#events.observe(publish, read, routed) : undefined;
    const given = {
      publish,
      read,
      body: channel.transaction === undefined ? body : unpinned(body),
      observed,
    };
    const content = queues === routed ? given : this.#forDelayQueue(given, delayMs);
    const requesters =
      queues.length === 0 || read.extraKeys.length > 0 ? this.#requesters(content) : NO_REQUESTERS;
    this.published++;
    if (this.router.lastExchange !== undefined) this.router.lastExchange.published++;
    this.#host.vhost.tracer?.published(channel, wireContent(content), routed);
    if (channel.transaction !== undefined) {
      this.#holdBack(channel, recorded, this.#held(channel, { queues, content }, requesters), content);
      return 'in-transaction';
    }
    countPublish(channel, this.router.lastExchange, routed.length);
    const number = channel.confirms?.take() ?? 0;
    const replied = deliverReply(requesters, content);
    const isRouted = queues.length > 0;
    if (!isRouted) this.#reportNoQueue(channel, content, replied);
    else if (observed !== undefined) this.#events.report(content, 'queues');
    const pending = new PendingPublish({ channel, recorded, number }, content, queues);
    if (!isRouted) this.#return(pending, replied);
    return pending;
  }

  /** This node's topology loses a queue a moment after the broker does. */
  #routeAgainSoon(pending: PendingPublish): void {
    const { topology, vhost } = this.#host;
    const { channel, queues, orphans = [] } = pending;
    const missed = new Set(orphans.map((copy) => streamOf(copy.channel)));
    const reached = [...(pending.reached ?? []), ...queues.filter((queue) => !missed.has(queue.channel))];
    const deleted = queues.filter((queue) => missed.has(queue.channel));
    const settled = Promise.resolve(topology.deletionsSettle(vhost, deleted));
    channel.publishes
      .later(pending.recorded, settled, () => this.#routeAgain(pending, reached, deleted), pending.group)
      .catch((caught: unknown) => this.#host.onFailure(caught));
  }

  /** Stores a publish as if it had come after the deletion of its queues, except where it is stored already. */
  #routeAgain(
    { channel, recorded, number, content, uncountedDrops }: PendingPublish,
    reached: readonly Queue[],
    deleted: readonly Queue[],
  ): void {
    // The broker's own queues are never marked as deleted, so the publish would take the same way for ever.
    const next = deleted.every(({ alive }) => alive)
      ? { content, queues: [] }
      : this.#reroute(content, reached);
    const pending = new PendingPublish({ channel, recorded, number }, next.content, next.queues);
    pending.reached = reached;
    const isUnrouted = reached.length + next.queues.length === 0;
    if (isUnrouted) this.#return(pending, 'unrouted');
    if (uncountedDrops > 0 && next.queues.length === 0 && !(isUnrouted && content.publish.args.mandatory))
      this.#host.events.countDrops('deleted', uncountedDrops);
    this.#addCopies(pending);
    this.batches.flush();
  }

  /** The queues that a publish reaches now, besides those in `reached`, and its content for them. */
  #reroute(content: Published, reached: readonly Queue[]): Pick<PendingPublish, 'content' | 'queues'> {
    const { publish, read } = content;
    const routed = this.router.routeAgain(publish, read);
    const delayMs = read.policy?.delayMs ?? 0;
    const waitsIn =
      delayMs === 0 || reached.length > 0 ? undefined : this.router.delayQueue(publish, read, routed);
    if (waitsIn !== undefined) return { content: this.#forDelayQueue(content, delayMs), queues: waitsIn };
    const channels = new Set(reached.map(({ channel }) => channel));
    return { content, queues: routed.filter(({ channel }) => !channels.has(channel)) };
  }

  #addCopies(pending: PendingPublish): void {
    const { queues, content } = pending;
    const copyBytes = content.body.length + content.read.bytes.length;
    const copies = this.#messages(queues, content);
    if (queues.length > 1 && isWide(queues, copyBytes)) this.batches.addWide(pending, copies);
    else this.batches.add(pending, copies, copyBytes);
  }

  /** A message's expiration begins when it is routed. */
  #forDelayQueue(content: Published, delayMs: number): Published {
    const publication = content.observed?.provenance?.publication;
    const metadata = publication === undefined ? undefined : this.#host.delays.metadataFor(publication);
    return { ...content, read: { ...content.read, policy: { delayMs } }, metadata };
  }

  #reportNoQueue(channel: AmqpChannel, content: Published, reached: Reached): void {
    this.#events.report(content, reached);
    if (reached !== 'unrouted') return;
    const count = content.publish.args.mandatory ? 'returned' : 'dropped';
    channel.counts[count]++;
    this.#host.vhost.counts[count]++;
    channel.host.traffic.publishing[count]++;
  }

  /** Sends a mandatory publish that nobody took back to its client. During a resource alarm, it is sent afterwards. */
  #return(pending: PendingPublish, reached: Reached): void {
    const { channel, content } = pending;
    if (!content.publish.args.mandatory || (reached !== 'unrouted' && reached !== 'slow-subscriber')) return;
    this.returned++;
    channel.onReturned?.(pending.number);
    if (this.batches.alarm() === undefined) channel.returnUnroutable(wireContent(content));
    else pending.returned = wireContent(content);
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
    const origin = this.router.origin(publish, read);
    const provenance = publish.isKept === true ? keptBySender(observed?.provenance) : observed?.provenance;
    for (let i = 0; i < queues.length; i++) {
      const queue = queues[i] as Queue;
      const { channel, type } = queue;
      const message = {
        channel,
        body,
        id: observed?.id,
        metadata,
        provenance,
        clientId: this.#host.identity.user,
        policy:
          read.priority === undefined && read.deliveryTime === undefined
            ? read.policy
            : policyFor(this.#host, queue, read),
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
  #holdBack(channel: AmqpChannel, recorded: RecordedPublish, held: HeldPublish, content: Published): void {
    channel.transaction?.publish(held);
    if (this.batches.alarm() === undefined) return;
    // Nothing is stored before the commit. An empty entry in the batch blocks the connection now.
    const empty = new PendingPublish({ channel, recorded, number: 0 }, { ...content, body: NO_BODY }, []);
    this.batches.add(empty, [], 0);
  }

  #held(
    channel: AmqpChannel,
    { queues, content }: Pick<PendingPublish, 'content' | 'queues'>,
    requesters: readonly Requester[],
  ): HeldPublish {
    const { publish, read, body } = content;
    const returned = queues.length + requesters.length === 0 && publish.args.mandatory;
    if (returned) this.returned++;
    const exchange = this.#host.vhost.exchanges.get(publish.args.exchange);
    return {
      exchange: publish.args.exchange,
      keys: keysOf(publish, read),
      queues,
      messages: this.#messages(queues, content),
      returned: returned ? wireContent(content) : undefined,
      routeAgain: (kept) => {
        const next = this.#reroute(content, kept);
        const all = [...kept, ...next.queues];
        const observed = content.observed && this.#events.observe(publish, read, all);
        return this.#held(channel, { queues: all, content: { ...next.content, observed } }, requesters);
      },
      committed: () => {
        const reached = deliverReply(requesters, content);
        countPublish(channel, exchange, queues.length);
        if (queues.length === 0) this.#reportNoQueue(channel, content, reached);
      },
      report:
        content.observed && queues.length > 0 ? () => this.#events.report(content, 'queues') : undefined,
      bytes: body.length * Math.max(queues.length, 1),
      memoryBytes: body.length + read.bytes.length + HELD_MESSAGE_BYTES * (queues.length + 1),
    };
  }

  /** Stores messages and acknowledges deliveries atomically, after all earlier publishes. */
  async commit(commit: Commit): Promise<boolean> {
    const { messages, events, acks } = commit;
    if (messages.length > 0 || events.length > 0) return this.batches.commit(commit);
    if (acks.length === 0) return true;
    const { broker, placement } = this.#host;
    const { refused } = await broker.settle({ tokens: acks, settlement: { kind: 'ack' }, durable: true });
    // On a single node, such a message was purged. In a cluster, another consumer may have it.
    if (refused.length === 0 || !placement.isPartitioned) return true;
    if (refused.length === acks.length) throw new BrokerError('lease-lost', 'A lease has ended');
    throw new BrokerError('unavailable', 'some of its messages were requeued or removed', OUTCOME_UNKNOWN);
  }
}

interface Host {
  readonly clock: Clock;
  readonly config: AmqpConfig;
  readonly topology: Topology;
  readonly vhost: Vhost;
}

/** The policy of one queue's copy of a message that has a priority or a delivery time. It warns if the queue ignores either. */
function policyFor(
  { clock, config, topology: { ignored }, vhost }: Host,
  { name, type }: Queue,
  { policy, priority = 0, deliveryTime = 0 }: PublishProperties,
): MessagePolicy | undefined {
  const where = { vhost: vhost.name, queue: name };
  if (type === 'quorum' && priority > 0 && config.rabbitmqVersion === undefined)
    ignored.needsVersion('A quorum queue ignores the priority of a message', '4.0', where);
  if (deliveryTime === 0 || deliveryTime <= clock.now()) return policy;
  if (type !== 'quorum') ignored.check('message annotation', ['x-opt-delivery-time'], where);
  else if (rulesOf(config).delaysByDeliveryTime)
    return { ...policy, dueAt: Math.min(deliveryTime, clock.now() + DURATION_MS_MAX) };
  else ignored.needsVersion('A quorum queue delivers a message before its x-opt-delivery-time', '4.4', where);
  return policy;
}
