import type { AbortedTransaction } from '../../batch-types.ts';
import type { CoreContext } from '../../core-context.ts';
import type { Position } from '../../ports/journal.ts';
import { ByteWriter } from '../../../base/bytes.ts';
import { PAGE_RECORD_BYTES, writePageRecord } from '../../records/page-records.ts';
import { RecordType } from '../../records/records.ts';
import { EventIndex } from '../event-index.ts';
import type { EventLog } from '../event-log.ts';
import type { IndexPages } from './index-pages.ts';
import { encodePage, type PageContent } from './page-codec.ts';
import type { StoredPage } from './stored-page.ts';

/** A page absorbs its predecessor if that has at most this many times its events, so an event is rewritten only a few times. */
const MERGE_RATIO = 2;
/** The bytes of a pagedBytes record and of a relocate record before their content. */
const BYTES_RECORD_BYTES = 5;
const RELOCATE_RECORD_BYTES = 13;

/** New bytes for an event, which are stored in the page's entry. */
interface NewBody {
  readonly sequence: number;
  readonly bytes: Uint8Array;
  /** For a moved body that messages in queues share. `moved` is called when the page takes effect. */
  readonly shared?: { readonly from: Position; moved(to: Position): void } | undefined;
}

/** A page that is being put together, to replace the keys `[from, to)`. */
export class PageDraft implements PageContent {
  readonly index = new EventIndex(true);
  readonly bodies: NewBody[] = [];
  aborted: readonly AbortedTransaction[] = [];
  readonly from: number;
  to: number;

  constructor(from: number) {
    this.from = this.to = from;
  }

  /** Extends the draft up to the key `to`, with the events of `content` that the log still has. */
  extend(log: EventLog, { index, aborted }: PageContent, to: number): void {
    const end = index.atOffset(to);
    for (let s = index.atOffset(Math.max(this.to, log.firstKey)); s < end; s++)
      if (index.length(s) > 0) this.index.pushFrom(index, s);
    this.aborted = this.aborted.concat(aborted);
    this.to = to;
  }
}

/** Writes index pages. A page never changes: a new one replaces it, once that is durable. */
export class PageWriter {
  readonly #core: CoreContext;
  readonly #pages: IndexPages;
  readonly #busy = new Map<EventLog, Promise<unknown>>();

  constructor(core: CoreContext, pages: IndexPages) {
    this.#core = core;
    this.#pages = pages;
  }

  /** Runs one change of a log's index at a time, because each starts from what the previous one left. Appends and trims go on meanwhile. */
  async exclusively<T>(log: EventLog, work: () => Promise<T>): Promise<T> {
    const running = this.#busy.get(log)?.then(work, work) ?? work();
    this.#busy.set(log, running);
    try {
      return await running;
    } finally {
      if (this.#busy.get(log) === running) this.#busy.delete(log);
    }
  }

  /** Begins a draft that will get about `count` events of the part that holds `key`. It starts with the small pages before that part. */
  async draftBefore(log: EventLog, key: number, count: number): Promise<PageDraft> {
    const absorbed: { readonly page: StoredPage; readonly content: PageContent }[] = [];
    let page = log.pages[log.pageAt(key) - 1];
    for (let total = count; page !== undefined; page = log.pages[log.pageAt(page.end - 1) - 1]) {
      const { end, count: more } = page;
      if (more > total * MERGE_RATIO || more + total > this.#core.limits.indexPageEvents) break;
      const content = await this.#pages.load(log, page);
      // Do not absorb a page with an aborted transaction that ends after it. Compaction may have removed that transaction's
      // marker, and a reader must not get the transaction together with its producer's later batches.
      if (content === undefined || content.aborted.some(({ markerOffset }) => markerOffset >= end)) break;
      absorbed.unshift({ page, content });
      total += more;
    }
    const draft = new PageDraft(page?.end ?? 0);
    for (const one of absorbed) draft.extend(log, one.content, one.page.end);
    return draft;
  }

  /** Resolves with the bytes that the page itself took. `settled` is called in the tick in which it takes effect or fails. */
  async write(log: EventLog, draft: PageDraft, settled?: () => void): Promise<number> {
    const { pipeline, journal } = this.#core;
    const { main } = pipeline;
    const { from, to, bodies, index } = draft;
    let bodiesEnd = 0;
    const placed = bodies.map((body) => {
      bodiesEnd +=
        body.bytes.length + (body.shared === undefined ? BYTES_RECORD_BYTES : RELOCATE_RECORD_BYTES);
      return { ...body, offset: bodiesEnd - body.bytes.length };
    });
    const pageOffset = bodiesEnd + PAGE_RECORD_BYTES;
    for (const { sequence, offset, bytes } of placed)
      index.replace(sequence, offset - pageOffset, bytes.length);
    const encoded = new ByteWriter();
    encodePage(encoded, draft);
    const payload = encoded.buffer.subarray(0, encoded.length);
    // The page lacks the events that were trimmed, so those records must come first.
    pipeline.flushDeferred();
    const copyPosition = journal.detectsDamage === true ? this.#writeCopy(payload) : -1;
    main.begin(pageOffset + payload.length);
    for (const { bytes, shared } of bodies) writeBytes(main, bytes, shared?.from);
    main.u8(RecordType.indexPage);
    main.u32(log.id);
    writePageRecord(main, { from, to, copyPosition, payload });
    return new Promise((resolve, reject) => {
      const base = pipeline.append(main, true, {
        position: -1,
        commit: () => {
          if (!log.deleted)
            this.#pages.install(log, { from, to, copyPosition, payload, position: base + pageOffset });
          for (const { shared, offset } of placed) shared?.moved(base + offset);
          settled?.();
          resolve(payload.length * (copyPosition < 0 ? 1 : 2));
        },
        lose: (error) => {
          settled?.();
          reject(error);
        },
      });
    });
  }

  /**
   * Writes a second copy of a page in an entry of its own, because one damaged entry would otherwise lose all the page's
   * events. If this write fails, so does that of the page, which follows it.
   */
  #writeCopy(payload: Uint8Array): Position {
    const { pipeline } = this.#core;
    pipeline.main.begin(BYTES_RECORD_BYTES + payload.length);
    writeBytes(pipeline.main, payload, undefined);
    return pipeline.append(pipeline.main, false, undefined) + BYTES_RECORD_BYTES;
  }
}

function writeBytes(w: ByteWriter, bytes: Uint8Array, movedFrom: Position | undefined): void {
  w.u8(movedFrom === undefined ? RecordType.pagedBytes : RecordType.relocate);
  if (movedFrom !== undefined) w.u64(movedFrom);
  w.u32(bytes.length);
  w.bytes(bytes);
}
