import { asBuffer } from '../bytes.ts';
import { decompress, DECOMPRESSED_BYTES_MAX } from './compression/decompress.ts';
import { BATCH_HEADER_BYTES, readBatchHeader, type BatchHeader } from './header.ts';
import { RecordCursor, type RecordHeader } from './record-cursor.ts';

export interface KafkaRecord {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** In order. Names may repeat. */
  readonly headers: readonly RecordHeader[];
}

/** Other protocols read a batch that inflates to more than this in several pages. */
const REMEMBERED_BYTES_MIN = 2 * 2 ** 20;

/** The last such batch, until the garbage collector wants its memory. */
let remembered:
  | WeakRef<{
      readonly compression: BatchHeader['compression'];
      readonly payload: Buffer;
      readonly bytes: Buffer;
    }>
  | undefined;

function inflate(compression: BatchHeader['compression'], payload: Buffer, bytesMax: number): Buffer {
  const last = remembered?.deref();
  if (
    last !== undefined &&
    last.compression === compression &&
    last.bytes.length <= bytesMax &&
    last.payload.equals(payload)
  )
    return last.bytes;
  const bytes = decompress(compression, payload, bytesMax, 'keep');
  if (bytes.length - payload.length >= REMEMBERED_BYTES_MIN)
    remembered = new WeakRef({ compression, payload: Buffer.from(payload), bytes });
  return bytes;
}

/** The records of one batch. Their bytes are views of the batch, or of a decompressed copy. The CRC is not checked. */
export function* readRecords(
  batch: Uint8Array,
  decompressedBytesMax = DECOMPRESSED_BYTES_MAX,
): Generator<KafkaRecord, void, undefined> {
  const header = readBatchHeader(batch);
  const payload = asBuffer(batch).subarray(BATCH_HEADER_BYTES, header.batchBytes);
  const bytes = inflate(header.compression, payload, decompressedBytesMax);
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
