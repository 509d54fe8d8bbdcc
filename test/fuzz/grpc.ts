import { deepEqual, ok } from 'node:assert/strict';
import { GrpcError } from '../../src/transport/grpc/status-codes.ts';
import { MessageReader, type Compression } from '../../src/transport/grpc/message-reader.ts';
import { attempt, type FuzzCase } from './mutator.ts';

const MESSAGE_BYTES_MAX = 300;

interface Outcome {
  readonly messages: [Buffer, boolean][];
  readonly end: 'complete' | 'truncated' | 'refused';
}

function read(pieces: readonly Buffer[], compression: Compression): Outcome {
  const messages: Outcome['messages'] = [];
  const reader = new MessageReader(
    { message: (...one) => messages.push(one) },
    compression,
    MESSAGE_BYTES_MAX,
  );
  for (const piece of pieces) {
    if (attempt(GrpcError, () => reader.push(piece)) instanceof GrpcError)
      return { messages, end: 'refused' };
    ok(reader.heldBytes <= MESSAGE_BYTES_MAX);
  }
  return { messages, end: reader.isMidMessage ? 'truncated' : 'complete' };
}

/** The oracle: a reader that has the whole body. */
function readWhole(body: Buffer, flagMax: number): Outcome {
  const messages: Outcome['messages'] = [];
  for (let rest = body; rest.length > 0;) {
    if (rest.length < 5) return { messages, end: 'truncated' };
    const [flag, length] = [rest.readUInt8(0), rest.readUInt32BE(1)];
    if (flag > flagMax || length > MESSAGE_BYTES_MAX) return { messages, end: 'refused' };
    if (rest.length < 5 + length) return { messages, end: 'truncated' };
    messages.push([rest.subarray(5, 5 + length), flag === 1]);
    rest = rest.subarray(5 + length);
  }
  return { messages, end: 'complete' };
}

export const grpcMessages: FuzzCase = (m) => {
  const compression = m.pick<Compression>(['identity', 'gzip']);
  const flagMax = compression === 'gzip' ? 1 : 0;
  const framed = m.some(8, () => {
    const bytes = m.chance(0.1)
      ? Buffer.alloc(MESSAGE_BYTES_MAX - 1 + m.below(3), m.below(256))
      : m.bytes(m.pick([0, 5, 200]));
    return Buffer.concat([
      m.damageUint(m.below(flagMax + 1), 1),
      m.damageUint(bytes.length, 4),
      m.damageBytes(bytes),
    ]);
  });
  const body = m.damageBytes(Buffer.concat(framed));
  const expected = readWhole(body, flagMax);
  deepEqual(read([body], compression), expected);
  deepEqual(read(m.split(body), compression), expected);
  return expected.end === 'complete';
};
