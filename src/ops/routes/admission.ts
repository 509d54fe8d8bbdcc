import type { ReachedQueue } from '../../connectors/kit/portable/writer.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { contentOf, hasLengthLimit, roomIn } from '../../core/queue-state.ts';
import type { Room } from '../../core/queue/limits/room.ts';

interface Amount {
  messages: number;
  bytes: number;
}

/** The running totals of all batches that are under way to one queue. */
interface Traffic {
  batches: number;
  readonly planned: Amount;
  readonly finished: Amount;
}

/** One batch's part in the traffic of a queue. */
interface Reservation {
  readonly traffic: Traffic;
  readonly own: Amount;
  /** The part of `traffic.planned` that `room` already reflects. */
  readonly measured: Amount;
  room: Room | undefined;
}

/** Shared by all routes, because a queue on another partition cannot refuse the second of two batches that saw the same room. */
const trafficByBroker = new WeakMap<Broker, Map<ChannelName, Traffic>>();

/**
 * Ends a batch where the core's room in a queue ends. The core would refuse a longer one, but only after its messages had been counted and
 * traced as published.
 */
export class Admission {
  readonly #broker: Broker;
  readonly #traffic: Map<ChannelName, Traffic>;
  /** The name of a queue behind the target is left out, because the route's owner may not be allowed to see it. */
  readonly #place: string;
  /** By the queue's real name. */
  readonly #reservations = new Map<ChannelName, Reservation>();
  /** By the name that the writer gave. Undefined for a queue without a limit. */
  readonly #known = new Map<ChannelName, Reservation | undefined>();
  /** What a message reaches if its writer names no queues. */
  readonly ownQueues: readonly ReachedQueue[];
  /** See `Transfer.mayDrop`. */
  readonly mayDrop: ChannelName[] = [];

  constructor(broker: Broker, target: Resource) {
    const channel = broker.resolve(target.channel);
    this.#broker = broker;
    this.#traffic = trafficByBroker.get(broker) ?? new Map<ChannelName, Traffic>();
    trafficByBroker.set(broker, this.#traffic);
    this.#place = target.role === 'queue' ? `'${channel}'` : `'${channel}' leads to a queue that`;
    this.ownQueues = target.role === 'queue' ? [{ channel }] : [];
  }

  knows(queues: readonly ReachedQueue[]): boolean {
    return queues.every(({ channel }) => this.#known.has(channel));
  }

  async measure(queues: readonly ReachedQueue[]): Promise<void> {
    const broker = this.#broker;
    const added: { real: ChannelName; reservation: Reservation; via: ChannelName | undefined }[] = [];
    for (const { channel, via, mayDrop } of queues) {
      if (this.#known.has(channel)) continue;
      const real = broker.baseOf(channel);
      if (mayDrop === true && roomIn(broker, real)?.dropsOldest === true) this.mayDrop.push(real);
      else if (!this.#reservations.has(real) && hasLengthLimit(broker, real))
        added.push({ real, reservation: this.#reserve(real), via });
      this.#known.set(channel, this.#reservations.get(real));
    }
    if (added.length === 0) return;
    await broker.refresh(added.map(({ real }) => real));
    for (const { real, reservation, via } of added) {
      reservation.room = roomIn(broker, real);
      const before = via && broker.queueStats(via);
      if (before === undefined) continue;
      const { bytes, messages } = contentOf(before);
      add(reservation.measured, -bytes, -messages);
    }
  }

  /** Takes room in queues that were measured. Throws `limit` if the message must wait, and `invalid-argument` if it can never fit. */
  take(queues: readonly ReachedQueue[], body: Uint8Array): void {
    let full: ChannelName | undefined;
    for (const { channel, bytes = body.length } of queues) {
      const reservation = this.#known.get(channel);
      if (reservation?.room === undefined) continue;
      const { planned } = reservation.traffic;
      add(planned, bytes, 1);
      add(reservation.own, bytes, 1);
      const fits = reservation.room.fits(
        planned.bytes - reservation.measured.bytes,
        planned.messages - reservation.measured.messages,
      );
      if (!fits) full = channel;
    }
    if (full !== undefined) throw this.#refuse(queues, body, full);
  }

  /** Call it once, when the batch has been stored or has failed. */
  release(): void {
    for (const [queue, { traffic, own }] of this.#reservations) {
      add(traffic.finished, own.bytes, own.messages);
      if (--traffic.batches === 0) this.#traffic.delete(queue);
    }
  }

  #reserve(queue: ChannelName): Reservation {
    const traffic = this.#traffic.get(queue) ?? { batches: 0, planned: nothing(), finished: nothing() };
    const reservation = { traffic, own: nothing(), measured: { ...traffic.finished }, room: undefined };
    traffic.batches++;
    this.#traffic.set(queue, traffic);
    this.#reservations.set(queue, reservation);
    return reservation;
  }

  /** Gives back the room of a message that did not fit. Through aliases, one queue can get several of its copies. */
  #refuse(queues: readonly ReachedQueue[], body: Uint8Array, full: ChannelName): BrokerError {
    const needs = new Map<Reservation, Amount>();
    for (const { channel, bytes = body.length } of queues) {
      const reservation = this.#known.get(channel);
      if (reservation?.room === undefined) continue;
      add(reservation.traffic.planned, -bytes, -1);
      add(reservation.own, -bytes, -1);
      const need = needs.get(reservation) ?? nothing();
      add(need, bytes, 1);
      needs.set(reservation, need);
    }
    for (const [{ room }, { bytes, messages }] of needs) {
      const limit = room?.limitBelow(bytes, messages);
      if (limit !== undefined)
        return new BrokerError(
          'invalid-argument',
          `The message has ${bytes} bytes, and ${this.#place} holds at most ${limit}.`,
        );
    }
    return new BrokerError('limit', `Its target ${this.#place} is full.`, {
      errorCode: 'no-room',
      detail: full,
    });
  }
}

function nothing(): Amount {
  return { messages: 0, bytes: 0 };
}

function add(amount: Amount, bytes: number, messages: number): void {
  amount.bytes += bytes;
  amount.messages += messages;
}
