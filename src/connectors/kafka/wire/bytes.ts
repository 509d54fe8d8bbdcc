const TWO_TO_32 = 2 ** 32;
const TWO_TO_63 = 2 ** 63;

/** The same memory as a Buffer. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Exact up to 2^53, and rounded beyond. Java's `Long.MAX_VALUE` becomes 2^63. */
export function readInt64(bytes: Buffer, at: number): number {
  return bytes.readInt32BE(at) * TWO_TO_32 + bytes.readUInt32BE(at + 4);
}

/** Clamps to the range of an int64, so that 2^63 and `Infinity` become `Long.MAX_VALUE`. */
export function writeInt64(bytes: Buffer, value: number, at: number): void {
  const clamped = Math.max(Math.trunc(value), -TWO_TO_63);
  const isMax = clamped >= TWO_TO_63;
  bytes.writeInt32BE(isMax ? 0x7fffffff : Math.floor(clamped / TWO_TO_32), at);
  bytes.writeUInt32BE(isMax ? 0xffffffff : clamped >>> 0, at + 4);
}
