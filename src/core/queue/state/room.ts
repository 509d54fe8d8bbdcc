import type { CoreContext } from '../../core-context.js';
import { BrokerError } from '../../errors.js';
import type { OutgoingMessage } from '../../message.js';
import type { MessageView } from '../../message-codec.js';
import type { QueueLoad } from '../../queue-stats-types.js';
import type { QueueSettings } from '../../queue-types.js';
import { countedDelayed, exceeds, NOTHING, takenAtOnce } from './bounds.js';
import type { GroupedQueue, Queue } from './grouped-queue.js';
import type { QueueStore } from './queue-store.js';

type RoomContext = Pick<CoreContext, 'queues' | 'translators' | 'clock'>;
type Arrival = OutgoingMessage | MessageView;

/** The room below a queue's length limits, which one batch uses up. */
export class Room {
  readonly #settings: QueueSettings;
  readonly #load: QueueLoad;
  #messages = 0;
  #bytes = 0;
  /** How many further messages consumers will take at once. */
  credit = 0;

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

  /** Takes the room for a body. Once one does not fit, no later one does, which keeps their order. */
  take(bytes: number): boolean {
    this.#messages++;
    this.#bytes += bytes;
    return this.fits(0, 0);
  }

  /** The limit, with its unit, that this much exceeds even in an empty queue. */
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

/** What counts against the limits of a queue that refuses new messages. The first `taken` arriving ones, at their average size, do not. */
function waitingLoad(store: QueueStore, queue: GroupedQueue, taken = 0): QueueLoad {
  const { base, limited } = queue;
  const held = store.heldDeadLetters.of(queue);
  const arriving = Math.max(base.arriving - taken, 0);
  const delayed = countedDelayed(queue);
  return {
    messages: limited.ready + delayed.messages + arriving + (held?.bySlot.size ?? 0),
    bytes:
      limited.readyBytes +
      delayed.bytes +
      (arriving && (base.arrivingBytes * arriving) / base.arriving) +
      (held?.bodyBytes ?? 0),
  };
}

/** See `QueueStats.load`. */
export function losslessLoad(store: QueueStore, queue: GroupedQueue): QueueLoad {
  if (queue.settings.overflow !== 'drop-head' && (queue.members.size === 1 || queue.keyed !== undefined))
    return waitingLoad(store, queue);
  const { base, ready, delayed, inFlight, bodyBytes } = queue;
  return { messages: ready + delayed.count + inFlight.size + base.arriving + base.picked, bytes: bodyBytes };
}

/** The room in the queues that one batch reaches. Each is measured when the batch first reaches it. */
export class Rooms {
  readonly #store: QueueStore;
  readonly #rooms = new Map<GroupedQueue, Room>();

  constructor(core: RoomContext) {
    this.#store = core.queues;
  }

  clear(): void {
    if (this.#rooms.size > 0) this.#rooms.clear();
  }

  /** For a queue with a limit. Returns false if it refuses a client's message. Throws `no-room` if a transfer's does not fit. */
  admits(queue: GroupedQueue, message: Arrival, isTransfer: boolean): boolean {
    const bytes = message.body.length;
    if (!isTransfer && queue.settings.overflow === 'drop-head') return true;
    let room = this.#rooms.get(queue);
    if (room === undefined) {
      // With a TTL of nothing, a message that no consumer takes leaves at once too, unless it has to wait for the front.
      const leavesAtOnce =
        queue.settings.messageTtlMs === NOTHING && (queue.expiry === undefined || queue.ready === 0);
      const taken = isTransfer ? 0 : leavesAtOnce ? Infinity : takenAtOnce(queue);
      const load = isTransfer ? losslessLoad(this.#store, queue) : waitingLoad(this.#store, queue, taken);
      room = new Room(queue.settings, load);
      room.credit = taken - queue.base.arriving;
      this.#rooms.set(queue, room);
    }
    if (!isTransfer && !room.fits(bytes)) return false;
    if (room.credit-- <= 0) room.require(bytes);
    return true;
  }
}

/**
 * Whether a queue refuses a dead letter with a body of this size. Its own held dead letters do not count: two full queues that dead-letter
 * to each other would wait for ever.
 */
export function refusesDeadLetter(_core: RoomContext, { groupedQueue }: Queue, message: Arrival): boolean {
  const bodyBytes = message.body.length;
  const { settings, base, limited } = groupedQueue;
  if (settings.overflow === 'drop-head') return false;
  if (settings.maxLength === 0 && settings.maxLengthBytes === 0) return false;
  const taken = takenAtOnce(groupedQueue);
  if (base.arriving < taken) return false;
  const delayed = countedDelayed(groupedQueue);
  // With a TTL of nothing and no backlog, each arriving message is at the front, and leaves before the next one.
  const leaveAtOnce =
    groupedQueue.expiry !== undefined && settings.messageTtlMs === NOTHING && limited.ready === 0;
  const arriving = leaveAtOnce
    ? { messages: 0, bytes: 0 }
    : { messages: base.arriving - taken, bytes: base.arrivingBytes };
  return (
    exceeds(settings.maxLength, limited.ready + delayed.messages + arriving.messages + 1) ||
    exceeds(settings.maxLengthBytes, limited.readyBytes + delayed.bytes + arriving.bytes + bodyBytes)
  );
}
