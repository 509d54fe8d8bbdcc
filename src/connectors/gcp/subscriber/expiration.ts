import { expiryTime } from '../../../base/expiry.ts';
import { GCP_LIMITS } from '../config.ts';
import { durationMs } from '../requests/durations.ts';
import { ACTIVITY_KIND, type SubscriptionInfo } from '../registry/records.ts';
import { exportsOf, isPush } from '../registry/subscription-rules.ts';
import type { GcpServices } from '../services.ts';
import { subscriptionTarget } from '../requests/routing.ts';
import { removalOf } from './subscription-changes.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { lastUsedAt } from '../../../core/queue-state.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import type { PartitionStore, RecordChange } from '../../../core/ports/partition-state.ts';

/**
 * The last use of a subscription is stored at most this often, so a restart can forget this much.
 */
const NOTE_EVERY_MS = 3600 * 1000;

interface ActivityRecord {
  /** Unix ms. */
  readonly usedAt: number;
}

type Store = Pick<PartitionStore, 'registry' | 'change'>;
type Services = Pick<GcpServices, 'catalog' | 'clock' | 'log' | 'placement' | 'subscriptions'>;

/**
 * Deletes subscriptions that have been unused for the time in their expiration policy. An open
 * stream, a push endpoint or any receiver of its queue counts as continuous use. It also stores when subscriptions were last
 * used, so that a restart does not count as use. In a cluster with several partitions, each node
 * handles the subscriptions that it leads.
 */
export class Expiration {
  readonly #services: Services;
  /**
   * For each subscription, the Unix ms since which this node has seen all its use. Only used with
   * several partitions.
   */
  readonly #ledSince = new Map<string, number>();
  /** Subscriptions whose last use is being stored. */
  readonly #noting = new Set<string>();
  /** Unix ms of the last `renew`. */
  #renewedAt = 0;
  #unseenUse: (info: SubscriptionInfo, now: number) => number = () => 0;

  constructor(services: Services) {
    this.#services = services;
  }

  /** Call it if other nodes may take over subscriptions, and have served them before. */
  join(): void {
    const services = this.#services;
    this.#unseenUse = (info, now) => this.#useByPredecessor(info, now);
    services.subscriptions.onUse((info, now) => this.#used(info, now));
    services.catalog.onSubscription((id, info) => {
      if (info === undefined) this.#ledSince.delete(id);
    });
  }

  /** Counts as a use of every subscription. */
  renew(): void {
    this.#renewedAt = this.#services.clock.now();
  }

  /** Called when partitions may have moved between nodes. */
  placed(): void {
    for (const id of this.#ledSince.keys()) {
      if (!this.#services.placement.owns(subscriptionTarget(id))) this.#ledSince.delete(id);
    }
  }

  async sweep(): Promise<void> {
    const { catalog, clock, log, placement, subscriptions } = this.#services;
    const broker = ownBrokerOf(catalog);
    const now = clock.now();
    const notes = this.#leftOvers();
    for (const info of [...catalog.subscriptions()]) {
      const ttl = info.resource.expirationPolicy?.ttl;
      if (ttl === undefined || !placement.isHere(subscriptionTarget(info.id))) continue;
      const noted = this.#noted(info);
      const used = Math.max(
        noted,
        isPush(info.resource) || exportsOf(info.resource).length > 0
          ? now
          : subscriptions.usedAt(info.id, now),
        lastUsedAt(broker, subscriptionChannel(info.id), now),
      );
      if (
        expiryTime(clock, now) - Math.max(used, this.#renewedAt, this.#unseenUse(info, now)) >
        durationMs(ttl)
      ) {
        await broker.change(removalOf(broker, info));
        log.info('Deleted a Pub/Sub subscription that expired through inactivity', { subscription: info.id });
      } else if (used - noted >= NOTE_EVERY_MS) {
        const store = this.#storeOf(info);
        notes.getOrInsert(store, []).push(note(info, used));
      }
    }
    for (const [store, changes] of notes) if (changes.length > 0) await store.change(changes);
  }

  #storeOf({ id }: SubscriptionInfo): Store {
    const { catalog, placement } = this.#services;
    return placement.progressStore(subscriptionTarget(id)) ?? ownBrokerOf(catalog);
  }

  /** The removals of the records that deleted subscriptions have left in this node's partitions. */
  #leftOvers(): Map<Store, RecordChange[]> {
    const { catalog, placement } = this.#services;
    const stores = placement.state.keyedPartitions().flatMap((one) => placement.state.storeOf(one) ?? []);
    const removalsIn = ({ registry }: Store): RecordChange[] =>
      registry
        .list(ACTIVITY_KIND)
        .filter(({ key }) => catalog.subscription(key) === undefined)
        .map(({ kind, key }) => ({ do: 'remove', kind, key }));
    return new Map(stores.map((store) => [store, removalsIn(store)]));
  }

  #noted(info: SubscriptionInfo): number {
    const { broker, creationTimes } = this.#services.catalog;
    const entry =
      this.#storeOf(info).registry.get<ActivityRecord>(ACTIVITY_KIND, info.id) ??
      broker.registry.get<ActivityRecord>(ACTIVITY_KIND, info.id);
    return Math.max(creationTimes.startOf(info), entry?.value.usedAt ?? 0);
  }

  /** The latest time at which a previous leader may have seen a use without storing it. */
  #useByPredecessor(info: SubscriptionInfo, now: number): number {
    const since = this.#ledSince.getOrInsert(info.id, now);
    return Math.min(since, this.#noted(info) + NOTE_EVERY_MS + GCP_LIMITS.tidyMs);
  }

  /**
   * Stores the first use after a long idle time at once. If it waited for the sweep, a new leader
   * could delete the subscription as unused.
   */
  #used(info: SubscriptionInfo, now: number): void {
    const { id, resource } = info;
    if (resource.expirationPolicy?.ttl === undefined) return;
    if (now - this.#noted(info) < NOTE_EVERY_MS || this.#noting.has(id)) return;
    const { catalog, log } = this.#services;
    if (catalog.subscription(id) === undefined) return;
    this.#noting.add(id);
    this.#storeOf(info)
      .change([note(info, now)])
      // The next use tries again, and so does the sweep.
      .catch((caught: unknown) =>
        log.debug('Failed to record when a Pub/Sub subscription was last used', { error: String(caught) }),
      )
      .finally(() => this.#noting.delete(id));
  }
}

function note({ id }: SubscriptionInfo, usedAt: number): RecordChange {
  const value: ActivityRecord = { usedAt };
  return { do: 'put', kind: ACTIVITY_KIND, key: id, value };
}
