import type { Client } from '../../../core/access/gatekeeper.ts';
import { qualifiedName } from '../../../core/access/groups.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import type { Parts } from '../parts.ts';
import { copyingAll, type Subscriber, type Subscription } from '../publishing/subscriber.ts';
import { recordsWith, subscriberLimits } from '../store/queues.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';
import { parseSubscription } from '../topics/filters.ts';
import { SHARE_PREFIX, shareChannel, topicChannel } from '../topics/names.ts';
import type { Qos } from '../wire/packets.ts';
import { Claims, type Claimant } from './claims.ts';
import type { MqttSession } from './session.ts';

export interface ShareRecord {
  readonly group: string;
  readonly filter: string;
  /** It was declared or created through the admin API, and stays without subscribers. */
  readonly isKept?: boolean | undefined;
  /** That user's access rules decide what it collects. */
  readonly createdBy?: string | undefined;
  /** Only its queue is left, with the messages that former members have claims on. */
  readonly isEnded?: true;
  /** A copy of those claims, which only old stores have. It is the only one if a release that knew no claims has rewritten the sessions. */
  readonly claimants?: readonly Claimant[];
}

/** A shared subscription: one queue, which the connected members consume together. */
export class Share implements Subscriber {
  readonly channel: ChannelName;
  readonly members = new Set<MqttSession>();
  record: ShareRecord;

  constructor(record: ShareRecord) {
    this.channel = shareChannel(record.group, record.filter);
    this.record = record;
  }

  queues(qos: Qos): boolean {
    return qos > 0 || this.record.isKept === true || this.hasMember(({ link }) => link !== undefined);
  }

  expiresInQueue(): boolean {
    return true;
  }

  mayRead(may: (user: string | undefined) => boolean): boolean {
    return this.record.isKept === true
      ? may(this.record.createdBy)
      : this.hasMember((one) => one.mayRead(may));
  }

  hasMember(test: (session: MqttSession) => boolean): boolean {
    for (const member of this.members) if (test(member)) return true;
    return false;
  }
}

