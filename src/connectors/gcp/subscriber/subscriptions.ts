import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import type { Delivery, LeaseToken } from '../../../core/queue-types.ts';
import { afterJump, type Clock } from '../../../base/clock.ts';
import { Scheduler, Timeouts } from '../../../base/scheduler.ts';
import type { BrokerError } from '../../../core/errors.ts';
import { GCP_LIMITS, type GcpConfig } from '../config.ts';
import { detachedError, notPullable, resourceNotFound, SUBSCRIPTION_MOVED } from '../errors.ts';
import type { Catalog } from '../registry/catalog.ts';
import type { SubscriptionInfo } from '../registry/records.ts';
import { isPush } from '../registry/subscription-rules.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import { ackIdSeed } from '../wire/ack-id.ts';
import { encodeSubscriptionProperties } from '../wire/received-messages.ts';
import { HeldDeliveries, type CreditHolder } from './held-deliveries.ts';
import { LinkedMap } from '../../../base/linked-map.ts';

/** A stream of a subscription, as the subscription sees it. */
export interface SubscriptionStream {
  /** Ends the stream, because the subscription is unavailable or the server is stopping. */
  end(reason: BrokerError | undefined): void;
  /** Asks for more messages if there is room. */
  topUp(): void;
}

/**
 * Schedules `run` for a time in Unix ms. Returns a cancel function, which must not be called after
 * that time.
 */
type CallAt = (time: number, run: () => void) => () => void;

type UseListener = (info: SubscriptionInfo, now: number) => void;

interface LiveParts {
  readonly broker: Broker;
  readonly clock: Clock;
  readonly inflightMax: number;
  readonly callAt: CallAt;
  readonly used: UseListener | undefined;
}

/** How long a repeated acknowledgement succeeds. Clients retry for this long. */
const REPEAT_MS = 10 * 60 * 1000;
const IDS_MAX = 100_000;

/**
 * Remembers recently acknowledged ids of an exactly-once subscription. A client repeats an
 * acknowledgement when the response was lost or told it to retry, and the repetition must succeed
 * too.
 */
class RecentAcks {
  /** The expiry time of each id, oldest first. */
  readonly #until = new LinkedMap<string, number>();

