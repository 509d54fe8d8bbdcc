// Big-endian integers for the frames of every message. Unlike Buffer's methods, these never throw: the caller checks the bounds.

export function readShort(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

export function readLong(bytes: Uint8Array, at: number): number {
  return ((readShort(bytes, at) << 16) | readShort(bytes, at + 2)) >>> 0;
}

export function readLongLong(bytes: Uint8Array, at: number): number {
  return readLong(bytes, at) * 0x1_0000_0000 + readLong(bytes, at + 4);
}

/** Returns the offset after the integer. */
export function writeShort(bytes: Uint8Array, value: number, at: number): number {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
  return at + 2;
}

/** Returns the offset after the integer. */
export function writeLong(bytes: Uint8Array, value: number, at: number): number {
  writeShort(bytes, value >>> 16, at);
  return writeShort(bytes, value, at + 2);
}
