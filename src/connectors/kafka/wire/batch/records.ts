import { asBuffer } from '../bytes.js';
import { decompress, DECOMPRESSED_BYTES_MAX } from './compression/decompress.js';
import { BATCH_HEADER_BYTES, readBatchHeader } from './header.js';
import { RecordCursor, type RecordHeader } from './record-cursor.js';

export interface KafkaRecord {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** In order. Names may repeat. */
  readonly headers: readonly RecordHeader[];
}

/** The records of one batch. Their bytes are views of the batch, or of a decompressed copy. The CRC is not checked. */
export function* readRecords(
  batch: Uint8Array,
  decompressedBytesMax = DECOMPRESSED_BYTES_MAX,
): Generator<KafkaRecord, void, undefined> {
  const header = readBatchHeader(batch);
  const payload = asBuffer(batch).subarray(BATCH_HEADER_BYTES, header.batchBytes);
  const bytes = decompress(header.compression, payload, decompressedBytesMax, 'keep');
  const cursor = new RecordCursor(bytes, header.recordCount);
  while (cursor.next())
    yield {
      offset: header.baseOffset + cursor.offsetDelta,
      timestamp: header.isLogAppendTime ? header.maxTimestamp : header.baseTimestamp + cursor.timestampDelta,
      key: cursor.key(),
      value: cursor.value(),
      headers: cursor.headers(),
    };
}
