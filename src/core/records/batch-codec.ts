import { ByteReader, type ByteWriter } from '../../base/bytes.ts';
import { NO_PRODUCER, type BatchHeader, type BatchKind, type StoredBatch } from '../batch-types.ts';
import { MessageView, type Translators } from '../message-codec.ts';

/*
 * A stored batch is the byte `BATCH`, with which no stored message begins, and the index of its kind (u8). Then follow, as varints, its
 * offset, count, `maxTime` plus one, producer id plus one, epoch and first sequence. Then come the client id (text) and the body.
 */
const BATCH = 0x80;
const KINDS: readonly BatchKind[] = ['records', 'transactional', 'commit', 'abort'];

/** Enough for the header of a batch with a short client id. */
export const BATCH_HEADER_BYTES = 96;

export function isBatch(payload: Uint8Array): boolean {
  return payload[0] === BATCH;
}

export function writeBatch(
  w: ByteWriter,
  batch: BatchHeader & { readonly body: Uint8Array },
  offset: number,
): void {
  w.u8(BATCH);
  w.u8(KINDS.indexOf(batch.kind));
  w.varint(offset);
  w.varint(batch.count);
  w.varint(batch.maxTime + 1);
  w.varint(batch.producerId + 1);
  w.varint(batch.producerEpoch);
  w.varint(batch.firstSequence);
  w.text(batch.clientId);
  w.bytes(batch.body);
}

/** The body is a view of `payload`. */
export function readBatch(payload: Uint8Array, storedAt: number): StoredBatch {
  const r = new ByteReader(payload, 1);
  const kind = KINDS[r.u8()];
  if (kind === undefined) throw new RangeError('Cannot decode a stored batch: its kind is unknown');
  return {
    kind,
    offset: r.varint(),
    count: r.varint(),
    maxTime: r.varint() - 1,
    producerId: r.varint() - 1,
    producerEpoch: r.varint(),
    firstSequence: r.varint(),
    clientId: r.text(),
    storedAt,
    body: payload.subarray(r.at),
    message: undefined,
  };
}

/** Describes a single message of a batch log as a batch. */
export function messageAsBatch(
  payload: Uint8Array,
  translators: Translators,
  { offset, storedAt }: Pick<StoredBatch, 'offset' | 'storedAt'>,
): StoredBatch {
  const { id, clientId, note, metadata, tags, origin, body } = new MessageView(payload, translators);
  return {
    kind: 'records',
    offset,
    count: 1,
    maxTime: storedAt,
    producerId: NO_PRODUCER,
    producerEpoch: 0,
    firstSequence: 0,
    clientId,
    storedAt,
    body,
    message: { id, note, metadata, tags: [...tags], origin },
  };
}
