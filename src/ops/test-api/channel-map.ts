import { closestName } from '../../input/files/suggest.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource, ResourceLink, ResourceRouting } from '../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../core/broker-api.ts';
import { isInternal, isInternalSubscriptionName, type ChannelName } from '../../core/channel-name.ts';
import { type MessageEventKind, MESSAGE_EVENT_KINDS, type ProtocolView } from '../../core/ports/observer.ts';
import { routingOf } from '../resources/view.ts';
import type { Tracer } from '../trace/tracer.ts';
import { spellingTest, type Spelled } from './spellings.ts';
import type { ChannelPattern } from './channel-pattern.ts';
import {
  ALL_TARGETS,
  faultTargetsAt,
  LIVE_EVENT_TARGETS,
  TOPIC_TARGETS,
  type FaultTarget,
} from './possible-faults.ts';
import { deadLetterQueueOf } from '../routes/records.ts';

const LIVE_KINDS = ['events', 'commands', 'queries'] as const;
const RESOURCES_PER_STEP = 100;
/** Names that one suggestion lists. */
const SUGGESTIONS_MAX = 5;

interface Sources {
  readonly broker: Broker;
  readonly manager: ResourceManager;
  readonly tracer: Tracer;
}

/* The events that a wait can find at each kind of channel. An event that has a target is found there too. */

type Events = readonly MessageEventKind[];

const QUEUE_EVENTS: Events = MESSAGE_EVENT_KINDS.filter(
  (event) => event !== 'published' && event !== 'filtered',
);
const ROUTE_EVENTS: Events = ['published', 'dropped', 'fault', 'refused'];
const TOPIC_EVENTS: Events = [...ROUTE_EVENTS, 'filtered', 'moved'];
/** A log does not track what its readers do with a message, and does not report what its retention removes. */
const LOG_EVENTS: Events = ['published', 'enqueued', 'delivered', 'moved', 'fault', 'refused'];
const REQUEST_EVENTS: Events = ['published', 'dropped', 'delivered', 'acked', 'nacked', 'expired', 'refused'];

const LIVE_EVENTS = {
  events: [...ROUTE_EVENTS, 'delivered'],
  commands: REQUEST_EVENTS,
  queries: REQUEST_EVENTS,
} as const satisfies Record<string, Events>;

/** The channels that exist at one moment, which of them feeds which, and the events that each can have. */
export class ChannelMap {
  /** Queues, logs, topics, exchanges, and the live channels that have been used. */
  readonly #names = new Set<string>();
  /** Those of the names at which consumers or endpoints get messages. */
  readonly #consumed = new Set<string>();
  /** The resources of the protocols, whose clients use shorter names than those of their channels. */
  readonly #prefixed = new Map<string, Spelled>();
  /** By real name. A channel that is not listed may have any event. */
  readonly #events = new Map<string, Set<MessageEventKind>>();
  /** Likewise, what faults can act on. */
  readonly #faultTargets = new Map<string, readonly FaultTarget[]>();
  /** The exchanges: channels that only pass messages on. */
  readonly #routers = new Set<string>();
  readonly #builtIn = new Set<string>();
  readonly #feeds = new Map<string, Set<string>>();
  /** For each exchange, the exchanges and queues that pass messages to it. No event records that. */
  readonly #silentFeeders = new Map<string, Set<string>>();
  readonly #sources: Sources;

  private constructor(sources: Sources) {
    this.#sources = sources;
  }

  static *read(sources: Sources): Generator<void, ChannelMap> {
    const { broker, manager, tracer } = sources;
    const map = new ChannelMap(sources);
    const aliases = broker.aliases();
    for (const name of [...broker.queues(''), ...broker.logs(''), ...aliases.map(({ alias }) => alias)])
      if (!isInternal(name) && !isInternalSubscriptionName(name)) map.#names.add(name);
    // Through an alias, another protocol can send to any queue, and read any log.
    for (const { channel } of aliases)
      if (broker.logStats(channel) !== undefined) map.#allow(channel, LOG_EVENTS);
      else if (manager.find(channel)?.role === 'queue') map.#allow(channel, ['published']);
    for (const { channel } of aliases) map.#allowFaults(channel, ALL_TARGETS);
    for (const kind of LIVE_KINDS)
      for (const { channel } of broker.live.activity(kind)) {
        map.#names.add(channel);
        map.#consumed.add(channel);
        map.#allow(channel, LIVE_EVENTS[kind]);
        map.#allowFaults(channel, kind === 'events' ? LIVE_EVENT_TARGETS : []);
      }
    for (const name of [...broker.queues(''), ...broker.logs('')])
      if (!isInternal(name) && tracer.resourceOf(name) !== name) {
        map.#allow(name, []);
        if (tracer.resourceOf(name) === undefined) map.#allowFaults(name, []);
      }
    let read = 0;
    for (const kind of manager.kinds) {
      const collection = manager.collection(kind);
      for (const resource of collection.each?.() ?? [...collection.list('')]) {
        if (resource !== undefined) map.#add(resource);
        if (++read % RESOURCES_PER_STEP === 0) yield;
      }
    }
    return map;
  }

