import { globMatcher } from '../../base/glob.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { ProtocolView } from '../../core/ports/observer.ts';
import type { Tracer } from '../trace/tracer.ts';
import type { ChannelAddress } from '../../connectors/kit/resources/addresses.ts';
import { addressMatcher } from '../resources/resolve-address.ts';

/** What is known about the names of channels. */
export type Naming = Pick<Broker, 'aliases' | 'baseOf' | 'resolve'> & Pick<Tracer, 'viewOf'>;

/** The `channel` of a wait. It matches a channel by any of its names: the real one or an alias, encoded or not. */
export class ChannelPattern {
  readonly text: string;
  readonly address: ChannelAddress;
  readonly #naming: Naming;
  readonly #matches: (name: string) => boolean;
  /** Some protocols' channel names are in lower case. */
  readonly #hasCapitals: boolean;
  /** The queue of the message group that the text names. */
  readonly #queue: string | undefined;

  /** `address` is what `resolveAddress` has made of the text. */
  constructor(text: string, naming: Naming, address: ChannelAddress = { channel: text }) {
    this.address = address;
    this.text = text;
    this.#naming = naming;
    const isAddressed = addressMatcher(address);
    const isSpelled = globMatcher(text);
    // A native channel with that very name may be created later.
    this.#matches = address.channel === text ? isSpelled : (name) => isAddressed(name) || isSpelled(name);
    this.#hasCapitals = text !== text.toLowerCase();
    const base = text.includes('*') ? undefined : naming.baseOf(text as ChannelName);
    this.#queue = base === naming.resolve(text as ChannelName) ? undefined : base;
  }

  readonly matches = (channel: string): boolean =>
    this.#isNamed(channel as ChannelName) || this.#namesOf(channel).some(this.#isNamed);

  /** Patterns that together cover the real names of the matching channels. */
  get realPatterns(): readonly string[] {
    const aliases = this.#naming.aliases().filter(({ alias }) => this.#isNamed(alias));
    const real = aliases.map(({ channel }) => this.#naming.baseOf(channel));
    const isAlias = aliases.length > 0 && !this.address.channel.includes('*');
    return isAlias ? real : [this.#queue ?? this.address.channel, ...real];
  }

  /** Whether the text names a message group, and so stands for the group's whole queue. */
  get isGroup(): boolean {
    return this.#queue !== undefined;
  }

  isInTransit(channel: ChannelName): boolean {
    return this.#naming.viewOf(channel).transitOf?.(channel) !== undefined;
  }

  isSameChannel(one: ChannelName, other: ChannelName): boolean {
    return this.#naming.resolve(one) === this.#naming.resolve(other);
  }

  /** The views of a channel and of its matching aliases, with that of a matching name first. Undefined is the channel's own view. */
  viewsAt(channel: ChannelName): readonly (ProtocolView | undefined)[] {
    const { aliases, viewOf } = this.#naming;
    const named = aliases(channel).filter((one) => one.channel === channel && this.#isNamed(one.alias));
    if (named.length === 0) return [undefined];
    const names = [...(this.#isNamed(channel) ? [channel] : []), ...named.map(({ alias }) => alias), channel];
    return [...new Set(names.map(viewOf))].map((view) => (view === viewOf(channel) ? undefined : view));
  }

  #namesOf(channel: string): readonly ChannelName[] {
    const real = this.#naming.resolve(channel as ChannelName);
    return [real, ...this.#naming.aliases(real).map(({ alias }) => alias)];
  }

  readonly #isNamed = (name: ChannelName): boolean =>
    this.#matches(name) ||
    name === this.#queue ||
    ((this.#hasCapitals || name.includes('%')) &&
      this.#matches(this.#naming.viewOf(name).decodedNameOf?.(name) ?? name));
}

/** The views of a channel's aliases, apart from its own view. */
export function aliasViewsOf(channel: ChannelName, { aliases, viewOf }: Naming): readonly ProtocolView[] {
  const found = aliases(channel);
  // This runs for every traced event with content, and most channels have no alias.
  if (found.length === 0) return [];
  const views = new Set(found.map(({ alias }) => viewOf(alias)));
  views.delete(viewOf(channel));
  return [...views];
}

export function namingOf(broker: Broker, tracer: Tracer): Naming {
  return {
    aliases: (name) => broker.aliases(name),
    baseOf: (name) => broker.baseOf(name),
    resolve: (name) => broker.resolve(name),
    viewOf: (name) => tracer.viewOf(name),
  };
}
