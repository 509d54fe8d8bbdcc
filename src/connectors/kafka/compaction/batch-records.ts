import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { nextTurn } from '../../../base/turn.ts';
import type { StoredBatch } from '../../../core/batch-types.ts';
import { recordOfMessage } from '../records/translator.ts';
import { decompress, DECOMPRESSED_BYTES_MAX } from '../wire/batch/compression/decompress.ts';
import {
  AT,
  ATTRIBUTE,
  BATCH_HEADER_BYTES,
  NO_TIMESTAMP,
  readBatchHeader,
  updateCrc,
} from '../wire/batch/header.ts';
import { RecordCursor } from '../wire/batch/record-cursor.ts';
import { asBuffer, writeInt64 } from '../wire/bytes.ts';

/** The work between two turns of the event loop, which takes a few milliseconds. A record counts as its size plus `RECORD_BYTES`. */
const TURN_BYTES = 2 ** 20;
const RECORD_BYTES = 256;
const GZIP_ATTRIBUTE = 1;
const compress = promisify(gzip);

/** Returns whether to keep the record. The key is valid only during the call. */
export type RecordFilter = (offset: number, key: Uint8Array | null, isTombstone: boolean) => boolean;

/** What is left of a batch. */
export type Kept = 'all' | 'none' | StoredBatch;

/** Walks over the records of batches, and lets other work run in between. */
export class RecordWalker {
  #bytes = 0;

  /** The given batch's body is overwritten if only some of its records are kept. */
  async filter(batch: StoredBatch, keeps: RecordFilter): Promise<Kept> {
    if (batch.message !== undefined) {
      const { key, value } = recordOfMessage(batch.message, batch.body, batch.storedAt);
      return keeps(batch.offset, key, value === null) ? 'all' : 'none';
    }
    const body = asBuffer(batch.body);
    const { compression, recordCount, baseTimestamp, isLogAppendTime } = readBatchHeader(body);
    const records = decompress(
      compression,
      body.subarray(BATCH_HEADER_BYTES),
      DECOMPRESSED_BYTES_MAX,
      'keep',
    );
    const cursor = new RecordCursor(records, recordCount);
    let [count, length, maxTimestamp] = [0, 0, NO_TIMESTAMP];
    for (let start = 0; cursor.next(); start = cursor.end) {
      if (keeps(batch.offset + cursor.offsetDelta, cursor.key(), cursor.isTombstone)) {
        // The bytes are moved as they are, since a record's offset and timestamp are relative to the header, which stays.
        if (length < start) records.copyWithin(length, start, cursor.end);
        length += cursor.end - start;
        count++;
        maxTimestamp = Math.max(maxTimestamp, baseTimestamp + cursor.timestampDelta);
      }
      this.#bytes += cursor.end - start + RECORD_BYTES;
      if (this.#bytes < TURN_BYTES) continue;
      this.#bytes = 0;
      await nextTurn();
    }
    if (count === 0) return 'none';
    if (count === recordCount) return 'all';
    const kept = await rebuilt(body, records.subarray(0, length), compression !== 'none');
    kept.writeInt32BE(count, AT.recordCount);
    if (!isLogAppendTime) writeInt64(kept, maxTimestamp, AT.maxTimestamp);
    updateCrc(kept);
    return {
      ...batch,
      body: kept,
      maxTime: isLogAppendTime ? batch.maxTime : Math.min(maxTimestamp, batch.maxTime),
    };
  }
}

/** Of Kafka's codecs, Node has only gzip in every version, and every client can read it. */
async function rebuilt(old: Buffer, records: Buffer, wasCompressed: boolean): Promise<Buffer> {
  const compressed = wasCompressed ? await compress(records) : records;
  const isGzip = compressed.length < records.length;
  const batch = Buffer.concat([old.subarray(0, BATCH_HEADER_BYTES), isGzip ? compressed : records]);
  const attributes = batch.readInt16BE(AT.attributes) & ~ATTRIBUTE.compression;
  batch.writeInt16BE(attributes | (isGzip ? GZIP_ATTRIBUTE : 0), AT.attributes);
  batch.writeInt32BE(batch.length - AT.partitionLeaderEpoch, AT.length);
  return batch;
}
