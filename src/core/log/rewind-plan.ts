import { sorted } from '../../base/sort-in-steps.js';
import type { CoreContext } from '../core-context.js';
import type { GroupedQueue } from '../queue/state/grouped-queue.js';
import { State } from '../queue/state/message-table.js';
import type { EventLog } from './event-log.js';
import { listedSlots } from './held-copies.js';
import type { Sliced } from './slices.js';
import type { RewindRequest } from '../log-types.js';

/** The queue, log and sequence ranges of one rewind. */
export interface RewindScope {
  readonly groupedQueue: GroupedQueue;
  readonly log: EventLog | undefined;
  readonly request: RewindRequest;
  /** The queue's old messages have lower sequences. Its new content is numbered from here. */
  readonly first: number;
  /** The log's last durable event when the rewind began. Later events fan out as usual. */
  readonly upTo: number;
}

/** The wanted events in log order, each with the slot of its current copy (-1 = none). */
export interface Plan {
  readonly sequences: readonly number[];
  readonly slots: readonly number[];
  /** Slots to keep that are not copies of an event, sorted by time. */
  readonly others: readonly number[];
  /** How many of the oldest missing events are skipped because of `restoreMax`. */
  readonly skipped: number;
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
export function* eachOld(core: Core, scope: RewindScope, visit: (slot: number) => void): Sliced<void> {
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
export function* planOf(core: Core, scope: RewindScope): Sliced<Plan> {
  const { table } = core.queues;
  const { log, request, upTo } = scope;
  const slice = core.limits.rewindSliceMax;
  // A copy has the same journal position as its event.
  const held = new Map<number, number>();
  yield* eachOld(core, scope, (slot) => held.set(table.position(slot), slot));
  const sequences: number[] = [];
  const slots: number[] = [];
  let missing = 0;
  for (let s = log?.index.first ?? 1; log !== undefined && s <= upTo; s++) {
    if (s % slice === 0) yield;
    // Retention may have dropped events meanwhile.
    if (s < log.index.first) continue;
    const position = log.index.position(s);
    const slot = held.get(position) ?? -1;
    if (slot >= 0) held.delete(position);
    if (!request.wants(s, log.index.storedAt(s), slot >= 0)) continue;
    sequences.push(s);
    slots.push(slot);
    if (slot < 0) missing++;
  }
  const others: number[] = [];
  let looked = 0;
  for (const slot of held.values()) {
    if (++looked % slice === 0) yield;
    if (request.keeps(table.enqueuedAt(slot))) others.push(slot);
  }
  const byTime = (a: number, b: number): number =>
    table.enqueuedAt(a) - table.enqueuedAt(b) || table.position(a) - table.position(b);
  return {
    sequences,
    slots,
    others: yield* sorted(others, byTime, slice),
    skipped: Math.max(missing - request.restoreMax, 0),
  };
}
