import type { ChannelName } from '../channel-name.ts';
import type { Channels } from '../queue/channels.ts';
import type { Change } from './types.ts';

/**
 * The keys and channels that the batches of one round touch. Batches with none in common give the same result
 * in any order, so the second may be checked before the first is durable.
 */
export class Touched {
  readonly #channels: Channels;
  readonly #names = new Set<string>();
  #everything = false;

  constructor(channels: Channels) {
    this.#channels = channels;
  }

  /** Adds what a batch touches. Returns false, and adds nothing, if it overlaps an earlier batch. */
  add(changes: readonly Change[]): boolean {
    if (this.#everything) return false;
    // An alias change runs alone: it can affect any name, and its validity depends on all channels.
    if (changes.some(({ do: kind }) => kind === 'set-alias' || kind === 'remove-alias')) {
      if (this.#names.size > 0) return false;
      this.#everything = true;
      return true;
    }
    const names = changes.map((change) => this.#nameOf(change));
    if (names.some((name) => this.#names.has(name))) return false;
    for (const name of names) this.#names.add(name);
    return true;
  }

  #nameOf(change: Change): string {
    switch (change.do) {
      case 'put':
      case 'remove':
        return `${change.kind} ${change.key}`;
      case 'set-alias':
      case 'remove-alias':
        return `channel ${change.alias}`;
      default:
        return `channel ${this.#baseOf(change.channel)}`;
    }
  }

  /** A queue, its aliases and its message groups all count as one name. */
  #baseOf(name: ChannelName): ChannelName {
    return this.#channels.find(name)?.groupedQueue.base.name ?? this.#channels.resolve(name);
  }
}
