import type { Clock } from '../base/clock.js';

/** Identifies a call from a node to a partition, so that the call takes effect once however often it is made. See docs/adr/0090. */
export interface CallNumber {
  /** Unique to one run of the calling node. */
  readonly session: string;
  readonly number: number;
  /** The node repeats no call with a lower number. */
  readonly floor: number;
}

export interface Numbered {
  /** Only the cluster sets it. */
  readonly call?: CallNumber | undefined;
}

/**
 * A call that acts on a lease or a lock. In a cluster it may wait for a leader, so it is judged by the time of its arrival, and no lease
 * ends while such a call waits. See docs/adr/0101.
 */
export interface Arrival {
  /** When it reached a node, in Unix ms of message time. Only the cluster sets it. Without it, a lease is valid until it has been ended. */
  readonly arrivedAt?: number | undefined;
}

/** Whether a call has arrived at or after a deadline. The deadline must have passed on this clock too, because another node's may be ahead. */
export function isAfter({ arrivedAt }: Arrival, deadline: number, clock: Clock): boolean {
  return arrivedAt !== undefined && deadline <= arrivedAt && deadline <= clock.now();
}
