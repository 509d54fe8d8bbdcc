import { MessageView } from '../../../src/core/message-codec.ts';
import type { LogService } from '../../../src/core/log/log-service.ts';
import { LogService as Logs } from '../../../src/core/log/log-service.ts';
import { State } from '../../../src/core/queue/state/message-table.ts';
import type { GroupedQueue } from '../../../src/core/queue/state/grouped-queue.ts';
import type { Queue } from '../../../src/core/queue/state/queue.ts';
import { QueueStore } from '../../../src/core/queue/state/queue-store.ts';
import type { Journal } from '../../../src/core/ports/journal.ts';

/*
 * A look into a running broker, for tests only: the store and the logs of the broker that was opened last are caught as they
 * make their first channel.
 */
let lastStore: QueueStore | undefined;
let lastLogs: LogService | undefined;

// eslint-disable-next-line @typescript-eslint/unbound-method -- called with its own `this` below
const createQueue = QueueStore.prototype.createQueue;
QueueStore.prototype.createQueue = function (...args) {
  // eslint-disable-next-line @typescript-eslint/no-this-alias -- catching it is the point
  lastStore = this;
  return createQueue.apply(this, args);
};
// eslint-disable-next-line @typescript-eslint/unbound-method -- likewise
const adopt = Logs.prototype.adopt;
Logs.prototype.adopt = function (...args) {
  // eslint-disable-next-line @typescript-eslint/no-this-alias -- likewise
  lastLogs = this;
  return adopt.apply(this, args);
};

/** Forgets what was caught: call before a broker is opened. */
export function forgetInside(): void {
  lastStore = undefined;
  lastLogs = undefined;
}

/** One stored message as it lies in the table. */
export interface Seen {
  readonly text: string;
  readonly channel: string;
  readonly state: 'pending' | 'ready' | 'delayed' | 'inFlight' | 'picked';
  readonly sequence: number;
  /** Deliveries that count, and deliveries that were made. */
  readonly count: number;
  readonly attempt: number;
  readonly maxReceiveCount: number;
  readonly maxReceiveQueue: string;
  readonly wasOut: boolean;
  readonly bodyBytes: number;
  readonly priority: number;
  readonly enqueuedAt: number;
  readonly expiresAt: number;
  readonly reRoutedFrom: string;
  /** When the delay or the lease ends; undefined = never. */
  readonly deadline: number | undefined;
}

export interface Inside {
  readonly messages: readonly Seen[];
  /** The ready messages of each channel in dispatch order, highest priority first. */
  readonly ready: ReadonlyMap<string, readonly Seen[]>;
  readonly dedup: ReadonlyMap<
    string,
    ReadonlyMap<string, { readonly at: number; readonly sequence: number }>
  >;
  readonly problems: readonly string[];
}

const STATES = ['free', 'pending', 'ready', 'delayed', 'inFlight', 'picked'] as const;

/** Positions kept for durable readers of a log, by name. */
export function cursorsOf(log: string): ReadonlyMap<string, number> {
  return lastLogs?.byName.get(log)?.cursors ?? new Map<string, number>();
}

/** The text a test put at the front of a body, up to its first colon. */
export function readLabel(body: Uint8Array): string {
  const text = Buffer.from(body).toString('latin1');
  const colon = text.indexOf(':');
  return colon < 0 ? text : text.slice(0, colon);
}

/** Reads the whole state, and checks that the counters match the messages. */
export function inside(journal: Pick<Journal, 'peek'>): Inside {
  const store = lastStore;
  if (store === undefined) return { messages: [], ready: new Map(), dedup: new Map(), problems: [] };
  const problems: string[] = [];
  const bySlot = readTable(store, journal, problems);
  const ready = new Map<string, Seen[]>();
  const dedup = new Map<string, Map<string, { at: number; sequence: number }>>();
  const groupedQueues = new Set(store.byId.values().map((queue) => queue.groupedQueue));
  for (const groupedQueue of groupedQueues) {
    checkGroupedQueue(store, groupedQueue, bySlot, problems);
    for (const member of groupedQueue.members) ready.set(member.name, readyOf(store, member, bySlot));
    dedup.set(groupedQueue.base.name, new Map(groupedQueue.dedup));
  }
  checkTable(store, bySlot, problems);
  return { messages: [...bySlot.values()], ready, dedup, problems };
}

function readTable(store: QueueStore, journal: Pick<Journal, 'peek'>, problems: string[]): Map<number, Seen> {
  const { table } = store;
  const found = new Map<number, Seen>();
  for (let slot = 0; slot < table.end; slot++) {
    const state = STATES[table.state(slot)];
    if (state === 'free' || state === undefined) continue;
    const position = table.position(slot);
    const payload = position < 0 ? table.memory.get(slot) : journal.peek(position, table.length(slot));
    if (payload === undefined) {
      problems.push(`slot ${slot} (${state}): no body at ${position}`);
      continue;
    }
    const extras = table.extras.get(slot);
    const { body } = new MessageView(payload, new Map());
    found.set(slot, {
      text: readLabel(body),
      bodyBytes: body.length,
      attempt: table.count(slot),
      maxReceiveCount: extras?.maxReceiveCount ?? 0,
      maxReceiveQueue: extras?.maxReceiveQueue ?? '',
      wasOut: (table.chunk(slot).firstReceived[table.index(slot)] ?? 0) > 0,
      channel: store.byId.get(table.queue(slot))?.name ?? '?',
      state,
      sequence: table.sequence(slot),
      count: table.receives(slot),
      priority: table.priority(slot),
      enqueuedAt: table.enqueuedAt(slot),
      expiresAt: extras?.expiresAt ?? 0,
      reRoutedFrom: extras?.reRoutedFrom ?? '',
      deadline: store.deadlines.of(slot),
    });
  }
  return found;
}

