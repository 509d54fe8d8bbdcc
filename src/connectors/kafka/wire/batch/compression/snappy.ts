// Snappy, as one bare block (librdkafka) or in the framing of snappy-java: a header, and then blocks with their lengths.
import { Output, undecodable } from './output.ts';

const JAVA_MAGIC = Buffer.from('\x82SNAPPY\0', 'latin1');
const JAVA_HEADER_BYTES = 16;
/** A literal's length field from this value on says how many length bytes follow. */
const LONG_LITERAL = 60;
const LENGTH_BYTES_MAX = 5;

function fail(problem: string): never {
  throw undecodable('snappy', problem);
}

/** A block is the declared length as a varint, and then literals and copies. */
function readBlock(input: Buffer, blockStart: number, end: number, output: Output): void {
  let at = blockStart;
  const uint = (bytes: number): number => {
    if (bytes > end - at) fail('a block is cut off');
    let value = 0;
    for (let index = 0; index < bytes; index++) value |= (input[at++] as number) << (8 * index);
    return value >>> 0;
  };
  let declared = 0;
  for (let byte = 0x80, index = 0; byte >= 0x80; index++) {
    if (index === LENGTH_BYTES_MAX) fail('the length of a block is invalid');
    byte = uint(1);
    declared += (byte & 0x7f) * 128 ** index;
  }
  const start = output.length;
  while (at < end) {
    const tag = input[at++] as number;
    const kind = tag & 3;
    const field = tag >>> 2;
    if (kind === 0) {
      const count = 1 + (field < LONG_LITERAL ? field : uint(field - LONG_LITERAL + 1));
      if (count > end - at) fail('a block is cut off');
      output.literal(at, count);
      at += count;
      continue;
    }
    const distance = kind === 1 ? ((field >>> 3) << 8) | uint(1) : uint(kind === 2 ? 2 : 4);
    if (distance === 0 || distance > output.length - start) fail('a copy points outside its block');
    output.repeat(distance, kind === 1 ? (field & 7) + 4 : field + 1);
  }
  if (output.length - start !== declared) fail('a block does not have its declared length');
}

export function decompressSnappy(input: Buffer, bytesMax: number): Buffer {
  const output = new Output(input, bytesMax);
  if (input.length < JAVA_HEADER_BYTES || !JAVA_MAGIC.equals(input.subarray(0, JAVA_MAGIC.length))) {
    readBlock(input, 0, input.length, output);
    return output.view();
  }
  if (input.readInt32BE(JAVA_MAGIC.length) < 1) fail('the version of the stream is invalid');
  for (let at = JAVA_HEADER_BYTES; at < input.length;) {
    const end = input.length - at < 4 ? Infinity : at + 4 + input.readUInt32BE(at);
    if (end > input.length) fail('the stream is cut off');
    readBlock(input, at + 4, end, output);
    at = end;
  }
  return output.view();
}
