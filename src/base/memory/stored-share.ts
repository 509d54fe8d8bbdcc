/** The last part of the memory for stored state is kept for resources that hold little. */
const RESERVE_PART = 1 / 8;
/** A smaller reserve would be used up by one batch, so a limit that low has only the broker-wide alarm. */
const RESERVE_BYTES_MIN = 2 * 1024 * 1024;
/** A resource that holds no more than this is refused only by the alarm. */
const SMALL_BYTES = 16 * 1024;

/**
 * The most that one resource may hold and still grow. It falls much faster than the free memory, so the largest holder is refused first,
 * and even a thousand equal holders stop before the memory is full.
 */
export function storedShareBytes(usedBytes: number, limitBytes: number): number {
  const reserveBytes = limitBytes * RESERVE_PART;
  const freeBytes = limitBytes - usedBytes;
  if (freeBytes >= reserveBytes || reserveBytes < RESERVE_BYTES_MIN) return Infinity;
  return Math.max(SMALL_BYTES, reserveBytes * (freeBytes / reserveBytes) ** 3);
}
