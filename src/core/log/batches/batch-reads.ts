import type {
  BatchMeasureRequest,
  BatchPage,
  BatchReadRequest,
  BatchSpan,
  BatchTimeRequest,
  StoredBatch,
} from '../../batch-types.ts';
import { BrokerError } from '../../errors.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import { readOrDamage } from '../../queue/state/stored-bytes.ts';
import type { BatchLog } from '../event-log.ts';
import { isBatch, messageAsBatch, readBatch } from '../../records/batch-codec.ts';
import type { LogSource } from '../event-reads.ts';
import { isOutdated, type IndexPages, type IndexPart } from '../pages/index-pages.ts';
import { PageMemory } from './page-memory.ts';

/** Most batches in one page, which keeps a read of tiny batches short. */
const PAGE_BATCHES_MAX = 5_000;
/** A page is read in large blocks where at least `bytesMin` of the journal's next `spanBytes` belong to it. */
const DENSE = { spanBytes: 2 ** 20, bytesMin: 2 ** 17 };

/** The events `[first, end)` of the index, their size, and the offset at which the next page starts. */
interface Plan {
  readonly first: number;
  readonly end: number;
  readonly bytes: number;
  readonly next: number;
}

function plan({ index, first, last, page }: IndexPart, request: BatchReadRequest, limit: number): Plan {
  let [end, bytes, count, next] = [first, 0, 0, request.offset];
  for (; end <= last && index.endOffset(end) <= limit; end++) {
    const length = index.length(end);
    if (count > 0 && next >= (request.before ?? Infinity)) return { first, end, bytes, next };
    const isFull = bytes + length > request.maxBytes || count >= PAGE_BATCHES_MAX;
    if (length > 0 && isFull && (count > 0 || !request.atLeastOne)) return { first, end, bytes, next };
    if (length > 0) count++;
    bytes += length;
    next = index.endOffset(end);
  }
  return { first, end, bytes, next: Math.min(limit, page?.end ?? limit) };
}

/**
 * Whether these batches lie close together in the journal, so that reading large blocks pays. The journal cannot detect this
 * by itself, because the logs that share it are read at the same time, and each skips the others' batches.
 */
function isDense({ index }: IndexPart, first: number, end: number): boolean {
  let bytes = 0;
  for (let sequence = first; sequence < end && bytes < DENSE.bytesMin; sequence++) {
    const length = index.length(sequence);
    if (length === 0) continue;
    const distance = index.position(sequence) - index.position(first);
    if (distance < 0 || distance >= DENSE.spanBytes) break;
    bytes += length;
  }
  return bytes >= DENSE.bytesMin;
}

/** See `BatchLogs.read`. The result never spans two parts of the index, because each lists its own aborted transactions. */
export async function readPage(
  source: LogSource,
  log: BatchLog,
  request: BatchReadRequest,
): Promise<BatchPage> {
  const { offsets } = log.batches;
  const { offset, maxBytes, atLeastOne } = request;
  // A fetch whose response is full still asks for each of its other partitions, which must not load a page.
  const isFull = !atLeastOne && maxBytes < (log.pages[log.pageAt(offset)]?.lengthMin ?? -Infinity);
  if (isFull || offset < offsets.start || offset >= offsets.end)
    return { logId: log.mintId, offsets, batches: [], aborted: [], next: offset };
  return source.pages.withPart(log, offset, (part) => readPart(source, log, part, request));
}

