import { nextTurn } from '../../../base/turn.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { EventLog } from '../event-log.ts';
import type { LogService } from '../log-service.ts';
import { PageDraft } from './page-writer.ts';

/** The logs, and the full pages, that share one commit. */
const LOGS_PER_STEP = 128;
const PAGES_PER_STEP = 4;
/**
 * A tail with less than this fraction of a page's events stays in memory, where it takes little more than a page's summary
 * would.
 */
const PAGE_SHARE_MIN = 1 / 256;
/** If a pass could not get below the limit, the next one waits until the tails have grown by this share of it. */
const GROWTH_SHARE = 1 / 4;
const RETRY_AFTER_MS = 10_000;

interface PagerHost {
  /** False while a checkpoint or the cleaner needs the indexes to stay as they are. */
  mayRun(): boolean;
  /** Called after a pass, with the number of events that it moved. */
  passed(events: number): void;
}

/** Keeps the tails of a partition's logs within their limit, by moving the longest ones into pages. */
export class Pager {
  readonly #core: CoreContext;
  readonly #logs: LogService;
  readonly #host: PagerHost;
  #retryAt = -Infinity;
  #failure = '';
  /** The events that the last pass had to leave in the tails. */
  #unmovable = 0;
  /** The logs in which an open transaction or a pending write held events back, with how far they could be read then. */
  #heldBack: { readonly log: EventLog; readonly lastSequence: number }[] = [];
  running: Promise<void> | undefined;

  constructor(core: CoreContext, logs: LogService, host: PagerHost) {
    this.#core = core;
    this.#logs = logs;
    this.#host = host;
    core.clock.onRewind?.((ms) => (this.#retryAt -= ms));
  }

  /** Starts a pass if one is due. */
  poll(): void {
    const { indexTailEventsMax: limit } = this.#core.limits;
    const { tails } = this.#logs.pages;
    this.#unmovable = Math.min(this.#unmovable, tails.events);
    if (tails.events <= limit) return;
    const hasGrown = tails.events > this.#unmovable + limit * GROWTH_SHARE;
    if (!hasGrown && this.#heldBack.every(({ log, lastSequence }) => log.lastSequence === lastSequence))
      return;
    if (this.running !== undefined || !this.#mayWrite) return;
    if (this.#core.clock.now() < this.#retryAt) return;
    this.running = this.#run();
  }

  get #mayWrite(): boolean {
    const { journal, leadership } = this.#core;
    return this.#host.mayRun() && journal.resourceAlarm === undefined && leadership.held;
  }

  /** Retries by timer, because a memory alarm may keep all writes away. */
  #failed(caught: unknown): void {
    const { clock, log, timeouts, scheduler } = this.#core;
    const { message, kind } = BrokerError.from(caught);
    if (message !== this.#failure && kind !== 'draining')
      log.warn('Failed to move log indexes from memory to the store; retrying later', { error: message });
    this.#failure = message;
    this.#retryAt = clock.now() + RETRY_AFTER_MS;
    timeouts.set(this.#retryAt, () => this.poll());
    scheduler.poke();
  }

  async #run(): Promise<void> {
    const work = this.#choose();
    let moved = 0;
    try {
      do {
        const step = this.#takeStep(work);
        const { writer } = this.#logs;
        const results = await Promise.allSettled(
          step.map(({ log, events }) => writer.exclusively(log, () => this.#seal(log, events))),
        );
        for (const result of results) if (result.status === 'rejected') throw result.reason;
        for (const { events } of step) moved += events;
        if (work.length > 0) await nextTurn();
      } while (work.length > 0 && this.#mayWrite);
    } catch (caught) {
      this.#failed(caught);
    }
    this.running = undefined;
    this.#host.passed(moved);
  }

  /** The tails to move so that half of the limit is left, with the longest last. */
  #choose(): Move[] {
    const { indexTailEventsMax, indexPageEvents } = this.#core.limits;
    const moves: Move[] = [];
    this.#heldBack = [];
    for (const log of this.#logs.byId.values()) {
      const all = movableEnd(log) - log.index.first;
      if (log.index.size - all >= indexPageEvents * PAGE_SHARE_MIN)
        this.#heldBack.push({ log, lastSequence: log.lastSequence });
      const events = all < indexPageEvents ? all : all - (all % indexPageEvents);
      if (events >= indexPageEvents * PAGE_SHARE_MIN) moves.push({ log, events });
    }
    moves.sort((a, b) => a.events - b.events);
    let left = this.#logs.pages.tails.events;
    let at = moves.length;
    while (at > 0 && left > indexTailEventsMax / 2) left -= (moves[--at] as Move).events;
    this.#unmovable = left;
    return moves.slice(at);
  }

  #takeStep(work: Move[]): Move[] {
    const eventsMax = this.#core.limits.indexPageEvents * PAGES_PER_STEP;
    const step: Move[] = [];
    for (let total = 0; total < eventsMax && step.length < LOGS_PER_STEP && work.length > 0;) {
      const { log, events } = work.pop() as Move;
      if (events > eventsMax) work.push({ log, events: events - eventsMax });
      step.push({ log, events: Math.min(events, eventsMax) });
      total += events;
    }
    return step;
  }

  /**
   * Moves a log's oldest events into pages. All pages are written in one tick, so that none can be stored without the pages
   * before it.
   */
  async #seal(log: EventLog, events: number): Promise<void> {
    const { writer } = this.#logs;
    const { index, batches } = log;
    let draft = await writer.draftBefore(log, Infinity, events);
    const end = Math.min(index.first + events, movableEnd(log));
    const writes: Promise<unknown>[] = [];
    for (let first = index.first; first < end && !log.deleted; draft = new PageDraft(draft.to)) {
      first = Math.min(end, first + this.#core.limits.indexPageEvents);
      const to = index.endOffset(first - 1);
      draft.extend(log, { index, aborted: batches?.abortedIn(draft.to, to) ?? [] }, to);
      writes.push(writer.write(log, draft));
    }
    await Promise.all(writes);
  }
}

interface Move {
  readonly log: EventLog;
  readonly events: number;
}

/**
 * The sequence up to which events can move into pages. A page lists the aborted transactions that overlap it, so it must end
 * before the first open transaction.
 */
function movableEnd({ index, batches, committed }: EventLog): number {
  return batches === undefined ? committed + 1 : index.atOffset(batches.stable);
}
