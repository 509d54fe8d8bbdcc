import { storedLeaseEnd } from '../../../base/clock.ts';
import type { CoreContext } from '../../core-context.ts';
import type { BrokerError } from '../../errors.ts';
import { refuseWhenFarBehind } from '../state/backlog.ts';
import type { PendingOperation } from '../../records/pipeline.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import type { EarlyDelivery } from '../state/early-deliveries.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { GroupHold } from '../dispatch/group-holds.ts';
import type { LapsedLeases } from './lapsed-leases.ts';
import type { Mover } from '../dead-letter/mover.ts';
import { acknowledgeInOrder, restoreBatches } from '../dispatch/ordered-batches.ts';
import { note, type Returns } from './returns.ts';
import type { LeaseToken, SettleRequest, SettleResult } from '../../queue-types.ts';
import { reportAcked, reportNacked } from '../reports/deliveries.ts';
import { isReporting } from '../reports/reporting.ts';
import { noteRenewed } from './lease-expiry.ts';
import type { OverdueLeases } from './overdue-leases.ts';

/** The leases of one queue that a call settles. */
interface Batch {
  readonly groupedQueue: GroupedQueue;
  readonly slots: number[];
  /** True while the sequences are strictly ascending, which rules out duplicates. */
  rising: boolean;
  last: number;
  /** Set for durable acknowledgements in a queue with ordered groups. */
  readonly hold: GroupHold | undefined;
}

/** A settlement that waits until it is durable. */
class SettleOperation implements PendingOperation {
  position = -1;
  readonly done = Promise.withResolvers<SettleResult>();
  readonly #result: SettleResult;

  constructor(result: SettleResult) {
    this.#result = result;
  }

  commit(): void {
    this.done.resolve(this.#result);
  }

  lose(error: BrokerError): void {
    this.done.reject(error);
  }
}

interface Parts {
  readonly effects: Effects;
  readonly deadLetters: DeadLetters;
  readonly mover: Mover;
  readonly lapsed: LapsedLeases;
  readonly returns: Returns;
  readonly overdue: OverdueLeases;
}

const NOTHING_REFUSED: SettleResult = { refused: [] };

function hasDurableGroups({ settings, members }: GroupedQueue): boolean {
  return settings.durable && settings.subChannels === 'ordered' && members.size > 1;
}

/** Acknowledges, requeues, rejects, extends and moves deliveries. */
export class Settlements {
  readonly #core: CoreContext;
  readonly #effects: Effects;
  readonly #deadLetters: DeadLetters;
  readonly #mover: Mover;
  readonly #lapsed: LapsedLeases;
  readonly #returns: Returns;
  readonly #overdue: OverdueLeases;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#effects = parts.effects;
    this.#deadLetters = parts.deadLetters;
    this.#mover = parts.mover;
    this.#lapsed = parts.lapsed;
    this.#returns = parts.returns;
    this.#overdue = parts.overdue;
  }

  /** The slot of a token's message, or -1 if the token is no longer valid. */
  slotOf(token: LeaseToken): number {
    const queue = this.#core.queues.byName.get(token.channel);
    return queue === undefined ? -1 : this.#slotIn(queue.groupedQueue, token);
  }

