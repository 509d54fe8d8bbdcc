import type { Holder } from '../../../base/memory/holder.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { Bodies } from '../state/bodies.ts';
import type { ConsumePlace } from '../channels.ts';
import type { ConsumerState, Recipient, Run, Selection } from '../state/consumer-rotation.ts';
import { noteRoom, pauseOf, Rotation, wantedBy } from '../state/consumer-rotation.ts';
import type { EarlyDelivery } from '../state/early-deliveries.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { noteBlocked, PAUSES, type Stop } from '../state/pauses.ts';
import type { HandOvers } from './hand-overs.ts';
import type { Leases } from './leases.ts';
import type { Picker } from './picker.ts';
import type { Consumer, ConsumeRequest } from '../../queue-types.ts';
import type { UnreadableBodies } from './unreadable-bodies.ts';
import { Receivers } from '../state/receivers.ts';
import { admitSingle, electIfDue, holdsMessages, isServed, isServedFirst } from './single-active.ts';

interface Parts {
  readonly bodies: Bodies;
  readonly picker: Picker;
  readonly leases: Leases;
  readonly unreadable: UnreadableBodies;
  readonly handOvers: HandOvers;
  /** Dispatches from every queue that is marked dirty. */
  readonly serveDirty: () => void;
}

/**
 * Whether the consumer rules out early dispatch: it has not opted in, or it has a selector, which early dispatch does not
 * apply.
 */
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
  readonly #handOvers: HandOvers;
  readonly #serveDirty: () => void;
  /** Consumers across all queues. */
  #count = 0;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#bodies = parts.bodies;
    this.#picker = parts.picker;
    this.#leases = parts.leases;
    this.#unreadable = parts.unreadable;
    this.#handOvers = parts.handOvers;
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
    const { table } = this.#core.queues;
    const rotation = (groupedQueue.rotation ??= new Rotation());
    const consumer: ConsumerState = {
      only,
      request,
      selection,
      holder: (groupedQueue.receivers ??= new Receivers()).joined(request),
      priority: request.priority ?? 0,
      credit: request.credit,
      creditBytes: request.creditBytes ?? Infinity,
      recipient: rotation.recipientFor(request),
      waitsForMemory: false,
      blockedSince: undefined,
      cancelled: false,
      link: undefined,
    };
    electIfDue(groupedQueue, table);
    groupedQueue.consumers.push(consumer);
    rotation.join(consumer);
    groupedQueue.attend();
    if (isLate(request)) groupedQueue.lateConsumers++;
    this.#count++;
    if (request.single === true) admitSingle(groupedQueue, consumer);
    electIfDue(groupedQueue, table);
    // Deferred, so that the caller has its handle before the first delivery.
    this.#serveSoon(groupedQueue);
    return {
      get isLoading() {
        const paused = selection?.paused ?? groupedQueue.sorter?.paused;
        return consumer.recipient.loading || consumer.waitsForMemory || paused !== undefined;
      },
      get active() {
        return request.single !== true || groupedQueue.active === consumer;
      },
      grant: (messages, bytes) => {
        consumer.credit += messages;
        consumer.creditBytes += bytes ?? 0;
        rotation.join(consumer);
        noteRoom(consumer);
        if (messages < 0) consumer.recipient.isRecalled = true;
        if (messages < 0 && this.#isPaused(groupedQueue)) this.#serveSoon(groupedQueue);
        if (messages < 0 || groupedQueue.ready === 0 || consumer.cancelled) return;
        this.#core.queues.touch(groupedQueue);
        this.#serveDirty();
      },
      cancel: () => {
        this.#handOver(groupedQueue, consumer);
        this.drop(groupedQueue, consumer);
      },
    };
  }

  /** Makes the successors of a consumer that is leaving wait for the messages that it will requeue. */
  #handOver(groupedQueue: GroupedQueue, consumer: ConsumerState): void {
    const { request, recipient } = consumer;
    if (consumer.cancelled || (request.whenReturned === undefined && !recipient.loading)) return;
    if (!isServedFirst(groupedQueue, consumer)) return;
    if (!holdsMessages(groupedQueue, consumer, this.#core.queues.table)) return;
    const loaded = recipient.loading ? (recipient.loaded ??= Promise.withResolvers()).promise : undefined;
    this.#handOvers.add(groupedQueue, Promise.allSettled([loaded, request.whenReturned?.()]));
  }

  /** Removes a consumer. If a standby consumer takes over, it gets the ready messages. */
  drop(groupedQueue: GroupedQueue, consumer: ConsumerState): void {
    if (consumer.cancelled) return;
    consumer.cancelled = true;
    this.#count--;
    groupedQueue.receivers?.left(consumer.request, consumer.holder, this.#core.clock.now());
    if (isLate(consumer.request)) groupedQueue.lateConsumers--;
    groupedQueue.consumers.splice(groupedQueue.consumers.indexOf(consumer), 1);
    groupedQueue.rotation?.remove(consumer);
    const hasSuccessor = electIfDue(groupedQueue, this.#core.queues.table);
    // Dispatch may have paused for this consumer.
    if ((hasSuccessor && groupedQueue.ready > 0) || this.#isPaused(groupedQueue))
      this.#serveSoon(groupedQueue);
  }

  #serveSoon(groupedQueue: GroupedQueue): void {
    queueMicrotask(() => {
      this.#core.queues.touch(groupedQueue);
      this.#serveDirty();
    });
  }

  /** Dispatches a message before it is durable. Returns undefined if no consumer has credit. */
  handEarly(queue: Queue, slot: number, entry?: Uint8Array): EarlyDelivery | undefined {
    const store = this.#core.queues;
    const body = this.#bodies.peek(slot);
    const consumer = body === undefined ? undefined : this.#next(queue.groupedQueue);
    if (body === undefined || consumer === undefined) return undefined;
    const memory = this.#memoryOf(consumer);
    if (memory.allowance(body.length) === 0) return undefined;
    memory.dispatched(body.length);
    const delivery = store.early.begin(slot);
    store.arrivePicked(queue, slot);
    consumer.credit--;
    if (consumer.creditBytes !== Infinity) consumer.creditBytes -= store.table.length(slot);
    queue.groupedQueue.rotation?.served(consumer);
    this.#hand(queue.groupedQueue, { consumer, slots: [slot] }, [body], entry);
    return delivery;
  }

  /** Runs one round over the consumers. */
  serve(groupedQueue: GroupedQueue): 'dispatched' | Stop {
    const most = this.#core.limits.deliveriesPerTurnMax;
    const isAlone = groupedQueue.consumers.length === 1;
    const recipients: Recipient[] = [];
    let unmatched: Set<ConsumerState> | undefined;
    let stop: Stop = 'finished';
    let isExhausted = false;
    for (let turns = isAlone ? 1 : most; turns > 0 && groupedQueue.ready > 0;) {
      const consumer = this.#next(groupedQueue, unmatched);
      if (consumer === undefined) break;
      const isFirst = consumer.recipient.runs.length === 0;
      const fed = this.#feed(groupedQueue, consumer, isAlone ? Math.min(consumer.credit, most) : 1);
      if (fed === 'dispatched') {
        if (isFirst) recipients.push(consumer.recipient);
        groupedQueue.rotation?.served(consumer);
        turns--;
        continue;
      }
      // `#pauseOfConsumers` decides whether to wait for a connection's output.
      if (fed !== 'finished' && fed !== 'output') stop = fed;
      if (consumer.selection !== undefined) (unmatched ??= new Set()).add(consumer);
      else if (!consumer.waitsForMemory) {
        // Stop the round. No other consumer can get a message if this consumer could not, unless it is limited to one group
        // or a picked message frees its group.
        isExhausted = consumer.only === undefined && groupedQueue.picked === 0;
        break;
      }
    }
    for (const recipient of recipients) this.#deliver(groupedQueue, recipient);
    if (recipients.length > 0) return 'dispatched';
    return stop !== 'finished' || isExhausted ? stop : this.#pauseOfConsumers(groupedQueue);
  }

  /** Why a consumer that wants messages, and has not stalled, cannot get one now. */
  #pauseOfConsumers(queue: GroupedQueue): Stop {
    // Check the consumers without credit only if the result could keep messages from being dropped, because there may be
    // thousands of them.
    const mayDrop = this.#core.queues.limits.awaitsDispatch(queue) || this.#isPaused(queue);
    const isAwaited = (consumer: ConsumerState): boolean => {
      const pause = pauseOf(consumer);
      if (pause === undefined || !isServed(queue, consumer) || wantedBy(consumer) <= 0) return false;
      return PAUSES[pause] !== 'receiver' || noteBlocked(consumer, this.#core.clock.now());
    };
    if (!mayDrop) {
      const first = queue.rotation?.find(isAwaited);
      return (first && pauseOf(first)) ?? 'finished';
    }
    // Look at all of them, so that several blocked consumers stall together, and not one after another.
    let stop: Stop = 'finished';
    for (const consumer of queue.consumers)
      if (isAwaited(consumer) && stop === 'finished') stop = pauseOf(consumer) ?? stop;
    return stop;
  }

  #isPaused(queue: GroupedQueue): boolean {
    return this.#core.queues.limits.pauseOf(queue) !== undefined;
  }

  #next(groupedQueue: GroupedQueue, skipped?: ReadonlySet<ConsumerState>): ConsumerState | undefined {
    const { byName } = this.#core.queues;
    return groupedQueue.rotation?.next(
      (consumer) =>
        isServed(groupedQueue, consumer) &&
        (consumer.only === undefined || byName.get(consumer.only)?.eligible === true) &&
        skipped?.has(consumer) !== true,
    );
  }

  #memoryOf({ request }: ConsumerState): Holder {
    return this.#core.memory.connections.holderFor(request.connection);
  }

  #feed(groupedQueue: GroupedQueue, consumer: ConsumerState, max: number): 'dispatched' | Stop {
    const { table } = this.#core.queues;
    const memory = this.#memoryOf(consumer);
    const nextBytes = this.#picker.nextBytes(groupedQueue);
    const allowance = memory.allowance(nextBytes);
    if (allowance === 0) {
      consumer.waitsForMemory = true;
      void memory.whenAllowed(nextBytes).then(() => {
        consumer.waitsForMemory = false;
        noteRoom(consumer);
        if (consumer.cancelled) return;
        this.#core.queues.touch(groupedQueue);
        this.#serveDirty();
      });
      return 'output';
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
    if (typeof slots === 'string') return slots;
    consumer.blockedSince = undefined;
    consumer.credit -= slots.length;
    const bytes = table.totalLength(slots);
    consumer.creditBytes -= bytes;
    memory.dispatched(bytes);
    const { runs } = consumer.recipient;
    const last = runs.at(-1);
    if (last?.consumer === consumer) last.slots.push(...slots);
    else runs.push({ consumer, slots });
    return 'dispatched';
  }

  /** Hands a connection what was picked for it, in that order. If a body is on disk, all its consumers wait for it. */
  #deliver(groupedQueue: GroupedQueue, recipient: Recipient): void {
    const { runs } = recipient;
    const { consumer, slots: first } = runs[0] as Run;
    const slots = runs.length === 1 ? first : runs.flatMap((run) => run.slots);
    const bodies = this.#bodies.peekAll(slots);
    recipient.runs = [];
    if (bodies !== undefined) {
      this.#handAll(groupedQueue, runs, bodies);
      return;
    }
    recipient.loading = true;
    recipient.isRecalled = false;
    const endLoading = (): void => {
      recipient.loading = false;
      recipient.loaded?.resolve();
      recipient.loaded = undefined;
      groupedQueue.rotation?.forgetIfIdle(consumer);
    };
    const bytes = this.#core.queues.table.totalLength(slots);
    const reading = this.#memoryOf(consumer).whileLoading(bytes, this.#bodies.readAll(slots));
    reading.then(
      (read) => {
        this.#handAll(
          groupedQueue,
          runs,
          this.#core.leadership.held && !recipient.isRecalled ? read : undefined,
        );
        endLoading();
        this.#core.queues.touch(groupedQueue);
        this.#serveDirty();
      },
      (caught: unknown) => {
        endLoading();
        for (const run of runs) this.#giveCreditBack(groupedQueue, run);
        this.#unreadable.setAside(groupedQueue, slots, caught);
      },
    );
  }

  /**
   * Hands each run to its consumer. From the first cancelled consumer on, all runs go back to the queue, because later runs
   * would overtake that consumer's messages.
   */
  #handAll(groupedQueue: GroupedQueue, runs: readonly Run[], bodies: Uint8Array[] | undefined): void {
    let at = 0;
    let rest = bodies;
    for (const run of runs) {
      if (run.consumer.cancelled) rest = undefined;
      if (rest === undefined) {
        this.#giveCreditBack(groupedQueue, run);
        this.#picker.putBack(run.slots);
      } else
        this.#hand(groupedQueue, run, runs.length === 1 ? rest : rest.slice(at, (at += run.slots.length)));
    }
  }

  /** Refunds the credit for messages that were picked but not delivered. */
  #giveCreditBack({ rotation }: GroupedQueue, { consumer, slots }: Run): void {
    consumer.credit += slots.length;
    rotation?.join(consumer);
    if (consumer.creditBytes !== Infinity) consumer.creditBytes += this.#core.queues.table.totalLength(slots);
    noteRoom(consumer);
  }

  #hand(
    groupedQueue: GroupedQueue,
    { consumer, slots }: Run,
    bodies: Uint8Array[],
    entry?: Uint8Array,
  ): void {
    const deliveries = this.#leases.grant(groupedQueue, slots, {
      bodies,
      request: consumer.request,
      holder: consumer.holder,
    });
    if (consumer.creditBytes !== Infinity) {
      // Picking charged stored lengths. Correct that to body sizes, which consumers count and grant.
      for (const payload of bodies) consumer.creditBytes += payload.length;
      for (const { message } of deliveries) consumer.creditBytes -= message.body.length;
    }
    if (deliveries.length === 0) return;
    try {
      consumer.request.onDeliveries(deliveries, entry);
    } catch (caught) {
      this.#core.log.error('Failed to dispatch messages to a consumer', { error: String(caught) });
    }
  }
}
