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

/** The same bytes in fewer views: those that lie back to back in one buffer become one. Nothing is copied. */
export function joinAdjacent(views: readonly Uint8Array[]): Uint8Array[] {
  const runs: { readonly buffer: ArrayBufferLike; readonly start: number; end: number }[] = [];
  for (const { buffer, byteOffset, length } of views) {
    const last = runs.at(-1);
    if (last?.end === byteOffset && last.buffer === buffer) last.end += length;
    else runs.push({ buffer, start: byteOffset, end: byteOffset + length });
  }
  return runs.map(({ buffer, start, end }) => Buffer.from(buffer, start, end - start));
}
