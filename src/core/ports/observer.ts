import type { BrokerError } from '../errors.ts';
import { DROP_REASONS, IS_PROBLEM, refusedCopyReason, type DropReason } from '../drop-reasons.ts';
import { isInternal, isInternalSubscriptionName, type ChannelName } from '../channel-name.ts';
import type { StoredMessage, Tags } from '../message.ts';
import type { StateQueueTest } from '../queue-stats-types.ts';
import type { LogReaders } from './log-readers.ts';
import type { ConsumerConnection, ProtocolTerms } from '../waiting-types.ts';
import { Setbacks } from './setbacks.ts';

export const MESSAGE_EVENT_KINDS = [
  'published',
  'enqueued',
  'filtered',
  'dropped',
  'delivered',
  'acked',
  'nacked',
  'lease-expired',
  'dead-lettered',
  'expired',
  'purged',
  'moved',
  'fault',
  'refused',
] as const;

export type MessageEventKind = (typeof MESSAGE_EVENT_KINDS)[number];

/** The kinds that need no reason from the table of drops. The others are reported through `MessageEvents.drop`. */
export type PlainEventKind = Exclude<MessageEventKind, 'dropped' | 'purged'>;

export type { ConsumerConnection };

/** A queue that the broker reads itself: one of its own, or one of a user's that passes all messages on. */
export type TransitQueue = 'internal' | 'forwarding';

/** Something that happened to a message. Events are diagnostics: they are not stored, and losing one never affects a message. */
export interface MessageEvent {
  readonly event: MessageEventKind;
  /** Unix time in milliseconds. */
  readonly at: number;
  /** Where it happened, by the name that access rules use. A message group or an alias is reported as its queue. */
  readonly resource: ChannelName;
  /** The kind that access rules use for `resource`. Absent: `queue`. */
  readonly resourceKind?: 'queue' | 'log' | 'events' | 'commands' | 'queries' | undefined;
  /**
   * The id that the clients of `resource` see. On `published`, the id that the publisher got. Empty on the one event that stands for
   * the rest of a large purge, and for a message that is neither tracked nor in memory. A refused message that has no id of its own gets
   * one for the trace alone.
   */
  readonly messageId: string;
  /** The id of the message that this one is a copy of, where the two differ. A copy's first event carries it. */
  readonly parentId?: string | undefined;
  /** On a copy's first event: the topic, exchange or queue that the copy came from. */
  readonly source?: ChannelName | undefined;
  /** Where a dead-lettered or moved message went. */
  readonly target?: ChannelName | undefined;
  /** On a send to a name that does not exist: the nearest existing one that the sender may see. It is never part of `reason`. */
  readonly suggestion?: ChannelName | undefined;
  /** Why it happened, as a specific sentence fragment in the protocol's own terms. */
  readonly reason?: string | undefined;
  /** The exchanges, rules and schedules that `reason` names, as it spells them. They decide who may read the reason. */
  readonly mentions?: readonly string[] | undefined;
  /** Present if the broker discarded the message. */
  readonly dropReason?: DropReason | undefined;
  /** Who published, purged or moved the message. */
  readonly client?: string | undefined;
  /** The consumer, or the endpoint of a push. An endpoint has no credentials in it. */
  readonly consumer?: string | undefined;
  /** The consumer's connection. Only administrators may see it. */
  readonly connection?: ConsumerConnection | undefined;
  /** The number of this delivery, from 1. On `dead-lettered`, the number of deliveries made. */
  readonly attempt?: number | undefined;
  /** The HTTP status that an endpoint answered with. */
  readonly status?: number | undefined;
  readonly delayMs?: number | undefined;
  /** How long the consumer held the message. */
  readonly heldMs?: number | undefined;
  /** The producer's W3C `traceparent` or X-Ray header, where the protocol carries it outside the attributes. */
  readonly traceContext?: string | undefined;
  /**
   * Tells apart publishes that have the same id. It is on `published` and on the events that say where that publish went. It may be
   * absent where the broker makes the ids.
   */
  readonly publication?: number | undefined;
  /** Tells apart the messages in queues, whatever their ids. Another message may get the slot once this one has left. */
  readonly queueSlot?: number | undefined;
  /**
   * Why an `enqueued` or `delivered` event does not show that a client can receive the message. An `unreached` endpoint has not got
   * the request, and an `unanswered` request may have reached it.
   */
  readonly transit?: TransitQueue | 'unreached' | 'unanswered' | undefined;
  /** See `Provenance.isSideCopy`. */
  readonly isSideCopy?: true | undefined;
  /**
   * Reads the message. Present at least on `published`, `enqueued` and `delivered`, and on `refused` if the message was read. It may be
   * called only during `observe`, and an observer must copy what it keeps.
   */
  readonly content?: (() => MessageContent) | undefined;
  /** On `published`: the routes that did not take the message. A trace shows them as `filtered` events. */
  readonly missed?: MissedRoutes | undefined;
  /**
   * The key that the routes in `missed` were compared with. It is a separate field, so that publishes with different keys
   * can share `missed`.
   */
  readonly routingKey?: string | undefined;
}

