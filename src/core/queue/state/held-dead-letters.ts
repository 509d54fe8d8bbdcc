import type { ChannelName } from '../../channel-name.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { DeadLetterReason } from '../../queue-types.ts';

/*
 * A dead letter that waits for its target stays in its source queue, as a message whose delay never ends. The end of that delay encodes
 * when and why the message died. Journals, checkpoints and exports store delays anyway, so they need no record of their own for this.
 */

/** Unix ms, some 35,000 years from now. */
const HELD_FROM = 2 ** 50;

/** Stored by index: do not reorder. */
const REASONS: readonly DeadLetterReason[] = ['rejected', 'max-receives', 'expired', 'overflow'];
const REASON_CODES = 8;

/** Why and when (Unix ms) a message was dead-lettered. */
export interface Death {
  readonly reason: DeadLetterReason;
  readonly at: number;
}

/** The end of the delay that stands for this death. */
export function heldUntil({ reason, at }: Death): number {
  return HELD_FROM + Math.floor(at) * REASON_CODES + REASONS.indexOf(reason);
}

export function isHeld(delayedTo: number): boolean {
  return delayedTo >= HELD_FROM;
}

export function deathOf(delayedTo: number): Death {
  const code = delayedTo - HELD_FROM;
  return { reason: REASONS[code % REASON_CODES] ?? 'rejected', at: Math.floor(code / REASON_CODES) };
}

export interface HeldDeadLetter extends Death {
  readonly slot: number;
  readonly bodyBytes: number;
  /** Targets that have their copy already. Not stored: after a restart they may get a second one. */
  delivered?: Set<ChannelName>;
  /** Why it waits, as last reported in a message event. */
  reportedWait?: string;
}

/** The held dead letters of one queue, oldest first. */
export interface HeldOfQueue {
  readonly bySlot: Map<number, HeldDeadLetter>;
  bodyBytes: number;
}

/** Index of the held dead letters of all queues. */
export class HeldDeadLetters {
  readonly #byGroupedQueue = new Map<GroupedQueue, HeldOfQueue>();

  /** Undefined when the queue holds none. */
  of(groupedQueue: GroupedQueue): HeldOfQueue | undefined {
    return this.#byGroupedQueue.size === 0 ? undefined : this.#byGroupedQueue.get(groupedQueue);
  }

  add(groupedQueue: GroupedQueue, letter: HeldDeadLetter): void {
    const held = this.#byGroupedQueue.getOrInsertComputed(groupedQueue, () => ({
      bySlot: new Map<number, HeldDeadLetter>(),
      bodyBytes: 0,
    }));
    held.bySlot.set(letter.slot, letter);
    held.bodyBytes += letter.bodyBytes;
  }

  remove(groupedQueue: GroupedQueue, slot: number): void {
    const held = this.of(groupedQueue);
    const letter = held?.bySlot.get(slot);
    if (held === undefined || letter === undefined) return;
    held.bySlot.delete(slot);
    held.bodyBytes -= letter.bodyBytes;
    if (held.bySlot.size === 0) this.#byGroupedQueue.delete(groupedQueue);
  }

  clear(groupedQueue: GroupedQueue): void {
    this.#byGroupedQueue.delete(groupedQueue);
  }
}
