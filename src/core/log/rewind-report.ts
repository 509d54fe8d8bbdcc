import type { CoreContext } from '../core-context.ts';
import { expectCopy, reportArrived } from '../queue/reports/enqueues.ts';
import { countDrops, reportDrop } from '../queue/reports/drops.ts';
import { BULK_EVENTS_MAX, isReporting, placeOf } from '../queue/reports/reporting.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { EventLog } from './event-log.ts';

/** Reports the messages that a rewind restores and removes, up to `BULK_EVENTS_MAX` of each. One event without an id stands for the rest. */
export class RewindReport {
  readonly #core: CoreContext;
  readonly #log: EventLog | undefined;
  /** The sequences of the messages that stay, with the slots that replace theirs. */
  readonly #kept = new Map<number, number>();
  #restored = 0;
  #removed = 0;
  #hasReportedRest = false;

  constructor(core: CoreContext, log: EventLog | undefined) {
    this.#core = core;
    this.#log = log;
  }

  /** `held` is the sequence of the queue's current copy; 0 = none. */
  staged(slot: number, held: number): void {
    if (held > 0) this.#kept.set(held, slot);
    else if (isReporting(this.#core) && this.#log !== undefined && this.#restored++ < BULK_EVENTS_MAX)
      expectCopy(this.#core, slot, { source: this.#core.events.placeOf(this.#log, 'log')?.resource });
  }

  removing(queue: Queue, slot: number): void {
    const { table, tracked } = this.#core.queues;
    const replacement = this.#kept.get(table.sequence(slot));
    if (replacement !== undefined) {
      const id = tracked.idAt(slot);
      if (id !== undefined) tracked.trackWaiting(replacement, id);
      return;
    }
    if (++this.#removed <= BULK_EVENTS_MAX) {
      reportDrop(this.#core, { queue, slot }, 'purged', () => ({
        reason: 'a seek marked it as acknowledged',
      }));
      return;
    }
    countDrops(this.#core, queue, 'purged');
    if (this.#removed === BULK_EVENTS_MAX + 1)
      this.#reportRest(queue, 'purged', 'a seek marked more messages as acknowledged');
  }

  arriving(queue: Queue, slot: number): void {
    if (!isReporting(this.#core)) return;
    reportArrived(this.#core, queue, slot, 'a seek restored it');
    if (this.#restored <= BULK_EVENTS_MAX || this.#hasReportedRest) return;
    this.#hasReportedRest = true;
    this.#reportRest(queue, 'enqueued', 'a seek restored more messages');
  }

  #reportRest(queue: Queue, event: 'purged' | 'enqueued', what: string): void {
    const { events, clock } = this.#core;
    const resource = placeOf(this.#core, queue)?.resource;
    if (resource === undefined) return;
    const rest = { at: clock.now(), resource, messageId: '', reason: `${what} than are listed singly` };
    if (event === 'purged') events.traceCountedDrop('purged', rest);
    else events.report({ event, ...rest });
  }
}
