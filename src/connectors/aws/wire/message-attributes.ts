import { md5Hex } from './md5.ts';

/** One typed attribute of a message. Text is UTF-8; binary values are their bytes. */
export interface MessageAttribute {
  readonly name: string;
  /** `String`, `Number` or `Binary`, with an optional custom suffix after a dot, such as `Number.int`. */
  readonly dataType: string;
  readonly value: string | Uint8Array;
}

const TEXT = 1;
const BINARY = 2;

/**
 * Encodes attributes in AWS's canonical form, over which their MD5 is computed and in which they are stored. They are
 * sorted by name. Each has u32 length + name, u32 length + type, one byte (1 for text, 2 for binary), and u32 length +
 * value, all big-endian.
 */
export function encodeAttributes(attributes: readonly MessageAttribute[]): Buffer {
  const sorted =
    attributes.length > 1 ? [...attributes].sort((a, b) => (a.name < b.name ? -1 : 1)) : attributes;
  let size = 0;
  for (const attribute of sorted) size += attributeSize(attribute) + 13;
  const out = Buffer.allocUnsafe(size);
  let at = 0;
  for (const { name, dataType, value } of sorted) {
    at = writeText(out, at, name);
    at = writeText(out, at, dataType);
    if (typeof value === 'string') {
      out[at++] = TEXT;
      at = writeText(out, at, value);
    } else {
      out[at++] = BINARY;
      out.writeUInt32BE(value.length, at);
      out.set(value, at + 4);
      at += 4 + value.length;
    }
  }
  return out;
}

/** The bytes that an attribute adds to its message's size: its name, type and value. */
export function attributeSize({ name, dataType, value }: MessageAttribute): number {
  return (
    Buffer.byteLength(name) +
    Buffer.byteLength(dataType) +
    (typeof value === 'string' ? Buffer.byteLength(value) : value.length)
  );
}

function writeText(out: Buffer, at: number, text: string): number {
  const size = out.write(text, at + 4, 'utf8');
  out.writeUInt32BE(size, at);
  return at + 4 + size;
}

/** Decodes `encodeAttributes`. Binary values are views of `bytes`. Throws RangeError if the bytes are truncated. */
export function decodeAttributes(bytes: Buffer): MessageAttribute[] {
  const out: MessageAttribute[] = [];
  let at = 0;
  const block = (): Buffer => {
    const size = bytes.readUInt32BE(at);
    const start = at + 4;
    if (start + size > bytes.length) throw new RangeError('A stored message attribute is truncated');
    at = start + size;
    return bytes.subarray(start, at);
  };
  while (at < bytes.length) {
    const name = block().toString('utf8');
    const dataType = block().toString('utf8');
    const kind = bytes.readUInt8(at++);
    const value = block();
    out.push({ name, dataType, value: kind === BINARY ? value : value.toString('utf8') });
  }
  return out;
}

/** The MD5 of attributes as AWS computes it. For an empty list, AWS omits the field instead. */
export function attributesMd5(attributes: readonly MessageAttribute[]): string {
  return md5Hex(encodeAttributes(attributes));
}
