import type { CoreContext } from '../../core-context.ts';
import { bodyBytesAt } from '../../message-codec.ts';
import type { Position } from '../../ports/journal.ts';
import { writeGroupState, writeReplace } from '../../records/commit-records.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import { GroupHold } from '../dispatch/group-holds.ts';
import type { ImmediateSource } from '../enqueue/plan.ts';
import { reportAcked, reportLeasesEnded } from '../reports/deliveries.ts';
import { reportDrop } from '../reports/drops.ts';
import { isReporting, placeOf } from '../reports/reporting.ts';
import { placeBack } from '../settle/returns.ts';
import { Effects } from '../state/effects.ts';
import type { CommitPlan, PlannedSettlement } from './commit-plan.ts';

/** The part of a commit's journal entry that concerns existing messages and groups. */
export class CommitEntry implements ImmediateSource {
  readonly takesEffect = 'at-once';
  /** Always true, because the entry also stores the call's result. */
  readonly durable = true;
  readonly size: number;
  readonly #onDurable: () => void;
  readonly #core: CoreContext;
  readonly #plan: CommitPlan;
  readonly #at: number;
  readonly #hold: GroupHold;
  /** The offset of each new content in the entry. Content for a queue that is not durable is not in the entry. */
  readonly #offsets = new Map<Uint8Array, number>();
  /** The slots whose new content is in the entry. */
  readonly #stored: { readonly slot: number; readonly content: Uint8Array }[] = [];

  constructor(core: CoreContext, plan: CommitPlan, onDurable: () => void) {
    this.size = plan.settlements.length + plan.cancellations.length + plan.states.size;
    this.#onDurable = onDurable;
    this.#core = core;
    this.#plan = plan;
    this.#at = core.clock.now();
    this.#hold = new GroupHold(core);
  }

  write(main: EntryWriter): void {
    const effects = new Effects({ deferred: () => main });
    for (const { queue, sequence, given, content, delayedTo, uncounted } of this.#plan.settlements) {
      const { groupedQueue } = queue;
      if (content !== undefined && groupedQueue.settings.durable) {
        writeReplace(main, groupedQueue.base.id, sequence, content);
        this.#offsets.set(content, main.offset - content.length);
      }
      const sequences = [sequence];
      if (given.outcome === 'ack') effects.remove(groupedQueue, sequences);
      else effects.requeue(groupedQueue, { sequences, newSequence: 0, delayedTo, uncounted });
    }
    for (const { queue, sequence } of this.#plan.cancellations)
      effects.remove(queue.groupedQueue, [sequence]);
    for (const [{ groupedQueue, name }, content] of this.#plan.states) {
      if (!groupedQueue.settings.durable) continue;
      writeGroupState(main, { queue: groupedQueue.base.id, group: name, at: this.#at }, content);
      if (content !== undefined) this.#offsets.set(content, main.offset - content.length);
    }
  }

  /** Makes the changes in memory, once the entry has been appended at `base`. */
  apply(base: Position): void {
    const core = this.#core;
    const { queues } = core;
    for (const settlement of this.#plan.settlements) this.#settle(settlement, base);
    for (const { token, outcome } of this.#plan.duplicates)
      core.faults?.settleDuplicate(token, { kind: outcome === 'ack' ? 'ack' : 'reject' });
    for (const message of this.#plan.cancellations) {
      reportDrop(core, message, 'purged', () => ({ reason: 'it was cancelled before it was due' }));
      queues.remove(message.queue, message.slot);
    }
    for (const [{ groupedQueue, name }, content] of this.#plan.states) {
      if (content === undefined) queues.groupStates.remove(groupedQueue, name);
      else {
        const state = { at: this.#at, position: this.#positionOf(content, base), length: content.length };
        this.#keep(queues.groupStates.set(groupedQueue, name, state), content);
      }
    }
  }

  shift(by: number): void {
    const { queues } = this.#core;
    for (const { slot, content } of this.#stored)
      if (queues.unwritten.get(slot) === content) queues.shift(slot, by);
  }

  commit(): void {
    this.#onDurable();
    const { unwritten } = this.#core.queues;
    for (const { slot, content } of this.#stored) if (unwritten.get(slot) === content) unwritten.delete(slot);
    this.#hold.commit();
  }

  #settle(settlement: PlannedSettlement, base: Position): void {
    const { queue, slot, given, content, delayedTo, uncounted } = settlement;
    const { queues } = this.#core;
    if (given.outcome === 'ack') reportAcked(this.#core, queue.groupedQueue, [slot], given.report);
    else if (isReporting(this.#core)) this.#reportReturned(settlement);
    if (queue.isOrdered) this.#hold.add(queue);
    if (given.outcome === 'ack') {
      queue.groupedQueue.countAcknowledged(slot);
      queues.remove(queue, slot);
      return;
    }
    if (given.outcome === 'nack' && given.cause !== 'unsent') queue.groupedQueue.countReturned(slot);
    if (content !== undefined) {
      const stored = { length: content.length, bodyBytes: bodyBytesAt(content, 0, content.length) };
      queues.replace(queue, slot, this.#positionOf(content, base), stored);
      this.#keep(slot, content);
    }
    placeBack(this.#core, [slot], { newSequence: 0, delayedTo, uncounted });
  }

  #positionOf(content: Uint8Array, base: Position): Position {
    const offset = this.#offsets.get(content);
    return offset === undefined ? -1 : base + offset;
  }

  #keep(slot: number, content: Uint8Array): void {
    const { table, unwritten } = this.#core.queues;
    if (!this.#offsets.has(content)) {
      table.memory.keep(slot, content);
      return;
    }
    unwritten.set(slot, content);
    this.#stored.push({ slot, content });
  }

  #reportReturned({ queue, slot, given: { outcome, report } }: PlannedSettlement): void {
    const parked = placeOf(this.#core, queue)?.view.parkedTerm ?? 'parked';
    const reasons = {
      ack: undefined,
      nack: undefined,
      reject: 'rejected without requeue',
      park: `${parked}, so only a receive by its sequence number gets it`,
    };
    reportLeasesEnded(this.#core, queue.groupedQueue, [slot], {
      event: 'nacked',
      report: { target: report?.target, client: report?.client, reason: report?.reason ?? reasons[outcome] },
    });
  }
}
