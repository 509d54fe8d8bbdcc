import type { DropReason } from '../drop-reasons.ts';
import type { Clock } from '../../base/clock.ts';
import {
  MessageEvents,
  newEvent,
  plainContentOf,
  type EventDetails,
  type EventDraft,
  type PlainEventKind,
} from '../ports/observer.ts';
import type { NewEvent, NewRequest } from './types.ts';

type Reported = NewEvent | NewRequest;

/** Reports what happens to live events and requests. */
export class LiveReports {
  readonly #events: MessageEvents;
  readonly #clock: Clock;
  readonly #publications = new WeakMap<Reported, number>();

  constructor(clock: Clock, events = new MessageEvents()) {
    this.#events = events;
    this.#clock = clock;
  }

  published(message: Reported): void {
    if (!this.#events.isObserved) return;
    this.#publications.set(message, this.#events.nextPublication());
    const event = this.#event('published', message);
    event.client = message.clientId;
    event.content = () => plainContentOf(message);
    this.#events.emit(event);
  }

  delivered(message: Reported, consumer: string | undefined): void {
    if (!this.#events.isObserved) return;
    const event = this.#event('delivered', message);
    event.consumer = consumer;
    event.attempt = 1;
    event.content = () => plainContentOf(message);
    this.#events.emit(event);
  }

  ended(event: PlainEventKind, message: Reported, details: EventDetails): void {
    if (this.#events.isObserved) this.#events.emit(Object.assign(this.#event(event, message), details));
  }

  dropped(reason: DropReason, message: Reported, details: EventDetails): void {
    this.#events.drop(reason, () => Object.assign(this.#event('published', message), details));
  }

  #event(kind: PlainEventKind, message: Reported): EventDraft {
    const event = newEvent(kind, this.#clock.now(), message.channel, message.id);
    event.resourceKind = 'kind' in message ? message.kind : 'events';
    event.publication = this.#publications.get(message);
    return event;
  }
}
