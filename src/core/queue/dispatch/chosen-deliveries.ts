import type { ParkedRequest } from '../../commit-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { GroupLock } from '../../lock-types.ts';
import { notLeader } from '../../ports/leadership.ts';
import type { Delivery, ReceiveRequest } from '../../queue-types.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import { lockLost, requireLock, type HeldLock, type QueueLocks } from '../state/held-lock.ts';
import type { LockWaits } from '../locks/lock-waits.ts';
import { refuseWhenFarBehind } from '../state/backlog.ts';
import { DamagedSlots, type Bodies } from '../state/bodies.ts';
import type { Channels } from '../channels.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { State } from '../state/message-table.ts';
import type { Stop } from '../state/pauses.ts';
import { SequenceIndex } from '../state/sequence-index.ts';
import { Leases } from './leases.ts';
import { Picker } from './picker.ts';
import { Receivers } from '../state/receivers.ts';
import { UnreadableBodies } from './unreadable-bodies.ts';

interface Parts {
  readonly channels: Channels;
  readonly bodies: Bodies;
  readonly effects: Effects;
  readonly deadLetters: DeadLetters;
  readonly limits: QueueLimits;
  readonly waits: LockWaits;
  readonly serveDirty: () => void;
}

type Request = ReceiveRequest | (ParkedRequest & { readonly signal?: undefined });

