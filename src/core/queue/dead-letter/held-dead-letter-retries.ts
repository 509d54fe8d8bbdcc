import { periodOf } from '../../../base/clock.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { isFarBehind } from '../state/backlog.ts';
import { setAsidePicked } from './damaged-bodies.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import type { Bodies } from '../state/bodies.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { heldUntil, isHeld, type Death, type HeldDeadLetter } from '../state/held-dead-letters.ts';
import type { Forwarding, DeadLetterPlace, DeadLetterRoutes } from './dead-letter-routes.ts';

/** Pause between two rounds of retries. It doubles while nothing can be forwarded. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 1000;

/** Work of one round, in messages; a large message counts once more for each `BYTES_PER_MESSAGE`. */
const ROUND_MESSAGES_MAX = 256;
const BYTES_PER_MESSAGE = 64 * 1024;

/** After this many failures, a round moves on from the oldest messages to the next part of the others. */
const OLDEST_FAILURES_MAX = 32;
const OTHER_FAILURES_MAX = 64;

interface Parts {
  readonly effects: Effects;
  readonly bodies: Bodies;
  readonly routes: DeadLetterRoutes;
  /** Dead-letters a held message of a queue that does not ask for at-least-once. */
  readonly release: (queue: Queue, letter: HeldDeadLetter, body: Uint8Array) => Forwarding;
}

/** The retry state of one queue. */
interface Retries {
  pauseMs: number;
  /** Targets that were full since the last round began. Later messages must not overtake the ones that wait for them. */
  readonly full: Set<ChannelName>;
  /** Where the search behind the oldest messages continues. */
  cursor: Iterator<HeldDeadLetter> | undefined;
  /** The last attempt that waits for a body. Later attempts run after it. */
  reading: Promise<Forwarding> | undefined;
}

/** Holds dead letters in their source queue and retries until the targets of an at-least-once queue take them. */
export class HeldDeadLetterRetries {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  /** Every queue in this map has a round that is scheduled or running. */
  readonly #retries = new Map<GroupedQueue, Retries>();

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Holds a message, from any state, and makes the first attempt. Returns a promise when its body has to be read first. */
  hold(queue: Queue, slot: number, death: Death): Promise<void> | undefined {
    const store = this.#core.queues;
    const { groupedQueue } = queue;
    const delayedTo = this.#record({ queue, slot }, death);
    store.pick(queue, slot);
    store.putDelayed(queue, slot, delayedTo);
    const letter = store.heldDeadLetters.of(groupedQueue)?.bySlot.get(slot) as HeldDeadLetter;
    const attempt = this.#attempt(groupedQueue, this.#watch(groupedQueue, RETRY_MS_MIN), letter);
    return typeof attempt === 'string' ? undefined : attempt.then(() => undefined);
  }

