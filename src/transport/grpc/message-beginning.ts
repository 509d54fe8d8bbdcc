import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { NO_TAGS } from '../../core/message.ts';
import type { MessageContent } from '../../core/ports/observer.ts';

/* Reads the beginning of a protobuf message whose rest was never received. */

/** A copy of as much as is there of the first string, bytes or message field with this number. Empty if the beginning does not reach it. */
export function fieldInBeginning(beginning: Uint8Array, number: number): Buffer {
  return find(beginning, number)?.bytes ?? Buffer.alloc(0);
}

/** The `messages` of a refused send whose body is this field. */
export function bodyInBeginning(beginning: Uint8Array, number: number): readonly (() => MessageContent)[] {
  const field = find(beginning, number);
  return field === undefined
    ? []
    : [() => ({ body: field.bytes, bodyBytes: field.length, attributes: NO_TAGS })];
}

function find(
  beginning: Uint8Array,
  number: number,
): { readonly bytes: Buffer; readonly length: number } | undefined {
  const reader = new BinaryReader(beginning);
  try {
    while (reader.pos < reader.len) {
      const [found, type] = reader.tag();
      if (found === number && type === WireType.LengthDelimited) {
        const length = reader.uint32();
        return { bytes: Buffer.from(beginning.subarray(reader.pos, reader.pos + length)), length };
      }
      reader.skip(type, found);
    }
  } catch {
    // The beginning ends inside another field.
  }
  return undefined;
}
