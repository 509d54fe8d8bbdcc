import { globMatcher } from '../../base/glob.js';
import { closestName } from '../../connectors/kit/files/suggest.js';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.js';
import type { Resource } from '../../connectors/kit/resources/resources.js';
import type { Broker } from '../../core/broker-api.js';
import { isInternal } from '../../core/channel-name.js';
import { routingOf } from '../resources/view.js';

const LIVE_KINDS = ['events', 'commands', 'queries'] as const;
const RESOURCES_PER_STEP = 100;
/** Names that one suggestion lists. */
const SUGGESTIONS_MAX = 5;

/** The channels that exist at one moment, and which of them feeds which. */
export class ChannelMap {
  /** Queues, logs, topics, exchanges, and the live channels that have been used. */
  readonly #names = new Set<string>();
  /** Those of the names at which consumers or endpoints get messages. */
  readonly #consumed = new Set<string>();
  /** For each channel of a protocol, the name that its clients use. */
  readonly #shortNames = new Map<string, string>();
  readonly #feeds = new Map<string, Set<string>>();
  /** For each exchange, the exchanges and queues that pass messages to it. No event records that. */
  readonly #silentFeeders = new Map<string, Set<string>>();

  static *read(broker: Broker, manager: ResourceManager): Generator<void, ChannelMap> {
    const map = new ChannelMap();
    const live = LIVE_KINDS.flatMap((kind) => broker.live.activity(kind).map(({ channel }) => channel));
    for (const name of [...broker.queues(''), ...broker.logs(''), ...live])
      if (!isInternal(name)) map.#names.add(name);
    for (const name of live) map.#consumed.add(name);
    let read = 0;
    for (const kind of manager.kinds) {
      const collection = manager.collection(kind);
      for (const resource of collection.each?.() ?? [...collection.list('')]) {
        if (resource !== undefined) map.#add(resource, broker, manager);
        if (++read % RESOURCES_PER_STEP === 0) yield;
      }
    }
    return map;
  }

  /** The channels that get messages from the topics and exchanges that match, directly or through others. Dead letters aside. */
  fedBy(isChannel: (name: string) => boolean): ReadonlySet<string> {
    const fed = new Set([...this.#feeds].flatMap(([name, targets]) => (isChannel(name) ? [...targets] : [])));
    for (const name of fed) for (const target of this.#feeds.get(name) ?? []) fed.add(target);
    return fed;
  }

  /** Whether the channel is a topic or an exchange that only passes its messages on to queues. */
  onlyForwards(channel: string): boolean {
    return this.#feeds.has(channel) && !this.#consumed.has(channel);
  }

  /** The channels from which messages can pass through this exchange without an event at it. */
  silentFeedersOf(channel: string): ReadonlySet<string> {
    const feeders = new Set(this.#consumed.has(channel) ? [] : this.#silentFeeders.get(channel));
    for (const name of feeders) for (const feeder of this.#silentFeeders.get(name) ?? []) feeders.add(feeder);
    return feeders;
  }

  /** For a pattern that matches no channel: those that it would match with their whole prefix, or that it names by address. */
  withPrefix(pattern: string): readonly string[] {
    if ([...this.#names].some(globMatcher(pattern))) return [];
    const matches = globMatcher(pattern);
    const addressed = /[/:]([^/:]+)$/.exec(pattern)?.[1];
    const meant = [...this.#shortNames].filter(([channel, name]) => {
      const [protocol = '', ...rest] = channel.split('.');
      return name === addressed || [name, `${protocol}.${name}`, rest.join('.')].some(matches);
    });
    return meant.slice(0, SUGGESTIONS_MAX).map(([channel]) => channel);
  }

  /** For a name that no channel has: the channels that may have been meant. */
  suggestionFor(pattern: string): string | undefined {
    const prefixed = this.withPrefix(pattern);
    if (prefixed.length > 0) return prefixed.join(' or ');
    if (pattern.includes('*') || this.#names.has(pattern)) return undefined;
    const ending = pattern.slice(pattern.indexOf('.') + 1);
    const other = [...this.#shortNames].find(([, name]) => name === ending);
    return other?.[0] ?? closestName(pattern, [...this.#names]);
  }

  #add(resource: Resource, broker: Broker, manager: ResourceManager): void {
    const { channel, name, role, kind, usesLog } = resource;
    const { description } = manager.collection(kind);
    const { links, endpoints = [] } = routingOf(resource);
    this.#names.add(channel);
    if (description?.edge === undefined && name !== channel) this.#shortNames.set(channel, name);
    // A stream is a log that consumers read, and has the kind of a queue.
    if (role === 'queue' || endpoints.length > 0 || (usesLog && description?.role === 'queue'))
      this.#consumed.add(channel);
    for (const { relation, ...key } of links) {
      const other = manager.collection(key.kind).get(key.id);
      if (other === undefined) continue;
      const linked = broker.baseOf(other.channel);
      if (relation === 'source') {
        if (linked !== channel) connect(this.#feeds, linked, channel);
        continue;
      }
      if (relation !== 'dead-letter') connect(this.#feeds, channel, linked);
      if (other.role === 'route') connect(this.#silentFeeders, linked, channel);
    }
  }
}

function connect(edges: Map<string, Set<string>>, from: string, to: string): void {
  edges.set(from, (edges.get(from) ?? new Set<string>()).add(to));
}