function readyOf(store: QueueStore, member: Queue, bySlot: ReadonlyMap<number, Seen>): Seen[] {
  const out: Seen[] = [];
  for (const list of [...member.lists].reverse()) {
    for (let slot = list.head; slot >= 0; slot = store.table.next(slot)) {
      const seen = bySlot.get(slot);
      if (seen !== undefined) out.push(seen);
    }
  }
  return out;
}

function checkGroupedQueue(
  store: QueueStore,
  groupedQueue: GroupedQueue,
  bySlot: ReadonlyMap<number, Seen>,
  problems: string[],
): void {
  const { table } = store;
  const same = (what: string, found: unknown, expected: unknown): void => {
    if (found !== expected) problems.push(`${what} is ${String(found)}, counted ${String(expected)}`);
  };
  const slotsOf = (queue: Queue, state: number): number[] =>
    [...bySlot.keys()].filter((slot) => table.queue(slot) === queue.id && table.state(slot) === state);
  let ready = 0;
  let bytes = 0;
  let delayed = 0;
  let inFlight = 0;
  for (const member of groupedQueue.members) {
    const name = member.name;
    const readySlots = slotsOf(member, State.ready);
    same(`${name}.ready`, member.ready, readySlots.length);
    same(`${name} lists`, readyOf(store, member, bySlot).length, readySlots.length);
    same(
      `${name}.readyBytes`,
      member.readyBytes,
      sum(readySlots, (slot) => bySlot.get(slot)?.bodyBytes ?? 0),
    );
    same(`${name}.inFlight`, member.inFlight, slotsOf(member, State.inFlight).length);
    same(`${name}.delayedCount`, member.delayedCount, slotsOf(member, State.delayed).length);
    same(`${name}.picked`, member.picked, slotsOf(member, State.picked).length);
    const arriving = slotsOf(member, State.pending).length;
    same(
      `${name}.arrivingBytes`,
      member.arrivingBytes,
      sum(slotsOf(member, State.pending), (slot) => bySlot.get(slot)?.bodyBytes ?? 0),
    );
    if (member.arriving < arriving)
      problems.push(`${name}.arriving is ${member.arriving}, counted ${arriving}`);
    if (member.isGroup && member.empty) problems.push(`${name} is empty and still there`);
    if (member.eligible && !member.inRing) problems.push(`${name} can dispatch but is not in the rotation`);
    same(`${name} by id`, store.byId.get(member.id), member);
    same(`${name} by name`, store.byName.get(name), member);
    ready += readySlots.length;
    delayed += member.delayedCount;
    inFlight += member.inFlight;
    bytes += sum(
      [...bySlot.keys()].filter((slot) => table.queue(slot) === member.id),
      (slot) => table.length(slot),
    );
  }
  const name = groupedQueue.base.name;
  same(`${name} family.ready`, groupedQueue.ready, ready);
  same(`${name} family.bytes`, groupedQueue.bytes, bytes);
  same(`${name} family.delayed`, groupedQueue.delayed.count, delayed);
  same(`${name} family.inFlight`, groupedQueue.inFlight.size, inFlight);
  const sequences = new Set<number>();
  for (const member of groupedQueue.members) {
    for (const slot of bySlot.keys()) {
      if (table.queue(slot) !== member.id) continue;
      if (sequences.has(table.sequence(slot)))
        problems.push(`${name}: sequence ${table.sequence(slot)} twice`);
      sequences.add(table.sequence(slot));
      if (table.sequence(slot) >= groupedQueue.nextSequence)
        problems.push(`${name}: a sequence from the future`);
    }
  }
}

function checkTable(store: QueueStore, bySlot: ReadonlyMap<number, Seen>, problems: string[]): void {
  const { table, live, deadlines } = store;
  if (table.used !== bySlot.size) problems.push(`table.used is ${table.used}, counted ${bySlot.size}`);
  const placed = [...bySlot.keys()].filter((slot) => table.position(slot) >= 0);
  let liveBytes = sum(placed, (slot) => table.length(slot));
  for (const log of lastLogs?.byId.values() ?? []) {
    for (let s = log.index.first; s < log.index.end; s++) liveBytes += log.index.length(s);
    for (const page of log.pages) liveBytes += page.bytes + page.length * (page.copyPosition < 0 ? 1 : 2);
  }
  if (live.total !== liveBytes) problems.push(`live bytes are ${live.total}, counted ${liveBytes}`);
  for (const slot of table.extras.keys()) if (!bySlot.has(slot)) problems.push(`extras of free slot ${slot}`);
  for (const slot of table.memory.slots())
    if (!bySlot.has(slot)) problems.push(`memory of free slot ${slot}`);
  deadlines.forEach((slot) => {
    if (!bySlot.has(slot)) problems.push(`a deadline of free slot ${slot}`);
  });
  for (const [slot, seen] of bySlot) {
    if (seen.channel === '?' && seen.state !== 'pending' && seen.state !== 'picked')
      problems.push(`slot ${slot} has no queue`);
    if (seen.state === 'delayed' && seen.deadline === undefined)
      problems.push(`slot ${slot} is delayed for ever`);
  }
  const inUse = new Set(store.directory.freeIds.filter((id) => store.byId.has(id)));
  if (inUse.size > 0) problems.push(`ids ${[...inUse].join()} are free and in use`);
  if (new Set(store.directory.freeIds).size !== store.directory.freeIds.length)
    problems.push('an id is free twice');
}

function sum(slots: readonly number[], of: (slot: number) => number): number {
  return slots.reduce((total, slot) => total + of(slot), 0);
}
