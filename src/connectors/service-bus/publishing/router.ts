import { type Steps, runAtOnce } from '../../../base/slices.ts';
import { keptBySender, type OutgoingMessage } from '../../../core/message.ts';
import { MessageEvents } from '../../../core/ports/observer.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { subscriptionsOf, type Entity } from '../entities/entity.ts';
import { deadLetteredFor } from '../messages/dead-letters.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import { readsSequenceNumber } from '../rules/rule.ts';
import { reportMisses, reportPublished } from '../tracing/topic-events.ts';
import { fanOut, type FanOut } from './fan-out.ts';
import { deadLetterTo, delayOf, outgoingTo, type Sending } from './outgoing.ts';
import { contentOf } from '../tracing/view.ts';

/** What the core must store for some messages. */
export interface Routed {
  readonly sends: readonly OutgoingMessage[];
  /** For each message, its index in `sends` if it goes to the entity's own queue, or else -1. */
  readonly places: readonly number[];
  /** Those that the topic had when routing began. */
  readonly subscriptions: readonly Entity[];
}

type RouterContext = Pick<ServerContext, 'ids' | 'clock' | 'ownBroker' | 'events'>;

/** Turns messages for a queue or topic into the core's sends, and reports what a topic does with them. It checks no rights. */
export class Router {
  readonly #context: RouterContext;

  constructor(context: RouterContext) {
    this.#context = context;
  }

  /** A router that decides the same, and reports nothing. */
  quiet(): Router {
    const { ids, clock, ownBroker } = this.#context;
    return new Router({ ids, clock, ownBroker, events: new MessageEvents() });
  }

  /**
   * Call it just before the sends are stored. A topic keeps scheduled messages in its own queue. All messages pass through that queue if
   * the core must detect their duplicates or number them for a rule. Beyond `copiesMax` it stops, and the messages without a place are left.
   */
  *route(
    entity: Entity,
    messages: readonly ServiceBusMessage[],
    sending: Sending,
    copiesMax = Infinity,
  ): Steps<Routed> {
    const sends: OutgoingMessage[] = [];
    const mayCopy = entity.kind === 'topic' && !entity.settings.requiresDuplicateDetection;
    const subscriptions = mayCopy ? subscriptionsOf(this.#context.ownBroker.registry, entity) : [];
    const copiesAtOnce = mayCopy && !subscriptions.some(({ rules }) => readsSequenceNumber(rules));
    const places: number[] = [];
    for (const message of messages) {
      if (copiesAtOnce && sends.length > copiesMax) break;
      if (copiesAtOnce && places.length > 0) yield;
      if (!copiesAtOnce || delayOf(message, sending.now) > 0) {
        places.push(sends.push(outgoingTo(entity, message, sending)) - 1);
        continue;
      }
      const publication = this.#context.events.isObserved
        ? reportPublished(this.#context.events, entity, message, sending)
        : undefined;
      for (const copy of yield* this.copy(entity, message, { ...sending, publication, subscriptions }))
        sends.push(copy);
      places.push(-1);
    }
    return { sends, places, subscriptions };
  }

  /** For messages that were sent via a queue to a disabled entity. */
  divert(via: Entity, disabled: Entity, messages: readonly ServiceBusMessage[], sending: Sending): Routed {
    const changes = deadLetteredFor(
      'MessagingEntityDisabledException',
      `The destination '${disabled.path}' is disabled.`,
    );
    const sends = messages.map((one) => deadLetterTo(via.transferDeadLetters, one.with(changes), sending));
    return { sends, places: messages.map(() => -1), subscriptions: [] };
  }

  /** The copies of a message that the topic has accepted. */
  *copy(
    topic: Entity,
    message: ServiceBusMessage,
    given: Sending & {
      readonly publication?: number | undefined;
      readonly subscriptions?: readonly Entity[];
      readonly sequenceNumber?: number;
    },
  ): Steps<readonly OutgoingMessage[]> {
    const { events, ids, ownBroker } = this.#context;
    const { clientId, now, publication, subscriptions = subscriptionsOf(ownBroker.registry, topic) } = given;
    const explains = events.isObserved;
    const link = explains ? { source: topic.channel, parentId: message.messageId, publication } : undefined;
    const provenance = given.provenance?.isKept === true ? keptBySender(link) : link;
    const { copies, misses } = yield* fanOut(message, {
      topic,
      subscriptions,
      ids,
      explains,
      clientId,
      note: given.note,
      now,
      provenance,
      sequenceNumber: given.sequenceNumber,
    });
    // A message that comes out of the topic's own queue has no publish from which its events could take the content.
    const content = publication === undefined ? () => contentOf(message) : undefined;
    const event = { at: now, resource: topic.channel, messageId: message.messageId, publication, content };
    if (misses.length > 0) reportMisses(events, event, misses);
    if (subscriptions.length === 0)
      events.drop('unrouted', () => ({ ...event, reason: 'the topic has no subscriptions' }));
    return copies;
  }

  /** What `copy` would do, with the reasons and without events. */
  preview(topic: Entity, message: ServiceBusMessage): FanOut {
    const { ids, clock, ownBroker } = this.#context;
    const subscriptions = subscriptionsOf(ownBroker.registry, topic);
    return runAtOnce(
      fanOut(message, { topic, subscriptions, ids, explains: true, clientId: '', now: clock.now() }),
    );
  }
}
