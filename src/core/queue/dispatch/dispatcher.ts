import type { Holder } from '../../../base/memory/holder.ts';
import type { PostponedQueues } from '../limits/postponed-queues.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { isFarBehind, refuseWhenFarBehind } from '../state/backlog.ts';
import { DamagedSlots, type Bodies } from '../state/bodies.ts';
import { ArrivalOrder } from './arrival-order.ts';
import type { Channels, ConsumePlace } from '../channels.ts';
import { Consumers } from './consumers.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import type { EarlyDelivery } from '../state/early-deliveries.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue, Sorter } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { GroupSorter } from './group-sorter.ts';
import { HandOvers } from './hand-overs.ts';
import { Leases } from './leases.ts';
import { PausedQueues } from './paused-queues.ts';
import { noteBlocked, type Stop } from '../state/pauses.ts';
import type { QueueLocks } from '../state/held-lock.ts';
import type { PickLimits } from './picker.ts';
import { Picker } from './picker.ts';
import type { Consumer, ConsumeRequest, Delivery, ReceiveRequest } from '../../queue-types.ts';
import { Receivers } from '../state/receivers.ts';
import { Selections } from './selection.ts';
import { electIfDue } from './single-active.ts';
import { UnreadableBodies } from './unreadable-bodies.ts';
import type { Waiter } from '../state/waiter.ts';
import { Waits } from './waits.ts';

/** Dispatch checks its time slice only after this many messages of one queue, so that ordinary traffic is never postponed. */
const UNSLICED_DELIVERIES = 4096;

interface Parts {
  readonly channels: Channels;
  readonly bodies: Bodies;
  readonly effects: Effects;
  readonly deadLetters: DeadLetters;
  readonly limits: QueueLimits;
  readonly postponed: PostponedQueues;
}

