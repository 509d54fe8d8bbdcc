import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';

type Bounded = Pick<CoreContext, 'pipeline' | 'limits'>;

/** The hard backlog limit, as a multiple of the limit for sends, so that sends are always refused first. */
const RESERVE = 2;
const SMALL_BATCHES = {
  bytesMax: 32 * 1024,
  part: 1 / 2,
  reserveBytesMin: 4 << 20,
  reserveBytesMax: 32 << 20,
};

export const BEHIND = 'the store cannot keep up with writes';

/** Whether the write backlog is too large to accept messages or changes. Deliveries continue. */
export function isBehind({ pipeline, limits }: Bounded): boolean {
  return pipeline.commonBacklogBytes > limits.backlogBytesMax;
}

/**
 * Whether a large batch would use the part of the write backlog that is reserved for small batches. A flood is thus refused
 * before the alarm stops all senders.
 */
export function crowdsOut({ pipeline, limits }: Bounded, batchBytes: number): boolean {
  const reserveBytes = limits.backlogBytesMax * SMALL_BATCHES.part;
  if (batchBytes <= SMALL_BATCHES.bytesMax || reserveBytes < SMALL_BATCHES.reserveBytesMin) return false;
  return (
    pipeline.backlogBytes > limits.backlogBytesMax - Math.min(reserveBytes, SMALL_BATCHES.reserveBytesMax)
  );
}

/**
 * Whether the write backlog exceeds the hard limit. Dispatch stops, and only settlements that end a delivery
 * are accepted. Their number is bounded, so a disk that never answers cannot exhaust memory.
 */
export function isFarBehind({ pipeline, limits }: Bounded): boolean {
  return pipeline.commonBacklogBytes > limits.backlogBytesMax * RESERVE;
}

/** Throws `unavailable` when the write backlog exceeds the hard limit. */
export function refuseWhenFarBehind(core: Bounded): void {
  if (isFarBehind(core)) throw new BrokerError('unavailable', BEHIND);
}