  has({ text, address, matches }: ChannelPattern): boolean {
    return text === '*' || address.isBuiltIn === true || [...this.#names].some(matches);
  }

  /** Present if the pattern matches topics that nobody has to create. */
  implicitTopicOf({ address, matches }: ChannelPattern): { readonly hasSubscribers: boolean } | undefined {
    const sample = address.filter?.sample ?? address.channel.replaceAll('*', 'x');
    const topic = this.#sources.manager.find(sample as ChannelName);
    if (topic?.isImplicit !== true) return undefined;
    const isRead = [...this.#feeds.keys(), ...this.#consumed].some(matches);
    return { hasSubscribers: isRead || routingOf(topic).links.length > 0 };
  }

  isImplicitTopic(channel: ChannelName): boolean {
    return !this.#routers.has(channel) && this.#sources.manager.find(channel)?.isImplicit === true;
  }

  /** What faults can act on in the matching channels. Undefined: anything, as far as is known. */
  faultTargetsOf(pattern: ChannelPattern): ReadonlySet<FaultTarget> | undefined {
    const all = [...this.#names]
      .filter(pattern.matches)
      .map((name) => this.#faultTargets.get(this.#sources.broker.baseOf(name as ChannelName)));
    if (this.implicitTopicOf(pattern) !== undefined) all.push(TOPIC_TARGETS);
    if (pattern.text === '*' || all.length === 0 || all.includes(undefined)) return undefined;
    return new Set(all.flatMap((targets) => targets ?? []));
  }

  /** The channels that the matching exchanges feed. */
  routedBy(isChannel: (name: string) => boolean): ReadonlySet<string> {
    return this.fedBy((name) => this.#routers.has(name) && isChannel(name));
  }

  /** The channels that get messages from the topics and exchanges that match, directly or through others. Dead letters aside. */
  fedBy(isChannel: (name: string) => boolean): ReadonlySet<string> {
    const fed = new Set([...this.#feeds].flatMap(([name, targets]) => (isChannel(name) ? [...targets] : [])));
    for (const name of fed) for (const target of this.#feeds.get(name) ?? []) fed.add(target);
    return fed;
  }

  /** The topics and exchanges that pass messages straight to the channels that match. */
  feedersOf(isChannel: (name: string) => boolean): readonly string[] {
    return [...this.#feeds].flatMap(([name, targets]) => ([...targets].some(isChannel) ? [name] : []));
  }

  /** The events that the matching channels can have. Undefined: any event, because none exists yet or one is of an unknown kind. */
  possibleEvents(pattern: ChannelPattern): ReadonlySet<MessageEventKind> | undefined {
    const { broker } = this.#sources;
    // A pattern is not meant for the exchanges that every broker has.
    const isMeant = (name: string): boolean =>
      pattern.matches(name) && (name === pattern.address.channel || !this.#builtIn.has(name));
    const all = [...this.#names]
      .filter(isMeant)
      .map((name) => this.#events.get(broker.baseOf(name as ChannelName)));
    if (!pattern.text.includes('*') && this.implicitTopicOf(pattern) !== undefined)
      all.push(new Set(TOPIC_EVENTS));
    if (all.length === 0 || all.includes(undefined)) return undefined;
    return new Set(all.flatMap((events) => [...(events ?? [])]));
  }

  /** The channels from which messages can pass through the matching exchanges without an event at them. */
  silentFeedersOf(isChannel: (name: string) => boolean): ReadonlySet<string> {
    const isSilent = (name: string): boolean => isChannel(name) && !this.#consumed.has(name);
    const feeders = new Set(
      [...this.#silentFeeders].flatMap(([name, from]) => (isSilent(name) ? [...from] : [])),
    );
    for (const name of feeders) for (const feeder of this.#silentFeeders.get(name) ?? []) feeders.add(feeder);
    return feeders;
  }

  /** For a pattern that matches no channel: those of which it is another spelling, or the queue whose message groups it matches. */
  respelled(pattern: string, isChannel: (name: string) => boolean): readonly string[] {
    if ([...this.#names].some(isChannel)) return [];
    const { broker, manager } = this.#sources;
    const sample = pattern.replaceAll('*', 'x') as ChannelName;
    // A topic that nobody has to create exists once it has a subscriber, even one of its own name.
    const topic = manager.find(sample);
    if (topic?.isImplicit === true && routingOf(topic).links.length > 0) return [];
    const queue = broker.baseOf(sample);
    if (queue !== broker.resolve(sample)) return [queue];
    const meant = [...this.#prefixed.values()].filter(spellingTest(pattern, !this.isImplicitTopic(sample)));
    return meant.slice(0, SUGGESTIONS_MAX).map(({ channel }) => channel);
  }

  /** For a name that no channel has: the channels that may have been meant. */
  suggestionFor(pattern: string, isChannel: (name: string) => boolean): string | undefined {
    const respelled = this.respelled(pattern, isChannel);
    if (respelled.length > 0) return respelled.join(' or ');
    if (pattern.includes('*') || [...this.#names].some(isChannel)) return undefined;
    const ending = pattern.slice(pattern.indexOf('.') + 1);
    const other = [...this.#prefixed.values()].find(({ name }) => name === ending);
    return other?.channel ?? closestName(pattern, [...this.#names]);
  }

  #allow(channel: string, events: readonly MessageEventKind[]): void {
    const real = this.#sources.broker.baseOf(channel as ChannelName);
    for (const event of events) connect(this.#events, real, event);
    this.#events.getOrInsertComputed(real, () => new Set());
  }

  #allowFaults(channel: ChannelName, targets: readonly FaultTarget[]): void {
    const real = this.#sources.broker.baseOf(channel);
    this.#faultTargets.set(real, [...new Set([...(this.#faultTargets.get(real) ?? []), ...targets])]);
  }

  #add(resource: Resource): void {
    const { broker, manager, tracer } = this.#sources;
    const { channel, name, role, kind, usesLog } = resource;
    const { description } = manager.collection(kind);
    const routing = routingOf(resource);
    const { links, endpoints = [] } = routing;
    this.#names.add(channel);
    if (routing.isBuiltIn === true) this.#builtIn.add(channel);
    const view = tracer.viewOf(channel);
    this.#allow(channel, eventsAt(resource, routing, { manager, view }));
    if (description.edge === 'route') this.#names.add(deadLetterQueueOf(name));
    else this.#allowFaults(channel, faultTargetsAt(resource, routing, { description, view }));
    if (role === 'route' && description.edge === undefined) this.#routers.add(channel);
    if (description.edge === undefined && name !== channel)
      this.#prefixed.set(channel, { channel, name, kind });
    // A stream is a log that consumers read, and has the kind of a queue.
    if (role === 'queue' || endpoints.length > 0 || (usesLog && description.role === 'queue'))
      this.#consumed.add(channel);
    for (const { relation, ...key } of links) {
      const other = manager.collection(key.kind).get(key.id);
      if (other === undefined) continue;
      const linked = broker.baseOf(other.channel);
      if (relation === 'source') {
        if (linked !== channel) connect(this.#feeds, linked, broker.baseOf(channel));
        continue;
      }
      if (relation !== 'dead-letter') connect(this.#feeds, channel, linked);
      else if (other.role === 'topic') this.#allow(linked, ['dead-lettered']);
      if (other.role === 'route') connect(this.#silentFeeders, linked, channel);
    }
  }
}

function connect<T>(edges: Map<string, Set<T>>, from: string, to: T): void {
  edges.getOrInsertComputed(from, () => new Set<T>()).add(to);
}

function eventsAt(
  { kind, role, usesLog }: Resource,
  { links, endpoints = [] }: ResourceRouting,
  { manager, view }: { readonly manager: ResourceManager; readonly view: ProtocolView },
): Events {
  const { description } = manager.collection(kind);
  // A route's events are reported at its source, which may not exist yet.
  if (description.edge === 'route') return MESSAGE_EVENT_KINDS;
  // The events of a subscription without a channel of its own are reported at its topic.
  if (description.edge !== undefined) {
    if (endpoints.length > 0) return QUEUE_EVENTS;
    return links.some(({ relation }) => relation === 'dead-letter') ? ['dead-lettered'] : [];
  }
  const isQueued = ({ relation, kind: linked }: ResourceLink): boolean => {
    const { role: linkedRole, sources } = manager.collection(linked).description;
    const isStored = linkedRole === 'queue' || (linkedRole === 'topic' && sources?.length === 0);
    return relation === 'dead-letter' || (relation === 'target' && !isStored);
  };
  if (description.deliversToTargets === true && (endpoints.length > 0 || links.some(isQueued)))
    return [...ROUTE_EVENTS, ...QUEUE_EVENTS];
  if (role === 'route') return ROUTE_EVENTS;
  if (role !== 'queue') {
    if (!usesLog || view.hasTopics) return TOPIC_EVENTS;
    if (view.readers !== undefined) return [...LOG_EVENTS, 'dropped', 'acked', 'dead-lettered'];
    // A stream is a log that has the kind of a queue, and gets routed messages and dead letters as a queue does.
    return description.role === 'queue' ? [...LOG_EVENTS, 'dropped', 'dead-lettered'] : LOG_EVENTS;
  }
  const { sources = ['clients'] } = description;
  return [...QUEUE_EVENTS, ...sources.map((source) => (source === 'clients' ? 'published' : 'filtered'))];
}
