import { INTERNAL_PREFIX, type ChannelName } from '../channel-name.js';
import type { CoreContext } from '../core-context.js';
import type { Arrival } from '../partition/records.js';
import type { Neighbours } from '../ports/neighbours.js';
import { blankArrival } from '../queue/arrival.js';
import type { Channels } from '../queue/channels.js';
import type { Queue } from '../queue/family.js';
import { Outbox } from './outbox.js';

/** The outbox for a partition is the queue of this name and its number. */
const OUTBOX_PREFIX = `${INTERNAL_PREFIX}outbox.`;

/** Longest wait for letters: a partition that is away must not hold up those who have been served here. */
export const DELIVERY_WAIT_MS = 2000;

/** Of some outboxes the last letter that is waited for. */
export type Awaited = readonly (readonly [Outbox, number])[];

interface Wait {
  /** Undefined: not known yet. */
  letters: Awaited | undefined;
  readonly end: () => void;
}

/** The outboxes of a partition, and those who wait for their letters. */
export class Outboxes {
  readonly #core: CoreContext;
  readonly #neighbours: Neighbours;
  readonly #channels: Channels;
  readonly #byTarget = new Map<number, Outbox>();
  readonly #byQueue = new Map<Queue, Outbox>();
  readonly #waits = new Set<Wait>();
  #stopped = false;
  /** The side entry may hold letters. */
  #aside = false;
  /** Letters written since the start. */
  written = 0;
  /** Letters that wait, as of the last commit or delivery. */
  letters = 0;

  constructor(core: CoreContext, neighbours: Neighbours, channels: Channels) {
    this.#core = core;
    this.#neighbours = neighbours;
    this.#channels = channels;
    for (const queue of core.queues.byName.values())
      if (queue.name.startsWith(OUTBOX_PREFIX))
        this.#adopt(Number(queue.name.slice(OUTBOX_PREFIX.length)), queue);
  }

  get size(): number {
    return this.#byTarget.size;
  }

  /** Made when there is none. */
  queueFor(target: number): Queue {
    const known = this.#byTarget.get(target);
    if (known !== undefined) return known.queue;
    const queue = this.#channels.openInternal(`${OUTBOX_PREFIX}${String(target)}` as ChannelName);
    this.#adopt(target, queue);
    return queue;
  }

  #adopt(target: number, queue: Queue): void {
    const delivered = (): void => this.look();
    const outbox = new Outbox(this.#core, { neighbours: this.#neighbours, target, queue, delivered });
    if (this.#stopped) outbox.stop();
    this.#byTarget.set(target, outbox);
    this.#byQueue.set(queue, outbox);
  }

  hasLettersFor(target: number): boolean {
    return this.#byTarget.get(target)?.queue.empty === false;
  }

  /** Numbers a letter. Numbers rise in the order of the journal, so what the side entry has goes out before one of the main entry. */
  enter(queue: Queue, letter: { envelope: string; at: number; aside: boolean }): Arrival {
    if (this.#aside && !letter.aside) this.#core.pipeline.flushSide();
    this.#aside = letter.aside;
    (this.#byQueue.get(queue) as Outbox).writtenAt = ++this.written;
    const arrival = blankArrival();
    arrival.queue = queue.id;
    arrival.sequence = queue.family.nextSequence++;
    arrival.enqueuedAt = letter.at;
    arrival.reRoutedFrom = letter.envelope;
    return arrival;
  }

  doubt(queue: Queue): void {
    const outbox = this.#byQueue.get(queue);
    if (outbox !== undefined) outbox.doubtful = true;
  }

  /** Letters may have come or gone. */
  look(): void {
    this.letters = 0;
    for (const outbox of this.#byTarget.values()) {
      this.letters += outbox.queue.ready;
      outbox.wake();
    }
    for (const wait of this.#waits) if (wait.letters !== undefined && arePast(wait.letters)) wait.end();
  }

  /** The letters that are there now, of the outboxes that got some since `written` was `since`; of all when it is absent. */
  awaited(since = -1): Awaited {
    return [...this.#byTarget.values()]
      .filter((outbox) => outbox.writtenAt > since && !outbox.queue.empty)
      .map((outbox) => [outbox, outbox.lastNumber]);
  }

  /** Resolves when these are delivered, or that takes too long; undefined when they are. A promise of them must not reject. */
  delivered(letters: Awaited | Promise<Awaited>): Promise<void> | undefined {
    const known = letters instanceof Promise ? undefined : letters;
    if (this.#stopped || (known !== undefined && arePast(known))) return undefined;
    const { timeouts, clock, scheduler } = this.#core;
    return new Promise((resolve) => {
      const timer = timeouts.set(clock.now() + DELIVERY_WAIT_MS, () => {
        this.#waits.delete(wait);
        resolve();
      });
      const end = (): void => {
        if (!this.#waits.delete(wait)) return;
        timeouts.cancel(timer);
        resolve();
      };
      const wait: Wait = { letters: known, end };
      this.#waits.add(wait);
      scheduler.poke();
      if (letters instanceof Promise)
        void letters.then((later) => {
          wait.letters = later;
          if (arePast(later)) end();
        });
    });
  }

  /** What waits stays for the next owner. */
  stop(): void {
    this.#stopped = true;
    for (const outbox of this.#byTarget.values()) outbox.stop();
    for (const wait of this.#waits) wait.end();
  }
}

function arePast(letters: Awaited): boolean {
  return letters.every(([outbox, number]) => outbox.isPast(number));
}
