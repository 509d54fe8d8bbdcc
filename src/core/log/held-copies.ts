import type { CoreContext } from '../core-context.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import { State } from '../queue/state/message-table.ts';
import type { SlotList } from '../queue/state/slot-list.ts';
import type { EventLog } from './event-log.ts';
import type { CopiesLeft } from '../log-types.ts';
import type { IndexPages, Scan } from './pages/index-pages.ts';
import { indexInSorted } from '../../base/binary-search.ts';

/** The slots of a queue and its message groups, by state. */
export interface Content {
  /** Slots that are ready, delayed or in flight. */
  readonly slots: readonly number[];
  /** Pending slots, sorted by sequence. */
  readonly arriving: readonly number[];
  /** Slots between two states. */
  readonly picked: readonly number[];
}

/** Slots that are ready, delayed or in flight. */
export function listedSlots(core: Pick<CoreContext, 'queues'>, groupedQueue: GroupedQueue): number[] {
  const { table } = core.queues;
  const slots: number[] = [];
  const take = (list: SlotList): void => {
    for (let slot = list.head; slot >= 0; slot = table.next(slot)) slots.push(slot);
  };
  for (const member of groupedQueue.members) for (const list of member.lists) take(list);
  take(groupedQueue.delayed);
  for (const slot of groupedQueue.inFlight.values()) slots.push(slot);
  return slots;
}

/** All slots of a queue. Scans the whole table only if some are pending or picked. */
export function contentOf(core: Pick<CoreContext, 'queues'>, groupedQueue: GroupedQueue): Content {
  const { table, byId } = core.queues;
  const slots = listedSlots(core, groupedQueue);
  let onTheWay = false;
  for (const member of groupedQueue.members) if (member.arriving + member.picked > 0) onTheWay = true;
  const arriving: number[] = [];
  const picked: number[] = [];
  for (let slot = 0; onTheWay && slot < table.end; slot++) {
    const state = table.state(slot);
    if (state !== State.pending && state !== State.picked) continue;
    if (byId.get(table.queue(slot))?.groupedQueue !== groupedQueue) continue;
    if (state === State.pending) arriving.push(slot);
    else picked.push(slot);
  }
  arriving.sort((a, b) => table.sequence(a) - table.sequence(b));
  return { slots, arriving, picked };
}

/**
 * Matches the messages that a queue holds now to a log's events, using the fact that a copy has its event's journal position. No body may be
 * relocated meanwhile.
 */
export function findCopies(
  core: CoreContext,
  pages: IndexPages,
  groupedQueue: GroupedQueue,
  log: EventLog,
): CopiesLeft | Promise<CopiesLeft> {
  const { table, early } = core.queues;
  const { extentBytes } = core.journal;
  const { slots, picked } = contentOf(core, groupedQueue);
  const held = slots.concat(picked);
  const positions = held.map((slot) => table.position(slot));
  // A message that was dispatched before it is durable may be the copy of an event after `upTo`.
  const sequences = held.map((slot) => (early.at(slot) === undefined ? table.sequence(slot) : -1));
  const times = held.map((slot) => table.enqueuedAt(slot));
  const extents = new Set(positions.map((position) => Math.floor(position / extentBytes)));
  const sorted = new Float64Array(positions).sort();
  const isCopy = new Uint8Array(sorted.length);
  const upTo = log.committed;
  const runs: number[] = [];
  let runEnd = -1;
  const scan: Scan = {
    skips: (page) => !page.usesAny(extents, extentBytes),
    visit: ({ index, first, last }) => {
      for (let s = first; s <= last; s++) {
        const sequence = index.endOffset(s) - 1;
        if (sequence > upTo) return false;
        const at = indexInSorted(sorted, index.position(s));
        if (at < 0) continue;
        isCopy[at] = 1;
        if (sequence === runEnd) runs[runs.length - 1] = (runs.at(-1) as number) + 1;
        else runs.push(sequence, 1);
        runEnd = sequence + 1;
      }
      return true;
    },
  };
  const result = (): CopiesLeft => {
    const others: { sequence: number; enqueuedAt: number }[] = [];
    sequences.forEach((sequence, i) => {
      if (sequence >= 0 && isCopy[indexInSorted(sorted, positions[i] as number)] === 0)
        others.push({ sequence, enqueuedAt: times[i] as number });
    });
    others.sort((a, b) => a.sequence - b.sequence);
    return { upTo, runs, ...(others.length > 0 && { others }) };
  };
  if (log.pages.length > 0) return pages.scan(log, 0, scan).then(result);
  scan.visit({ index: log.index, first: log.index.first, last: upTo });
  return result();
}
