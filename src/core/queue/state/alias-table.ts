import type { ChannelName } from '../../channel-name.ts';

/** Maps aliases to channels, and knows which channels have an alias. */
export class AliasTable {
  readonly #channels = new Map<string, ChannelName>();
  readonly #aliasesByChannel = new Map<ChannelName, Set<string>>();
  #version = 0;

  /** Increases with each change. */
  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#channels.size;
  }

  get(alias: string): ChannelName | undefined {
    return this.#channels.get(alias);
  }

  /** All aliases, or only those that are called `name` or point to it. */
  list(name?: ChannelName): readonly { readonly alias: ChannelName; readonly channel: ChannelName }[] {
    if (this.#channels.size === 0) return [];
    const aliases =
      name === undefined ? [...this.#channels.keys()] : [name, ...(this.#aliasesByChannel.get(name) ?? [])];
    return aliases.flatMap((alias) => {
      const channel = this.#channels.get(alias);
      return channel === undefined ? [] : [{ alias: alias as ChannelName, channel }];
    });
  }

  /** Whether some alias points to the channel. */
  isTarget(channel: ChannelName): boolean {
    return this.#aliasesByChannel.has(channel);
  }

  set(alias: string, channel: ChannelName): void {
    this.#unlink(alias);
    this.#channels.set(alias, channel);
    this.#aliasesByChannel.set(
      channel,
      (this.#aliasesByChannel.get(channel) ?? new Set<string>()).add(alias),
    );
  }

  delete(alias: string): void {
    this.#unlink(alias);
    this.#channels.delete(alias);
  }

  clear(): void {
    this.#version++;
    this.#channels.clear();
    this.#aliasesByChannel.clear();
  }

  [Symbol.iterator](): Iterator<[string, ChannelName]> {
    return this.#channels.entries();
  }

  #unlink(alias: string): void {
    this.#version++;
    const channel = this.#channels.get(alias);
    if (channel === undefined) return;
    const aliases = this.#aliasesByChannel.get(channel);
    aliases?.delete(alias);
    if (aliases?.size === 0) this.#aliasesByChannel.delete(channel);
  }
}
