/*
 * What holds for every queue between two turns of the event loop. The property tests and the simulations check it after each step. It
 * visits every message, so a broker that serves clients never calls it.
 */
import type { CoreContext } from '../core-context.ts';
import { InvariantViolation } from '../ports/invariants.ts';
import { isServed } from './dispatch/single-active.ts';
import { countedDelayed, dropsHead, exceeds } from './state/bounds.ts';
import { hungry } from './state/consumer-rotation.ts';
import { waitsForFront } from './state/front-expiry.ts';
import type { GroupedQueue } from './state/grouped-queue.ts';
import type { Queue } from './state/queue.ts';
import { State } from './state/message-table.ts';
import type { QueueStore } from './state/queue-store.ts';
import { slotsOf } from './state/slot-list.ts';

/** The description of each rule that the queue breaks. */
type Violations = Generator<string>;

/** The messages of one member, as found in the lists. */
interface Found {
  ready: number;
  readyBytes: number;
  inFlight: number;
  delayedCount: number;
  held: number;
  parked: number;
}

/** Throws an `InvariantViolation` that names the first broken rule. */
export function checkInvariants(queue: GroupedQueue, core: Pick<CoreContext, 'queues' | 'leadership'>): void {
  const checks = [checkLists, checkCounts, checkTimers, checkLength, checkRing];
  if (core.leadership.held) checks.push(checkDispatch);
  for (const check of checks)
    for (const problem of check(queue, core.queues))
      throw new InvariantViolation(`In queue '${queue.base.name}', ${problem}`);
}

/** Each message is in the list of its state, its member and its level. Ready messages are sorted by sequence. */
function* checkLists(queue: GroupedQueue, { table, byId }: QueueStore): Violations {
  const isOwn = (slot: number): boolean => byId.get(table.queue(slot))?.groupedQueue === queue;
  for (const member of queue.members) {
    if (byId.get(member.id) !== member) yield `the member '${member.name}' is not in the directory`;
    for (const [level, list] of member.lists.entries()) {
      let last = 0;
      let count = 0;
      for (const slot of slotsOf(table, list)) {
        const sequence = table.sequence(slot);
        if (
          table.state(slot) !== State.ready ||
          table.queue(slot) !== member.id ||
          table.priority(slot) !== level
        )
          yield `message ${sequence} does not belong in the ready list of level ${level}`;
        if (sequence <= last) yield `ready message ${sequence} follows message ${last}`;
        if (sequence >= queue.nextSequence) yield `the sequence ${sequence} has not been given out`;
        last = sequence;
        count++;
      }
      if (count !== list.count) yield `a ready list has ${count} messages and counts ${list.count}`;
    }
  }
  for (const slot of slotsOf(table, queue.delayed))
    if (table.state(slot) !== State.delayed || !isOwn(slot))
      yield `message ${table.sequence(slot)} does not belong in the delayed list`;
  for (const slot of queue.inFlight.values())
    if (
      table.state(slot) !== State.inFlight ||
      !isOwn(slot) ||
      queue.inFlight.get(table.sequence(slot)) !== slot
    )
      yield `message ${table.sequence(slot)} does not belong among the leases`;
}

/** The counters of each member agree with the lists, and those of the queue are their sums. */
function* checkCounts(queue: GroupedQueue, store: QueueStore): Violations {
  const { table } = store;
  const byMember = new Map<Queue, Found>();
  let bytes = 0;
  const foundIn = (member: Queue): Found =>
    byMember.getOrInsert(member, {
      ready: 0,
      readyBytes: 0,
      inFlight: 0,
      delayedCount: 0,
      held: 0,
      parked: 0,
    });
  const visit = (slot: number): Found => {
    bytes += table.length(slot);
    return foundIn(store.queueOf(slot));
  };
  for (const slot of readySlots(queue)) {
    const found = visit(slot);
    found.ready++;
    found.readyBytes += table.bodyBytes(slot);
  }
  for (const slot of queue.inFlight.values()) visit(slot).inFlight++;
  for (const slot of slotsOf(table, queue.delayed)) {
    const found = visit(slot);
    found.delayedCount++;
    if (store.isParked(slot)) found.parked++;
    else if (store.wasOut(slot)) found.held++;
  }
  const members = [...queue.members];
  for (const member of members)
    for (const [name, count] of Object.entries(foundIn(member)) as [keyof Found, number][])
      if (member[name] !== count)
        yield `'${member.name}' has ${name} ${member[name]}, but its lists say ${count}`;
  const sumOf = (name: 'ready' | 'readyBytes' | 'parked' | 'picked' | 'unsyncedAcks' | 'arriving'): number =>
    members.reduce((sum, member) => sum + member[name], 0);
  for (const name of ['ready', 'readyBytes', 'parked', 'picked', 'unsyncedAcks'] as const)
    if (queue[name] !== sumOf(name)) yield `${name} is ${queue[name]}, but its members have ${sumOf(name)}`;
  const isAllListed = queue.picked + sumOf('arriving') === 0;
  if (isAllListed ? queue.bytes !== bytes : queue.bytes < bytes)
    yield `bytes is ${queue.bytes}, but its messages have ${bytes}`;
}

/** A timer is set for each message that time must change. */
function* checkTimers(queue: GroupedQueue, store: QueueStore): Violations {
  const { table, deadlines, limits } = store;
  if (queue.isRewinding) return;
  for (const slot of slotsOf(table, queue.delayed))
    if (!store.isParked(slot) && deadlines.of(slot) === undefined)
      yield `the delay of message ${table.sequence(slot)} never ends`;
  if (table.extras.size === 0 || limits.unofferedCount(queue) > 0) return;
  for (const slot of readySlots(queue)) {
    const mayExpire =
      (table.extras.get(slot)?.expiresAt ?? 0) > 0 && !waitsForFront(table, store.queueOf(slot), slot);
    if (mayExpire && deadlines.of(slot) === undefined) yield `message ${table.sequence(slot)} never expires`;
  }
}

/** A queue that drops its oldest messages is within its length limits, or is going to be trimmed. */
function* checkLength(queue: GroupedQueue, { limits }: QueueStore): Violations {
  const { settings, keyed, members } = queue;
  if (!dropsHead(settings) || limits.mayBeOverLength(queue)) return;
  const delayed = countedDelayed(queue);
  for (const { ready, readyBytes } of keyed === undefined ? members : [queue]) {
    const isOver =
      exceeds(settings.maxLength, ready + delayed.messages) ||
      exceeds(settings.maxLengthBytes, readyBytes + delayed.bytes);
    if (isOver && ready > 0) yield `${ready} ready messages exceed the length limit, and no trimming is due`;
  }
}

/** Dispatch can find every member that may dispatch. */
function* checkRing({ members }: GroupedQueue): Violations {
  for (const member of members)
    if (member.eligible && !member.inRing) yield `'${member.name}' may dispatch, but is not in the rotation`;
}

/** No message waits beside a consumer that would take it, unless a dispatch is due or has paused. */
function* checkDispatch(queue: GroupedQueue, { limits }: QueueStore): Violations {
  if (queue.isDirty || queue.isRewinding || limits.pauseOf(queue) !== undefined) return;
  const isWanted = queue.consumers.some(
    (one) => hungry(one) && isServed(queue, one) && one.selection === undefined && one.only === undefined,
  );
  if (isWanted && queue.members.values().some(({ eligible }) => eligible))
    yield 'a message waits beside a consumer with credit, and no dispatch is due';
}

function* readySlots({ members, table }: GroupedQueue): Generator<number> {
  for (const member of members) for (const list of member.lists) yield* slotsOf(table, list);
}
