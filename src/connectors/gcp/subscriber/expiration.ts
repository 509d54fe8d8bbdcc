import type { Change } from '../../../core/registry/types.js';
import { GCP_LIMITS } from '../config.js';
import { durationMs } from '../requests/durations.js';
import { ACTIVITY_KIND, type SubscriptionInfo } from '../registry/records.js';
import { isPush } from '../registry/subscription-rules.js';
import type { GcpServices } from '../services.js';
import { subscriptionTarget } from '../requests/routing.js';
import { removalOf } from './subscription-changes.js';

/** How much of the last use a restart may forget. */
const NOTE_EVERY_MS = 3600 * 1000;

interface ActivityRecord {
  /** Unix ms. */
  readonly usedAt: number;
}

type Services = Pick<GcpServices, 'catalog' | 'clock' | 'log' | 'placement' | 'subscriptions'>;

/**
 * Deletes subscriptions that nobody has used for as long as their expiration policy says. Open streams and push endpoints use
 * theirs all the time. Also writes down when the others were used, so that a restart does not count as use. In a cluster with
 * several partitions each node does so for the subscriptions that it owns.
 */
export class Expiration {
  readonly #services: Services;
  /** By subscription: since when this node has seen all of its use, in Unix ms. With a placement only. */
  readonly #ownedSince = new Map<string, number>();
  /** Subscriptions whose use is being written down. */
  readonly #noting = new Set<string>();
  /** Unix ms of the last `renew`. */
  #renewedAt = 0;

  constructor(services: Services) {
    this.#services = services;
    if (services.placement === undefined) return;
    services.subscriptions.onUse((info, now) => this.#used(info, now));
    services.catalog.onSubscription((id, info) => {
      if (info === undefined) this.#ownedSince.delete(id);
    });
  }

  /** Counts as a use of every subscription. */
  renew(): void {
    this.#renewedAt = this.#services.clock.now();
  }

  /** Partitions may have moved. */
  placed(): void {
    for (const id of this.#ownedSince.keys()) {
      if (this.#services.placement?.owns(subscriptionTarget(id)) === false) this.#ownedSince.delete(id);
    }
  }

  async sweep(): Promise<void> {
    const { catalog, clock, log, placement, subscriptions } = this.#services;
    const { broker } = catalog;
    const now = clock.now();
    const notes: Change[] = [];
    for (const info of [...catalog.subscriptions()]) {
      const ttl = info.resource.expirationPolicy?.ttl;
      if (ttl === undefined || placement?.isHere(subscriptionTarget(info.id)) === false) continue;
      const noted = this.#noted(info);
      const used = Math.max(noted, isPush(info.resource) ? now : subscriptions.usedAt(info.id, now));
      if (now - Math.max(used, this.#renewedAt, this.#unseenUse(info, now)) > durationMs(ttl)) {
        await broker.change(removalOf(broker, info));
        log.info('Deleted a Pub/Sub subscription that expired through inactivity', { subscription: info.id });
      } else if (used - noted >= NOTE_EVERY_MS) notes.push(note(info, used));
    }
    if (notes.length > 0) await broker.change(notes);
  }

  #noted({ id, record }: SubscriptionInfo): number {
    const entry = this.#services.catalog.broker.registry.get<ActivityRecord>(ACTIVITY_KIND, id);
    return Math.max(record.createdAt, entry?.value.usedAt ?? 0);
  }

  /** The latest that an earlier owner may have seen it used without writing that down. */
  #unseenUse(info: SubscriptionInfo, now: number): number {
    if (this.#services.placement === undefined) return 0;
    const since = this.#ownedSince.get(info.id) ?? now;
    this.#ownedSince.set(info.id, since);
    return Math.min(since, this.#noted(info) + NOTE_EVERY_MS + GCP_LIMITS.tidyMs);
  }

  /** The first use after a long rest does not wait for the sweep: the next owner would take the subscription for unused. */
  #used(info: SubscriptionInfo, now: number): void {
    const { id, resource } = info;
    if (resource.expirationPolicy?.ttl === undefined) return;
    if (now - this.#noted(info) < NOTE_EVERY_MS || this.#noting.has(id)) return;
    const { catalog, log } = this.#services;
    if (catalog.subscription(id) === undefined) return;
    this.#noting.add(id);
    catalog.broker
      .change([note(info, now)])
      // The next use tries again, and so does the sweep.
      .catch((caught: unknown) =>
        log.debug('Failed to record when a Pub/Sub subscription was last used', { error: String(caught) }),
      )
      .finally(() => this.#noting.delete(id));
  }
}

function note({ id }: SubscriptionInfo, usedAt: number): Change {
  const value: ActivityRecord = { usedAt };
  return { do: 'put', kind: ACTIVITY_KIND, key: id, value };
}