  /** Writes to the journal that a message is held, and returns the end of its delay. */
  #record({ queue, slot }: DeadLetterPlace, death: Death): number {
    const delayedTo = heldUntil(death);
    const sequences = [this.#core.queues.table.sequence(slot)];
    this.#parts.effects.requeue(queue.groupedQueue, {
      sequences,
      newSequence: 0,
      delayedTo,
      uncounted: false,
    });
    return delayedTo;
  }

  /** Holds a picked message again whose forwarding failed. Returns false when it was not a held one. */
  holdAgain(queue: Queue, slot: number): boolean {
    const store = this.#core.queues;
    const delayedTo = store.table.extras.get(slot)?.delayedTo ?? 0;
    if (!isHeld(delayedTo)) return false;
    store.putDelayed(queue, slot, delayedTo);
    this.#watch(queue.groupedQueue, RETRY_MS_MAX);
    return true;
  }

  /**
   * Rebuilds the held dead letters after recovery. A checkpoint has no index of them, and shows a dead letter that was being
   * forwarded as ready.
   */
  resume(): void {
    const store = this.#core.queues;
    const { table } = store;
    const held: { slot: number; at: number }[] = [];
    for (const [slot, { delayedTo }] of table.extras)
      if (isHeld(delayedTo)) held.push({ slot, at: delayedTo });
    held.sort((a, b) => a.at - b.at || table.sequence(a.slot) - table.sequence(b.slot));
    for (const { slot } of held) {
      const queue = store.queueOf(slot);
      store.pick(queue, slot);
      this.holdAgain(queue, slot);
    }
  }

  #watch(groupedQueue: GroupedQueue, pauseMs: number): Retries {
    const known = this.#retries.get(groupedQueue);
    if (known !== undefined) return known;
    const retries: Retries = { pauseMs, full: new Set(), cursor: undefined, reading: undefined };
    this.#retries.set(groupedQueue, retries);
    this.#schedule(groupedQueue, retries);
    return retries;
  }

  #schedule(groupedQueue: GroupedQueue, retries: Retries): void {
    const { timeouts, clock, scheduler } = this.#core;
    timeouts.set(clock.now() + periodOf(clock, retries.pauseMs), () => {
      void this.#round(groupedQueue, retries).then((progress) => {
        retries.pauseMs = progress ? RETRY_MS_MIN : Math.min(retries.pauseMs * 2, RETRY_MS_MAX);
        if (this.#core.queues.heldDeadLetters.of(groupedQueue) === undefined)
          this.#retries.delete(groupedQueue);
        else this.#schedule(groupedQueue, retries);
      });
    });
    scheduler.poke();
  }

  /** Resolves to whether any message left. */
  async #round(groupedQueue: GroupedQueue, retries: Retries): Promise<boolean> {
    const { bySlot } = this.#core.queues.heldDeadLetters.of(groupedQueue) ?? {};
    if (bySlot === undefined) return false;
    retries.full.clear();
    const oldest = await this.#run(groupedQueue, retries, bySlot.values(), OLDEST_FAILURES_MAX);
    if (oldest.end !== 'failures') return oldest.progress;
    retries.cursor ??= bySlot.values();
    const others = await this.#run(groupedQueue, retries, retries.cursor, OTHER_FAILURES_MAX);
    if (others.end === 'last') retries.cursor = undefined;
    return oldest.progress || others.progress;
  }

  async #run(
    groupedQueue: GroupedQueue,
    retries: Retries,
    letters: Iterator<HeldDeadLetter>,
    failuresMax: number,
  ): Promise<{ progress: boolean; end: 'last' | 'failures' | 'paused' }> {
    let progress = false;
    for (let work = 0, failures = 0; work < ROUND_MESSAGES_MAX;) {
      const next = letters.next();
      if (next.done === true) return { progress, end: 'last' };
      const cost = 1 + next.value.bodyBytes / BYTES_PER_MESSAGE;
      const result = await this.#attempt(groupedQueue, retries, next.value);
      if (result === 'unavailable') break;
      work += cost;
      if (result === 'left') progress = true;
      else failures += cost;
      if (failures >= failuresMax) return { progress, end: 'failures' };
    }
    return { progress, end: 'paused' };
  }

  #attempt(
    groupedQueue: GroupedQueue,
    retries: Retries,
    letter: HeldDeadLetter,
  ): Forwarding | Promise<Forwarding> {
    const { bodies } = this.#parts;
    if (!this.#holds(groupedQueue, letter)) return 'left';
    const body = retries.reading === undefined ? bodies.peek(letter.slot) : undefined;
    if (body !== undefined) return this.#forward(groupedQueue, retries, letter, body);
    const reading = (retries.reading ?? Promise.resolve())
      .then(async () =>
        this.#holds(groupedQueue, letter)
          ? this.#forward(groupedQueue, retries, letter, await bodies.read(letter.slot))
          : 'left',
      )
      .catch((caught: unknown): Forwarding => {
        if (!this.#holds(groupedQueue, letter)) return 'left';
        if (caught instanceof DamagedBytes) {
          this.#core.queues.pick(this.#core.queues.queueOf(letter.slot), letter.slot);
          setAsidePicked(this.#core, letter.slot, caught);
          return 'left';
        }
        this.#core.log.error('Failed to read a message for dead-lettering; retrying', {
          channel: groupedQueue.base.name,
          error: String(caught),
        });
        return 'waits';
      })
      .finally(() => {
        if (retries.reading === reading) retries.reading = undefined;
      });
    retries.reading = reading;
    return reading;
  }

  #forward(
    groupedQueue: GroupedQueue,
    { full }: Retries,
    letter: HeldDeadLetter,
    body: Uint8Array,
  ): Forwarding {
    if (!this.#holds(groupedQueue, letter)) return 'left';
    if (!this.#core.leadership.held || isFarBehind(this.#core)) return 'unavailable';
    const queue = this.#core.queues.queueOf(letter.slot);
    const settings = groupedQueue.settings.deadLetter;
    if (settings?.atLeastOnce === true && 'route' in settings.target)
      return this.#parts.routes.sendHeld(queue, letter, { route: settings.target.route, body, full });
    return this.#parts.release(queue, letter, body);
  }

  /**
   * Whether the dead letter is still held. It is not once it was purged, forwarded or deleted with its queue, and its slot
   * may then belong to another message.
   */
  #holds(groupedQueue: GroupedQueue, letter: HeldDeadLetter): boolean {
    return this.#core.queues.heldDeadLetters.of(groupedQueue)?.bySlot.get(letter.slot) === letter;
  }
}
