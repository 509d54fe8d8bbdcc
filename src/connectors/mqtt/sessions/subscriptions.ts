import { Slice, inSlices } from '../../../base/slices.ts';
import { realTime } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Parts } from '../parts.ts';
import type { Subscription } from '../publishing/subscriber.ts';
import { subscriberLimits } from '../store/queues.ts';
import { parseFilter, parseSubscription, sampleTopic } from '../topics/filters.ts';
import { shareChannel } from '../topics/names.ts';
import { requireUsableFilter } from '../topics/usable-filter.ts';
import { claimKey, type Claimant } from './claims.ts';
import { Deliveries, OWN_QUEUE } from './deliveries.ts';
import type { Link } from './link.ts';
import type { MqttSession } from './session.ts';
import type { Shares } from './shares.ts';
import type { SourceOptions } from './source.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';
import { NO_HOST } from '../../../core/access/resource.ts';

/** Of all filters of a session. Its registry entry holds them, and may have 1 MiB. */
const FILTERS_LENGTH_MAX = 400_000;
/** A reset deletes the queues of connected clients and creates them again. A queue that is still missing after this long ends the connection. */
const MISSING_QUEUE_MS = 2000;
/** The topic of a message that another protocol has put into a session's queue without naming one. */
const FOREIGN_TOPIC = 'polymq/message';

/** Subscriptions that do not belong to MQTT's topics. */
export interface Mapping {
  /** Whether the filter is the mapping's. */
  owns(filter: string): boolean;
  /** Starts to deliver, and rejects if the client may not have the subscription. */
  start(session: MqttSession, link: Link, subscription: Subscription): Promise<SourceOptions | undefined>;
  /** Without a filter, it stops all. */
  stop(session: MqttSession, filter?: string): void;
}

/** Changes the subscriptions of sessions, and connects them with the tree and with the queues that they read. */
export class Subscriptions {
  readonly #parts: Parts;
  readonly #shares: Shares;
  readonly #mapping: Mapping | undefined;

  constructor(parts: Parts, shares: Shares, mapping: Mapping | undefined) {
    this.#parts = parts;
    this.#shares = shares;
    this.#mapping = mapping;
  }

  /** Stores a session that has a queue. The caller has the session's turn. */
  async save(session: MqttSession): Promise<void> {
    const { queues, config } = this.#parts;
    if (!session.hasQueue || session.isEnded) return;
    const { channel } = session;
    const isNew = !queues.exists(channel);
    const limits = subscriberLimits(config, session.isDurable);
    await queues.save(channel, session.record, limits);
    // After a reset, the connection may still have packet identifiers of the earlier queue in use.
    if (!isNew || queues.isAlias(channel) || session.deliveries !== undefined) return;
    session.firstSequence = queues.lastSequenceOf(channel) + 1;
    if (session.isDurable) await queues.save(channel, session.record, limits);
  }

