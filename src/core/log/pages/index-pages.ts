import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { DamagedBytes, type Position } from '../../ports/journal.ts';
import { readOrDamage } from '../../queue/state/stored-bytes.ts';
import type { PageRecord } from '../../records/page-records.ts';
import { reportDamagedEvent, reportDamagedPage, setAsideEvent } from '../damaged-events.ts';
import { EVENT_MEMORY_BYTES, type EventIndex } from '../event-index.ts';
import type { EventLog } from '../event-log.ts';
import { PageCache } from './page-cache.ts';
import { decodePage, type PageContent } from './page-codec.ts';
import { StoredPage } from './stored-page.ts';
import { Slice } from '../../../base/slices.ts';

/** A run of a log's durable events: a loaded page, or the tail of the index, which is always in memory. */
export interface IndexPart {
  readonly index: EventIndex;
  /** The sequences in `index` from the requested key to the last durable event. */
  readonly first: number;
  readonly last: number;
  /** Both are undefined for the tail. */
  readonly page?: StoredPage;
  readonly aborted?: PageContent['aborted'];
}

export interface Scan {
  /** Returns true for a page that need not be loaded. */
  skips(page: StoredPage): boolean;
  /** Returns whether to go on. */
  visit(part: IndexPart): boolean;
}

/** The events that a scan visits before other work gets a turn. */
const EVENTS_PER_TURN = 32_768;
/** A page with up to this many events counts as small: decoding it costs less than reading it. */
const SMALL_PAGE_EVENTS = 256;

/** Whether an event of a part has been trimmed, or has gone to another part, since the part was found. */
export function isOutdated(log: EventLog, { index, page }: IndexPart, sequence: number): boolean {
  if (page === undefined) return log.deleted || sequence < index.first;
  return page.isGone || index.endOffset(sequence) <= log.firstKey;
}

/** The old parts of the logs' indexes, which are stored in the journal as pages. See docs/adr/0063. */
export class IndexPages {
  readonly #core: CoreContext;
  readonly #cache: PageCache;
  readonly #loading = new Map<StoredPage, Promise<PageContent | undefined>>();
  #summaryBytes = 0;
  /** For decoding the pages of all readers. */
  readonly #slice = new Slice();
  /** The events in the tails of all logs. */
  readonly tails = { events: 0 };
  readonly pagedLogs = new Set<EventLog>();
  /** The journal bytes of the pages themselves. */
  storedBytes = 0;

  constructor(core: CoreContext) {
    this.#core = core;
    this.#cache = new PageCache(core.limits.indexCacheBytesMax);
  }

  get memoryBytes(): number {
    return this.tails.events * EVENT_MEMORY_BYTES + this.#summaryBytes + this.#cache.bytes;
  }

  /** Calls `use` with the part that holds `key` or the next event: at once if that is in memory, and otherwise after loading it. */
  withPart<T>(log: EventLog, key: number, use: (part: IndexPart) => T | Promise<T>): T | Promise<T> {
    if (log.deleted) throw new BrokerError('not-found', `Log '${log.name}' was deleted`);
    const page = log.pages[log.pageAt(key)];
    if (page === undefined)
      return use({ index: log.index, first: log.index.atOffset(key), last: log.committed });
    const useContent = ({ index, aborted }: PageContent): T | Promise<T> =>
      use({ index, aborted, page, first: index.atOffset(Math.max(key, log.firstKey)), last: index.end - 1 });
    const cached = this.#cache.get(page);
    if (cached !== undefined) return useContent(cached);
    return this.load(log, page).then((content) =>
      content === undefined || page.isGone ? this.withPart(log, key, use) : useContent(content),
    );
  }

  /** Visits the parts of a log from `key` on. */
  async scan(log: EventLog, key: number, scan: Scan, slice = EVENTS_PER_TURN): Promise<void> {
    let visited = 0;
    for (let next: number | undefined = key; next !== undefined;) {
      for (let at = log.pageAt(next); at < log.pages.length; at++) {
        const page = log.pages[at] as StoredPage;
        if (!scan.skips(page)) break;
        next = page.end;
      }
      next = await this.withPart<number | undefined>(log, next, (part) => {
        const last = Math.min(part.last, part.first + slice - 1);
        visited += last + 1 - part.first;
        if (!scan.visit({ ...part, last })) return undefined;
        return last < part.last ? part.index.endOffset(last) : part.page?.end;
      });
      if (visited < slice) continue;
      visited = 0;
      await nextTurn();
    }
  }

  cached(page: StoredPage): PageContent | undefined {
    return this.#cache.get(page);
  }

  /** Resolves with undefined if the page has gone meanwhile. */
  async load(log: EventLog, page: StoredPage): Promise<PageContent | undefined> {
    const known = this.#cache.get(page) ?? this.#loading.get(page);
    if (known !== undefined) return known;
    const loading = this.#read(log, page).finally(() => this.#loading.delete(page));
    this.#loading.set(page, loading);
    return loading;
  }

