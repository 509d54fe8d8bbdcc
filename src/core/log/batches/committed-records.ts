import { ByteWriter } from '../../../base/bytes.ts';
import type { AbortedTransaction, StoredBatch } from '../../batch-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { LogEvent } from '../../log-types.ts';
import type { UnpackedRecord } from '../../message.ts';
import { encodeMessage, MessageView } from '../../message-codec.ts';
import type { BatchLog } from '../event-log.ts';
import { readPage } from './batch-reads.ts';
import type { LogSource } from '../event-reads.ts';

/** How much is read at a time, since a reader may want only a few records. */
const PAGE_BYTES = 256 * 1024;

/** Reads a batch log as an ordinary log, from the sequence `from`. The result is empty only if no committed record is left. */
export async function readCommitted(
  source: LogSource,
  log: BatchLog,
  from: number,
  { max, maxBytes }: { readonly max: number; readonly maxBytes: number },
): Promise<readonly LogEvent[]> {
  const { core } = source;
  const channel = log.name;
  const events: LogEvent[] = [];
  let bytes = 0;
  for (let offset = from - 1; max > 0;) {
    offset = Math.max(offset, log.batches.start);
    if (offset >= log.batches.stable) break;
    const request = { channel, offset, maxBytes: PAGE_BYTES, atLeastOne: true, committedOnly: true };
    const page = await readPage(source, log, request);
    for (const batch of page.batches) {
      if (!isCommitted(batch, page.aborted)) continue;
      for (const record of recordsOf(core, log, batch)) {
        if (record.offset < offset) continue;
        const w = new ByteWriter(record.message.body.length + 256);
        encodeMessage(w, { clientId: batch.clientId, ...record.message, channel }, log.mintId, 0);
        bytes += w.length;
        if (events.length > 0 && bytes > maxBytes) return events;
        const message = new MessageView(w.buffer.subarray(0, w.length), core.translators);
        if (events.push({ channel, sequence: record.offset + 1, storedAt: batch.storedAt, message }) >= max)
          return events;
      }
    }
    offset = page.next;
  }
  return events;
}

/** Whether a batch holds records that no listed transaction has aborted. */
export function isCommitted(
  { kind, producerId, offset }: StoredBatch,
  aborted: readonly AbortedTransaction[],
): boolean {
  if (kind !== 'transactional') return kind === 'records';
  return !aborted.some(
    (one) => one.producerId === producerId && one.firstOffset <= offset && offset < one.markerOffset,
  );
}

function recordsOf(core: CoreContext, log: BatchLog, batch: StoredBatch): Iterable<UnpackedRecord> {
  const { message, offset, body } = batch;
  if (message !== undefined) return [{ offset, message: { ...message, tags: new Map(message.tags), body } }];
  const format = log.settings.batchFormat ?? '';
  const unpack = core.translators.get(format)?.unpack;
  if (unpack === undefined)
    throw new BrokerError(
      'unavailable',
      `Cannot read log '${log.name}': the ${format} connector is not running`,
    );
  return unpack(log.name, batch);
}
