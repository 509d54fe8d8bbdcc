import type { CoreContext } from '../core-context.ts';
import type { FanOutTarget, LogEvent } from '../log-types.ts';
import type { OutgoingMessage } from '../message.ts';
import { MessageView, mintedId, type EncodedMessage } from '../message-codec.ts';
import { newEvent } from '../ports/observer.ts';
import {
  enqueueOf,
  firstEvent,
  reportEnqueued,
  reportNotEnqueued,
  reportPublished,
  type Enqueue,
} from '../queue/reports/enqueues.ts';
import { placeOf, Sent } from '../queue/reports/reporting.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { EventLog } from './event-log.ts';
import type { NamedConsumer } from '../waiting-types.ts';
import { storedContentOf } from '../queue/reports/stored-content.ts';

/** What one fan-out target made of the event at an index of the batch. */
type Routed =
  | { readonly index: number; readonly queue: Queue; readonly slot: number }
  /** `base` is the target's queue. Undefined: it does not exist. Otherwise the target's filter left the event out. */
  | { readonly index: number; readonly target: FanOutTarget; readonly base: Pick<Queue, 'name'> | undefined };

/** Collects what an append does while it is written, and reports that once it is durable. */
export class AppendReport {
  readonly routed: Routed[] = [];
  readonly #core: CoreContext;
  readonly #events: readonly OutgoingMessage[];
  readonly #areForwarded: boolean;

  /** `areForwarded`: the events come out of a queue, not from a client. */
  constructor(core: CoreContext, events: readonly OutgoingMessage[], areForwarded: boolean) {
    this.#areForwarded = areForwarded;
    this.#core = core;
    this.#events = events;
  }

  emit(runs: readonly { log: EventLog; at: number; first: number; end: number }[]): void {
    const core = this.#core;
    const at = core.clock.now();
    const appended: ({ readonly sent: Sent; readonly enqueue: Enqueue } | undefined)[] = [];
    for (const { log, at: start, first, end } of runs) {
      const place = log.deleted ? undefined : core.events.placeOf(log, 'log');
      for (let sequence = first; place !== undefined && sequence < end; sequence++) {
        const index = start + sequence - first;
        const sent = this.#sent(this.#events[index] as OutgoingMessage, log, sequence);
        const enqueue = enqueueOf(sent, place, at);
        this.#reportAppended(log, enqueue, sent.message.clientId);
        appended[index] = { sent, enqueue };
      }
    }
    for (const routed of this.routed) {
      const parent = appended[routed.index];
      if (parent !== undefined) this.#reportCopy(routed, parent.sent, parent.enqueue);
    }
  }

  #sent(event: OutgoingMessage & Partial<EncodedMessage>, log: EventLog, sequence: number): Sent {
    // A dead letter is stored under its old id, but its protocol may have given it a new one.
    if (event.encoded === undefined && event.id !== undefined && event.provenance?.parentId !== undefined)
      return new Sent(this.#core, { ...event, id: undefined }, event.id);
    if (event.encoded === undefined)
      return new Sent(this.#core, event, event.id ?? mintedId(log.mintId, sequence));
    const { id, clientId, tags, origin } = new MessageView(event.encoded, this.#core.translators);
    return new Sent(this.#core, { ...event, clientId, tags, origin }, id);
  }

  /** A dead letter that reaches a topic is published there. A log that consumers read directly enqueues its messages. */
  #reportAppended(log: EventLog, enqueue: Enqueue, client: string | undefined): void {
    const { hasTopics } = enqueue.place.view;
    const isFromClient = !this.#areForwarded && enqueue.provenance?.source === undefined;
    if (hasTopics || isFromClient) reportPublished(this.#core, enqueue, client);
    if (!hasTopics) this.#core.events.emit(firstEvent('enqueued', enqueue));
    else if (log.targets.length === 0)
      reportNotEnqueued(
        this.#core,
        { ...enqueue, provenance: undefined },
        'unrouted',
        'the topic has no subscriptions',
      );
  }

  #reportCopy(routed: Routed, sent: Sent, parent: Enqueue): void {
    const core = this.#core;
    const place =
      'queue' in routed
        ? placeOf(core, routed.queue)
        : core.events.placeOf(routed.base ?? { name: routed.target.queue });
    if (place === undefined) return;
    const provenance = { source: parent.place.resource, parentId: parent.id };
    const isSameView = place.view === parent.place.view;
    const id = isSameView ? parent.id : sent.idAt(place);
    const content = isSameView ? parent.content : sent.contentAt(place);
    const enqueue = { at: parent.at, place, id, provenance, content, publication: parent.publication };
    if ('queue' in routed) reportEnqueued(core, enqueue, routed.queue, routed.slot);
    else if (routed.base === undefined)
      reportNotEnqueued(core, enqueue, 'target-missing', "the subscription's queue does not exist");
    else {
      const event = firstEvent('filtered', enqueue);
      event.reason = routed.target.explain?.(sent);
      core.events.emit(event);
    }
  }
}

/** Reports the events that a consumer has read from a log. */
export function reportRead(
  core: CoreContext,
  log: EventLog,
  events: readonly LogEvent[],
  { consumer, connection }: NamedConsumer,
): void {
  const place = core.events.placeOf(log, 'log');
  if (place === undefined) return;
  const { resource, view } = place;
  const at = core.clock.now();
  for (const { message } of events) {
    const event = newEvent('delivered', at, resource, view.idOf(message));
    event.resourceKind = 'log';
    event.consumer = consumer;
    event.connection = connection;
    event.attempt = 1;
    event.content = () => storedContentOf(core.translators, view, message);
    core.events.emit(event);
  }
}
