/**
 * The order that a queue guarantees within each group of messages.
 *
 * - `strict`: a message is delivered only after all earlier ones. Delivery may go back to one that was delivered before.
 * - `connection`: the deliveries on one connection are in order, apart from those that are flagged as redeliveries.
 * - `none`: any order.
 */
export type Order = 'strict' | 'connection' | 'none';

export interface HistoryOptions {
  readonly order?: Order;
  /** Bodies are filled up to this length. */
  readonly bodyBytes?: number;
  /** The text at the start of each body. The histories of one topic's queues share it. Default: the history's name. */
  readonly source?: string;
  /** When the broker last had a reason to forget a delivery or an acknowledgement. */
  readonly disturbedAt?: (() => number) | undefined;
  /** Default: `performance.now`. */
  readonly now?: () => number;
}

/** Messages that are stored all or not at all, in one history or several. Once one has arrived, the others must. */
export class Transaction {
  isVisible = false;
}

/** A message as a consumer gets it. */
export interface Arrival {
  readonly body: string | Uint8Array;
  /** The broker's id or offset, which must be the same in the confirmation and in every delivery. */
  readonly id?: string | number | undefined;
  readonly redelivered?: boolean | undefined;
  /** The earliest end of its lease. Until then, only a restart may bring it back. */
  readonly heldUntil?: number | undefined;
}

/** What is known of a message that may still be delivered. */
export interface Fate {
  readonly sentAt: number;
  readonly group: Group;
  readonly transaction: Transaction | undefined;
  outcome: 'unknown' | 'confirmed' | 'abandoned' | 'aborted';
  id?: Arrival['id'];
  wasDelivered?: true;
  /** Whether an acknowledgement was sent. The message may then be gone, or may return. */
  isAcking: boolean;
  /** Its last delivery since the broker's restart, and when the broker had read the acknowledgement within the lease. */
  lease?: { until: number; ackedAt?: number } | undefined;
}

export interface Group {
  /** The messages that a later one must not overtake, in the order of sending. */
  readonly waiting: Map<number, Fate>;
  lastDelivered: number;
}
