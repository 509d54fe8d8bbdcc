import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelPrefix } from '../channel-prefixes.ts';

/** Has an entry for each hosted protocol that a client has logged in to, by the connector's name. */
export const USED_KIND = 'polymq.used-protocol';

interface UsedProtocol {
  readonly name: string;
  readonly prefixes: readonly ChannelPrefix[];
  readonly unrecordedKinds: string | undefined;
}

/**
 * Whether a store may hold something of a hosted protocol. Its code is then needed without a client: other protocols read its messages,
 * and it may have background work.
 */
export class ProtocolUse {
  readonly #broker: Broker;
  readonly #name: string;
  readonly #kinds: readonly string[];
  readonly #prefixes: readonly ChannelPrefix[];
  readonly #unrecordedKinds: string | undefined;
  #recording: Promise<unknown> | undefined;

  constructor(broker: Broker, { name, prefixes, unrecordedKinds }: UsedProtocol) {
    this.#unrecordedKinds = unrecordedKinds;
    this.#prefixes = prefixes;
    this.#broker = broker;
    this.#name = name;
    this.#kinds = prefixes.flatMap(({ ownedWith }) =>
      ownedWith === 'always' ? [] : [ownedWith.registryKind],
    );
  }

  get isUsed(): boolean {
    if (this.#unrecordedKinds !== undefined)
      return (
        this.#broker.registry.hasKinds(this.#unrecordedKinds) ||
        this.#prefixes.some(({ prefix }) => this.#hasChannels(prefix))
      );
    return this.#isRecorded || this.#kinds.some((kind) => this.#broker.registry.count(kind) > 0);
  }

  /** Without a record of its use, any channel may hold messages that have outlived the protocol's resources. */
  get mayHaveLeftMessages(): boolean {
    return this.#unrecordedKinds !== undefined && this.#hasChannels('');
  }

  #hasChannels(prefix: string): boolean {
    return this.#broker.queues(prefix).length > 0 || this.#broker.logs(prefix).length > 0;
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
    if (this.#unrecordedKinds !== undefined || this.#isRecorded) return;
    await (this.#recording ??= this.#broker
      .change([{ do: 'put', kind: USED_KIND, key: this.#name, value: {} }])
      .finally(() => (this.#recording = undefined)));
  }
}
