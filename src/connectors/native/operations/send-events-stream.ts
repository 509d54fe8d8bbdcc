import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError, kindForClient } from '../../../core/errors.ts';
import { dropsConnection, InjectedFault } from '../../../core/ports/faults.ts';
import { FlowWriter, type BidiCall } from '../../../transport/grpc/service-calls.ts';
import { nativeStatus, nativeText } from '../errors.ts';
import { outgoingEvent } from '../event-mapping.ts';
import { publishEvent } from '../events/publish-event.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { eventProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import type { Event, Result } from '../wire/messages.ts';
import { onOver } from '../calls.ts';
import { reportRefused } from '../refused-sends.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';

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
  #gathered: Event[] = [];
  #gatheredBytes = 0;
  #isStoring = false;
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
    this.#gathered.push(event);
    this.#gatheredBytes += event.body.byteLength;
    if (this.#isFull()) this.#pause();
    if (!this.#isStoring) void this.#storeAll();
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
      this.#gathered.length >= unconfirmedPerStreamMax || this.#gatheredBytes >= unconfirmedBytesPerStreamMax
    );
  }

  /**
   * Stores one batch at a time. Events that arrive meanwhile form the next batch, so results keep
   * the order of the events.
   */
  async #storeAll(): Promise<void> {
    this.#isStoring = true;
    // Let the other events of the same socket read join the first batch.
    await Promise.resolve();
    while (this.#gathered.length > 0) {
      const events = this.#gathered;
      this.#gathered = [];
      this.#gatheredBytes = 0;
      const storing = this.#service.placement.isPartitioned ? this.#storeApart(events) : this.#store(events);
      for (const result of await storing) this.#writer.write(result);
      // Reading resumes only after the client has read its results. If it has left, what it sent is still stored.
      if (await this.#writer.ready()) this.#resume();
    }
    this.#isStoring = false;
    this.#endWhenDone();
  }

  /**
   * Stores the events of each log separately, so that an unavailable partition does not fail the
   * events for the others.
   */
  async #storeApart(events: readonly Event[]): Promise<readonly Result[]> {
    const parts = new Map<ChannelName, { readonly events: Event[]; readonly places: number[] }>();
    for (const [place, event] of events.entries()) {
      const channel = this.#service.broker.resolve(event.channel as ChannelName);
      let part = parts.get(channel);
      if (part === undefined) parts.set(channel, (part = { events: [], places: [] }));
      part.events.push(event);
      part.places.push(place);
    }
    const results = new Array<Result>(events.length);
    await Promise.all(
      [...parts.values()].map(async (part) => {
        const stored = await this.#store(part.events);
        for (const [index, place] of part.places.entries()) results[place] = stored[index] as Result;
      }),
    );
    return results;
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
      // If the connection to another node broke, the events may have been stored, and retrying them
      // could store duplicates.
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
    if (!this.#isHalfClosed || this.#isStoring) return;
    if (this.#service.sessions.draining) this.#writer.fail(nativeStatus(new BrokerError('draining', '')));
    else this.#writer.end();
  }
}
