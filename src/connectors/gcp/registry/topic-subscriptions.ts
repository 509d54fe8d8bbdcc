import { SortedKeys } from '../../../base/sorted-keys.ts';
import type { FanOutTarget } from '../../../core/log-types.ts';

/** The subscriptions of one topic. Adding or removing one does not visit the others. */
export class TopicSubscriptions {
  readonly ids = new SortedKeys();
  /** Changed in place and in no particular order. The topic's log reads this very array. */
  readonly targets: FanOutTarget[] = [];
  /** The subscription of each target, and the reverse. */
  readonly #targetIds: string[] = [];
  readonly #targetIndexes = new Map<string, number>();
  /** Number of subscriptions by message retention in milliseconds. */
  readonly #retentions = new Map<number, number>();
  /** Undefined when it must be recomputed. */
  #longestRetentionMs: number | undefined = 0;

  get longestRetentionMs(): number {
    this.#longestRetentionMs ??= [...this.#retentions.keys()].reduce((a, b) => Math.max(a, b), 0);
    return this.#longestRetentionMs;
  }

  /** A detached subscription has no target. */
  add(id: string, retentionMs: number, target: FanOutTarget | undefined): void {
    this.ids.add(id);
    this.#retentions.set(retentionMs, (this.#retentions.get(retentionMs) ?? 0) + 1);
    if (this.#longestRetentionMs !== undefined)
      this.#longestRetentionMs = Math.max(this.#longestRetentionMs, retentionMs);
    if (target === undefined) return;
    this.#targetIndexes.set(id, this.targets.length);
    this.#targetIds.push(id);
    this.targets.push(target);
  }

  remove(id: string, retentionMs: number): void {
    this.ids.delete(id);
    const left = (this.#retentions.get(retentionMs) ?? 0) - 1;
    if (left > 0) this.#retentions.set(retentionMs, left);
    else this.#retentions.delete(retentionMs);
    if (left <= 0 && retentionMs === this.#longestRetentionMs) this.#longestRetentionMs = undefined;
    this.#removeTarget(id);
  }

  /** The last target takes its place. */
  #removeTarget(id: string): void {
    const index = this.#targetIndexes.get(id);
    if (index === undefined) return;
    this.#targetIndexes.delete(id);
    const lastId = this.#targetIds.pop() as string;
    const lastTarget = this.targets.pop() as FanOutTarget;
    if (lastId === id) return;
    this.#targetIds[index] = lastId;
    this.targets[index] = lastTarget;
    this.#targetIndexes.set(lastId, index);
  }
}