/** Dispatches messages: to waiting receives in order, and to consumers round-robin within their credit. */
export class Dispatcher {
  readonly #core: CoreContext;
  readonly #bodies: Bodies;
  readonly #picker: Picker;
  readonly #leases: Leases;
  readonly #waits: Waits;
  readonly #limits: QueueLimits;
  readonly #unreadable: UnreadableBodies;
  readonly #consumers: Consumers;
  readonly #selections: Selections;
  readonly #newSorter: (groupedQueue: GroupedQueue) => GroupSorter;
  readonly #postponed: PostponedQueues;
  readonly handOvers = new HandOvers((groupedQueue) => {
    this.#core.queues.touch(groupedQueue);
    this.serveDirty();
  });
  readonly #paused: PausedQueues;
  readonly #arrivalOrder: ArrivalOrder;
  #serving = false;
  #servesSoon = false;
  /** Serves the calls that wait to lock a group of this queue, and the receives that wait in a locked group. */
  serveLocks: ((groupedQueue: GroupedQueue, locks: QueueLocks) => Stop) | undefined;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#bodies = parts.bodies;
    this.#picker = new Picker(core, parts);
    this.#leases = new Leases(core, parts.effects);
    this.#waits = new Waits(core);
    this.#limits = parts.limits;
    this.#postponed = parts.postponed;
    const serveDirty = (): void => {
      this.serveDirty();
    };
    this.#paused = new PausedQueues(core, parts.limits, serveDirty);
    this.#arrivalOrder = new ArrivalOrder(core, {
      limits: parts.limits,
      serve: (groupedQueue) => this.#paused.report(groupedQueue, this.#serve(groupedQueue)),
    });
    this.#selections = new Selections({ core, bodies: this.#bodies, serveDirty });
    this.#newSorter = (groupedQueue) => new GroupSorter({ ...parts, core, serveDirty }, groupedQueue);
    this.#unreadable = new UnreadableBodies(core, this.#picker, serveDirty);
    this.#consumers = new Consumers(core, {
      bodies: this.#bodies,
      picker: this.#picker,
      leases: this.#leases,
      unreadable: this.#unreadable,
      handOvers: this.handOvers,
      serveDirty: () => {
        if (!this.#servesSoon) this.serveDirty();
      },
    });
  }

  /** Dispatches from every queue that is marked dirty. Runs at the end of each tick. */
  serveDirty(): void {
    // Delivery callbacks may re-enter here. The running loop picks up whatever they add.
    if (this.#serving) return;
    if (this.#core.queues.hasDirty || this.#paused.isSuspended) this.#serveTurn();
    else this.#core.scheduler.poke();
  }

  /**
   * Like `serveDirty`, but in a microtask, so that all the credit that the caller grants until then counts when the queues
   * choose their consumers.
   */
  serveSoon(): void {
    if (this.#servesSoon) return;
    this.#servesSoon = true;
    queueMicrotask(() => {
      this.#servesSoon = false;
      this.serveDirty();
    });
  }

  #serveTurn(): void {
    const store = this.#core.queues;
    if (!this.#core.leadership.held || isFarBehind(this.#core)) {
      this.#paused.suspend(this.#core.leadership.held ? 'journal' : 'leadership');
      return;
    }
    if (this.#paused.isSuspended) this.#paused.resume();
    this.#serving = true;
    this.#limits.beginDispatch();
    try {
      while (store.hasDirty) {
        const limited = this.#serveAll();
        if (limited === undefined) break;
        for (const groupedQueue of limited) this.#limits.applyAfterDispatch(groupedQueue);
      }
    } finally {
      this.#serving = false;
    }
    this.#core.scheduler.poke();
  }

  /** Serves the dirty queues. Returns those that may have expired messages, or be over their length limit. */
  #serveAll(): Set<GroupedQueue> | undefined {
    const store = this.#core.queues;
    let limited: Set<GroupedQueue> | undefined;
    while (store.hasDirty) {
      for (const groupedQueue of store.takeDirty()) {
        groupedQueue.markClean();
        if (groupedQueue.newlyEnqueued === undefined)
          this.#paused.report(groupedQueue, this.#serve(groupedQueue));
        else this.#arrivalOrder.serve(groupedQueue, groupedQueue.newlyEnqueued);
        if (this.#limits.awaitsDispatch(groupedQueue)) (limited ??= new Set()).add(groupedQueue);
      }
    }
    return limited;
  }

  receive(place: ConsumePlace, request: ReceiveRequest): Promise<readonly Delivery[]> {
    const { groupedQueue, only } = place;
    if (request.signal?.aborted === true) return Promise.resolve([]);
    refuseWhenFarBehind(this.#core);
    const allowed = this.#waitForMemory(groupedQueue, request);
    if (allowed !== undefined) return allowed.then(() => this.#searchOn(place, request));
    const holder = (groupedQueue.receivers ??= new Receivers()).polled(request, groupedQueue.lastReceiveAt);
    this.#limits.beginDispatch();
    // This cannot overtake a waiter: waiters were served when the messages became ready.
    const limits = this.#limitsOf(groupedQueue, request, only);
    this.sorterOf(groupedQueue);
    const handOver = groupedQueue.ready > 0 ? this.handOvers.pending(groupedQueue) : undefined;
    const picked = handOver === undefined ? this.#picker.pick(groupedQueue, limits) : 'returning';
    const slots = typeof picked === 'string' ? [] : picked;
    if (slots.length === 0 && request.waitMs <= 0) {
      const paused = handOver ?? limits.selection?.paused ?? groupedQueue.sorter?.paused;
      return paused?.then(() => this.#searchOn(place, request)) ?? Promise.resolve([]);
    }
    if (slots.length === 0 && this.#waits.full) {
      return Promise.reject(
        new BrokerError('limit', 'Too many receive calls are waiting for messages. Try again later'),
      );
    }
    const bodies = slots.length > 0 ? this.#bodies.peekAll(slots) : undefined;
    if (bodies !== undefined) {
      this.#memoryOf(request).dispatched(this.#core.queues.table.totalLength(slots));
      const leased = this.#leases.grant(groupedQueue, slots, { bodies, request, holder });
      this.#core.scheduler.poke();
      return Promise.resolve(leased);
    }
    return new Promise((resolve, reject) => {
      const waiter = this.#waits.create(groupedQueue, { only, request, holder, resolve, reject });
      if (typeof picked !== 'string') this.#complete(groupedQueue, waiter, picked);
      else {
        this.#waits.add(groupedQueue, waiter);
        if (picked !== 'finished') this.#paused.report(groupedQueue, picked);
      }
      this.#core.scheduler.poke();
    });
  }

  /** Gives a queue with a `groupKey` its sorter, which it needs before anything is picked. */
  sorterOf(groupedQueue: GroupedQueue): Sorter | undefined {
    if (groupedQueue.hasGroupKey) groupedQueue.sorter ??= this.#newSorter(groupedQueue);
    return groupedQueue.sorter;
  }

  /**
   * Repeats a receive after it has waited for memory, a hand-over, its selector or the queue's sorter. Even a receive that does not wait
   * for messages must see all that are ready.
   */
  async #searchOn(place: ConsumePlace, request: ReceiveRequest): Promise<readonly Delivery[]> {
    return place.groupedQueue.base.deleted || !this.#core.leadership.held ? [] : this.receive(place, request);
  }

  consume(place: ConsumePlace, request: ConsumeRequest): Consumer {
    return this.#consumers.consume(
      place,
      request,
      request.selector && this.#selections.of(place.groupedQueue, request.selector),
    );
  }

  /** Tells waiting receives and consumers that the queue was deleted. */
  cancelAll(groupedQueue: GroupedQueue): void {
    groupedQueue.active = undefined;
    if (groupedQueue.waiters.size + groupedQueue.consumers.length === 0) return;
    const error = new BrokerError('not-found', `Queue '${groupedQueue.base.name}' was deleted`);
    this.#waits.endAll(groupedQueue, error);
    for (const consumer of [...groupedQueue.consumers]) {
      this.#consumers.drop(groupedQueue, consumer);
      consumer.request.onCancel(error);
    }
  }

  /** Gives all waiting receives an empty answer, at shutdown. */
  endWaits(groupedQueues: Iterable<GroupedQueue>): void {
    for (const groupedQueue of groupedQueues) this.#waits.endAll(groupedQueue);
  }

  #serve(groupedQueue: GroupedQueue): Stop {
    const { locks, waiters, consumers } = groupedQueue;
    const ofLocks = (locks && this.serveLocks?.(groupedQueue, locks)) ?? 'finished';
    if (groupedQueue.isHandingOver) electIfDue(groupedQueue, this.#core.queues.table);
    this.sorterOf(groupedQueue);
    if (groupedQueue.isRewinding) return 'rewind';
    if (this.handOvers.pending(groupedQueue) !== undefined) return 'returning';
    const pausesAt = groupedQueue.ready - UNSLICED_DELIVERIES;
    while (groupedQueue.ready > 0) {
      // Postpone a long dispatch only if no receive is waiting, because a later receive would overtake it during the pause.
      if (groupedQueue.ready <= pausesAt && waiters.size === 0 && this.#postponed.postpones(groupedQueue))
        return 'slice';
      const ofWaiters = waiters.size > 0 ? this.#serveWaiter(groupedQueue) : 'finished';
      const ofConsumers = consumers.length > 0 ? this.#consumers.serve(groupedQueue) : 'finished';
      if (ofWaiters === 'dispatched' || ofConsumers === 'dispatched') continue;
      if (ofWaiters !== 'finished') return ofWaiters;
      return ofConsumers === 'finished' ? ofLocks : ofConsumers;
    }
    return 'finished';
  }

  /** Answers the first waiting receive that can get a message. */
  #serveWaiter(groupedQueue: GroupedQueue): 'dispatched' | Stop {
    let stop: Stop = 'finished';
    for (let link = groupedQueue.waiters.first; link !== undefined; link = link.next) {
      const waiter = link.value;
      const { request, only } = waiter;
      if (this.#isHeldBack(groupedQueue, waiter)) {
        if (noteBlocked(waiter, this.#core.clock.now())) stop = 'output';
        continue;
      }
      const picked = this.#picker.pick(groupedQueue, this.#limitsOf(groupedQueue, request, only));
      if (typeof picked !== 'string') {
        this.#waits.remove(groupedQueue, waiter);
        this.#complete(groupedQueue, waiter, picked);
        return 'dispatched';
      }
      if (picked !== 'finished') stop = picked;
      // A waiter for a single group, or with a selector, may find nothing while the next waiter would.
      if (only === undefined && request.selector === undefined) break;
    }
    return stop;
  }

  /** Whether a message may be dispatched before it is durable: all consumers opt in, and it is next. */
  takesEarly(queue: Queue, slot: number): boolean {
    const { groupedQueue } = queue;
    if (
      groupedQueue.consumers.length === 0 ||
      groupedQueue.lateConsumers > 0 ||
      groupedQueue.waiters.size > 0
    )
      return false;
    if (queue.isGroup || groupedQueue.hasGroupKey || groupedQueue.settings.pausedAt !== undefined)
      return false;
    if (groupedQueue.ready + queue.picked > 0 || queue.arriving > 1) return false;
    if (this.#serving || groupedQueue.isRewinding || isFarBehind(this.#core)) return false;
    if (this.handOvers.pending(groupedQueue) !== undefined) return false;
    return (this.#core.queues.table.extras.get(slot)?.delayedTo ?? 0) === 0;
  }

  /** Dispatches a message that passed `takesEarly`. Returns undefined if no consumer has credit. */
  handEarly(queue: Queue, slot: number, entry?: Uint8Array): EarlyDelivery | undefined {
    return this.#consumers.handEarly(queue, slot, entry);
  }

  #complete(groupedQueue: GroupedQueue, waiter: Waiter, slots: number[]): void {
    const { request, holder } = waiter;
    const memory = this.#memoryOf(request);
    const bytes = this.#core.queues.table.totalLength(slots);
    const bodies = this.#bodies.peekAll(slots);
    if (bodies !== undefined) {
      memory.dispatched(bytes);
      this.#waits.answer(waiter, this.#leases.grant(groupedQueue, slots, { bodies, request, holder }));
      return;
    }
    groupedQueue.reading += slots.length;
    memory.whileLoading(bytes, this.#bodies.readAll(slots)).then(
      (read) => {
        groupedQueue.reading -= slots.length;
        if (waiter.cancelled || !this.#core.leadership.held) {
          this.#picker.putBack(slots);
          this.#waits.answer(waiter, []);
        } else {
          this.#waits.answer(
            waiter,
            this.#leases.grant(groupedQueue, slots, { bodies: read, request, holder }),
          );
        }
        if (this.#limits.pauseOf(groupedQueue) !== undefined) this.#core.queues.touch(groupedQueue);
        this.serveDirty();
      },
      (caught: unknown) => {
        groupedQueue.reading -= slots.length;
        if (caught instanceof DamagedSlots) {
          this.#unreadable.removeDamaged(groupedQueue, slots, caught);
          this.#pickAgain(groupedQueue, waiter);
          return;
        }
        this.#waits.refuse(waiter, BrokerError.from(caught));
        this.#unreadable.setAside(groupedQueue, slots, caught);
      },
    );
  }

  /** A receive whose messages included damaged ones gets the next that are ready, or an empty answer. */
  #pickAgain(groupedQueue: GroupedQueue, waiter: Waiter): void {
    const isWanted = !waiter.cancelled && !groupedQueue.base.deleted;
    const picked = isWanted
      ? this.#picker.pick(groupedQueue, this.#limitsOf(groupedQueue, waiter.request, waiter.only))
      : 'finished';
    if (typeof picked !== 'string') this.#complete(groupedQueue, waiter, picked);
    else this.#waits.answer(waiter, []);
    this.serveDirty();
  }

  #memoryOf({ connection }: ReceiveRequest): Holder {
    return this.#core.memory.connections.holderFor(connection);
  }

  /** Undefined if the request's connection may get the queue's next message now. */
  #waitForMemory(groupedQueue: GroupedQueue, request: ReceiveRequest): Promise<void> | undefined {
    const memory = this.#memoryOf(request);
    const nextBytes = this.#picker.nextBytes(groupedQueue);
    return nextBytes > 0 && memory.allowance(nextBytes) === 0 ? memory.whenAllowed(nextBytes) : undefined;
  }

  #isHeldBack(groupedQueue: GroupedQueue, waiter: Waiter): boolean {
    if (waiter.waitsForMemory) return true;
    const allowed = this.#waitForMemory(groupedQueue, waiter.request);
    waiter.waitsForMemory = allowed !== undefined;
    void allowed?.then(() => {
      waiter.waitsForMemory = false;
      waiter.blockedSince = undefined;
      if (waiter.link === undefined) return;
      this.#core.queues.touch(groupedQueue);
      this.serveDirty();
    });
    return waiter.waitsForMemory;
  }

  #limitsOf(groupedQueue: GroupedQueue, request: ReceiveRequest, only: ChannelName | undefined): PickLimits {
    const { max, inFlightMax } = request;
    const room =
      inFlightMax === undefined
        ? max
        : Math.min(max, inFlightMax - groupedQueue.inFlight.size - groupedQueue.reading);
    return {
      only,
      selection: request.selector && this.#selections.of(groupedQueue, request.selector),
      max: room,
      isMove: request.isMove,
      batchRoom: request.groupBatches === true ? room : 0,
      maxBytes: Math.min(request.maxBytes ?? Infinity, this.#memoryOf(request).allowance()),
      perSubChannelMax: request.perSubChannelMax ?? Infinity,
    };
  }
}