  async #read(log: EventLog, page: StoredPage): Promise<PageContent | undefined> {
    const bytes = await this.#readBytes(log, page).catch((caught: unknown) => {
      if (page.isGone) return undefined;
      throw caught;
    });
    if (page.count > SMALL_PAGE_EVENTS && this.#slice.isSpent()) await this.#slice.next();
    if (bytes === undefined || page.isGone) return undefined;
    if (bytes instanceof DamagedBytes) {
      reportDamagedPage(this.#core, log, page, bytes);
      this.#remove(log, log.pages.indexOf(page), 1);
      return undefined;
    }
    const content = decodePage(bytes, page.position);
    const { index } = content;
    const damaged = new Set(page.damaged);
    for (let s = index.first; damaged.size > 0 && s < index.end; s++)
      if (damaged.has(index.position(s))) index.clear(s);
    this.#cache.add(page, content);
    this.trim(log);
    return content;
  }

  /** Returns a copy, because the journal reuses its buffers. */
  async #readBytes(log: EventLog, page: StoredPage): Promise<Uint8Array | DamagedBytes> {
    let bytes = await readOrDamage(this.#core, page.position, page.length);
    if (bytes instanceof DamagedBytes && page.copyPosition >= 0 && !page.isGone) {
      const fields = { log: log.name, reason: bytes.reason };
      this.#core.log.warn('An index page is damaged, so its copy is used. Check the disk', fields);
      bytes = await readOrDamage(this.#core, page.copyPosition, page.length);
    }
    return bytes instanceof DamagedBytes ? bytes : ownedCopy(bytes);
  }

  /** Applies an indexPage record: the page takes the place of the pages and the tail's events with keys in `[from, to)`. It reads nothing. */
  install(log: EventLog, { from, to, position, copyPosition, payload }: PageRecord): void {
    const { index: tail, firstKey } = log;
    // Ignore the record if a repair has dropped an earlier entry that it builds on.
    if (to > log.endKey || tail.atOffset(from) > tail.first) return;
    const page = Object.assign(new StoredPage(), { position, copyPosition, length: payload.length, end: to });
    page.summarize(decodePage(payload, position).index, firstKey, this.#core.journal.extentBytes);
    const at = log.pageAt(from);
    const replaced = log.pageAt(to) - at;
    log.pagedFrom = firstKey;
    // Add the new page before removing the old pages, because an extent that becomes empty loses its mark as shared.
    if (page.count > 0) this.add(log, page, at + replaced);
    this.#remove(log, at, replaced);
    this.trimTail(log, tail.atOffset(to));
    log.batches?.forgetAbortedBefore(to);
  }

  add(log: EventLog, page: StoredPage, at = log.pages.length): void {
    log.pages.splice(at, 0, page);
    this.pagedLogs.add(log);
    this.#core.journal.holdsLongLogs?.();
    this.#account(log, page, 1);
  }

  #remove(log: EventLog, at: number, count: number): void {
    if (count === 0) return;
    for (const page of log.pages.splice(at, count)) {
      page.isGone = true;
      this.#cache.remove(page);
      this.#account(log, page, -1);
    }
    if (log.pages.length === 0) this.pagedLogs.delete(log);
  }

  #account(log: EventLog, page: StoredPage, sign: 1 | -1): void {
    const { extentBytes } = this.#core.journal;
    const { live } = this.#core.queues;
    page.eachExtent(extentBytes, (extent, bytes) => live.add(extent * extentBytes, sign * bytes));
    log.bytes += sign * page.bytes;
    log.pagedEvents += sign * page.count;
    this.#summaryBytes += sign * page.memoryBytes;
    this.storedBytes += sign * page.length * (page.copyPosition < 0 ? 1 : 2);
  }

  dropAll(log: EventLog): void {
    this.#remove(log, 0, log.pages.length);
  }

  /** Releases the paged events before the log's first key. Those of a page that stays wait until it is loaded. */
  trim(log: EventLog): void {
    const { firstKey } = log;
    this.#remove(log, 0, log.pageAt(firstKey));
    const page = log.pages[0];
    const index = page === undefined || page.start >= firstKey ? undefined : this.#cache.get(page)?.index;
    if (page === undefined || index === undefined) return;
    const first = index.atOffset(firstKey);
    for (let s = index.atOffset(page.start); s < first; s++)
      this.#subtract(log, page, index.position(s), index.length(s));
    page.startWith(index, first);
    if (first === index.end) this.#remove(log, 0, 1);
  }

  /** Releases the events of the tail before the sequence `first`. */
  trimTail(log: EventLog, first: number): void {
    const { index } = log;
    const { live } = this.#core.queues;
    for (let s = index.first; s < Math.min(first, index.end); s++) {
      live.remove(index.position(s), index.length(s));
      log.bytes -= index.length(s);
    }
    index.trim(first);
  }

  #subtract(log: EventLog, page: StoredPage, position: Position, length: number): void {
    if (length === 0) return;
    page.subtractEvent(Math.floor(position / this.#core.journal.extentBytes), length);
    this.#core.queues.live.remove(position, length);
    log.bytes -= length;
    log.pagedEvents--;
  }

  /** `setAsideEvent` for an event of a part that is not outdated. */
  setAside(
    log: EventLog,
    { index, page }: IndexPart,
    { sequence, position }: { readonly sequence: number; readonly position: Position },
    damage: DamagedBytes,
  ): void {
    if (page === undefined) {
      setAsideEvent(this.#core, { log, sequence, position }, damage);
    } else if (!page.damaged.includes(position)) {
      page.damaged = [...page.damaged, position];
      this.#subtract(log, page, position, index.length(sequence));
      this.#cache.get(page)?.index.clear(sequence);
      reportDamagedEvent(this.#core, log, log.sequenceOfKey(index.endOffset(sequence) - 1), damage);
    }
  }
}
