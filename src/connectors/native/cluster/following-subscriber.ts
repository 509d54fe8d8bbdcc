import type { Timer } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ServerStreamCall } from '../../../transport/grpc/service-calls.ts';
import { status, type GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { StreamCallEvent } from '../../../transport/grpc/handlers.ts';
import { Listeners } from '../../../transport/grpc/listeners.ts';
import { TEXTS } from '../error-texts.ts';
import { nativeStatus } from '../errors.ts';
import { startPosition } from '../event-mapping.ts';
import { isPrivateGroup } from '../events/private-group.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { onOver } from '../calls.ts';
import type { NativeService } from '../service.ts';
import { EventsStoreType, type EventReceive, type Subscribe } from '../wire/messages.ts';

type Call = ServerStreamCall<Subscribe, EventReceive>;

/**
 * Runs a subscription on the channel's leader. The call ends with UNAVAILABLE when that node stops
 * serving it.
 */
export type ReadAtLeader = (call: Call) => void;

/** The part of a subscription that one leader serves. */
interface Leg {
  readonly listeners: Listeners<StreamCallEvent>;
  readonly beganAt: number;
}

/**
 * A subscriber of an Events Store channel, on the node that the client is connected to. The
 * client's stream survives leader changes: this subscribes again on the new leader, which continues
 * at the durable position.
 */
export class FollowingSubscriber {
  readonly #service: NativeService;
  readonly #call: Call;
  readonly #read: ReadAtLeader;
  readonly #channel: ChannelName;
  #request: Subscribe;
  #leg: Leg | undefined;
  #legs = 0;
  #pause: Timer | undefined;
  /** The Unix ms since which no leader has served it. Undefined while one does. */
  #awaySince: number | undefined;
  /**
   * The last event written to the client. `#unaccepted` counts the written events that the
   * connection has not taken yet.
   */
  #last: EventReceive | undefined;
  #unaccepted = 0;
  #isOver = false;

  constructor(service: NativeService, call: Call, read: ReadAtLeader) {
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

  /**
   * Resolves `new` and `last` to a sequence now, because events that are sent right after the
   * subscription may reach the leader before it does.
   */
  async #begin(): Promise<void> {
    const { ownBroker: broker } = this.#service;
    const channel = this.#channel;
    const { from } = startPosition(this.#request);
    const isFromEnd = from === 'new' || from === 'last';
    let last = 0;
    if (broker.logStats(channel) === undefined) {
      // The channel must exist before its leader can be found.
      await broker.change([{ do: 'create-log', channel: broker.resolve(channel), ifMissing: true }]);
    } else if (isFromEnd) {
      await broker.refresh([channel], { waitsForLeader: true });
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
      request: this.#nextRequest(),
      metadata: this.#call.metadata,
      on: (event, listener) => leg.listeners.add(event, listener),
      write: (event, accepted) => this.#leg === leg && this.#write(event, accepted),
      end: () => ended({ code: status.UNAVAILABLE, details: TEXTS.shutdown }),
      fail: ended,
      cut: ended,
    });
  }

  /** A private group has no stored position at which the next leader could continue. */
  #nextRequest(): Subscribe {
    const { group } = this.#request;
    if (this.#legs === 1 || !isPrivateGroup(group)) return this.#request;
    // After a broken link, the leader may still count the previous leg as a member, and would give it some of the events.
    const request = { ...this.#request, group: `${group}.${this.#legs}` };
    if (this.#last === undefined) return request;
    const eventsStoreValue = BigInt((this.#last.sequence ?? 0) + 1);
    return { ...request, eventsStoreType: EventsStoreType.startAtSequence, eventsStoreValue };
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
   * Detects a duplicate, because the position on a new leader may lag. This does not work for group
   * members, which get events in no fixed order. The timestamp distinguishes a recreated channel
   * from the old one.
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
    // After a broken connection between the nodes, the previous leg may still hold the position.
    const isTransient =
      answer.code === status.UNAVAILABLE || (answer.code === status.ALREADY_EXISTS && this.#legs > 1);
    if (isTransient && now - this.#awaySince < NATIVE_LIMITS.followMsMax) this.#askLater();
    else if (this.#last === undefined) this.#refuse(answer);
    else this.#fail(answer);
  }

  #askLater(): void {
    const { clock, ownBroker } = this.#service;
    this.#pause = clock.after(NATIVE_LIMITS.followAgainMs, () => {
      if (ownBroker.logStats(this.#channel) === undefined) {
        this.#fail(nativeStatus(new BrokerError('not-found', `Log '${this.#channel}' was deleted`)));
      } else if (this.#unaccepted > 0) {
        // A duplicate advances the position at once, so wait until the connection has taken the
        // original.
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
