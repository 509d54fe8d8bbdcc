import type { CoreContext } from '../core-context.ts';
import { placeOf } from '../queue/reports/reporting.ts';
import type { Returns } from '../queue/settle/returns.ts';
import type { Queue } from '../queue/state/queue.ts';
import { State } from '../queue/state/message-table.ts';
import type { FaultReports } from './fault-reports.ts';
import type { FaultScope } from './fault-scope.ts';
import type { Mark, MessageMarks, Publication } from './message-marks.ts';

/** How long a reordered message waits for a later one, unless the fault has a `delayMs`. */
const REORDER_WAIT_MS = 1000;

/** What the faults on queued messages work with. */
export interface MessageFaultParts {
  readonly core: CoreContext;
  readonly returns: Returns;
  readonly scope: FaultScope;
  readonly marks: MessageMarks;
  readonly reports: FaultReports;
}

/** A message that a fault holds back. */
interface Held {
  readonly slot: number;
  readonly mark: Mark;
  readonly until: number;
}

/** Applies `delay` and `reorder` to messages that have just been enqueued. Both use the queue's own delayed state. */
export class EnqueueFaults {
  readonly #parts: MessageFaultParts;
  /** For each ordered queue or group, the last delayed message. Later messages must not overtake it. */
  readonly #lastDelayed = new WeakMap<Queue, Held>();
  /** For each queue, the message that waits to be overtaken. */
  readonly #reordered = new WeakMap<Queue, Held>();
  /** For each queue, the message whose injected delay ends last, among those that their senders have not delayed. */
  readonly #longestDelayed = new WeakMap<Queue, Held>();

  constructor(parts: MessageFaultParts) {
    this.#parts = parts;
  }

  /** Call before the next dispatch. */
  enqueued(queue: Queue, slot: number, publication: Publication | undefined): void {
    const { core, scope, marks } = this.#parts;
    // A queue without events holds a connector's own state.
    if (queue.deleted || placeOf(core, queue) === undefined) return;
    if (publication !== undefined) marks.of(slot).publication = publication;
    const keepsOrder = scope.guaranteesOf(queue.groupedQueue.base.name).ordered || queue.isOrdered;
    this.#delay(queue, slot, keepsOrder);
    if (!keepsOrder && core.queues.table.state(slot) === State.ready) this.#reorder(queue, slot);
  }

  /** Whether a fault, and not its sender or a release, has set the end of a message's delay. */
  isHolding(slot: number): boolean {
    const until = this.#ownDelayEnd(slot);
    return until !== undefined && this.#parts.marks.find(slot)?.heldUntil === until;
  }

  /** The fault that keeps a message of this queue from being ready, if one does. */
  holdOn(queue: Queue): 'reorder' | 'delay' | undefined {
    if (this.#stillHeld(this.#reordered.get(queue)) !== undefined) return 'reorder';
    return this.#stillHeld(this.#longestDelayed.get(queue)) === undefined ? undefined : 'delay';
  }

  #delay(queue: Queue, slot: number, keepsOrder: boolean): void {
    const { core, marks, reports } = this.#parts;
    const now = core.clock.now();
    const ownDelayEnd = this.#ownDelayEnd(slot);
    const dueAt = ownDelayEnd ?? now;
    const rule = marks.choose('delay', queue.groupedQueue.base.name, slot);
    const ahead = this.#stillHeld(this.#lastDelayed.get(queue));
    if (rule === undefined && ahead === undefined) return;
    const delayMs = rule?.input.delayMs ?? 0;
    const until = Math.max(dueAt + delayMs, ahead?.until ?? 0);
    const held = this.#hold(queue, slot, until);
    // A message that its sender delayed has left the order of a plain queue, so nothing waits for it.
    if (keepsOrder && (ownDelayEnd === undefined || queue.isOrdered)) this.#lastDelayed.set(queue, held);
    if (until <= dueAt) return;
    const { base } = queue.groupedQueue;
    if (ownDelayEnd === undefined && until >= (this.#stillHeld(this.#longestDelayed.get(base))?.until ?? 0))
      this.#longestDelayed.set(base, held);
    const reason =
      rule?.describe(`the message is held back for ${delayMs} ms`) ??
      'the message waits for an earlier one that an injected delay holds back, because the order must be kept';
    reports.report(reports.subjectOf(slot), reason, { delayMs: until - dueAt });
  }

  #reorder(queue: Queue, slot: number): void {
    const { core, marks, reports, returns } = this.#parts;
    const { groupedQueue } = queue;
    const waiting = this.#stillHeld(this.#reordered.get(groupedQueue.base));
    if (waiting !== undefined) {
      // During a rewind, messages keep their sequence. The wait then ends by its deadline.
      if (groupedQueue.isRewinding) return;
      this.#reordered.delete(groupedQueue.base);
      const newSequence = groupedQueue.nextSequence++;
      core.queues.table.extrasOf(waiting.slot).delayedTo = core.clock.now();
      returns.place(groupedQueue, [waiting.slot], { newSequence, delayedTo: 0, uncounted: false });
      return;
    }
    const rule = marks.choose('reorder', groupedQueue.base.name, slot);
    if (rule === undefined) return;
    const waitMs = rule.input.delayMs ?? REORDER_WAIT_MS;
    this.#reordered.set(groupedQueue.base, this.#hold(queue, slot, core.clock.now() + waitMs));
    const effect = `the message is held back until the next one has arrived, for at most ${waitMs} ms`;
    reports.report(reports.subjectOf(slot), rule.describe(effect));
  }

  #ownDelayEnd(slot: number): number | undefined {
    const { table } = this.#parts.core.queues;
    return table.state(slot) === State.delayed ? table.extrasOf(slot).delayedTo : undefined;
  }

  #hold(queue: Queue, slot: number, until: number): Held {
    const { core, marks } = this.#parts;
    const store = core.queues;
    const extras = store.table.extrasOf(slot);
    // As with a sender's delay, the TTL begins when the message becomes available.
    if (extras.expiresAt > 0)
      extras.expiresAt += Math.max(until - (this.#ownDelayEnd(slot) ?? core.clock.now()), 0);
    if (until > (this.#ownDelayEnd(slot) ?? 0)) marks.of(slot).heldUntil = until;
    store.pick(queue, slot);
    store.putDelayed(queue, slot, until);
    return { slot, mark: marks.of(slot), until };
  }

  /** Undefined once the message has been released, purged or deleted. */
  #stillHeld(held: Held | undefined): Held | undefined {
    if (held === undefined || this.#parts.marks.find(held.slot) !== held.mark) return undefined;
    return this.#ownDelayEnd(held.slot) === held.until ? held : undefined;
  }
}
