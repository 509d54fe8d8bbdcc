import type { Client } from '../../../core/access/gatekeeper.js';
import { groupFor, qualifiedName } from '../../../core/access/groups.js';
import { nameOf } from '../../../core/access/principal.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { BrokerError } from '../../../core/errors.js';
import { requireNeeds } from '../../kit/access/declarations.js';
import type { Parts } from '../parts.js';
import { copyingAll, type Subscriber } from '../publishing/subscriber.js';
import { recordsWith, subscriberLimits } from '../store/queues.js';
import { MQTT_RIGHTS } from '../topics/declarations.js';
import { SHARE_PREFIX, shareChannel } from '../topics/names.js';
import type { Qos } from '../wire/packets.js';
import type { Session } from './session.js';
import type { LeftShares } from './shared-messages.js';

export interface ShareRecord {
  readonly group: string;
  readonly filter: string;
  /** It was declared or created through the admin API, and stays without subscribers. */
  readonly isKept?: boolean | undefined;
  /** That user's access rules decide what it collects. */
  readonly createdBy?: string | undefined;
}

/** A shared subscription: one queue, which the connected members consume together. */
export class Share implements Subscriber {
  readonly channel: ChannelName;
  readonly members = new Set<Session>();
  /** The connections that have stopped consuming its queue, and may still hold messages of it. */
  readonly formerMembers = new Set<LeftShares>();
  /** The members whose subscription is being removed. */
  readonly leaving = new Set<Session>();
  record: ShareRecord;
  /** Its queue has been deleted, or is about to be. */
  isEnded = false;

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

  hasMember(test: (session: Session) => boolean): boolean {
    for (const member of this.members) if (test(member)) return true;
    return false;
  }

  /** Moves the unacknowledged messages of its former members to their sessions. It begins to write before it returns. */
  async moveHeldMessages(): Promise<void> {
    await Promise.all(Array.from(this.formerMembers, (one) => one.moveFrom(this)));
  }
}

/** The shared subscriptions. One ends with its last member, unless it is kept. */
export class Shares {
  readonly #parts: Parts;
  readonly #shares = new Map<ChannelName, Share>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get count(): number {
    return this.#shares.size;
  }

  get(group: string, filter: string): Share | undefined {
    return this.#shares.get(shareChannel(group, filter));
  }

  /** The group that a client joins under this name. Throws AccessDenied for a kept one that it has no right to. */
  groupToJoin(client: Client, group: string, filter: string): string {
    if (!client.isChecked || this.#parts.queues.isAlias(shareChannel(group, filter))) return group;
    // A user's sessions stay together when its rights or the setting change. Otherwise it would get each message twice.
    const joined = [qualifiedName(group, client.clientId), group].find((name) =>
      this.get(name, filter)?.hasMember(({ user }) => user !== undefined && nameOf(user) === client.clientId),
    );
    if (joined !== undefined) return joined;
    if (this.get(group, filter)?.record.isKept === true)
      requireNeeds(client, MQTT_RIGHTS.subscribe.each.keptShare, group);
    return groupFor(client, 'queue', group);
  }

  /** Replaces those in memory with those of the registry, which have no members yet. */
  load(): void {
    for (const share of [...this.#shares.values()]) this.#forget(share);
    for (const [, record] of recordsWith<ShareRecord>(this.#parts.queues.registry, SHARE_PREFIX))
      this.#activate(new Share(record));
  }

  /** Adds a member in memory. `repair` stores what is missing then. */
  adopt(group: string, filter: string, member: Session): void {
    const share = this.get(group, filter) ?? new Share({ group, filter });
    share.members.add(member);
    this.#activate(share);
  }

  /** Removes those without members, and creates the queues that are missing. */
  async repair(): Promise<void> {
    const { queues } = this.#parts;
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
  open(record: ShareRecord, member?: Session): Promise<void> {
    const { queues, config } = this.#parts;
    const channel = shareChannel(record.group, record.filter);
    return queues.inTurn(channel, async () => {
      if (!this.#shares.has(channel)) {
        if (this.count >= config.maxSessions)
          throw new BrokerError(
            'limit',
            `There are ${this.count} shared subscriptions already (CONNECTORS_MQTT_MAX_SESSIONS)`,
          );
        // An earlier one has ended, and its messages must not come back.
        await queues.remove(channel);
      }
      const share = this.#shares.get(channel) ?? new Share(record);
      const before = share.record;
      const wasMember = member !== undefined && share.members.has(member);
      if (member === undefined) share.record = record;
      else share.members.add(member);
      this.#shares.set(channel, share);
      try {
        await this.#save(share);
        if (this.#shares.get(channel) === share) this.#activate(share);
      } catch (error) {
        share.record = queues.exists(channel) ? before : { ...record, isKept: undefined };
        if (!wasMember) this.leave(share, member);
        throw error;
      }
    });
  }

  /**
   * Runs `store`, which removes a member's subscriptions to these. A restart deletes a shared subscription without stored members, so the
   * messages that would be lost with one move to their sessions first.
   */
  async storeLeaving(shares: readonly Share[], member: Session, store: () => Promise<void>): Promise<void> {
    for (const share of shares) share.leaving.add(member);
    try {
      const ending = shares.filter(
        (share) => share.record.isKept !== true && !share.hasMember((one) => !share.leaving.has(one)),
      );
      await Promise.all(ending.map((share) => share.moveHeldMessages()));
      await store();
    } finally {
      for (const share of shares) share.leaving.delete(member);
    }
  }

  leave(share: Share | undefined, member: Session | undefined): void {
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

  #endIfUnused(share: Share): void {
    if (share.members.size > 0 || share.record.isKept === true) return;
    this.#end(share).catch((error: unknown) =>
      this.#parts.warn('Failed to delete an MQTT shared subscription', error),
    );
  }

  #end(share: Share): Promise<void> {
    const { queues, warn } = this.#parts;
    share.isEnded = true;
    // At once, so that the journal has the moves before the removal of the last member's session.
    const moved = share
      .moveHeldMessages()
      .catch((error: unknown) =>
        warn('Failed to move the unacknowledged messages of an MQTT shared subscription', error),
      );
    this.#forget(share);
    return queues.inTurn(share.channel, async () => {
      await moved;
      if (!this.#shares.has(share.channel)) await queues.remove(share.channel);
    });
  }

  #save({ channel, record }: Share): Promise<void> {
    return this.#parts.queues.save(channel, record, subscriberLimits(this.#parts.config, true));
  }

  #activate(share: Share): void {
    this.#shares.set(share.channel, share);
    this.#parts.tree.set(share.record.filter, share, copyingAll(share, share.record.filter));
  }

  #forget(share: Share): void {
    this.#shares.delete(share.channel);
    for (const one of share.formerMembers) one.remove(share);
    this.#parts.tree.delete(share.record.filter, share);
  }
}
