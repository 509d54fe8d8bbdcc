import { BrokerError } from '../../errors.ts';
import type { QueueLoad } from '../../queue-stats-types.ts';
import type { QueueSettings } from '../../queue-types.ts';
import { countedDelayed, exceeds, isLimited, NOTHING } from '../state/bounds.ts';
import { Demand, type Arrival, type DemandContext } from './demand.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import type { QueueStore } from '../state/queue-store.ts';

/** The room below a queue's length limits, which one batch uses up. */
export class Room {
  readonly #settings: QueueSettings;
  readonly #load: QueueLoad;
  #messages = 0;
  #bytes = 0;

  constructor(settings: QueueSettings, load: QueueLoad) {
    this.#settings = settings;
    this.#load = load;
  }

  /** Whether the queue makes room by dropping its oldest messages. Otherwise it refuses new ones. */
  get dropsOldest(): boolean {
    return this.#settings.overflow === 'drop-head';
  }

  fits(bytes: number, messages = 1): boolean {
    return (
      !exceeds(this.#settings.maxLength, this.#load.messages + this.#messages + messages) &&
      !exceeds(this.#settings.maxLengthBytes, this.#load.bytes + this.#bytes + bytes)
    );
  }

  /**
   * Takes the room for a message, and returns whether it fits. Once a message does not fit, no later message does, which
   * keeps their order.
   */
  take(bytes: number): boolean {
    this.#messages++;
    this.#bytes += bytes;
    return this.fits(0, 0);
  }

  /** Returns the limit, with its unit, that these messages would exceed even in an empty queue. Undefined if there is none. */
  limitBelow(bytes: number, messages = 1): string | undefined {
    const { maxLength, maxLengthBytes } = this.#settings;
    if (exceeds(maxLengthBytes, bytes)) return `${Math.max(maxLengthBytes, 0)} bytes`;
    return exceeds(maxLength, messages) ? `${Math.max(maxLength, 0)} messages` : undefined;
  }

  /** Like `take`, but throws `no-room`. The error names no queue, because the sender may not be allowed to see one behind a topic. */
  require(bytes: number): void {
    if (this.take(bytes)) return;
    const limit = this.limitBelow(this.#bytes, this.#messages);
    const options = { errorCode: 'no-room' } as const;
    throw limit === undefined
      ? new BrokerError('limit', 'A queue that the message would reach is full.', options)
      : new BrokerError(
          'invalid-argument',
          `A queue that the message would reach holds at most ${limit}.`,
          options,
        );
  }
}

/** How many of a queue's ready and arriving messages will not stay in it. */
type Leaving = Pick<Demand, 'ready' | 'arriving'>;

const NONE_LEAVES: Leaving = { ready: 0, arriving: 0 };

/** The ready, delayed and arriving messages that count against a queue's limits. Those that leave are taken to have the average size. */
function stayingLoad(queue: GroupedQueue, leaving: Leaving): QueueLoad {
  const { base, limited } = queue;
  const ready = Math.max(limited.ready - leaving.ready, 0);
  const arriving = Math.max(base.arriving - leaving.arriving, 0);
  const delayed = countedDelayed(queue);
  return {
    messages: ready + delayed.messages + arriving,
    bytes:
      (ready && (limited.readyBytes * ready) / limited.ready) +
      delayed.bytes +
      (arriving && (base.arrivingBytes * arriving) / base.arriving),
  };
}

/** What counts against the limits of a queue that refuses new messages. */
function waitingLoad(store: QueueStore, queue: GroupedQueue, leaving: Leaving): QueueLoad {
  const load = stayingLoad(queue, leaving);
  const held = store.heldDeadLetters.of(queue);
  return held === undefined
    ? load
    : { messages: load.messages + held.bySlot.size, bytes: load.bytes + held.bodyBytes };
}

/**
 * With a TTL of zero, returns how many messages leave at once: all that arrive, and the ready messages that are still being
 * offered to receivers. Undefined with another TTL, or if new messages must first reach the front to expire.
 */
function expiringAtOnce(store: QueueStore, queue: GroupedQueue, demand: Demand): Leaving | undefined {
  if (queue.settings.messageTtlMs !== NOTHING) return undefined;
  const ready = Math.max(demand.ready, store.limits.unofferedCount(queue));
  return queue.expiry === undefined || ready >= queue.ready ? { ready, arriving: Infinity } : undefined;
}

/** See `QueueSample.hasRoomFor`. */
export function hasRoomFor(store: QueueStore, queue: GroupedQueue, bytes: number): boolean {
  const room = new Room(queue.settings, waitingLoad(store, queue, NONE_LEAVES));
  return room.dropsOldest || room.fits(bytes);
}

/** See `QueueStats.load`. */
export function losslessLoad(store: QueueStore, queue: GroupedQueue): QueueLoad {
  if (queue.settings.overflow !== 'drop-head' && (queue.members.size === 1 || queue.keyed !== undefined))
    return waitingLoad(store, queue, NONE_LEAVES);
  const { base, ready, delayed, inFlight, bodyBytes } = queue;
  return { messages: ready + delayed.count + inFlight.size + base.arriving + base.picked, bytes: bodyBytes };
}

/**
 * A queue's room and demand when a batch first reaches it. A transfer does not rely on waiting receivers, so it has no
 * `demand`.
 */
interface Measured {
  readonly room: Room;
  readonly demand: Demand | undefined;
  readonly expiresAtOnce: boolean;
}

/** The room in the queues that one batch reaches. Each is measured when the batch first reaches it. */
export class Rooms {
  readonly #core: DemandContext;
  readonly #measured = new Map<GroupedQueue, Measured>();

  constructor(core: DemandContext) {
    this.#core = core;
  }

  /**
   * Takes room in a queue with a length limit. Returns false if the queue refuses a client's message. Throws `no-room` if a
   * transferred message does not fit.
   */
  admits(queue: GroupedQueue, message: Arrival, isTransfer: boolean): boolean {
    if (!isTransfer && queue.settings.overflow === 'drop-head') return true;
    const { room, demand, expiresAtOnce } = this.#measured.get(queue) ?? this.#measure(queue, isTransfer);
    const bytes = message.body.length;
    if (!isTransfer && !room.fits(bytes)) return false;
    if (expiresAtOnce || demand?.take(message) === true) return true;
    room.require(bytes);
    demand?.leave();
    return true;
  }

  #measure(queue: GroupedQueue, isTransfer: boolean): Measured {
    const store = this.#core.queues;
    const demand = isTransfer ? undefined : new Demand(this.#core, queue, 'publisher');
    const expiring = demand && expiringAtOnce(store, queue, demand);
    const load =
      demand === undefined ? losslessLoad(store, queue) : waitingLoad(store, queue, expiring ?? demand);
    const measured = { room: new Room(queue.settings, load), demand, expiresAtOnce: expiring !== undefined };
    this.#measured.set(queue, measured);
    return measured;
  }
}

/** Whether the queue has a length limit and enforces it by refusing messages. */
export function mayRefuse({ groupedQueue: { settings } }: Queue): boolean {
  return settings.overflow !== 'drop-head' && isLimited(settings);
}

/**
 * Whether a queue refuses this dead letter. Its own held dead letters do not count: two full queues that dead-letter to each other would
 * wait for ever.
 */
export function refusesDeadLetter(core: DemandContext, target: Queue, message: Arrival): boolean {
  if (!mayRefuse(target)) return false;
  const queue = target.groupedQueue;
  const demand = new Demand(core, queue, 'dead-letter');
  if (demand.take(message)) return false;
  // With expiry at the front, each arriving message leaves before the next one counts.
  const expiring = queue.expiry === undefined ? undefined : expiringAtOnce(core.queues, queue, demand);
  if (!new Room(queue.settings, stayingLoad(queue, expiring ?? demand)).fits(message.body.length))
    return true;
  demand.leave();
  return false;
}
