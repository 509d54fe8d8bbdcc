import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { EventLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import { StoredPage } from '../log/pages/stored-page.ts';

/** A part of a checkpoint's description, which an old checkpoint may lack. For each log with index pages: its id, first key and summaries. */
export function writePagedLogs(w: ByteWriter, { pages: { pagedLogs } }: LogService): void {
  w.varint(pagedLogs.size);
  for (const { id, firstKey, pages } of pagedLogs) {
    w.u32(id);
    w.varint(firstKey);
    w.varint(pages.length);
    for (const page of pages) page.save(w);
  }
}

export function readPagedLogs(r: ByteReader, logs: LogService): void {
  if (r.done) return;
  for (let left = r.varint(); left > 0; left--) {
    const log = logs.byId.get(r.u32()) as EventLog;
    log.pagedFrom = r.varint();
    for (let pages = r.varint(); pages > 0; pages--) logs.pages.add(log, StoredPage.restore(r));
  }
}
