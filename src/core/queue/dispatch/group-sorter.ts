import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import { realTime } from '../../../base/clock.ts';
import { Slice } from '../../../base/slices.ts';
import type { CoreContext } from '../../core-context.ts';
import type { Translator } from '../../message.ts';
import { MessageView } from '../../message-codec.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import type { Bodies } from '../state/bodies.ts';
import type { Channels } from '../channels.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { groupKeyIn, KeyedGroups } from '../state/keyed-groups.ts';
import { State } from '../state/message-table.ts';
import { REQUEUED_LEVEL } from '../state/priority-levels.ts';
import { slotsOf } from '../state/slot-list.ts';

/** Sorting stops while this many groups of a queue wait for their turn. That bounds the memory of a backlog with many keys. */
export const GROUPS_AHEAD_MAX = 10_000;
const MESSAGES_PER_STEP = 256;
const PICKED_RETRY_MS = 10;
const READ_RETRY_MS = 1000;

interface Parts {
  readonly core: CoreContext;
  readonly bodies: Bodies;
  readonly channels: Channels;
  readonly serveDirty: () => void;
}

/** Moves the messages of one queue from its base into the groups that their keys name, in the queue's order. See `KeyedGroups`. */
export class GroupSorter {
  /** Set while it waits for the disk or for its next slice. The groups that it has formed are served meanwhile. */
  paused: Promise<void> | undefined;
  readonly #parts: Parts;
  readonly #queue: GroupedQueue;
  readonly #groups: KeyedGroups;
  readonly #slice = new Slice();
  #keyOf: Translator['groupKeyOf'];
  /** The limit on sorted groups. A selector lifts it, because the message that it wants may be behind any number of groups. */
  #groupsAheadMax = GROUPS_AHEAD_MAX;
  /** Slots that were in flight or waited for their redelivery in the base queue. */
  #dispatched: number[] = [];
  /** The highest sequence among those. */
  #dispatchedUpTo = 0;
  /** The message that was last read from the disk. A damaged one has no bytes. */
  #loaded: { readonly position: number; readonly bytes: Uint8Array | undefined } | undefined;

  constructor(parts: Parts, queue: GroupedQueue) {
    this.#parts = parts;
    this.#queue = queue;
    this.#groups = queue.keyed = new KeyedGroups(parts.core.queues, queue.base);
  }

  /** Sorts as many messages as it can now. Returns whether the queue may dispatch. */
  sort(hasSelector = false): boolean {
    const { groupKey } = this.#queue.settings;
    const keyOf = groupKey && this.#parts.core.translators.get(groupKey.protocol)?.groupKeyOf;
    // Sort again if the key function has changed. A connector registers its translator only after the broker has opened.
    if (keyOf !== this.#keyOf) this.#groups.isOutdated = true;
    this.#keyOf = keyOf;
    if (hasSelector) this.#groupsAheadMax = Infinity;
    if (this.paused === undefined && this.#groups.isOutdated) this.#dissolve();
    if (this.#groups.isOutdated) return false;
    if (groupKey === undefined) this.#queue.keyed = this.#queue.sorter = undefined;
    else if (this.paused === undefined) this.#assignGroups();
    return groupKey === undefined || !this.#isBehind;
  }

  /**
   * Whether the base queue still has an unsorted message that may block or precede a message in a group. That happens after
   * a restart or a change of settings.
   */
  get #isBehind(): boolean {
    const { table } = this.#parts.core.queues;
    const { inFlight, held, front } = this.#queue.base;
    if (inFlight + held > 0) return true;
    return (
      front >= 0 && (table.priority(front) === REQUEUED_LEVEL || table.sequence(front) < this.#dispatchedUpTo)
    );
  }

  #dissolve(): void {
    // Wait until no message is picked. A picked message is in no list, and the code that picked it relies on its staying in
    // its group.
    if (this.#queue.picked > 0) {
      this.#pause(this.#after(PICKED_RETRY_MS));
      return;
    }
    for (const steps = this.#groups.dissolve(); steps.next().done !== true;) if (this.#yields()) return;
    this.#groups.isOutdated = false;
    this.#queue.enroll(this.#queue.base);
  }

  #assignGroups(): void {
    const { core, bodies, channels } = this.#parts;
    for (let count = 1, slot = this.#next(); slot >= 0; count++, slot = this.#next()) {
      if (count % MESSAGES_PER_STEP === 0 && this.#yields()) return;
      const loaded = this.#loaded?.position === core.queues.table.position(slot) ? this.#loaded : undefined;
      const bytes = loaded?.bytes ?? bodies.peek(slot, true);
      if (bytes === undefined && loaded === undefined) {
        this.#pause(this.#load(slot));
        return;
      }
      this.#loaded = undefined;
      // A damaged message gets no key. It is set aside when it is delivered.
      const key =
        bytes === undefined ? null : groupKeyIn(core, this.#queue, new MessageView(bytes, core.translators));
      this.#groups.move(slot, this.#groups.byKey.get(key) ?? channels.openKeyedGroup(this.#queue, key));
    }
  }

  /**
   * The next slot to sort, or -1. Messages that were dispatched before they had a group come first, because they may block
   * their groups.
   */
  #next(): number {
    const { table } = this.#parts.core.queues;
    const { base, inFlight, delayed, ringSize } = this.#queue;
    while (base.inFlight + base.held > 0) {
      if (this.#dispatched.length === 0)
        this.#dispatched = [...inFlight.values(), ...slotsOf(table, delayed)].filter(this.#isDispatched);
      const slot = this.#dispatched.at(-1) as number;
      if (this.#isDispatched(slot)) {
        this.#dispatchedUpTo = Math.max(this.#dispatchedUpTo, table.sequence(slot));
        return slot;
      }
      this.#dispatched.pop();
    }
    return ringSize < this.#groupsAheadMax || this.#isBehind ? base.front : -1;
  }

  readonly #isDispatched = (slot: number): boolean => {
    const { queues } = this.#parts.core;
    const state = queues.table.state(slot);
    return (
      queues.table.queue(slot) === this.#queue.base.id &&
      (state === State.inFlight || (state === State.delayed && queues.wasOut(slot)))
    );
  };

  async #load(slot: number): Promise<void> {
    const { core, bodies } = this.#parts;
    const position = core.queues.table.position(slot);
    try {
      // Copied, because the journal may reuse its memory.
      this.#loaded = { position, bytes: ownedCopy(await bodies.read(slot)) };
      if (this.#slice.isSpent()) await this.#slice.next();
    } catch (error) {
      if (error instanceof DamagedBytes) this.#loaded = { position, bytes: undefined };
      else if (core.leadership.held) {
        core.log.error('Failed to read the group key of a message; retrying', { error: String(error) });
        await this.#after(READ_RETRY_MS);
      }
    }
  }

  #after(ms: number): Promise<void> {
    return new Promise((resolve) => realTime(this.#parts.core.clock).after(ms, resolve));
  }

  #yields(): boolean {
    if (this.#slice.isSpent()) this.#pause(this.#slice.next());
    return this.paused !== undefined;
  }

  /**
   * Pauses sorting until the promise resolves. Sorting then continues even if no consumer has credit, so that a quiet group
   * behind a flood of messages is found.
   */
  #pause(until: Promise<void>): void {
    const { core, serveDirty } = this.#parts;
    this.paused = until.then(() => {
      this.paused = undefined;
      if (this.#queue.base.deleted) return;
      if (core.leadership.held) this.sort();
      core.queues.touch(this.#queue);
      serveDirty();
    });
  }
}