  #slotIn(groupedQueue: GroupedQueue, token: LeaseToken): number {
    if (token.sequence < groupedQueue.rewoundBelow) return -1;
    const slot = groupedQueue.inFlight.get(token.sequence);
    return slot !== undefined && this.#core.queues.table.count(slot) === token.attempt ? slot : -1;
  }

  settle(request: SettleRequest): Promise<SettleResult> {
    const { tokens, settlement } = request;
    // Only extensions can be repeated without end, so only they are rejected when the journal lags.
    if (settlement.kind === 'extend') refuseWhenFarBehind(this.#core);
    const isDurableAck = request.durable === true && settlement.kind === 'ack';
    const refused: number[] = [];
    const later: Promise<void>[] = [];
    let durable = false;
    let batch: Batch | undefined;
    let channel: string | undefined;
    let groupedQueue: GroupedQueue | undefined;
    for (let i = 0; i < tokens.length; i++) {
      const token = tokens[i] as LeaseToken;
      if (token.channel !== channel) {
        channel = token.channel;
        groupedQueue = this.#core.queues.byName.get(channel)?.groupedQueue;
      }
      let slot = groupedQueue === undefined ? -1 : this.#slotIn(groupedQueue, token);
      let holder = groupedQueue;
      if (slot < 0 && groupedQueue !== undefined && request.late === true) {
        slot = this.#lateSlot(groupedQueue, token, request);
        // The message may be in the dead-letter queue by now.
        if (slot >= 0) holder = this.#core.queues.queueOf(slot).groupedQueue;
        if (slot >= 0 && this.#core.queues.table.sequence(slot) < (holder?.rewoundBelow ?? 0)) slot = -1;
      }
      if (holder === undefined || slot < 0) {
        if (this.#core.faults?.settleDuplicate(token, settlement) !== true) refused.push(i);
        continue;
      }
      if (batch?.groupedQueue !== holder) {
        if (batch !== undefined) this.#apply(batch, request, later);
        const hold = isDurableAck && hasDurableGroups(holder) ? new GroupHold(this.#core) : undefined;
        batch = { groupedQueue: holder, slots: [], rising: true, last: -1, hold };
        durable ||= holder.settings.durable;
      }
      batch.slots.push(slot);
      const sequence = this.#core.queues.table.sequence(slot);
      if (sequence <= batch.last) batch.rising = false;
      batch.last = sequence;
    }
    // A repeated token is settled once, because `#apply` removes duplicate slots.
    if (batch !== undefined) this.#apply(batch, request, later);
    if (request.inOrder === 'refuse' && settlement.kind === 'ack') {
      for (const [i, token] of tokens.entries()) if (this.slotOf(token) >= 0) refused.push(i);
      refused.sort((a, b) => a - b);
    }
    const result = refused.length === 0 ? NOTHING_REFUSED : this.#refusal(request, refused, isDurableAck);
    if (durable && request.call)
      this.#core.calls.record(this.#core.pipeline.deferred(0), request.call, result);
    if (request.durable !== true) return Promise.resolve(result);
    // Refused tokens wait too: their earlier settlement may not be durable, and callers assume it is.
    if (!durable && refused.length === 0) return Promise.resolve(result);
    if (later.length === 0) return this.#whenDurable(result);
    return Promise.all(later).then(() => this.#whenDurable(result));
  }

  #lateSlot(groupedQueue: GroupedQueue, token: LeaseToken, { settlement: { kind } }: SettleRequest): number {
    if (kind === 'ack') return this.#lapsed.slotOf(groupedQueue, token);
    return kind === 'nack' || kind === 'extend' ? this.#lapsed.leasedSlotOf(groupedQueue, token) : -1;
  }

  #refusal(
    { tokens, findsReplayed }: SettleRequest,
    refused: readonly number[],
    isDurableAck: boolean,
  ): SettleResult {
    const kept = isDurableAck ? refused.filter((i) => this.#isInGroup(tokens[i] as LeaseToken)) : [];
    const result = kept.length === 0 ? { refused } : { refused, kept };
    if (findsReplayed !== true) return result;
    return { ...result, replayed: refused.filter((i) => this.#wasReplayed(tokens[i] as LeaseToken)) };
  }

  #wasReplayed({ channel, sequence, attempt }: LeaseToken): boolean {
    const { byName, directory, replayedAcks } = this.#core.queues;
    // Look the queue up by the group's name too, because the group is gone if this was its last message.
    const groupedQueue = byName.get(channel)?.groupedQueue ?? directory.groupedQueueOf(channel);
    return groupedQueue !== undefined && replayedAcks.has(groupedQueue.base.id, sequence, attempt);
  }

  /** Whether the token's message may still be in its ordered group. Messages there keep their sequence. */
  #isInGroup({ channel, sequence }: LeaseToken): boolean {
    const { byName, table } = this.#core.queues;
    const group = byName.get(channel);
    if (group?.isOrdered !== true) return false;
    const { inFlight, delayed } = group.groupedQueue;
    // Messages whose bodies are being read are in no list, so this one may be among them.
    if (group.picked > 0 || inFlight.get(sequence) !== undefined) return true;
    for (const list of group.lists) {
      for (let slot = list.head; slot >= 0 && table.sequence(slot) <= sequence; slot = table.next(slot))
        if (table.sequence(slot) === sequence) return true;
    }
    for (let slot = group.held > 0 ? delayed.head : -1; slot >= 0; slot = table.next(slot))
      if (table.sequence(slot) === sequence) return true;
    return false;
  }

  /** An early delivery that this settlement could redeliver. It must become durable first. */
  earlyOf({ tokens, settlement }: SettleRequest): EarlyDelivery | undefined {
    if (settlement.kind === 'ack' || settlement.kind === 'extend') return undefined;
    const { early } = this.#core.queues;
    if (early.size === 0) return undefined;
    for (const token of tokens) {
      const delivery = early.at(this.slotOf(token));
      if (delivery !== undefined) return delivery;
    }
    return undefined;
  }

  #whenDurable(result: SettleResult): Promise<SettleResult> {
    const operation = new SettleOperation(result);
    this.#core.pipeline.whenDurable(operation);
    return operation.done.promise;
  }

  /** `later` collects the moves that wait for a read from disk. */
  #apply(batch: Batch, request: SettleRequest, later: Promise<void>[]): void {
    const { settlement, inOrder, report } = request;
    const reports = isReporting(this.#core);
    const store = this.#core.queues;
    const { groupedQueue } = batch;
    const slots = batch.rising ? batch.slots : [...new Set(batch.slots)];
    if (inOrder !== undefined) restoreBatches(store, groupedQueue, slots);
    switch (settlement.kind) {
      case 'ack': {
        const refuse = inOrder === 'refuse';
        const acked =
          inOrder === undefined ? slots : acknowledgeInOrder(store, groupedQueue, { slots, refuse });
        reportAcked(this.#core, groupedQueue, acked, report);
        this.#ack(groupedQueue, acked, batch.hold);
        return;
      }
      case 'nack':
        if (reports) reportNacked(this.#core, groupedQueue, slots, request);
        this.#returns.requeue(groupedQueue, slots, settlement, later);
        return;
      case 'reject':
        if (reports) reportNacked(this.#core, groupedQueue, slots, request);
        for (const slot of slots)
          note(later, this.#deadLetters.moveToDeadLetter(store.queueOf(slot), slot, 'rejected'));
        return;
      case 'extend':
        this.#extend(groupedQueue, slots, settlement.leaseMs);
        return;
      case 'move':
        for (const slot of slots) {
          const queue = store.queueOf(slot);
          const order = {
            target: settlement.channel,
            priority: settlement.priorities?.[store.table.sequence(slot)],
            isPriorityGiven: true,
            reRoutedFrom: queue.name,
            keepExpiry: true,
            keepLimit: true,
            form: 'settlement',
            cause: report,
          } as const;
          note(later, this.#mover.move(queue, slot, order));
        }
    }
  }

  #ack(groupedQueue: GroupedQueue, slots: readonly number[], hold: GroupHold | undefined): void {
    const store = this.#core.queues;
    const sequences = new Array<number>(slots.length);
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i] as number;
      sequences[i] = store.table.sequence(slot);
      if (store.early.size > 0) store.early.at(slot)?.acknowledge();
      const queue = store.queueOf(slot);
      if (hold !== undefined && queue.isOrdered) hold.add(queue);
      groupedQueue.countAcknowledged(slot);
      store.remove(queue, slot);
    }
    this.#effects.remove(groupedQueue, sequences);
    hold?.releaseWhenDurable();
  }

  #extend(groupedQueue: GroupedQueue, leases: readonly number[], leaseMs: number): void {
    const store = this.#core.queues;
    // In a locked group, a lease lasts as long as the lock.
    const slots =
      groupedQueue.locks === undefined
        ? leases
        : leases.filter((slot) => store.queueOf(slot).lock === undefined);
    const { clock } = this.#core;
    const { jumpEnd } = clock;
    // During a jump of the test clock, count the extension from the jump's end if the leases already outlast the jump.
    // Otherwise the timing of the call would decide whether they survive it.
    const outlastsJump =
      jumpEnd !== undefined && slots.every((slot) => (store.deadlines.of(slot) ?? 0) > jumpEnd);
    const leaseEndsAt = leaseMs > 0 ? (outlastsJump ? jumpEnd : clock.now()) + leaseMs : 0;
    for (const slot of slots) store.extend(slot, leaseEndsAt);
    this.#overdue.forget(slots);
    noteRenewed(groupedQueue, slots);
    this.#effects.extend(
      groupedQueue,
      storedLeaseEnd(this.#core.clock, leaseEndsAt),
      slots.map((slot) => store.table.sequence(slot)),
    );
  }
}
