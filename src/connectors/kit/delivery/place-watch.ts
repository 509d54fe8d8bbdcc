import type { BrokerView } from '../../../core/broker-api.ts';
import type { Placement, RoutingTarget } from '../../../core/ports/placement.ts';
import { CHANNEL_NAMES } from '../../../core/registry/types.ts';

interface Parts {
  readonly broker: Pick<BrokerView, 'registry' | 'resolve'>;
  readonly placement: Placement;
}

/** Tells a supervisor which of its keys may have another leader: a partition has moved, or their channel was created or deleted. */
export class PlaceWatch {
  readonly #parts: Parts;
  readonly #review: (key: string) => void;
  /** The channel of each key that has a place, after aliases. Empty if the place is no channel. */
  readonly #channels = new Map<string, string>();
  readonly #keysByChannel = new Map<string, Set<string>>();
  readonly #due = new Set<string>();
  #stops: readonly (() => void)[];

  constructor(parts: Parts, review: (key: string) => void) {
    this.#parts = parts;
    this.#review = review;
    this.#stops = [
      parts.placement.watch(() => this.#changed(this.#channels.keys())),
      parts.broker.registry.watch(CHANNEL_NAMES, (name) =>
        this.#changed(this.#keysByChannel.get(name) ?? []),
      ),
    ];
  }

  set(key: string, place: RoutingTarget | undefined): void {
    if (this.#stops.length === 0) return;
    const before = this.#channels.get(key) ?? '';
    const keysBefore = this.#keysByChannel.get(before);
    keysBefore?.delete(key);
    if (keysBefore?.size === 0) this.#keysByChannel.delete(before);
    this.#channels.delete(key);
    if (place === undefined) return;
    const channel = this.#channelOf(place);
    this.#channels.set(key, channel);
    this.#keysByChannel.getOrInsertComputed(channel, () => new Set<string>()).add(key);
  }

  stop(): void {
    for (const stop of this.#stops) stop();
    this.#stops = [];
    this.#due.clear();
  }

  #channelOf(place: RoutingTarget): string {
    if (typeof place === 'string') return '';
    if ('queue' in place) return this.#parts.broker.resolve(place.queue);
    return 'log' in place ? this.#parts.broker.resolve(place.log) : '';
  }

  /** Watchers are called in the middle of a change, and often many times for one. */
  #changed(keys: Iterable<string>): void {
    const isScheduled = this.#due.size > 0;
    for (const key of keys) this.#due.add(key);
    if (isScheduled || this.#due.size === 0) return;
    queueMicrotask(() => {
      const due = [...this.#due];
      this.#due.clear();
      for (const key of due) this.#review(key);
    });
  }
}
