import type { ChannelName } from '../../../core/channel-name.js';
import { BrokerError, kindForClient } from '../../../core/errors.js';
import { dropsConnection, InjectedFault } from '../../../core/ports/faults.js';
import { FlowWriter, type BidiCall } from '../../../transport/grpc/service-calls.js';
import { nativeStatus, nativeText } from '../errors.js';
import { outgoingEvent } from '../event-mapping.js';
import { publishEvent } from '../events/publish-event.js';
import { NATIVE_LIMITS } from '../limits.js';
import { eventProblem } from '../rules.js';
import type { NativeService } from '../service.js';
import type { Event, Result } from '../wire/messages.js';
import { onOver } from '../calls.js';
import { reportRefused } from '../refused-sends.js';
import { requireNeeds } from '../../kit/access/declarations.js';
import { NATIVE_RIGHTS } from '../rights.js';

type Call = BidiCall<Event, Result>;

interface EventsStreamOptions {
  /** Whether live events get a Result too. gRPC clients expect none on success. */
  readonly confirmLive: boolean;
}

/**
 * SendEventsStream returns one Result, identified by EventID, for each stored event and each
 * invalid one. An invalid event does not end the stream. Stored events that arrive together are
 * stored in one batch.
 */
export function sendEventsStream(
  service: NativeService,
  call: Call,
  options: EventsStreamOptions = { confirmLive: false },
): void {
  new EventStream(service, call, options).start();
}

class EventStream {
  readonly #service: NativeService;
  readonly #options: EventsStreamOptions;
  readonly #call: Call;
  readonly #writer: FlowWriter<Result>;
  /** The next batch of each log that is storing one, so that a log without a leader holds up no other. A single node joins all logs. */
  readonly #gathered = new Map<ChannelName | undefined, Event[]>();
  #unanswered = 0;
  #unansweredBytes = 0;
  #isReading = true;
  #isHalfClosed = false;

  constructor(service: NativeService, call: Call, options: EventsStreamOptions) {
    this.#service = service;
    this.#options = options;
    this.#call = call;
    this.#writer = new FlowWriter(call);
  }

  start(): void {
    onOver(this.#call, this.#service.sessions.enter(this));
    this.#call.on('data', (event: Event) => this.#take(event));
    this.#call.on('end', () => {
      this.#isHalfClosed = true;
      this.#endWhenDone();
    });
  }

  /** Stops reading. The events already read are still stored and answered. */
  drain(): void {
    this.#isHalfClosed = true;
    this.#pause();
    this.#endWhenDone();
  }

  #take(event: Event): void {
    const problem = eventProblem(event);
    if (problem !== undefined) {
      this.#service.counters.requests_refused++;
      reportRefused(this.#service, event, problem);
      this.#writer.write({ eventId: event.eventId, sent: false, error: problem });
      return;
    }
    if (!event.store) {
      this.#publish(event);
      return;
    }
    this.#unanswered++;
    this.#unansweredBytes += event.body.byteLength;
    if (this.#isFull()) this.#pause();
    const { placement, broker } = this.#service;
    const log = placement.isPartitioned ? broker.resolve(event.channel as ChannelName) : undefined;
    const gathered = this.#gathered.get(log);
    if (gathered === undefined) void this.#storeAll(log, [event]);
    else gathered.push(event);
  }

  #publish(event: Event): void {
    try {
      const result = publishEvent(this.#service, event);
      if (this.#options.confirmLive) this.#writer.write(result);
    } catch (caught) {
      if (dropsConnection(caught)) this.#writer.fail(nativeStatus(caught));
      this.#writer.write({ eventId: event.eventId, sent: false, error: nativeText(caught) });
    }
  }

  #isFull(): boolean {
    const { unconfirmedPerStreamMax, unconfirmedBytesPerStreamMax } = NATIVE_LIMITS;
    return (
      this.#unanswered >= unconfirmedPerStreamMax || this.#unansweredBytes >= unconfirmedBytesPerStreamMax
    );
  }

  /**
   * Stores one batch at a time. Events that arrive meanwhile form the next batch, so results keep
   * the order of the events.
   */
  async #storeAll(log: ChannelName | undefined, gathered: Event[]): Promise<void> {
    this.#gathered.set(log, gathered);
    // Let the other events of the same socket read join the first batch.
    await Promise.resolve();
    while (gathered.length > 0) {
      const events = gathered.splice(0, NATIVE_LIMITS.unconfirmedPerStreamMax);
      for (const result of await this.#store(events)) this.#writer.write(result);
      const isOpen = await this.#writer.ready();
      this.#unanswered -= events.length;
      for (const { body } of events) this.#unansweredBytes -= body.byteLength;
      // Reading resumes only after the client has read its results. If it has left, what it sent is still stored.
      if (isOpen) this.#resume();
    }
    this.#gathered.delete(log);
    this.#endWhenDone();
  }

  async #store(events: readonly Event[]): Promise<readonly Result[]> {
    try {
      for (const event of events)
        requireNeeds(this.#service.client, NATIVE_RIGHTS.SendEventsStream.each.event, event);
      const stored = await this.#service.broker.append(events.map(outgoingEvent), {
        createMissing: true,
      });
      this.#service.counters.events_stored += events.length;
      return stored.map(({ id }, place) => ({ eventId: events[place]?.eventId || id, sent: true }));
    } catch (caught) {
      if (dropsConnection(caught)) this.#writer.fail(nativeStatus(caught));
      // After a long outage the events may have been stored, and each retry would wait as long again.
      const isAway =
        this.#service.placement.isPartitioned && kindForClient(BrokerError.from(caught)) === 'unavailable';
      if (events.length === 1 || isAway || caught instanceof InjectedFault) {
        for (const event of events) reportRefused(this.#service, event, caught);
        return events.map(({ eventId }) => ({ eventId, sent: false, error: nativeText(caught) }));
      }
      // One event caused the error. Store them one at a time, so that the others succeed.
      const results: Result[] = [];
      for (const event of events) results.push(...(await this.#store([event])));
      return results;
    }
  }

  #pause(): void {
    if (!this.#isReading) return;
    this.#isReading = false;
    this.#call.pause();
  }

  #resume(): void {
    if (this.#isReading || this.#service.sessions.draining || this.#isFull()) return;
    this.#isReading = true;
    this.#call.resume();
  }

  #endWhenDone(): void {
    if (!this.#isHalfClosed || this.#gathered.size > 0) return;
    if (this.#service.sessions.draining) this.#writer.fail(nativeStatus(new BrokerError('draining', '')));
    else this.#writer.end();
  }
}
