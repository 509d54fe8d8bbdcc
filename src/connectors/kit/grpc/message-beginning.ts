import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';

const NO_BYTES = Buffer.alloc(0);

/**
 * A copy of the first string, bytes or message field with this number, from the beginning of a protobuf message. It is as much of
 * the field as is there, and empty if the beginning does not reach it.
 */
export function fieldInBeginning(beginning: Uint8Array, number: number): Buffer {
  const reader = new BinaryReader(beginning);
  try {
    while (reader.pos < reader.len) {
      const [found, type] = reader.tag();
      if (found === number && type === WireType.LengthDelimited) {
        const length = reader.uint32();
        return Buffer.from(beginning.subarray(reader.pos, reader.pos + length));
      }
      reader.skip(type, found);
    }
  } catch {
    // The beginning ends inside another field.
  }
  return NO_BYTES;
}