  add(ackId: string, now: number): void {
    this.#until.set(ackId, now + REPEAT_MS);
    for (const [id, until] of this.#until) {
      if (until > now && this.#until.size <= IDS_MAX) return;
      this.#until.delete(id);
    }
  }

  has(ackId: string, now: number): boolean {
    return (this.#until.get(ackId) ?? 0) > now;
  }
}

/** The in-memory state of one subscription. Its idle streams cause no work. */
export class LiveSubscription {
  readonly id: string;
  /** The subscription's own channel name, which may be an alias of another channel. */
  readonly name: ChannelName;
  readonly ackIdSeed: number;
  readonly held = new HeldDeliveries((nextExpiry) => this.#scheduleCheck(nextExpiry));
  readonly streams = new Set<SubscriptionStream>();
  readonly recentAcks = new RecentAcks();
  readonly #parts: LiveParts;
  /** Streams that have room for more messages than the subscription's in-flight limit allows. */
  readonly #short = new Set<SubscriptionStream>();
  /** The smallest headroom that any of these streams saw. */
  #shortAt = Infinity;
  /** The streams' shares may have grown. */
  #sharesGrew = false;
  /** The time of the next check in Unix ms, or Infinity if none is scheduled. */
  #checkAt = Infinity;
  #cancelCheck: () => void = () => undefined;
  #closed = false;
  info: SubscriptionInfo;
  /** The Unix ms of its last use, or 0 if it has not been used since the start. */
  #usedAt = 0;

  constructor(info: SubscriptionInfo, parts: LiveParts) {
    this.id = info.id;
    this.name = subscriptionChannel(info.id);
    this.ackIdSeed = ackIdSeed(`${info.id}\n${info.record.createdAt}`);
    this.info = info;
    this.#parts = parts;
  }

  /** With exactly-once delivery, each acknowledgement is confirmed, and a late one is refused. */
  get exactlyOnce(): boolean {
    return this.info.resource.enableExactlyOnceDelivery;
  }

  /** Whether an ordering key is delivered in batches. Keys have no effect through an alias, whose groups go one message at a time. */
  get batchesKeys(): boolean {
    return this.info.resource.enableMessageOrdering && this.channel() === this.name;
  }

  /** Records a use, which restarts the subscription's expiration time. */
  used(now: number): void {
    this.#usedAt = now;
    this.#parts.used?.(this.info, now);
  }

  /** The Unix ms of its last use. An open stream counts as continuous use. */
  usedAt(now: number): number {
    return this.streams.size > 0 ? now : this.#usedAt;
  }

  /** Throws `precondition` for a detached or push subscription. */
  requirePullable(): void {
    const problem = pullProblem(this.info);
    if (problem !== undefined) throw problem;
  }

  /** The channel behind its name. */
  channel(): ChannelName {
    return this.#parts.broker.resolve(this.name);
  }

  /** The `subscription_properties` of every response. */
  properties(): Uint8Array {
    const { enableExactlyOnceDelivery, enableMessageOrdering } = this.info.resource;
    return encodeSubscriptionProperties(enableExactlyOnceDelivery, enableMessageOrdering);
  }

  /** How many more messages may be leased before the subscription's in-flight limit is reached. */
  headroom(): number {
    const { broker, inflightMax } = this.#parts;
    return Math.max(inflightMax - (broker.queueStats(this.name)?.inFlight ?? 0), 0);
  }

  /**
   * The number of messages that one stream may hold, so that all streams together stay within the
   * in-flight limit.
   */
  streamShare(): number {
    return Math.max(Math.floor(this.#parts.inflightMax / Math.max(this.streams.size, 1)), 1);
  }

  /**
   * Registers a stream that wants more than this headroom. It is topped up when the headroom grows.
   */
  runsShort(stream: SubscriptionStream, headroom: number): void {
    this.#short.add(stream);
    this.#shortAt = Math.min(this.#shortAt, headroom);
    this.#scheduleCheck(this.#parts.clock.now());
  }

  /**
   * Removes a stream, which increases the shares of the others. Its message leases continue.
   * Returns the deliveries that its client has not seen.
   */
  leave(stream: SubscriptionStream & CreditHolder): readonly LeaseToken[] {
    this.streams.delete(stream);
    this.#short.delete(stream);
    const now = this.#parts.clock.now();
    const unseen = this.held.forget(this.channel(), stream, now - GCP_LIMITS.confirmMs);
    if (this.streams.size > 0) {
      this.#sharesGrew = true;
      this.#scheduleCheck(now);
    }
    return unseen;
  }

  /** Follows a clock that was set back by `ms`. */
  rewind(ms: number): void {
    this.#checkAt -= ms;
    this.#usedAt = Math.min(this.#usedAt, this.#parts.clock.now());
  }

  /** Cancels the pending check. No further check is scheduled. */
  close(): void {
    this.#closed = true;
    if (this.#checkAt < Infinity) this.#cancelCheck();
    this.#checkAt = Infinity;
  }

  /**
   * Schedules a check at or soon after `time` (Unix ms). Times are rounded up, so that close
   * requests share one check.
   */
  #scheduleCheck(time: number): void {
    const at = (Math.floor(time / GCP_LIMITS.leaseCheckMs) + 1) * GCP_LIMITS.leaseCheckMs;
    if (at >= this.#checkAt || this.#closed) return;
    if (this.#checkAt < Infinity) this.#cancelCheck();
    this.#checkAt = at;
    this.#cancelCheck = this.#parts.callAt(at, () => {
      this.#checkAt = Infinity;
      this.#check();
    });
  }

  /** Returns the credit of expired message leases, and tops up the streams that wait for credit. */
  #check(): void {
    this.held.expire(this.#parts.clock.now());
    if (this.#sharesGrew) {
      this.#sharesGrew = false;
      for (const stream of this.streams) stream.topUp();
    }
    if (this.#short.size === 0) return;
    if (this.headroom() <= this.#shortAt) {
      this.#scheduleCheck(afterJump(this.#parts.clock));
      return;
    }
    const short = [...this.#short];
    this.#short.clear();
    this.#shortAt = Infinity;
    for (const stream of short) stream.topUp();
  }

  /**
   * The part of a delivery's channel name after the subscription's channel, which its ack id
   * carries.
   */
  suffixOf(channel: ChannelName, delivery: Delivery): string {
    return delivery.channel === channel ? '' : delivery.channel.slice(channel.length);
  }
}

/** All subscriptions in use. */
export class Subscriptions {
  /** Pull calls that wait for a message. */
  readonly waitingPulls = new Set<AbortController>();
  readonly #live = new Map<string, LiveSubscription>();
  readonly #broker: Broker;
  readonly #clock: Clock;
  readonly #catalog: Catalog;
  readonly #config: GcpConfig;
  readonly #scheduler: Scheduler;
  readonly #timeouts = new Timeouts();
  #used: UseListener | undefined;

  constructor(parts: { broker: Broker; clock: Clock; catalog: Catalog; config: GcpConfig }) {
    this.#broker = parts.broker;
    this.#clock = parts.clock;
    this.#catalog = parts.catalog;
    this.#config = parts.config;
    this.#scheduler = new Scheduler(parts.clock);
    this.#scheduler.add(this.#timeouts);
    this.#catalog.onSubscription((id, info) => this.#changed(id, info));
    parts.clock.onRewind?.((ms) => {
      parts.catalog.creationTimes.rewindTo(parts.clock.now(), parts.catalog.subscriptions());
      for (const live of this.#live.values()) live.rewind(ms);
    });
  }

  /** The subscription a full name stands for; throws `invalid-argument` or `not-found`. */
  require(name: string): LiveSubscription {
    const info = this.#catalog.requireSubscription(name);
    const known = this.#live.get(info.id);
    if (known !== undefined) return known;
    const live = new LiveSubscription(info, {
      broker: this.#broker,
      clock: this.#clock,
      inflightMax: this.#config.maxInflightPerSubscription,
      callAt: (time, run) => this.#callAt(time, run),
      used: this.#used,
    });
    this.#live.set(info.id, live);
    return live;
  }

  /** Registers the listener for every use of a subscription. Call it before the first use. */
  onUse(used: UseListener): void {
    this.#used = used;
  }

  /**
   * Drops the subscriptions that another node leads now. Their streams continue on that node.
   */
  placed(placement: Placement): void {
    for (const live of this.#live.values()) {
      // A subscription that is being deleted is skipped, so that its streams end with NOT_FOUND.
      if (placement.owns({ queue: live.name }) || this.#broker.queueStats(live.name) === undefined) continue;
      this.#drop(live, SUBSCRIPTION_MOVED);
    }
  }

  /** When a subscription was last used in Unix ms, or 0 if it has not been used since the start. */
  usedAt(id: string, now: number): number {
    return this.#live.get(id)?.usedAt(now) ?? 0;
  }

  get streamCount(): number {
    let count = 0;
    for (const { streams } of this.#live.values()) count += streams.size;
    return count;
  }

  /** Messages held by streams. */
  get heldCount(): number {
    let count = 0;
    for (const { held } of this.#live.values()) count += held.count;
    return count;
  }

  /** Returns all credit to the streams, after all messages were removed. */
  releaseAll(): void {
    for (const { held } of this.#live.values()) held.releaseAll();
  }

  /** Cancels all scheduled checks. */
  stop(): void {
    this.#scheduler.stop();
  }

  /** Ends every stream and every waiting Pull, for a shutdown. */
  endWaits(): void {
    for (const pull of this.waitingPulls) pull.abort();
    for (const { streams } of this.#live.values()) for (const stream of [...streams]) stream.end(undefined);
  }

  #callAt(time: number, run: () => void): () => void {
    const timeout = this.#timeouts.set(time, run);
    this.#scheduler.poke();
    return () => this.#timeouts.cancel(timeout);
  }

  #changed(id: string, info: SubscriptionInfo | undefined): void {
    const live = this.#live.get(id);
    if (live === undefined) return;
    if (info !== undefined && info.record.createdAt === live.info.record.createdAt) {
      live.info = info;
      const problem = pullProblem(info);
      if (problem !== undefined) for (const stream of [...live.streams]) stream.end(problem);
      return;
    }
    this.#drop(live, resourceNotFound(id));
  }

  #drop(live: LiveSubscription, reason: BrokerError | undefined): void {
    this.#live.delete(live.id);
    live.close();
    for (const stream of [...live.streams]) stream.end(reason);
  }
}

/** Why a subscription cannot be pulled from, if so. */
function pullProblem({ resource }: SubscriptionInfo): BrokerError | undefined {
  if (resource.detached) return detachedError();
  return isPush(resource) ? notPullable() : undefined;
}
