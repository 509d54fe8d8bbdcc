import type { Holder } from '../../../base/memory/holder.js';
import type { CoreContext } from '../../core-context.js';
import { BrokerError } from '../../errors.js';
import type { Bodies } from '../state/bodies.js';
import type { ConsumePlace } from '../state/channels.js';
import type { ConsumerState } from './consumer-rotation.js';
import { hungry, leave, nextConsumer } from './consumer-rotation.js';
import type { EarlyDelivery } from './early-deliveries.js';
import type { GroupedQueue, Queue } from '../state/grouped-queue.js';
import type { Leases } from './leases.js';
import type { Picker } from './picker.js';
import type { Consumer, ConsumeRequest } from '../../queue-types.js';
import type { UnreadableBodies } from './unreadable-bodies.js';
import { Receivers } from './receivers.js';
import type { Selection } from './selection.js';

interface Parts {
  readonly bodies: Bodies;
  readonly picker: Picker;
  readonly leases: Leases;
  readonly unreadable: UnreadableBodies;
  /** Dispatches from every queue that is marked dirty. */
  readonly serveDirty: () => void;
}

/** Early dispatch does not ask a selector. */
function isLate({ early, selector }: ConsumeRequest): boolean {
  return early !== true || selector !== undefined;
}

/** Push consumers, which receive messages while they have credit. */
export class Consumers {
  readonly #core: CoreContext;
  readonly #bodies: Bodies;
  readonly #picker: Picker;
  readonly #leases: Leases;
  readonly #unreadable: UnreadableBodies;
  readonly #serveDirty: () => void;
  /** Consumers across all queues. */
  #count = 0;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#bodies = parts.bodies;
    this.#picker = parts.picker;
    this.#leases = parts.leases;
    this.#unreadable = parts.unreadable;
    this.#serveDirty = parts.serveDirty;
  }

  consume(place: ConsumePlace, request: ConsumeRequest, selection: Selection | undefined): Consumer {
    const { groupedQueue, only } = place;
    const taken = groupedQueue.consumers[0]?.request.exclusive === true;
    if (taken || (request.exclusive === true && groupedQueue.consumers.length > 0)) {
      throw new BrokerError('forbidden', `Queue '${groupedQueue.base.name}' is in exclusive use`);
    }
    if (this.#count >= this.#core.limits.consumersMax)
      throw new BrokerError('limit', `Too many consumers (limit ${this.#core.limits.consumersMax})`);
    const consumer: ConsumerState = {
      only,
      request,
      selection,
      holder: (groupedQueue.receivers ??= new Receivers()).joined(request),
      priority: request.priority ?? 0,
      credit: request.credit,
      creditBytes: request.creditBytes ?? Infinity,
      loading: false,
      waitsForMemory: false,
      cancelled: false,
      batch: [],
    };
    if (groupedQueue.consumers.push(consumer) === 1 || consumer.priority > groupedQueue.topConsumerPriority)
      groupedQueue.topConsumerPriority = consumer.priority;
    groupedQueue.attended = true;
    if (isLate(request)) groupedQueue.lateConsumers++;
    this.#count++;
    if (request.single === true) groupedQueue.active ??= consumer;
    // Deferred, so that the caller has its handle before the first delivery.
    queueMicrotask(() => {
      this.#core.queues.touch(groupedQueue);
      this.#serveDirty();
    });
    return {
      get isLoading() {
        return consumer.loading || consumer.waitsForMemory || selection?.paused !== undefined;
      },
      get active() {
        return request.single !== true || groupedQueue.active === consumer;
      },
      grant: (messages, bytes) => {
        consumer.credit += messages;
        consumer.creditBytes += bytes ?? 0;
        if (messages < 0 || groupedQueue.ready === 0 || consumer.cancelled) return;
        this.#core.queues.touch(groupedQueue);
        this.#serveDirty();
      },
      cancel: () => {
        this.drop(groupedQueue, consumer);
      },
    };
  }

  /** Removes a consumer. If a standby consumer takes over, it gets the ready messages. */
  drop(groupedQueue: GroupedQueue, consumer: ConsumerState): void {
    if (!consumer.cancelled) {
      this.#count--;
      groupedQueue.receivers?.left(consumer.request, consumer.holder, this.#core.clock.now());
      if (isLate(consumer.request)) groupedQueue.lateConsumers--;
    }
    if (!leave(groupedQueue, consumer) || groupedQueue.ready === 0) return;
    queueMicrotask(() => {
      this.#core.queues.touch(groupedQueue);
      this.#serveDirty();
    });
  }

  /** Dispatches a message before it is durable. Returns undefined if no consumer has credit. */
  handEarly(queue: Queue, slot: number): EarlyDelivery | undefined {
    const store = this.#core.queues;
    const body = this.#bodies.peek(slot);
    const consumer = body === undefined ? undefined : nextConsumer(queue.groupedQueue, store.byName);
    if (body === undefined || consumer === undefined) return undefined;
    const memory = this.#memoryOf(consumer);
    if (memory.allowance(body.length) === 0) return undefined;
    memory.dispatched(body.length);
    const delivery = store.early.begin(slot);
    store.arrivePicked(queue, slot);
    consumer.credit--;
    if (consumer.creditBytes !== Infinity) consumer.creditBytes -= store.table.length(slot);
    this.#hand(queue.groupedQueue, consumer, { slots: [slot], bodies: [body] });
    return delivery;
  }

  /** Runs one round over the consumers. Returns whether anything was dispatched. */
  serve(groupedQueue: GroupedQueue): boolean {
    const most = this.#core.limits.deliveriesPerTurnMax;
    const { consumers } = groupedQueue;
    const fed: ConsumerState[] = [];
    if (consumers.length === 1) {
      const only = consumers[0] as ConsumerState;
      if (hungry(only) && this.#feed(groupedQueue, only, Math.min(only.credit, most))) fed.push(only);
    } else this.#feedInTurn(groupedQueue, most, fed);
    for (const consumer of fed) {
      if (consumer.batch.length === 0) continue;
      const slots = consumer.batch;
      consumer.batch = [];
      this.#deliver(groupedQueue, consumer, slots);
    }
    return fed.length > 0;
  }

  /** Adds a consumer to `fed` each time that it gets something. */
  #feedInTurn(groupedQueue: GroupedQueue, most: number, fed: ConsumerState[]): void {
    let unmatched: Set<ConsumerState> | undefined;
    while (fed.length < most) {
      const { turn } = groupedQueue;
      const consumer = nextConsumer(groupedQueue, this.#core.queues.byName, unmatched);
      if (consumer !== undefined && this.#feed(groupedQueue, consumer, 1)) {
        fed.push(consumer);
        continue;
      }
      // Nothing was dispatched, so the rotation must not advance.
      groupedQueue.turn = turn;
      if (consumer?.waitsForMemory === true) continue;
      if (consumer?.selection === undefined || groupedQueue.ready === 0) return;
      (unmatched ??= new Set()).add(consumer);
    }
  }

  #memoryOf({ request }: ConsumerState): Holder {
    return this.#core.memory.connections.holderFor(request.connection);
  }

  #feed(groupedQueue: GroupedQueue, consumer: ConsumerState, max: number): boolean {
    const { table } = this.#core.queues;
    const memory = this.#memoryOf(consumer);
    const nextBytes = this.#picker.nextBytes(groupedQueue);
    const allowance = memory.allowance(nextBytes);
    if (allowance === 0) {
      consumer.waitsForMemory = true;
      void memory.whenAllowed(nextBytes).then(() => {
        consumer.waitsForMemory = false;
        if (consumer.cancelled) return;
        this.#core.queues.touch(groupedQueue);
        this.#serveDirty();
      });
      return false;
    }
    const slots = this.#picker.pick(groupedQueue, {
      only: consumer.only,
      selection: consumer.selection,
      max,
      maxBytes: Math.min(consumer.creditBytes, allowance),
      perSubChannelMax: consumer.request.perSubChannelMax ?? Infinity,
      batchRoom:
        consumer.request.groupBatches === true
          ? Math.min(consumer.credit, this.#core.limits.deliveriesPerTurnMax)
          : 0,
    });
    if (slots.length === 0) return false;
    consumer.credit -= slots.length;
    const bytes = table.totalLength(slots);
    consumer.creditBytes -= bytes;
    memory.dispatched(bytes);
    if (consumer.batch.length === 0) consumer.batch = slots;
    else consumer.batch.push(...slots);
    return true;
  }

  #deliver(groupedQueue: GroupedQueue, consumer: ConsumerState, slots: number[]): void {
    const bodies = this.#bodies.peekAll(slots);
    if (bodies !== undefined) {
      if (consumer.cancelled) this.#picker.putBack(slots);
      else this.#hand(groupedQueue, consumer, { slots, bodies });
      return;
    }
    consumer.loading = true;
    const bytes = this.#core.queues.table.totalLength(slots);
    const reading = this.#memoryOf(consumer).whileLoading(bytes, this.#bodies.readAll(slots));
    reading.then(
      (read) => {
        consumer.loading = false;
        if (consumer.cancelled || !this.#core.leadership.held) {
          this.#giveCreditBack(consumer, slots);
          this.#picker.putBack(slots);
        } else {
          this.#hand(groupedQueue, consumer, { slots, bodies: read });
        }
        this.#core.queues.touch(groupedQueue);
        this.#serveDirty();
      },
      (caught: unknown) => {
        consumer.loading = false;
        this.#giveCreditBack(consumer, slots);
        this.#unreadable.setAside(groupedQueue, slots, caught);
      },
    );
  }

  /** Refunds the credit for messages that were picked but not delivered. */
  #giveCreditBack(consumer: ConsumerState, slots: readonly number[]): void {
    consumer.credit += slots.length;
    if (consumer.creditBytes === Infinity) return;
    for (const slot of slots) consumer.creditBytes += this.#core.queues.table.length(slot);
  }

  #hand(
    groupedQueue: GroupedQueue,
    consumer: ConsumerState,
    batch: { slots: number[]; bodies: Uint8Array[] },
  ): void {
    const deliveries = this.#leases.grant(groupedQueue, batch.slots, {
      bodies: batch.bodies,
      request: consumer.request,
      holder: consumer.holder,
    });
    if (consumer.creditBytes !== Infinity) {
      // Picking charged stored lengths. Correct that to body sizes, which consumers count and grant.
      for (const payload of batch.bodies) consumer.creditBytes += payload.length;
      for (const { message } of deliveries) consumer.creditBytes -= message.body.length;
    }
    if (deliveries.length === 0) return;
    try {
      consumer.request.onDeliveries(deliveries);
    } catch (caught) {
      this.#core.log.error('Failed to dispatch messages to a consumer', { error: String(caught) });
    }
  }
}
