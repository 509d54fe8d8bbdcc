import { Slice } from '../../../base/slices.ts';
import type { CoreContext } from '../../core-context.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import type { MessageSelector } from '../../queue-types.ts';
import type { Bodies } from '../state/bodies.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import type { SlotList } from '../state/slot-list.ts';
import type { Selection } from '../state/consumer-rotation.ts';
import { MessageOut } from './delivery.ts';

/**
 * The selections of a queue check their time slice after testing this many bytes together. It counts bytes because a
 * selector's cost grows with a message's size.
 */
const BYTES_PER_STEP = 2048;
const MESSAGE_BYTES_MIN = 64;
/** If more than this many returned messages wait to be tested, a selection searches its queue from the start instead. */
const RETURNS_MAX = 1024;
const READ_RETRY_MS = 1000;

interface Parts {
  readonly core: CoreContext;
  readonly bodies: Bodies;
  readonly serveDirty: () => void;
}

/** The messages of a queue that became ready behind the cursor of a selection, such as after a release or a delay. */
interface Returns {
  /** The highest sequence that any selection has passed. */
  passed: number;
  count: number;
  /** The slots of the latest `RETURNS_MAX` returned messages, as a ring buffer. */
  readonly slots: number[];
}

/**
 * The last message of a list that a selection has passed over. The selection wants no earlier message, except perhaps those
 * that have returned since.
 */
interface Cursor {
  readonly slot: number;
  readonly sequence: number;
}

/** What the selections of one queue share. */
interface Shared {
  readonly returns: Returns;
  readonly all: WeakMap<MessageSelector, Selection>;
  readonly slice: Slice;
  testedBytes: number;
}

/** The selections of all queues. Each lasts as long as its receiver keeps the selector. */
export class Selections {
  readonly #parts: Parts;
  readonly #queues = new WeakMap<GroupedQueue, Shared>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  of(groupedQueue: GroupedQueue, selector: MessageSelector): Selection {
    const known = this.#queues.get(groupedQueue) ?? {
      returns: this.#watch(groupedQueue),
      all: new WeakMap<MessageSelector, Selection>(),
      slice: new Slice(),
      testedBytes: 0,
    };
    this.#queues.set(groupedQueue, known);
    const selection = known.all.get(selector) ?? new Search(this.#parts, groupedQueue, selector, known);
    known.all.set(selector, selection);
    return selection;
  }

  #watch(groupedQueue: GroupedQueue): Returns {
    const { table } = this.#parts.core.queues;
    const returns: Returns = { passed: 0, count: 0, slots: [] };
    groupedQueue.onReady = (slot) => {
      if (table.sequence(slot) <= returns.passed) returns.slots[returns.count++ % RETURNS_MAX] = slot;
    };
    return returns;
  }
}

/** Tests a message once each time that it becomes ready. */
class Search implements Selection {
  paused: Promise<void> | undefined;
  readonly #parts: Parts;
  readonly #groupedQueue: GroupedQueue;
  readonly #selector: MessageSelector;
  readonly #shared: Shared;
  readonly #returns: Returns;
  #cursors = new WeakMap<SlotList, Cursor>();
  /** The slots of returned messages that it has not tested yet. */
  readonly #returned = new Set<number>();
  #returnsSeen: number;
  /** The result for the message that was last read from the disk. */
  #loaded: { readonly position: number; readonly isWanted: boolean } | undefined;

  constructor(parts: Parts, groupedQueue: GroupedQueue, selector: MessageSelector, shared: Shared) {
    const { returns } = shared;
    this.#shared = shared;
    this.#parts = parts;
    this.#groupedQueue = groupedQueue;
    this.#selector = selector;
    this.#returns = returns;
    this.#returnsSeen = returns.count;
  }

  front(member: Queue): number {
    this.#catchUp();
    for (const list of member.listsByPriority) {
      const slot = this.#firstIn(list, member.isOrdered ? member.front : undefined);
      if (slot >= 0) return slot;
    }
    return -1;
  }

  #catchUp(): void {
    const { count, slots } = this.#returns;
    if (count - this.#returnsSeen + this.#returned.size > RETURNS_MAX) {
      this.#cursors = new WeakMap();
      this.#returned.clear();
    } else
      for (let i = this.#returnsSeen; i < count; i++) this.#returned.add(slots[i % RETURNS_MAX] as number);
    this.#returnsSeen = count;
  }

