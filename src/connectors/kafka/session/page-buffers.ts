/*
 * Reuses the buffers of large Fetch responses. Each new one makes V8 collect garbage sooner, which took a quarter of the time that a
 * consumer's backlog cost.
 */

/** The default `max.partition.fetch.bytes` of most clients. */
export const PAGE_BUFFER_BYTES = 2 ** 20;
const SPARES_MAX = 8;

const lent = new WeakSet<ArrayBufferLike>();
/** Weak, so that an idle broker keeps none. */
const spares: WeakRef<ArrayBufferLike>[] = [];

/** A smaller page gets a buffer of its own, because a slow reader is charged only for the bytes that it has to read. */
export function allocatePage(bytes: number): Buffer {
  if (bytes < PAGE_BUFFER_BYTES / 2 || bytes > PAGE_BUFFER_BYTES) return Buffer.allocUnsafe(bytes);
  const memory = spares.pop()?.deref() ?? Buffer.allocUnsafeSlow(PAGE_BUFFER_BYTES).buffer;
  lent.add(memory);
  return Buffer.from(memory, 0, bytes);
}

/** Call it when the operating system has taken all of a response. A buffer that is never released is left to the garbage collector. */
export function releasePages(response: readonly Uint8Array[]): void {
  for (const { buffer } of response)
    if (lent.delete(buffer) && spares.length < SPARES_MAX) spares.push(new WeakRef(buffer));
}