/**
 * Explains the routes of a publish when asked, for a router that has too many to report for each message. It stays valid when the routes
 * change, and publishes may share one.
 */
export interface MissedRoutes {
  /** How many routes `read` looks at. */
  readonly size: number;
  /** An observer calls it when it keeps this object. Returns the bytes that no earlier call has counted. */
  retain(): number;
  /** The closest few routes, and then one without a target that counts the rest. With `isTarget`, only routes to such channels. */
  read(routingKey: string, isTarget?: (target: ChannelName) => boolean): readonly MissedRoute[];
}

/** `source` is present if the route begins at another exchange than the one that was published to. */
export type MissedRoute = Pick<MessageEvent, 'source' | 'target' | 'reason' | 'mentions'>;

/** A message as the clients of a resource see it. */
export interface MessageContent {
  readonly body: Uint8Array;
  /** The size of the whole body, if `body` is only the beginning of a refused message. */
  readonly bodyBytes?: number | undefined;
  /** Message attributes, headers or tags, by the names that the protocol's clients use. */
  readonly attributes: Tags;
  /** Reads the message's further fields, under the names that a search of its queue uses. */
  readonly readProperties?: (() => PropertyTexts) | undefined;
  /** The message that this content shows, so that the view of an alias can show it too. */
  readonly stored?: StoredMessage | undefined;
  /** An observer may keep it. Most messages of a protocol share one. */
  readonly details?: ContentDetails | undefined;
}

/** What conditions on a message's attributes and properties must know besides their values. */
export interface ContentDetails {
  /** The names that SDKs have for properties, where they differ by more than letter case, hyphens and underscores. */
  readonly propertyAliases?: Readonly<Record<string, string>>;
  /** The values of properties that are absent. */
  readonly propertyDefaults?: PropertyTexts;
  /** Properties that clients see and events lack, such as those of one delivery. */
  readonly untracedProperties?: readonly string[];
  /** Further values by name: those of a repeated attribute, and the second text form of bytes. */
  readonly otherValues?: readonly (readonly [string, string])[];
}

export type PropertyTexts = Readonly<Record<string, string | undefined>>;

/** A message as native clients see it. */
export function plainContentOf(
  message: Pick<StoredMessage, 'body' | 'tags' | 'clientId' | 'metadata'>,
): MessageContent {
  const readProperties = (): PropertyTexts => ({
    clientId: message.clientId || undefined,
    metadata: message.metadata || undefined,
  });
  return { body: message.body, attributes: message.tags, readProperties };
}

/** An event that is not a drop. */
type PlainEvent = MessageEvent & { readonly event: PlainEventKind; readonly dropReason?: undefined };

/** The event of a drop. Its kind follows from the reason. */
export type DropEvent = Omit<MessageEvent, 'event' | 'dropReason'>;

/** An event that is being built. */
export type EventDraft = { -readonly [K in keyof PlainEvent]: PlainEvent[K] };

/** The fields of an event that depend on its kind. */
export type EventDetails = Omit<DropEvent, 'at' | 'resource' | 'messageId'>;

/** All events are made here, so that they have one object shape. */
export function newEvent(
  event: PlainEventKind,
  at: number,
  resource: ChannelName,
  messageId: string,
): EventDraft {
  return {
    event,
    at,
    resource,
    resourceKind: undefined,
    messageId,
    parentId: undefined,
    source: undefined,
    target: undefined,
    suggestion: undefined,
    reason: undefined,
    mentions: undefined,
    dropReason: undefined,
    client: undefined,
    consumer: undefined,
    connection: undefined,
    attempt: undefined,
    status: undefined,
    delayMs: undefined,
    heldMs: undefined,
    traceContext: undefined,
    publication: undefined,
    queueSlot: undefined,
    transit: undefined,
    isSideCopy: undefined,
    content: undefined,
    missed: undefined,
    routingKey: undefined,
  };
}

