import type {
  BatchMeasureRequest,
  BatchPage,
  BatchReadRequest,
  BatchSpan,
  BatchTimeRequest,
  StoredBatch,
} from '../../batch-types.js';
import type { CoreContext } from '../../core-context.js';
import { BrokerError } from '../../errors.js';
import { DamagedBytes } from '../../ports/journal.js';
import { readOrDamage } from '../../queue/state/damaged-bodies.js';
import { setAsideEvent } from '../damaged-events.js';
import type { BatchLog } from '../event-log.js';
import { isBatch, messageAsBatch, readBatch } from '../../records/batch-codec.js';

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

function plan({ index, committed }: BatchLog, request: BatchReadRequest, limit: number): Plan {
  const first = index.atOffset(request.offset);
  let [end, bytes, count, next] = [first, 0, 0, request.offset];
  for (; end <= committed && index.endOffset(end) <= limit; end++) {
    const length = index.length(end);
    const isFull = bytes + length > request.maxBytes || count >= PAGE_BATCHES_MAX;
    if (length > 0 && isFull && (count > 0 || !request.atLeastOne)) return { first, end, bytes, next };
    if (length > 0) count++;
    bytes += length;
    next = index.endOffset(end);
  }
  return { first, end, bytes, next: limit };
}

/** The journal cannot see this by itself, because the logs that share it are read at the same time, and each skips the others' batches. */
function isDense({ index }: BatchLog, first: number, end: number): boolean {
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

/** See `BatchLogs.read`. The bodies are copied, because the journal reuses its buffers. */
export async function readPage(
  core: CoreContext,
  log: BatchLog,
  request: BatchReadRequest,
): Promise<BatchPage> {
  const { index, batches: state } = log;
  const { offsets, revision } = state;
  const { offset } = request;
  const limit = request.committedOnly ? offsets.stable : offsets.end;
  const batches: StoredBatch[] = [];
  if (offset < offsets.start || offset >= limit)
    return { logId: log.mintId, offsets, batches, aborted: [], next: offset };
  const { first, end, bytes, next } = plan(log, request, limit);
  const aborted = request.committedOnly ? state.abortedIn(offset, next) : [];
  const copies = Buffer.allocUnsafe(bytes);
  let used = 0;
  for (let sequence = first; sequence < end; sequence++) {
    const length = index.length(sequence);
    if (length === 0) continue;
    const position = index.position(sequence);
    let payload: Uint8Array | DamagedBytes | undefined = core.journal.peek(position, length);
    if (payload === undefined) {
      payload = await readOrDamage(core, position, length, isDense(log, sequence, end));
      if (log.deleted) throw new BrokerError('not-found', `Log '${log.name}' was deleted`);
      // The plan and the list of aborted transactions no longer fit the log.
      if (state.revision !== revision || sequence < index.first) {
        const last = batches.at(-1);
        if (last === undefined) return readPage(core, log, request);
        return { logId: log.mintId, offsets, batches, aborted, next: last.offset + last.count };
      }
    }
    if (payload instanceof DamagedBytes) {
      setAsideEvent(core, { log, sequence, position }, payload);
      continue;
    }
    const copy = copies.subarray(used, (used += length));
    copy.set(payload);
    const storedAt = index.storedAt(sequence);
    batches.push(
      isBatch(copy)
        ? readBatch(copy, storedAt)
        : messageAsBatch(copy, core.translators, { offset: index.endOffset(sequence) - 1, storedAt }),
    );
  }
  return { logId: log.mintId, offsets, batches, aborted, next };
}

/** See `BatchLogs.findTime`. Producers choose the timestamps, so they are in no order, and the whole index is searched. */
export function findTime(
  { index, committed }: BatchLog,
  { offset, time }: BatchTimeRequest,
): number | undefined {
  let found: number | undefined;
  let highest = -1;
  for (let sequence = index.atOffset(offset); sequence <= committed; sequence++) {
    const maxTime = index.maxTime(sequence);
    if (maxTime <= highest || index.length(sequence) === 0) continue;
    highest = maxTime;
    found = index.endOffset(sequence) - 1;
    if (time !== 'latest' && maxTime >= time) return found;
  }
  return time === 'latest' ? found : undefined;
}

/** See `BatchLogs.measure`. */
export function measure(
  { index, committed, batches, mintId }: BatchLog,
  request: BatchMeasureRequest,
): BatchSpan {
  const { offset, committedOnly, storedBy = Infinity, maxBytes = Infinity } = request;
  const limit = committedOnly ? batches.stable : batches.end;
  const span = { logId: mintId, end: offset, bytes: 0, firstStoredAt: 0, lastStoredAt: 0 };
  for (let sequence = index.atOffset(offset); sequence <= committed; sequence++) {
    const length = index.length(sequence);
    if (length === 0) continue;
    const storedAt = index.storedAt(sequence);
    if (index.endOffset(sequence) > limit || storedAt > storedBy || span.bytes + length > maxBytes) break;
    if (span.bytes === 0) span.firstStoredAt = storedAt;
    span.lastStoredAt = storedAt;
    span.bytes += length;
    span.end = index.endOffset(sequence);
  }
  return span;
}
