// The LZ4 frame and block formats. Batches are stored as they arrive, so this refuses what a consumer's decoder would refuse.
import { Output, undecodable } from './output.ts';
import { xxhash32 } from './xxhash32.ts';

const FRAME_MAGIC = 0x184d2204;
const FLAG = { blockChecksums: 0x10, contentSize: 0x08, contentChecksum: 0x04 } as const;
/** The other flags must say: version 1, independent blocks (Java reads no others), no dictionary. */
const FIXED_FLAGS = { mask: 0xe3, value: 0x60 } as const;
const BLOCK_BYTES_BY_CODE: Readonly<Record<number, number>> = {
  0x40: 2 ** 16,
  0x50: 2 ** 18,
  0x60: 2 ** 20,
  0x70: 2 ** 22,
};
const UNCOMPRESSED_BLOCK = 0x80000000;
const MATCH_BYTES_MIN = 4;
const LAST_LITERALS_MIN = 5;

function fail(problem: string): never {
  throw undecodable('lz4', problem);
}

function readBlock(input: Buffer, start: number, end: number, output: Output): void {
  const blockStart = output.length;
  let at = start;
  while (at < end) {
    const token = input[at++] as number;
    let literals = token >>> 4;
    if (literals === 15)
      for (let more = 255; more === 255 && at < end; literals += more) more = input[at++] as number;
    if (literals > end - at) break;
    const isFirst = output.length === blockStart;
    output.literal(at, literals);
    at += literals;
    if (at === end && (isFirst || literals >= LAST_LITERALS_MIN)) return;
    if (end - at < 2) break;
    const distance = (input[at] as number) | ((input[at + 1] as number) << 8);
    at += 2;
    let match = token & 15;
    if (match === 15)
      for (let more = 255; more === 255 && at < end; match += more) more = input[at++] as number;
    if (distance === 0 || distance > output.length - blockStart) fail('a match points outside its block');
    output.repeat(distance, match + MATCH_BYTES_MIN);
  }
  fail('a block is cut off');
}

export function decompressLz4(input: Buffer, bytesMax: number): Buffer {
  let at = 0;
  const take = (count: number): number => {
    if (count > input.length - at) fail('the frame is cut off');
    at += count;
    return at - count;
  };
  const uint32 = (): number => input.readUInt32LE(take(4));

  if (uint32() !== FRAME_MAGIC) fail('it is not an LZ4 frame');
  const flags = input.readUInt8(take(1));
  const blockBytesMax = BLOCK_BYTES_BY_CODE[input.readUInt8(take(1))] ?? fail('the block size is invalid');
  if ((flags & FIXED_FLAGS.mask) !== FIXED_FLAGS.value)
    fail('the frame must have version 1, independent blocks and no dictionary');
  const contentBytes = flags & FLAG.contentSize ? uint32() + uint32() * 2 ** 32 : 0;
  const headerChecksum = (xxhash32(input, 4, at) >>> 8) & 0xff;
  if (input[take(1)] !== headerChecksum) fail('the header does not match its checksum');

  const output = new Output(input, bytesMax);
  for (let word = uint32(); word !== 0; word = uint32()) {
    const size = word & ~UNCOMPRESSED_BLOCK;
    const start = take(size);
    const before = output.length;
    if (word >= UNCOMPRESSED_BLOCK) output.literal(start, size);
    else readBlock(input, start, at, output);
    if (Math.max(size, output.length - before) > blockBytesMax)
      fail("a block exceeds the frame's block size");
    if (flags & FLAG.blockChecksums && uint32() !== xxhash32(input, start, start + size))
      fail('a block does not match its checksum');
  }
  const content = output.view();
  if (flags & FLAG.contentChecksum && uint32() !== xxhash32(content, 0, content.length))
    fail('the content does not match its checksum');
  if (contentBytes !== 0 && contentBytes !== content.length)
    fail('the content does not have its declared size');
  if (at !== input.length) fail('bytes follow the frame');
  return content;
}
