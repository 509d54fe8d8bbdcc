import type { SubscriptionInfo } from './records.ts';

/**
 * Assigns creation times. A creation time distinguishes a resource from an earlier one of the same
 * name, so two resources of one name never get the same time, however quickly they follow each
 * other.
 */
export class CreationTimes {
  /** The last times of names that could be created again within the same millisecond. */
  readonly #recent = new Map<string, number>();
  #sweptAt = 0;
  /** By id and creation time: the starts of the subscriptions that existed when the test clock last went back. */
  #starts = new Map<string, number>();

  /** Since when a subscription exists. Its creation time identifies it, and so cannot go back with the clock. */
  startOf(info: SubscriptionInfo): number {
    return this.#starts.get(identityOf(info)) ?? info.record.createdAt;
  }

  /** Call it when the clock has gone back to `now`. */
  rewindTo(now: number, subscriptions: Iterable<SubscriptionInfo>): void {
    this.#recent.clear();
    this.#starts = new Map(
      Array.from(subscriptions, (info) => [identityOf(info), Math.min(this.startOf(info), now)]),
    );
  }

  /** The time for a resource made `now`, in Unix ms. */
  of(kind: string, id: string, now: number): number {
    if (now !== this.#sweptAt)
      for (const [name, time] of this.#recent) if (time < now) this.#recent.delete(name);
    this.#sweptAt = now;
    const name = `${kind}/${id}`;
    const time = Math.max(now, (this.#recent.get(name) ?? 0) + 1);
    this.#recent.set(name, time);
    return time;
  }
}

function identityOf({ id, record }: SubscriptionInfo): string {
  return `${id} ${record.createdAt}`;
}
