import { deepEqual, equal, ok } from 'node:assert/strict';
import { buildBatch } from '../../src/connectors/kafka/wire/batch/build.ts';
import {
  AT,
  BATCH_HEADER_BYTES,
  splitBatches,
  updateCrc,
} from '../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords, type KafkaRecord } from '../../src/connectors/kafka/wire/batch/records.ts';
import { validateBatch } from '../../src/connectors/kafka/wire/batch/validate.ts';
import {
  APIS,
  decodeRequest,
  encodeRequest,
  readRequestHeader,
  type Api,
} from '../../src/connectors/kafka/wire/codec.ts';
import { KafkaError, MalformedRequest } from '../../src/connectors/kafka/wire/errors.ts';
import { javaBytes, sampleRecords, withPayload } from '../support/kafka/batches.ts';
import { randomMessage } from '../support/kafka/random-message.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

const DECOMPRESSED_BYTES_MAX = 2 ** 18;
const FEW_RECORDS = sampleRecords(8);
const MANY_RECORDS = sampleRecords(44);

/** Overwrites, inserts and removes bytes anywhere. Most of an overwritten message keeps its structure. */
function damaged(m: Mutator, input: Buffer): Buffer {
  let bytes: Buffer = Buffer.from(input);
  for (let round = 0; round < 12; round++) {
    const at = m.below(bytes.length + 1);
    if (at < bytes.length) bytes[at] = m.damageNumber(bytes[at]!, 8);
    if (at + 4 <= bytes.length) bytes.writeUInt32BE(m.damageNumber(bytes.readUInt32BE(at), 32), at);
    if (round % 4 === 0) bytes = m.damageBytes(bytes);
  }
  return bytes;
}

export const kafkaRequests: FuzzCase = (m) => {
  const api = m.pick<Api>(Object.values(APIS));
  const version = m.below(api.maxVersion + 1);
  const sent = randomMessage(m, api.request, version);
  const frame = damaged(m, Buffer.concat(encodeRequest(api, version, 1, sent, m.word(8))).subarray(4));
  const request = attempt(MalformedRequest, () => {
    const header = readRequestHeader(frame);
    return decodeRequest(header.api ?? api, header.apiVersion, header.body);
  });
  if (!m.isDamaged) deepEqual(request, sent);
  return !(request instanceof MalformedRequest);
};

function randomBatch(m: Mutator): readonly [Buffer, readonly KafkaRecord[]] {
  const bytes = (): Buffer | null => (m.chance(0.2) ? null : m.bytes(m.pick([3, 200])));
  if (m.chance(0.5)) {
    const records = Array.from({ length: 1 + m.below(5) }, (_, offset) => ({
      offset,
      timestamp: m.below(2 ** 20) * m.pick([1, 2 ** 32]) - 1,
      key: bytes(),
      value: bytes(),
      headers: m.some(3, () => ({ name: m.word(5), value: bytes() })),
    }));
    return [damagedPayload(m, buildBatch(records), 'none'), records];
  }
  const compression = m.pick(['gzip', 'snappy', 'lz4', 'zstd'] as const);
  if (compression === 'gzip' || m.chance(0.3))
    return [damagedPayload(m, javaBytes(compression), compression), MANY_RECORDS];
  const payload = javaBytes(
    ({ snappy: 'bareSnappy', lz4: 'checkedLz4', zstd: 'sizedZstd' } as const)[compression],
  );
  return [withPayload(javaBytes('none'), compression, damaged(m, payload)), FEW_RECORDS];
}

/** The length and the CRC stay right, so that the damage reaches the decoders. */
function damagedPayload(m: Mutator, batch: Buffer, compression: Parameters<typeof withPayload>[1]): Buffer {
  return withPayload(batch, compression, damaged(m, batch.subarray(BATCH_HEADER_BYTES)));
}

export const kafkaBatches: FuzzCase = (m) => {
  const [whole, sent] = randomBatch(m);
  const batch = m.chance(0.2)
    ? Buffer.concat([damaged(m, whole.subarray(0, BATCH_HEADER_BYTES)), whole.subarray(BATCH_HEADER_BYTES)])
    : whole;
  if (batch.length > AT.attributes) updateCrc(batch);
  const parts = attempt(KafkaError, () => splitBatches(batch));
  const valid = attempt(KafkaError, () => validateBatch(batch, {}, DECOMPRESSED_BYTES_MAX));
  if (valid instanceof KafkaError) {
    ok(m.isDamaged, valid);
    return false;
  }
  // Whatever passes is stored, so it must be readable.
  deepEqual(parts, [batch]);
  const records = [...readRecords(batch)];
  equal(records.length, valid.header.recordCount);
  equal(Math.max(-1, ...records.map(({ timestamp }) => timestamp)), valid.maxTimestamp);
  if (!m.isDamaged) deepEqual(records, sent);
  return true;
};
