export const MIB = 2 ** 20;
export const P99_MS_MAX = 100;
export const TURN_MS_MAX = 100;
export const RSS_BYTES_MAX = 512 * MIB;
/** How much more memory may be counted after a case than before it. The bystander's own logs and deduplication ids grow meanwhile. */
export const KEPT_BYTES_MAX = 3 * MIB;
/** The memory account's default limits in a container of `RSS_BYTES_MAX`, and what may exceed them until the next audit. */
export const COUNTED_BYTES_MAX = RSS_BYTES_MAX / 2;