/** The shared subscriptions. One ends with its last member, unless it is kept. Its queue stays for as long as it has claims. */
export class Shares {
  readonly claims: Claims;
  readonly #parts: Parts;
  readonly #shares = new Map<ChannelName, Share>();
  /** Those that have ended, and still have their queue. */
  readonly #ended = new Map<ChannelName, ShareRecord>();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.claims = new Claims(parts.queues, (channel) => {
      if (this.#ended.has(channel)) this.#clearInTurn(channel).catch((error: unknown) => this.#warn(error));
    });
  }

  get count(): number {
    return this.#shares.size;
  }

  get(group: string, filter: string): Share | undefined {
    return this.#shares.get(shareChannel(group, filter));
  }

  of(subscription: Subscription): Share | undefined {
    const { group, filter } = parseSubscription(subscription);
    return group === undefined ? undefined : this.get(group, filter);
  }

  /** The group that a client joins under this name. Throws `forbidden` for a kept one or another user's, unless it has the right. */
  groupToJoin(client: Client, group: string, filter: string): string {
    if (!client.isChecked || this.#parts.queues.isAlias(shareChannel(group, filter))) return group;
    // A user's sessions stay together when its rights or the setting change. Otherwise it would get each message twice.
    const generation = client.generation();
    const joined = [qualifiedName(group, client.clientId), group].find((name) =>
      this.get(name, filter)?.hasMember((one) => one.belongsTo(client.clientId, generation)),
    );
    if (joined !== undefined) return joined;
    const shared = this.get(group, filter);
    if (shared?.record.isKept === true) requireNeeds(client, MQTT_RIGHTS.subscribe.each.keptShare, group);
    const members = [...new Set(Array.from(shared?.members ?? [], ({ user }) => user ?? []).flat())];
    return client.joinGroup({ kind: 'queue', channel: topicChannel(filter), group, members });
  }

  /** Replaces those in memory with those of the registry, which have no members yet. */
  load(): void {
    for (const share of [...this.#shares.values()]) this.#forget(share);
    this.claims.clear();
    this.#ended.clear();
    for (const [channel, record] of recordsWith<ShareRecord>(this.#parts.queues.registry, SHARE_PREFIX))
      if (record.isEnded === true) this.#ended.set(channel, record);
      else this.#activate(new Share(record));
  }

  /** The stored claims on those that have ended. */
  claimants(): Claimant[] {
    return [...this.#ended.values()].flatMap(({ claimants = [] }) => claimants);
  }

  /** Adds a member in memory. `repair` stores what is missing then. */
  adopt(group: string, filter: string, member: MqttSession): void {
    const share = this.get(group, filter) ?? new Share({ group, filter });
    share.members.add(member);
    this.#activate(share);
    this.claims.end(member, share.channel);
  }

  /** Removes those without members, and creates the queues that are missing. */
  async repair(): Promise<void> {
    const { queues } = this.#parts;
    for (const channel of this.#ended.keys())
      this.#clearInTurn(channel).catch((error: unknown) => this.#warn(error));
    for (const share of [...this.#shares.values()]) this.#endIfUnused(share);
    await Promise.all(
      Array.from(this.#shares.values(), (share) =>
        queues.inTurn(share.channel, async () => {
          if (this.#shares.get(share.channel) === share) await this.#save(share);
        }),
      ),
    );
  }

  /** Creates it if it is missing. With a `member`, only the group and the filter of `record` count. */
  open(record: ShareRecord, member?: MqttSession): Promise<void> {
    const { queues, config } = this.#parts;
    const channel = shareChannel(record.group, record.filter);
    return queues.inTurn(channel, async () => {
      const isNew = !this.#shares.has(channel);
      if (isNew) {
        const others = this.count + this.#ended.size - (this.#ended.has(channel) ? 1 : 0);
        if (others >= config.maxSessions)
          throw new BrokerError(
            'limit',
            `There are ${others} shared subscriptions already (CONNECTORS_MQTT_MAX_SESSIONS)`,
          );
        // An earlier one has ended, and its backlog must not come back.
        await this.#clear(channel);
      }
      const share = this.#shares.get(channel) ?? new Share(record);
      const before = share.record;
      const wasMember = member !== undefined && share.members.has(member);
      if (member === undefined) share.record = record;
      else share.members.add(member);
      this.#shares.set(channel, share);
      this.#ended.delete(channel);
      try {
        await this.#save(share);
        if (this.#shares.get(channel) === share) this.#activate(share);
      } catch (error) {
        share.record = !isNew && queues.exists(channel) ? before : { ...record, isKept: undefined };
        if (!wasMember) this.leave(share, member);
        throw error;
      }
    });
  }

  /** Gives a member that is about to leave its claim. Resolves with the queue, if the member's connection has yet to get some of it. */
  async claim(member: MqttSession, subscription: Subscription): Promise<ChannelName | undefined> {
    const share = this.of(subscription);
    // Another protocol's queue outlasts the subscription.
    if (share === undefined || this.#parts.queues.isAlias(share.channel)) return undefined;
    const { channel, members, record } = share;
    this.claims.add(member, channel, subscription, member.deliveries?.unacknowledgedIn(channel) ?? []);
    if (!member.isDurable || members.size > 1 || record.isKept === true) return undefined;
    return (await this.claims.addReturned(member, channel, subscription)) ? channel : undefined;
  }

  leave(share: Share | undefined, member: MqttSession | undefined): void {
    if (share === undefined) return;
    if (member !== undefined) share.members.delete(member);
    this.#endIfUnused(share);
  }

  /** Throws `precondition` while it has members. */
  async delete(share: Share): Promise<void> {
    const [member] = share.members;
    if (member !== undefined)
      throw new BrokerError(
        'precondition',
        `Cannot delete the shared subscription while sessions subscribe to it, such as '${member.clientId}'. Unsubscribe or delete them first.`,
      );
    await this.#end(share);
  }

  /** Gives it no copies until the returned function is called. */
  pause(share: Share): () => void {
    this.#parts.tree.delete(share.record.filter, share);
    return () => {
      if (this.#shares.get(share.channel) === share) this.#activate(share);
    };
  }

  #endIfUnused(share: Share): void {
    if (share.members.size > 0 || share.record.isKept === true) return;
    this.#end(share).catch((error: unknown) => this.#warn(error));
  }

  #end(share: Share): Promise<void> {
    const { group, filter } = share.record;
    this.#forget(share);
    this.#ended.set(share.channel, { group, filter, isEnded: true });
    return this.#clearInTurn(share.channel);
  }

  #clearInTurn(channel: ChannelName): Promise<void> {
    return this.#parts.queues.inTurn(channel, async () => {
      if (!this.#shares.has(channel)) await this.#clear(channel);
    });
  }

  /** Drops the messages that nobody has a claim on (section 4.8.2), and deletes the queue if that is all of them. */
  async #clear(channel: ChannelName): Promise<void> {
    const { queues } = this.#parts;
    const record = this.#ended.get(channel);
    await this.claims.check(channel);
    if (record === undefined || !this.claims.isClaimed(channel)) {
      await queues.remove(channel);
      this.#ended.delete(channel);
      return;
    }
    await this.#save({ channel, record });
    const claimed = this.claims.sequencesIn(channel);
    for await (const page of queues.pagesOf(channel, { state: 'any', after: 0 })) {
      // Deleting the queue is faster.
      if (!this.claims.isClaimed(channel)) return this.#clear(channel);
      const backlog = page.filter(({ sequence }) => !claimed.has(sequence));
      await queues.discard(channel, backlog, 'its shared subscription has ended');
    }
  }

  #warn(error: unknown): void {
    this.#parts.warn('Failed to delete an MQTT shared subscription', error);
  }

  #save({ channel, record }: Pick<Share, 'channel' | 'record'>): Promise<void> {
    return this.#parts.queues.save(channel, record, subscriberLimits(this.#parts.config, true));
  }

  #activate(share: Share): void {
    this.#shares.set(share.channel, share);
    this.#ended.delete(share.channel);
    this.#parts.tree.set(share.record.filter, share, copyingAll(share, share.record.filter));
  }

  #forget(share: Share): void {
    this.#shares.delete(share.channel);
    this.#parts.tree.delete(share.record.filter, share);
  }
}