  /** With `only`, the search stops at any other message. */
  #firstIn(list: SlotList, only: number | undefined): number {
    const { table } = this.#parts.core.queues;
    for (const slot of this.#returnedTo(list)) {
      const isWanted = slot === (only ?? slot) ? this.#test(slot) : undefined;
      if (isWanted !== false) return isWanted === true ? slot : -1;
      this.#returned.delete(slot);
    }
    for (let slot = this.#afterCursor(list); slot >= 0; slot = table.next(slot)) {
      const isWanted = slot === (only ?? slot) ? this.#test(slot) : undefined;
      if (isWanted !== false) return isWanted === true ? slot : -1;
      const sequence = table.sequence(slot);
      this.#cursors.set(list, { slot, sequence });
      this.#returns.passed = Math.max(this.#returns.passed, sequence);
    }
    return -1;
  }

  /** The returned messages behind the list's cursor, in order. */
  #returnedTo(list: SlotList): readonly number[] {
    const { table } = this.#parts.core.queues;
    const slots: number[] = [];
    for (const slot of this.#returned) {
      const found = this.#listOf(slot);
      const passed = (found && this.#cursors.get(found)?.sequence) ?? -1;
      if (table.sequence(slot) > passed) this.#returned.delete(slot);
      else if (found === list) slots.push(slot);
    }
    return slots.sort((a, b) => table.sequence(a) - table.sequence(b));
  }

  #afterCursor(list: SlotList): number {
    const { table } = this.#parts.core.queues;
    const cursor = this.#cursors.get(list);
    if (cursor === undefined) return list.head;
    const { slot, sequence } = cursor;
    if (this.#listOf(slot) === list && table.sequence(slot) === sequence) return table.next(slot);
    // The cursor's message has left the list. Search for its position from both ends, because it is usually near one of
    // them.
    let fromHead = list.head;
    let fromTail = list.tail;
    while (fromHead >= 0 && table.sequence(fromHead) <= sequence) {
      if (table.sequence(fromTail) <= sequence) return this.#resumeAfter(list, fromTail);
      const next = table.next(fromHead);
      if (table.sequence(next) > sequence) return this.#resumeAfter(list, fromHead);
      fromHead = next;
      fromTail = table.chunk(fromTail).prev[table.index(fromTail)] as number;
    }
    return fromHead;
  }

  #resumeAfter(list: SlotList, slot: number): number {
    const { table } = this.#parts.core.queues;
    this.#cursors.set(list, { slot, sequence: table.sequence(slot) });
    return table.next(slot);
  }

  /** Undefined unless the slot holds a ready message. */
  #listOf(slot: number): SlotList | undefined {
    const { table, byId } = this.#parts.core.queues;
    return table.state(slot) === State.ready
      ? byId.get(table.queue(slot))?.list(table.priority(slot))
      : undefined;
  }

  /** Returns whether the selector wants the message, or undefined if the search is paused. */
  #test(slot: number): boolean | undefined {
    if (this.paused !== undefined) return undefined;
    const { core, bodies } = this.#parts;
    const { queues, translators } = core;
    const position = queues.table.position(slot);
    if (this.#loaded?.position === position) return this.#loaded.isWanted;
    const payload = bodies.peek(slot);
    const source = { payload: payload ?? new Uint8Array(0), translators, leaseEndsAt: undefined };
    const message = new MessageOut(queues.queueOf(slot), slot, queues.table, source);
    if (payload === undefined) {
      this.#pause(this.#load(slot, position, message));
      return undefined;
    }
    const shared = this.#shared;
    if (shared.testedBytes >= BYTES_PER_STEP) {
      if (shared.slice.isSpent()) {
        this.#pause(shared.slice.next());
        return undefined;
      }
      shared.testedBytes = 0;
    }
    shared.testedBytes += Math.max(payload.length, MESSAGE_BYTES_MIN);
    return this.#wants(message);
  }

  async #load(slot: number, position: number, message: MessageOut): Promise<void> {
    const { core, bodies } = this.#parts;
    try {
      message.fill(await bodies.read(slot));
      if (this.#shared.slice.isSpent()) await this.#shared.slice.next();
      this.#loaded = { position, isWanted: this.#wants(message) };
    } catch (error) {
      // A receiver without a selector will set a damaged message aside.
      if (error instanceof DamagedBytes) this.#loaded = { position, isWanted: false };
      else {
        core.log.error('Failed to read a message for a selector; retrying', { error: String(error) });
        await new Promise<void>((resolve) => core.clock.after(READ_RETRY_MS, resolve));
      }
    }
  }

  #wants(message: MessageOut): boolean {
    try {
      return this.#selector(message);
    } catch (error) {
      this.#parts.core.log.debug('A selector cannot read a message, which stays in its queue', { error });
      return false;
    }
  }

  #pause(until: Promise<void>): void {
    this.paused = until.then(() => {
      this.paused = undefined;
      if (this.#groupedQueue.base.deleted) return;
      this.#parts.core.queues.touch(this.#groupedQueue);
      this.#parts.serveDirty();
    });
  }
}