  /** Throws unless the client may subscribe to the filter. */
  requireAccess(client: Client, text: string): void {
    const { group, filter } = parseFilter(text);
    requireNeeds(client, MQTT_RIGHTS.subscribe.each.filter, filter);
    const channel = group === undefined ? undefined : shareChannel(group, filter);
    if (channel !== undefined && this.#parts.queues.isAlias(channel))
      requireNeeds(client, MQTT_RIGHTS.subscribe.each.aliasedShare, channel);
  }

  /** Resolves when the subscriptions are stored, with the error of each that was refused. They get no messages until `activate`. */
  add(session: MqttSession, wanted: readonly Subscription[]): Promise<ReadonlyMap<Subscription, unknown>> {
    return this.#parts.queues.inTurn(session.channel, async () => {
      const { maxSubscriptions } = this.#parts.config;
      const errors = new Map<Subscription, unknown>();
      const [before, hadQueue] = [session.subscriptions, session.hasQueue];
      const after = new Map(before);
      let length = [...after.keys()].reduce((sum, filter) => sum + filter.length, 0);
      const slice = new Slice();
      // One error serves all filters beyond the limit. A packet can have a million, and each error holds a stack trace.
      let tooMany: BrokerError | undefined;
      for (const one of wanted) {
        if (slice.isSpent()) await slice.next();
        const added = after.has(one.filter) ? 0 : one.filter.length;
        try {
          if (added > 0 && after.size >= maxSubscriptions) {
            tooMany ??= new BrokerError(
              'limit',
              `A session can have ${maxSubscriptions} subscriptions (CONNECTORS_MQTT_MAX_SUBSCRIPTIONS)`,
            );
            errors.set(one, tooMany);
            continue;
          }
          if (added > 0) this.#requireRoom(length + added);
          await this.#prepare(session, one, after.get(one.filter));
          after.set(one.filter, one);
          length += added;
        } catch (error) {
          errors.set(one, error);
        }
      }
      session.subscriptions = after;
      try {
        if (session.isEnded) throw new BrokerError('precondition', 'The session has ended');
        await this.save(session);
      } catch (error) {
        [session.subscriptions, session.hasQueue] = [before, hadQueue];
        for (const one of wanted) {
          errors.set(one, error);
          if (session.isEnded || before?.has(one.filter) !== true) this.#deactivate(session, one);
        }
      }
      return errors;
    });
  }

  /** Resolves when the removal is stored, with whether each filter had a subscription. */
  remove(session: MqttSession, filters: readonly string[]): Promise<readonly boolean[]> {
    return this.#parts.queues.inTurn(session.channel, async () => {
      const before = session.subscriptions;
      const after = (session.subscriptions = new Map(before));
      const existed = filters.map((filter) => after.delete(filter));
      const shared = [...(before?.values() ?? [])].filter(
        (one) => !after.has(one.filter) && this.#shares.of(one) !== undefined,
      );
      // A message that is sent from now on would miss the claim.
      for (const { filter } of shared) session.deliveries?.cancel(filter);
      try {
        const returned = await Promise.all(shared.map((one) => this.#shares.claim(session, one)));
        await this.save(session);
        for (const channel of returned) if (channel !== undefined) this.#deliverClaimed(session, channel);
      } catch (error) {
        if (!session.isEnded) session.subscriptions = before;
        for (const one of shared) this.activate(session, one);
        await this.deliver(session, shared).catch((failure: unknown) => session.link?.fail(failure));
        throw error;
      } finally {
        await inSlices(filters, (filter) => {
          if (session.subscriptions?.has(filter) !== true)
            this.#deactivate(session, before?.get(filter) ?? { filter });
        });
      }
      return existed;
    });
  }

  /** Makes a stored subscription get messages. */
  activate(session: MqttSession, subscription: Subscription): void {
    const { group, filter } = parseSubscription(subscription);
    const isCurrent = !session.isEnded && session.subscriptions?.get(subscription.filter) === subscription;
    if (!isCurrent || this.#mapping?.owns(subscription.filter) === true) return;
    if (group === undefined) this.#parts.tree.set(filter, session, subscription);
    else this.#shares.adopt(group, filter, session);
  }

  restoreClaims(session: MqttSession, { claims = [] }: Claimant): void {
    for (const { sequences, ...options } of claims) {
      const { group = '', filter } = parseSubscription(options);
      const subscription = { ...options, subscriber: session };
      this.#shares.claims.add(session, shareChannel(group, filter), subscription, sequences);
    }
  }

  /** With `keepsShares`, the caller loads the shared subscriptions again. */
  deactivateAll(session: MqttSession, { keepsShares = false } = {}): void {
    for (const one of session.listSubscriptions())
      if (keepsShares) this.#parts.tree.delete(one.filter, session);
      else this.#deactivate(session, one);
    if (keepsShares) return;
    for (const channel of session.claims?.keys() ?? []) this.#shares.claims.end(session, channel);
  }

  /** Lets a connected client consume its own queue, and what these subscriptions read. Rejects if it cannot. */
  async deliver(session: MqttSession, subscriptions: readonly Subscription[]): Promise<void> {
    const { link } = session;
    if (link === undefined) return;
    const own = { broker: this.#parts.reader, leaseMs: 0, channel: session.channel, topic: FOREIGN_TOPIC };
    if (session.hasQueue) this.#consume(session, OWN_QUEUE, own);
    for (const subscription of subscriptions) {
      const { group, filter } = parseSubscription(subscription);
      let options: SourceOptions | undefined;
      if (this.#mapping?.owns(subscription.filter) === true)
        options = await this.#mapping.start(session, link, subscription);
      else if (group !== undefined) {
        const share = this.#shares.get(group, filter);
        this.requireAccess(link.client, subscription.filter);
        options = share && this.#sharedSource(share.channel, subscription);
      }
      if (options === undefined || session.link !== link) continue;
      if (session.deliveries?.replace(subscription.filter, options) === true) continue;
      session.deliveries?.cancel(subscription.filter);
      this.#consume(session, subscription.filter, options);
    }
  }

  /** Sends a client that has reconnected what it has left unacknowledged, unless another member has it by now. */
  async resumeClaims(session: MqttSession): Promise<void> {
    for (const channel of [...(session.claims?.keys() ?? [])]) {
      await this.#parts.queues.inTurn(channel, () => this.#shares.claims.check(channel));
      this.#deliverClaimed(session, channel);
    }
  }

  #deliverClaimed(session: MqttSession, channel: ChannelName): void {
    const claim = session.claims?.get(channel);
    if (claim === undefined || session.link === undefined) return;
    this.#consume(session, claimKey(channel), {
      ...this.#sharedSource(channel, claim.subscription),
      selector: ({ sequence }) => claim.sequences.has(sequence),
    });
  }

  #sharedSource(channel: ChannelName, subscription: Subscription): SourceOptions {
    const topic = sampleTopic(parseFilter(subscription.filter).filter);
    return {
      broker: this.#parts.reader,
      leaseMs: 0,
      channel,
      topic,
      subscription,
      claims: this.#shares.claims,
    };
  }

  /** For a connection that has ended. */
  stopDelivering(session: MqttSession): void {
    session.deliveries?.stop();
    session.deliveries = undefined;
    this.#mapping?.stop(session);
  }

  #consume(session: MqttSession, key: string, options: SourceOptions): void {
    const link = session.link as Link;
    const deliveries = (session.deliveries ??= new Deliveries(this.#parts, session, link));
    deliveries.consume(key, options, (reason) => {
      if (reason.kind !== 'not-found') {
        link.fail(reason);
        return;
      }
      realTime(this.#parts.context.clock).after(MISSING_QUEUE_MS, () => {
        const isWanted = key === OWN_QUEUE || session.subscriptions?.has(key) === true;
        if (isWanted && session.link === link && !deliveries.isConsuming(key)) link.fail(reason);
      });
    });
  }

  #requireRoom(length: number): void {
    if (length > FILTERS_LENGTH_MAX)
      throw new BrokerError(
        'limit',
        `The filters of a session can have ${FILTERS_LENGTH_MAX} characters together`,
      );
  }

  async #prepare(
    session: MqttSession,
    wanted: Subscription,
    replaced: Subscription | undefined,
  ): Promise<void> {
    const { filter: text, qos } = wanted;
    if (this.#mapping?.owns(text) === true) return;
    requireUsableFilter(text);
    const { group, filter } = parseFilter(text);
    if (group !== undefined) {
      wanted.ownGroup = replaced === undefined ? this.#ownGroup(session, group, filter) : replaced.ownGroup;
      await this.#shares.open({ group: wanted.ownGroup ?? group, filter }, session);
    }
    if (qos === 2 || (qos === 1 && group === undefined)) session.hasQueue = true;
  }

  /** A session of the configuration joins the group that it names. */
  #ownGroup({ link, createdBy }: MqttSession, group: string, filter: string): string | undefined {
    const client =
      link?.client ??
      (createdBy === undefined ? undefined : this.#parts.context.clients.clientOf(createdBy, NO_HOST));
    const joined = client && this.#shares.groupToJoin(client, group, filter);
    return joined === group ? undefined : joined;
  }

  #deactivate(session: MqttSession, subscription: Pick<Subscription, 'filter' | 'ownGroup'>): void {
    const text = subscription.filter;
    const { group, filter } = parseSubscription(subscription);
    session.deliveries?.cancel(text);
    this.#mapping?.stop(session, text);
    if (group === undefined) this.#parts.tree.delete(filter, session);
    else this.#shares.leave(this.#shares.get(group, filter), session);
  }
}