/** Reads batches from one part of the index. */
async function readPart(
  source: LogSource,
  log: BatchLog,
  part: IndexPart,
  request: BatchReadRequest,
): Promise<BatchPage> {
  const { core, pages } = source;
  const { index } = part;
  const { batches: state } = log;
  const { offsets, revision } = state;
  const { offset } = request;
  const limit = request.committedOnly ? offsets.stable : offsets.end;
  const batches: StoredBatch[] = [];
  if (offset < offsets.start || offset >= limit)
    return { logId: log.mintId, offsets, batches, aborted: [], next: offset };
  const { first, end, bytes, next } = plan(part, request, limit);
  if (bytes === 0 && next === part.page?.end) return readPage(source, log, { ...request, offset: next });
  const aborted = request.committedOnly ? abortedIn(log, part, offset, next) : [];
  const memory = new PageMemory(core.journal, request, bytes, end - first);
  for (let sequence = first; sequence < end; sequence++) {
    const length = index.length(sequence);
    if (length === 0) continue;
    const position = index.position(sequence);
    let borrowed = memory.borrow(position, length);
    let payload: Uint8Array | DamagedBytes | undefined =
      borrowed ?? core.journal.peek(position, length, true);
    if (payload === undefined) {
      payload = await readOrDamage(core, position, length, isDense(part, sequence, end));
      if (log.deleted) throw new BrokerError('not-found', `Log '${log.name}' was deleted`);
      // Stop if the log has changed during the read, because the plan and the list of aborted transactions no longer fit it.
      if (state.revision !== revision || isOutdated(log, part, sequence)) {
        const last = batches.at(-1);
        if (last === undefined) return readPage(source, log, request);
        return { logId: log.mintId, offsets, batches, aborted, next: last.offset + last.count };
      }
      borrowed = memory.borrow(position, length);
    }
    if (payload instanceof DamagedBytes) {
      pages.setAside(log, part, { sequence, position }, payload);
      continue;
    }
    const storedAt = index.storedAt(sequence);
    if (!isBatch(payload)) {
      const place = { offset: index.endOffset(sequence) - 1, storedAt };
      batches.push(messageAsBatch(borrowed ?? memory.copy(payload), core.translators, place));
      continue;
    }
    const batch = readBatch(borrowed ?? payload, storedAt);
    batches.push(borrowed === undefined ? { ...batch, body: memory.copy(batch.body) } : batch);
  }
  return { logId: log.mintId, offsets, batches, aborted, next };
}

function abortedIn(
  { batches }: BatchLog,
  { aborted }: IndexPart,
  from: number,
  to: number,
): BatchPage['aborted'] {
  return (
    aborted?.filter((one) => one.markerOffset >= from && one.firstOffset < to) ?? batches.abortedIn(from, to)
  );
}

/** See `BatchLogs.findTime`. Producers choose the timestamps, so they are in no order, and every page that may match is searched. */
export async function findTime(
  pages: IndexPages,
  log: BatchLog,
  { offset, time }: BatchTimeRequest,
): Promise<number | undefined> {
  let found: number | undefined;
  let highest = -1;
  const wanted = time === 'latest' ? highestPagedTime(log, offset) : time;
  await pages.scan(log, offset, {
    skips: ({ maxTime }) => maxTime < wanted || maxTime <= highest,
    visit: ({ index, first, last }) => {
      for (let sequence = first; sequence <= last; sequence++) {
        const maxTime = index.maxTime(sequence);
        if (maxTime <= highest || index.length(sequence) === 0) continue;
        highest = maxTime;
        found = index.endOffset(sequence) - 1;
        if (time !== 'latest' && maxTime >= time) return false;
      }
      return true;
    },
  });
  return time === 'latest' || highest >= time ? found : undefined;
}

/** A timestamp that some batch after `offset` is known to have, from the summaries alone. */
function highestPagedTime(log: BatchLog, offset: number): number {
  return log.pages
    .slice(log.pageAt(offset) + 1)
    .reduce(
      (highest, { maxTime, damaged }) => (damaged.length > 0 ? highest : Math.max(highest, maxTime)),
      -1,
    );
}

/** See `BatchLogs.measure`. Only the pages at the ends of the run are read. */
export async function measure(
  pages: IndexPages,
  log: BatchLog,
  request: BatchMeasureRequest,
): Promise<BatchSpan> {
  const { offset, committedOnly, storedBy = Infinity, maxBytes = Infinity } = request;
  const limit = committedOnly ? log.batches.stable : log.batches.end;
  const span = { logId: log.mintId, end: offset, bytes: 0, firstStoredAt: 0, lastStoredAt: 0 };
  const extend = (end: number, bytes: number, firstStoredAt: number, lastStoredAt: number): boolean => {
    if (bytes === 0) return true;
    if (end > limit || lastStoredAt > storedBy || span.bytes + bytes > maxBytes) return false;
    if (span.bytes === 0) span.firstStoredAt = firstStoredAt;
    span.lastStoredAt = lastStoredAt;
    span.bytes += bytes;
    span.end = end;
    return true;
  };
  await pages.scan(log, offset, {
    skips: (page) =>
      page.start >= Math.max(span.end, log.firstKey) &&
      extend(page.end, page.bytes, page.firstStoredAt, page.lastStoredAt),
    visit: ({ index, first, last }) => {
      for (let s = first; s <= last; s++)
        if (!extend(index.endOffset(s), index.length(s), index.storedAt(s), index.storedAt(s))) return false;
      return true;
    },
  });
  return span;
}
