import type { ChannelName } from '../../src/core/channel-name.ts';
import type { OrderingSettings } from '../../src/core/queue-types.ts';

/** The queues of the simulated clients: a plain one, and one with ordered message groups. */
export const PLAIN = 'plain' as ChannelName;
export const FIFO = 'fifo' as ChannelName;

const ORDERINGS: readonly (OrderingSettings | undefined)[] = [
  undefined,
  { lowest: 0, normal: 4, highest: 31 },
  { lowest: 4, normal: 4, highest: 5, priorityTurns: 2 },
];

/** The priority levels of the plain queue. */
export function orderingOf(seed: number): OrderingSettings | undefined {
  return ORDERINGS[seed % ORDERINGS.length];
}

/** Below, at and above the normal priority. It follows from the random size, so that it takes no draw of its own. */
export function priorityOf(size: number): number {
  return size % 8;
}

/** Created after the faults have ended, only to make the leader write. */
export const LAST = 'last' as ChannelName;