/** Delivers the messages that the rotation passes over: those of a locked group, and parked ones. */
export class ChosenDeliveries {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  readonly #picker: Picker;
  readonly #leases: Leases;
  readonly #unreadable: UnreadableBodies;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
    this.#picker = new Picker(core, parts);
    this.#leases = new Leases(core, parts.effects);
    this.#unreadable = new UnreadableBodies(core, this.#picker, parts.serveDirty);
  }

  receiveLocked(request: ReceiveRequest, given: GroupLock): Promise<readonly Delivery[]> {
    const { groupedQueue } = this.#parts.channels.forConsumer(request.channel, false);
    const lock = this.#lockIn(groupedQueue, given);
    if (request.signal?.aborted === true) return Promise.resolve([]);
    refuseWhenFarBehind(this.#core);
    this.#noteReceive(groupedQueue, request);
    const picked = lock.receives.size === 0 ? this.#pick(lock, request) : 'finished';
    if (typeof picked !== 'string') return this.#deliver(groupedQueue, picked, request, lock);
    if (request.waitMs <= 0) return Promise.resolve([]);
    const waiting = this.#parts.waits.wait(lock.receives, request, []);
    if (picked !== 'finished') {
      lock.wake();
      this.#core.queues.touch(groupedQueue);
    }
    return waiting;
  }

  /** Answers the receives that wait in locked groups with new messages. */
  serve(groupedQueue: GroupedQueue, { woken }: QueueLocks): Stop {
    let stop: Stop = 'finished';
    const paused: HeldLock[] = [];
    for (const lock of woken) {
      woken.delete(lock);
      const stopped = this.#serveLock(groupedQueue, lock);
      if (stopped === 'finished') continue;
      stop = stopped;
      paused.push(lock);
    }
    // Wake the paused locks again. Otherwise the next dispatch would not find them, and would consider the queue finished.
    for (const lock of paused) lock.wake();
    return stop;
  }

  #serveLock(groupedQueue: GroupedQueue, lock: HeldLock): Stop {
    for (let link = lock.receives.first; link !== undefined; link = lock.receives.first) {
      const { request } = link.value;
      const picked = this.#pick(lock, request);
      if (typeof picked === 'string') return picked;
      link.value.end(this.#deliver(groupedQueue, picked, request, lock));
    }
    return 'finished';
  }

  /**
   * Picks messages from a locked group. A lock that is past its end gets none, until a renewal that was made in time extends
   * it.
   */
  #pick(lock: HeldLock, request: ReceiveRequest): ReturnType<Picker['pickLocked']> {
    return lock.endsAt <= this.#core.clock.now() ? 'finished' : this.#picker.pickLocked(lock.group, request);
  }

  async receiveParked(request: ParkedRequest): Promise<readonly Delivery[]> {
    const { queues, clock, limits } = this.#core;
    const { channel, sequences } = request;
    const { groupedQueue, only } = this.#parts.channels.forConsumer(channel, false);
    const lock = request.lock && this.#lockIn(groupedQueue, request.lock);
    if (sequences.length > limits.batchMax)
      throw new BrokerError('limit', `At most ${limits.batchMax} parked messages can be received at once`);
    if (new Set(sequences).size < sequences.length)
      throw new BrokerError('invalid-argument', 'A request for parked messages names one of them twice');
    if (groupedQueue.settings.pausedAt !== undefined)
      throw new BrokerError('unavailable', `An operator has paused the deliveries of '${channel}'`);
    refuseWhenFarBehind(this.#core);
    this.#noteReceive(groupedQueue, request);
    const index = SequenceIndex.of(queues, groupedQueue);
    const slots = sequences.map((sequence) => {
      const slot = index.find(sequence);
      if (slot < 0 || queues.table.state(slot) !== State.delayed || !queues.isParked(slot))
        throw notParked(channel, sequence);
      const group = queues.queueOf(slot);
      if ((lock?.group.name ?? only ?? group.name) !== group.name) throw notParked(channel, sequence);
      if (group.lock !== lock)
        throw new BrokerError(
          'precondition',
          `Cannot receive parked message ${sequence} of '${channel}' without the lock on its message group`,
        );
      return slot;
    });
    const now = clock.now();
    const hasEnded = slots.map((slot) => this.#parts.limits.expireIfDue(queues.queueOf(slot), slot, now));
    if (hasEnded.includes(true)) {
      this.#parts.serveDirty();
      throw notParked(channel, sequences[hasEnded.indexOf(true)]);
    }
    for (const slot of slots) queues.pick(queues.queueOf(slot), slot);
    const delivering = this.#deliver(groupedQueue, slots, request, lock);
    this.#parts.serveDirty();
    const deliveries = await delivering;
    if (deliveries.length === sequences.length) return deliveries;
    throw new BrokerError('not-found', `A parked message of '${channel}' is damaged, or has been deleted`);
  }

  #lockIn(groupedQueue: GroupedQueue, given: GroupLock): HeldLock {
    const lock = requireLock(this.#core.queues, given);
    if (lock.group.groupedQueue === groupedQueue) return lock;
    throw new BrokerError(
      'invalid-argument',
      `The lock on '${given.group}' does not belong to queue '${groupedQueue.base.name}'`,
    );
  }

  #noteReceive(groupedQueue: GroupedQueue, request: Request): number {
    groupedQueue.lastReceiveAt = this.#core.clock.now();
    return (groupedQueue.receivers ??= new Receivers()).polled(request, groupedQueue.lastReceiveAt);
  }

  /** Leases picked messages, in this tick if their bodies are in memory. The answer is empty if one of them is damaged. */
  async #deliver(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    request: Request,
    lock: HeldLock | undefined,
  ): Promise<readonly Delivery[]> {
    const holder = this.#noteReceive(groupedQueue, request);
    const cached = this.#parts.bodies.peekAll(slots);
    if (cached !== undefined)
      return this.#leases.grant(groupedQueue, slots, { bodies: cached, request, holder });
    // This keeps groups from being locked while their messages are on the way to a receiver without a lock.
    const unlocked = lock === undefined ? slots.length : 0;
    groupedQueue.reading += unlocked;
    const read = await this.#parts.bodies.readAll(slots).catch((caught: unknown) => ({ caught }));
    groupedQueue.reading -= unlocked;
    if ('caught' in read) {
      this.#unreadable.setAside(groupedQueue, slots, read.caught);
      if (read.caught instanceof DamagedSlots) return [];
      throw BrokerError.from(read.caught);
    }
    try {
      const isWanted = lock?.hasEnded !== true && request.signal?.aborted !== true;
      if (isWanted && this.#core.leadership.held)
        return this.#leases.grant(groupedQueue, slots, { bodies: read, request, holder });
      this.#picker.putBack(slots);
      if (lock?.hasEnded === true) throw lockLost(lock.group.name);
      if (isWanted) throw notLeader();
      return [];
    } finally {
      // Dispatch again, because the group was blocked while the bodies were read.
      lock?.wake();
      this.#core.queues.touch(groupedQueue);
      this.#parts.serveDirty();
    }
  }
}

function notParked(channel: string, sequence: number | undefined): BrokerError {
  return new BrokerError('not-found', `'${channel}' has no parked message with sequence ${String(sequence)}`);
}