/** How the queues and logs of one protocol appear in events. */
export interface ProtocolView extends ProtocolTerms {
  /** The resource that a queue or log belongs to. Undefined for one that holds the connector's own state, which has no events. */
  resourceOf(channel: ChannelName): ChannelName | undefined;
  /** Says if the queues of a resource are read by the broker and not by clients. It is asked for each traced message. */
  readonly transitOf?: (resource: ChannelName) => TransitQueue | undefined;
  /** Whether a queue keeps for inspection what the real service would pass on by itself, so that its messages are nobody's work. */
  readonly isSink?: (resource: ChannelName) => boolean;
  /** A channel's name with its resource spelled as clients spell it. Absent: channel names have that spelling. */
  readonly decodedNameOf?: (channel: ChannelName) => string;
  /** A message group as clients name it, from the part of its channel after the separator. Absent: that part itself. */
  readonly groupIdOf?: (encoded: string) => string;
  /** Its clients receive from a message group only with the group's lock. */
  readonly needsGroupLock?: boolean;
  idOf(message: StoredMessage): string;
  contentOf(message: StoredMessage): MessageContent;
  /** The properties of `contentOf` that a text search skips, such as times and counts, because they would match by accident. */
  readonly unsearchedProperties?: readonly string[];
  /** Its logs are topics, whose messages reach consumers only through fan-out. */
  readonly hasTopics: boolean;
  /** Present if the connector stores the positions of its logs' readers. */
  readonly readers?: LogReaders;
  /** The protocol's name for the limit on deliveries, as it stands in reasons. */
  readonly deliveryLimitTerm: string;
}

/** The view of channels that no connector describes. */
export const PLAIN_VIEW: ProtocolView = {
  resourceOf: (channel) => (isInternal(channel) ? undefined : channel),
  idOf: ({ id }) => id,
  contentOf: (stored) => ({ ...plainContentOf(stored), stored }),
  unsearchedProperties: ['clientId'],
  hasTopics: false,
  leaseTerm: 'lease',
  deliveryLimitTerm: 'the maximum receive count',
  groupTerm: 'message group',
  prefetchTerm: 'prefetch limit',
};

/** A queue or log as events name it. */
export interface EventPlace {
  readonly resource: ChannelName;
  readonly resourceKind: 'log' | undefined;
  readonly view: ProtocolView;
  /** It holds the copies of a route. */
  readonly isInternalSubscription: boolean;
}

/** False for a log, and for a queue that the broker keeps for its own deliveries. */
export function isUsersQueue({ resource, resourceKind, view, isInternalSubscription }: EventPlace): boolean {
  return resourceKind === undefined && !isInternalSubscription && view.transitOf?.(resource) !== 'internal';
}

/** Runs inside the broker's tick, so it must be fast and must not call the broker. */
export type MessageObserver = (event: MessageEvent) => void;

/** Passes the events of one broker to its observers. */
export class MessageEvents {
  /** Whether any observer is attached. Test it once for each batch, before building events. */
  isObserved = false;
  /**
   * How often the recorded events have been cleared. Code that limits the rate of events starts again when this number
   * changes.
   */
  clearings = 0;
  /**
   * Whether a queue holds a connector's own state. The test comes from the connectors' descriptors, so unlike a view it
   * works while a connector is off or not loaded.
   */
  holdsState: StateQueueTest = () => false;
  /** The owner of a private queue. Undefined on a broker without rules. */
  ownerOf: ((name: ChannelName) => string | undefined) | undefined;
  /** What has gone wrong outside the queues. Unlike events, setbacks are always collected. */
  readonly setbacks = new Setbacks();
  readonly #drops = new Map(Object.keys(DROP_REASONS).map((reason) => [reason as DropReason, 0]));
  #observers: readonly MessageObserver[] = [];
  readonly #onError: (error: unknown) => void;
  readonly #views: { readonly owns: (name: ChannelName) => boolean; readonly view: ProtocolView }[] = [];
  #places = new WeakMap<object, EventPlace | null>();
  #publications = 0;

  /** `onError` gets what an observer throws, which must not reach the message's path. */
  constructor(onError: (error: unknown) => void = () => undefined) {
    this.#onError = onError;
  }

  /** Returns the function that detaches the observer. */
  attach(observer: MessageObserver): () => void {
    this.#set([...this.#observers, observer]);
    return () => this.#set(this.#observers.filter((other) => other !== observer));
  }

  /** A new value for `MessageEvent.publication`. */
  nextPublication(): number {
    return ++this.#publications;
  }

