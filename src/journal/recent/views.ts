/**
 * A larger copy costs more than the garbage collection that it saves. Buffers up to this size come from Node's pool.
 */
const COPIED_BYTES_MAX = 4095;

/** Whether a read of this length returns a copy, so that the source memory can be reused. */
export function isCopied(length: number): boolean {
  return length <= COPIED_BYTES_MAX;
}

export function copyOf(memory: ArrayBufferLike, offset: number, length: number): Uint8Array {
  const copy = Buffer.allocUnsafe(length);
  copy.set(new Uint8Array(memory, offset, length));
  return copy;
}
