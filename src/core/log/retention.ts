import { expiryCheckAt, expiryTime } from '../../base/expiry.ts';
import { DeadlineHeap } from '../../base/deadline-heap.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { EventIndex } from './event-index.ts';
import type { EventLog } from './event-log.ts';
import { countLogDrops } from './log-drops.ts';
import type { IndexPages } from './pages/index-pages.ts';
import type { StoredPage } from './pages/stored-page.ts';

/** An allowance for the broker's own header of each batch, which its producer does not know of. */
const UNCOUNTED_HEADER_BYTES = 48;
/** When the oldest pages of all logs do not fit into the cache, retention reads one of them again about this often. */
const RELOAD_EVERY_MS = 100;

interface RetentionHost {
  readonly byId: ReadonlyMap<number, EventLog>;
  readonly pages: IndexPages;
  dropBefore(log: EventLog, key: number): void;
}

/** Walks over the events that a log's limits drop, oldest first. Only the age limit can remove the last event. */
class ExpiryWalk {
  readonly #log: EventLog;
  readonly #now: number;
  /** The durable events from `key` on, and their bytes. */
  #events: number;
  #bytes: number;
  /** The first key that stays. */
  key: number;

  constructor(log: EventLog, now: number) {
    const { index, committed, batches } = log;
    this.#log = log;
    this.#now = now;
    this.key = log.firstKey;
    this.#events = log.pagedEvents + committed + 1 - index.first;
    this.#bytes = log.bytes;
    if (batches === undefined || log.settings.retentionBytes === 0) return;
    for (let s = committed + 1; s < index.end; s++) this.#bytes -= index.length(s);
  }

  /** Moves past a whole page if its summary shows that even its last event is dropped. Returns whether it did. */
  passPage({ end, lastStoredAt, count, bytes }: StoredPage): boolean {
    if (!this.#goes(lastStoredAt, this.#eventsAfter(end, count), this.#bytes - bytes, 0)) return false;
    this.#pass(end, count, bytes);
    return true;
  }

  mayDropFrom({ start, firstStoredAt }: StoredPage): boolean {
    return this.#goes(firstStoredAt, this.#eventsAfter(start + 1, 1), this.#bytes, 0);
  }

  /** Moves past the events that are dropped, up to the sequence `last`. Returns whether all of them are. */
  passEvents(index: EventIndex, last: number): boolean {
    for (let s = index.atOffset(this.key); s <= last; s++) {
      const length = index.length(s);
      const end = index.endOffset(s);
      if (!this.#goes(index.storedAt(s), this.#eventsAfter(end, 1), this.#bytes - length, length))
        return false;
      this.#pass(end, 1, length);
    }
    return true;
  }

  #eventsAfter(end: number, count: number): number {
    return this.#log.batches === undefined ? this.#log.endKey - end : this.#events - count;
  }

  #pass(end: number, count: number, bytes: number): void {
    this.key = end;
    this.#events -= count;
    this.#bytes -= bytes;
  }

  /** Whether a limit drops this event. A batch log drops it for size only if the remaining events still reach the size limit. */
  #goes(storedAt: number, eventsAfter: number, bytesAfter: number, length: number): boolean {
    const { retentionCount, retentionBytes, retentionMs } = this.#log.settings;
    if (retentionMs > 0 && storedAt < this.#now - retentionMs + 1) return true;
    if (retentionCount > 0 && eventsAfter >= retentionCount) return true;
    if (retentionBytes === 0 || eventsAfter <= 0) return false;
    if (this.#log.batches === undefined) return bytesAfter + length > retentionBytes;
    return bytesAfter - Math.min(eventsAfter * UNCOUNTED_HEADER_BYTES, bytesAfter / 2) >= retentionBytes;
  }
}

/** Applies the limits of logs on age, count and size. */
export class Retention {
  readonly #core: CoreContext;
  readonly #host: RetentionHost;
  /** By log id: when to check the log again. */
  readonly #checks = new DeadlineHeap();
  /** When retention may read a page again. Infinity while it waits for the page. */
  readonly #reloadAt = new WeakMap<StoredPage, number>();
  #loads: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(core: CoreContext, host: RetentionHost) {
    this.#core = core;
    this.#host = host;
    core.scheduler.add({ deadlines: this.#checks, run: (now) => this.#sweep(now) });
  }

  /** An age limit alone is checked by timer, not on every append. */
  appended(log: EventLog): void {
    const { retentionCount, retentionBytes } = log.settings;
    if (retentionCount > 0 || retentionBytes > 0 || this.#checks.of(log.id) === undefined) this.apply(log);
  }

  /** Drops the events that are beyond retention, and schedules the next check. Those in a page that must be read first go soon after. */
  apply(log: EventLog): void {
    const { index, pages, settings } = log;
    const { retentionCount, retentionBytes, retentionMs } = settings;
    const hasLimit = retentionCount > 0 || retentionBytes > 0 || retentionMs > 0;
    if (!hasLimit && (pages[0]?.start ?? Infinity) >= log.firstKey) return;
    const walk = new ExpiryWalk(log, expiryTime(this.#core.clock));
    const needed = this.#walk(log, walk);
    countLogDrops(this.#core, log, 'log-retention', () => this.#host.dropBefore(log, walk.key));
    if (needed !== undefined) this.#load(log, needed);
    else if (retentionMs > 0 && (pages.length > 0 || index.first <= log.committed))
      this.#checks.set(
        log.id,
        expiryCheckAt(
          this.#core.clock,
          (pages[0]?.firstStoredAt ?? index.storedAt(index.first)) + retentionMs,
        ),
      );
  }

  /** Returns the page without which the walk cannot go on. */
  #walk(log: EventLog, walk: ExpiryWalk): StoredPage | undefined {
    for (const page of log.pages) {
      if (walk.passPage(page)) continue;
      if (page.start >= walk.key && !walk.mayDropFrom(page)) return undefined;
      const index = this.#host.pages.cached(page)?.index;
      if (index === undefined) return page;
      if (!walk.passEvents(index, index.end - 1)) return undefined;
    }
    walk.passEvents(log.index, log.committed);
    return undefined;
  }

  #load(log: EventLog, page: StoredPage): void {
    const { clock, scheduler } = this.#core;
    const { pages } = this.#host;
    const reloadAt = this.#reloadAt.get(page) ?? -Infinity;
    if (reloadAt === Infinity) return;
    if (reloadAt > clock.now()) {
      this.#checks.set(log.id, reloadAt);
      scheduler.poke();
      return;
    }
    this.#reloadAt.set(page, Infinity);
    const isWanted = (): boolean => !this.#isStopped && !log.deleted;
    this.#loads = this.#loads.then(async () => {
      if (!isWanted()) return;
      await pages.load(log, page).catch((caught: unknown) => {
        const fields = { log: log.name, error: BrokerError.from(caught).message };
        if (reloadAt === -Infinity && isWanted())
          this.#core.log.warn('Failed to read an index page for retention; retrying later', fields);
      });
      this.#reloadAt.set(page, clock.now() + pages.pagedLogs.size * RELOAD_EVERY_MS);
      if (isWanted()) this.apply(log);
      scheduler.poke();
    });
    clock.track?.(this.#loads);
  }

  #sweep(now: number): void {
    for (let id = this.#checks.pop(now); id >= 0; id = this.#checks.pop(now)) {
      const log = this.#host.byId.get(id);
      if (log !== undefined) this.apply(log);
    }
  }

  forget(log: EventLog): void {
    this.#checks.remove(log.id);
  }

  stop(): void {
    this.#isStopped = true;
  }
}
