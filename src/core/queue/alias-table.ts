import type { ChannelName } from '../channel-name.js';

/** Maps aliases to channels, and knows which channels have an alias. */
export class AliasTable {
  readonly #channels = new Map<string, ChannelName>();
  /** Number of aliases by channel. */
  readonly #counts = new Map<ChannelName, number>();

  get size(): number {
    return this.#channels.size;
  }

  get(alias: string): ChannelName | undefined {
    return this.#channels.get(alias);
  }

  /** All aliases, or just the one named `only`. */
  list(only?: ChannelName): readonly { readonly alias: ChannelName; readonly channel: ChannelName }[] {
    return (only === undefined ? [...this.#channels.keys()] : [only]).flatMap((alias) => {
      const channel = this.#channels.get(alias);
      return channel === undefined ? [] : [{ alias: alias as ChannelName, channel }];
    });
  }

  /** Whether some alias points to the channel. */
  isTarget(channel: ChannelName): boolean {
    return this.#counts.has(channel);
  }

  set(alias: string, channel: ChannelName): void {
    this.#uncount(alias);
    this.#channels.set(alias, channel);
    this.#counts.set(channel, (this.#counts.get(channel) ?? 0) + 1);
  }

  delete(alias: string): void {
    this.#uncount(alias);
    this.#channels.delete(alias);
  }

  [Symbol.iterator](): Iterator<[string, ChannelName]> {
    return this.#channels.entries();
  }

  #uncount(alias: string): void {
    const channel = this.#channels.get(alias);
    if (channel === undefined) return;
    const left = (this.#counts.get(channel) ?? 0) - 1;
    if (left > 0) this.#counts.set(channel, left);
    else this.#counts.delete(channel);
  }
}
