import type { Timer } from '../../../base/clock.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { BrokerError } from '../../../core/errors.js';
import type { ServerStreamCall } from '../../kit/grpc/service-calls.js';
import { status, type GrpcStatus } from '../../kit/grpc/status-codes.js';
import type { StreamCallEvent } from '../../kit/grpc/handlers.js';
import { Listeners } from '../../kit/grpc/listeners.js';
import { TEXTS } from '../error-texts.js';
import { nativeStatus } from '../errors.js';
import { startPosition } from '../event-mapping.js';
import { NATIVE_LIMITS } from '../limits.js';
import { onOver } from '../calls.js';
import type { NativeService } from '../service.js';
import { EventsStoreType, type EventReceive, type Subscribe } from '../wire/messages.js';

type Call = ServerStreamCall<Subscribe, EventReceive>;

/** Has the owner of the channel serve a subscription. It ends with UNAVAILABLE when that node does so no longer. */
export type ReadAtOwner = (call: Call) => void;

/** A subscription at one owner. */
interface Leg {
  readonly listeners: Listeners<StreamCallEvent>;
  readonly beganAt: number;
}

/**
 * A subscriber of an Events Store channel, at the node that it is connected to. Its stream outlasts the owners of the channel: it asks
 * the next one, which goes on at the durable position.
 */
export class FollowingSubscriber {
  readonly #service: NativeService;
  readonly #call: Call;
  readonly #read: ReadAtOwner;
  readonly #channel: ChannelName;
  #request: Subscribe;
  #leg: Leg | undefined;
  #legs = 0;
  #pause: Timer | undefined;
  /** Unix ms since which no owner has served it; undefined while one does. */
  #awaySince: number | undefined;
  /** The last event that was written, and how many of those written the connection has not taken. */
  #last: EventReceive | undefined;
  #unaccepted = 0;
  #isOver = false;

  constructor(service: NativeService, call: Call, read: ReadAtOwner) {
    this.#service = service;
    this.#call = call;
    this.#read = read;
    this.#request = call.request;
    this.#channel = call.request.channel as ChannelName;
  }

  start(): void {
    const leave = this.#service.sessions.enter(this);
    onOver(this.#call, () => {
      leave();
      this.#over();
    });
    this.#call.on('drain', () => this.#leg?.listeners.emit('drain'));
    if (this.#isOver) return;
    this.#begin().catch((caught: unknown) => this.#refuse(nativeStatus(caught)));
  }

  drain(): void {
    this.#fail(nativeStatus(new BrokerError('draining', TEXTS.shutdown)));
  }

  /** The owner hears of the subscription later than of events that are sent right behind it: so what is new, or last, is said now. */
  async #begin(): Promise<void> {
    const { ownBroker: broker } = this.#service;
    const channel = this.#channel;
    const { from } = startPosition(this.#request);
    const isFromEnd = from === 'new' || from === 'last';
    let last = 0;
    if (broker.logStats(channel) === undefined) {
      // A channel that is not there has no owner to ask.
      await broker.change([{ do: 'create-log', channel: broker.resolve(channel), ifMissing: true }]);
    } else if (isFromEnd) {
      await broker.refresh([channel]);
      last = broker.logStats(channel)?.lastSequence ?? 0;
    }
    if (isFromEnd) {
      const eventsStoreValue = BigInt(from === 'new' ? last + 1 : Math.max(1, last));
      this.#request = {
        ...this.#request,
        eventsStoreType: EventsStoreType.startAtSequence,
        eventsStoreValue,
      };
    }
    this.#ask();
  }

  #ask(): void {
    if (this.#isOver) return;
    const leg = { listeners: new Listeners<StreamCallEvent>(), beganAt: this.#service.clock.now() };
    this.#leg = leg;
    this.#legs++;
    const ended = (answer: GrpcStatus): void => {
      if (this.#leg === leg) this.#ended(leg, answer);
    };
    this.#read({
      request: this.#request,
      metadata: this.#call.metadata,
      on: (event, listener) => leg.listeners.add(event, listener),
      write: (event, accepted) => this.#leg === leg && this.#write(event, accepted),
      end: () => ended({ code: status.UNAVAILABLE, details: TEXTS.shutdown }),
      fail: ended,
      cut: ended,
    });
  }

  #write(event: EventReceive, accepted: (() => void) | undefined): boolean {
    this.#awaySince = undefined;
    if (this.#wasWritten(event)) {
      accepted?.();
      return true;
    }
    this.#last = event;
    this.#unaccepted++;
    return this.#call.write(event, () => {
      this.#unaccepted--;
      this.#service.counters.events_delivered++;
      accepted?.();
    });
  }

  /**
   * The position that the next owner finds may lag behind. Members of a group get events in no order, and cannot tell. The time tells a
   * channel that was made anew from the old one.
   */
  #wasWritten({ sequence = 0, timestamp = 0n }: EventReceive): boolean {
    const last = this.#last;
    if (last === undefined || this.#request.group !== '') return false;
    return sequence <= (last.sequence ?? 0) && timestamp <= (last.timestamp ?? 0n);
  }

  #ended(leg: Leg, answer: GrpcStatus): void {
    this.#endLeg();
    const now = this.#service.clock.now();
    if (now - leg.beganAt >= NATIVE_LIMITS.followMsMax) this.#awaySince = undefined;
    this.#awaySince ??= now;
    // After a broken way the position may still be held, by the leg before.
    const isPassing =
      answer.code === status.UNAVAILABLE || (answer.code === status.ALREADY_EXISTS && this.#legs > 1);
    if (isPassing && now - this.#awaySince < NATIVE_LIMITS.followMsMax) this.#askLater();
    else if (this.#last === undefined) this.#refuse(answer);
    else this.#fail(answer);
  }

  #askLater(): void {
    const { clock, ownBroker } = this.#service;
    this.#pause = clock.after(NATIVE_LIMITS.followAgainMs, () => {
      if (ownBroker.logStats(this.#channel) === undefined) {
        this.#fail(nativeStatus(new BrokerError('not-found', `Log '${this.#channel}' was deleted`)));
      } else if (this.#unaccepted > 0) {
        // What comes again moves the position at once: not before the client has it.
        this.#askLater();
      } else this.#ask();
    });
  }

  #endLeg(): void {
    const leg = this.#leg;
    this.#leg = undefined;
    leg?.listeners.emit('cancelled');
    leg?.listeners.emit('close');
  }

  #refuse(answer: GrpcStatus): void {
    this.#service.counters.requests_refused++;
    this.#fail(answer);
  }

  #fail(answer: GrpcStatus): void {
    if (this.#isOver) return;
    this.#over();
    this.#call.fail(answer);
  }

  #over(): void {
    this.#isOver = true;
    this.#pause?.cancel();
    this.#endLeg();
  }
}
