import { runInTurns, type Steps } from '../../base/slices.ts';
import { sorted } from '../../base/sort-in-steps.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import { State } from '../queue/state/message-table.ts';
import type { EventLog } from './event-log.ts';
import { listedSlots } from './held-copies.ts';
import type { RewindRequest } from '../log-types.ts';
import { EventIndex } from './event-index.ts';
import type { RewindMemory } from './rewind-memory.ts';
import type { IndexPages, IndexPart } from './pages/index-pages.ts';

/** The queue, log and sequence ranges of one rewind. */
export interface RewindScope {
  readonly groupedQueue: GroupedQueue;
  readonly log: EventLog | undefined;
  readonly request: RewindRequest;
  /** The queue's old messages have lower sequences. Its new content is numbered from here. */
  readonly first: number;
  /** The log's last durable event when the rewind began. Later events fan out as usual. */
  readonly upTo: number;
  readonly memory: RewindMemory;
}

/** The wanted events in log order, each with the slot of its current copy (-1 = none). */
export interface Plan {
  /** A copy of their index entries, which may be in pages. An entry's `endOffset` is one past the event's sequence. */
  readonly events: EventIndex;
  readonly slots: readonly number[];
  /** Slots to keep that are not copies of an event, sorted by time. */
  readonly others: readonly number[];
}

type Core = Pick<CoreContext, 'queues' | 'limits'>;

/** Whether the queue held this message when the rewind began. Picked messages count too. */
export function isOld({ queues }: Core, { groupedQueue, first }: RewindScope, slot: number): boolean {
  const { table, byId } = queues;
  const state = table.state(slot);
  if (state === State.free || state === State.pending || state === State.groupState) return false;
  return table.sequence(slot) < first && byId.get(table.queue(slot))?.groupedQueue === groupedQueue;
}

/** Visits the old messages that the queue still holds. `visit` may remove them. */
export function* eachOld(core: Core, scope: RewindScope, visit: (slot: number) => void): Steps {
  const { table } = core.queues;
  const { groupedQueue } = scope;
  const slice = core.limits.rewindSliceMax;
  if (groupedQueue.ready + groupedQueue.delayed.count + groupedQueue.inFlight.size <= slice) {
    for (const slot of listedSlots(core, groupedQueue)) if (isOld(core, scope, slot)) visit(slot);
    return;
  }
  // Scans the table, because the lists change between ticks.
  for (let slot = 0; slot < table.end; slot++) {
    if (isOld(core, scope, slot)) visit(slot);
    if (slot % slice === slice - 1) yield;
  }
}

/** Decides which events, and which of its other messages, the queue will hold. */
export async function planOf(core: Core, pages: IndexPages, scope: RewindScope): Promise<Plan> {
  const { table } = core.queues;
  const { log, request, upTo, memory } = scope;
  // A copy has the same journal position as its event.
  const held = new Map<number, number>();
  await runInTurns(eachOld(core, scope, (slot) => held.set(table.position(slot), slot)));
  const eachEvent = async (
    visit: (index: EventIndex, entry: number, slot: number, isWanted: boolean) => void,
  ): Promise<void> => {
    const visitPart = ({ index, first, last }: IndexPart): boolean => {
      for (let s = first; s <= last; s++) {
        const sequence = index.endOffset(s) - 1;
        if (sequence > upTo) return false;
        const slot = held.get(index.position(s)) ?? -1;
        visit(index, s, slot, request.wants(sequence, index.storedAt(s), slot >= 0));
      }
      return true;
    };
    if (log !== undefined)
      await pages.scan(log, 0, { skips: () => false, visit: visitPart }, core.limits.rewindSliceMax);
  };

  // Count first, because a log may have far more events than fit into memory.
  let missing = 0;
  await eachEvent((_index, _entry, slot, isWanted) => {
    if (isWanted && slot < 0) missing++;
  });
  if (missing > request.restoreMax)
    throw new BrokerError(
      'limit',
      `Cannot restore ${missing} messages to queue '${request.queue}': the limit is ${request.restoreMax}.`,
      { errorCode: 'rewind-too-large' },
    );
  memory.reservePlan(missing);

  const events = new EventIndex(true);
  const slots: number[] = [];
  await eachEvent((index, entry, slot, isWanted) => {
    if (slot >= 0) held.delete(index.position(entry));
    if (!isWanted) return;
    events.pushFrom(index, entry);
    slots.push(slot);
  });
  const others = await runInTurns(keptOf(core, request, held.values()));
  return { events, slots, others };
}

function* keptOf(core: Core, request: RewindRequest, slots: Iterable<number>): Steps<readonly number[]> {
  const { table } = core.queues;
  const slice = core.limits.rewindSliceMax;
  const others: number[] = [];
  let looked = 0;
  for (const slot of slots) {
    if (++looked % slice === 0) yield;
    if (request.keeps(table.enqueuedAt(slot))) others.push(slot);
  }
  const byTime = (a: number, b: number): number =>
    table.enqueuedAt(a) - table.enqueuedAt(b) || table.position(a) - table.position(b);
  return yield* sorted(others, byTime, slice);
}
