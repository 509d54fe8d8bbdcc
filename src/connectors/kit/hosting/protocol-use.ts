import type { Broker } from '../../../core/broker-api.js';
import type { ChannelPrefix } from '../channel-prefixes.js';

/** Has an entry for each hosted protocol that a client has logged in to, by the connector's name. */
export const USED_KIND = 'polymq.used-protocol';

/**
 * Whether a store may hold something of a hosted protocol. Its code is then needed without a client: other protocols read its messages,
 * and it may have background work.
 */
export class ProtocolUse {
  readonly #broker: Broker;
  readonly #name: string;
  readonly #kinds: readonly string[];
  #recording: Promise<unknown> | undefined;

  constructor(broker: Broker, name: string, prefixes: readonly ChannelPrefix[]) {
    this.#broker = broker;
    this.#name = name;
    this.#kinds = prefixes.flatMap(({ ownedWith }) =>
      ownedWith === 'always' ? [] : [ownedWith.registryKind],
    );
  }

  get isUsed(): boolean {
    return this.#isRecorded || this.#kinds.some((kind) => this.#broker.registry.count(kind) > 0);
  }

  get #isRecorded(): boolean {
    return this.#broker.registry.get(USED_KIND, this.#name) !== undefined;
  }

  /** Calls `used` when the protocol is used through another node. Returns the function that stops watching. */
  watch(used: () => void): () => void {
    const stops = [USED_KIND, ...this.#kinds].map((kind) =>
      this.#broker.registry.watch(kind, () => {
        if (this.isUsed) used();
      }),
    );
    return () => stops.forEach((stop) => stop());
  }

  /** Records that a client has logged in. Its messages may outlive the protocol's resources, for example as dead letters. */
  async record(): Promise<void> {
    if (this.#isRecorded) return;
    await (this.#recording ??= this.#broker
      .change([{ do: 'put', kind: USED_KIND, key: this.#name, value: {} }])
      .finally(() => (this.#recording = undefined)));
  }
}