  /** The number of messages that this node has dropped, for every reason. */
  get drops(): ReadonlyMap<DropReason, number> {
    return this.#drops;
  }

  /**
   * Counts a discarded message and traces it. Call it whether or not events are observed: `describe` runs only if they are, or if the drop
   * is a problem, whose place it gives.
   */
  drop(reason: DropReason, describe: () => DropEvent | undefined): void {
    const isProblem = this.#count(reason, 1);
    const event = isProblem || this.isObserved ? describe() : undefined;
    if (isProblem)
      this.setbacks.drops.note({
        reason,
        count: 1,
        place: event && { kind: event.resourceKind ?? 'queue', channel: event.resource },
        subscriber: reason === 'slow-subscriber' ? event?.consumer : undefined,
        detail: event?.reason,
      });
    if (event !== undefined && this.isObserved) this.traceCountedDrop(reason, event);
  }

  /** The first half of `drop`, for messages that are traced later or in bulk. Prefer `countDropsIn` if they may be a problem. */
  countDrops(reason: DropReason, count: number): void {
    this.countDropsIn(undefined, reason, count);
  }

  /**
   * Like `countDrops`, and notes the place of drops that are a problem. For a user's queue, the caller must also count the
   * drops in the queue, because the search for problems reads the queue's samples.
   */
  countDropsIn(where: EventPlace | undefined, reason: DropReason, count: number): void {
    if (!this.#count(reason, count) || (where !== undefined && isUsersQueue(where))) return;
    const place = where && ({ kind: where.resourceKind ?? 'queue', channel: where.resource } as const);
    this.setbacks.drops.note({ reason, count, place });
  }

  /** Returns whether these drops are a problem. */
  #count(reason: DropReason, count: number): boolean {
    this.#drops.set(reason, (this.#drops.get(reason) ?? 0) + count);
    return count > 0 && IS_PROBLEM[reason] === 'always';
  }

  /** Counts a copy that its sender gives up after `send` refused it. The core has traced it, and a full queue has counted it too. */
  countRefusedCopy(error: BrokerError): void {
    if (error.kind !== 'limit') this.countDrops(refusedCopyReason(error), 1);
  }

  /** The second half of `drop`. A test lists the files that may call it. */
  traceCountedDrop(
    dropReason: DropReason,
    details: DropEvent,
    event: MessageEventKind = DROP_REASONS[dropReason].event,
  ): void {
    const blank = newEvent('expired', details.at, details.resource, details.messageId);
    this.#notify({ ...blank, ...details, event, dropReason });
  }

  /** Traces a message that reached nobody as `dropped`, without a count or a `dropReason`, because it is stored for later subscribers. */
  traceRetained(details: DropEvent): void {
    const blank = newEvent('expired', details.at, details.resource, details.messageId);
    this.#notify({ ...blank, ...details, event: 'dropped' });
  }

  emit(event: PlainEvent): void {
    this.#notify(event);
  }

  #notify(event: MessageEvent): void {
    for (const observer of this.#observers) {
      try {
        observer(event);
      } catch (error) {
        this.#onError(error);
      }
    }
  }

  /** Emits an event with a few details. Code that runs for every message fills in a `newEvent` instead. */
  report(event: PlainEvent): void {
    this.emit(Object.assign(newEvent(event.event, event.at, event.resource, event.messageId), event));
  }

  /** Sets the view of the channels that `owns` accepts. */
  describe(owns: (name: ChannelName) => boolean, view: ProtocolView): void {
    this.#views.push({ owns, view });
    this.#places = new WeakMap();
  }

  /** The place of a queue or log, cached for as long as `channel` lives. Undefined if it has no events. */
  placeOf(channel: { readonly name: ChannelName }, resourceKind?: 'log'): EventPlace | undefined {
    let place = this.#places.get(channel);
    if (place === undefined)
      this.#places.set(channel, (place = this.placeNamed(channel.name, resourceKind) ?? null));
    return place ?? undefined;
  }

  placeNamed(name: ChannelName, resourceKind?: 'log'): EventPlace | undefined {
    const view = this.viewOf(name);
    const resource = view.resourceOf(name);
    return resource === undefined
      ? undefined
      : { resource, resourceKind, view, isInternalSubscription: isInternalSubscriptionName(resource) };
  }

  viewOf(name: ChannelName): ProtocolView {
    return this.#views.find(({ owns }) => owns(name))?.view ?? PLAIN_VIEW;
  }

  #set(observers: readonly MessageObserver[]): void {
    this.#observers = observers;
    this.isObserved = observers.length > 0;
  }
}
