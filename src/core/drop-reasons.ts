import type { BrokerError } from './errors.ts';

/**
 * Every reason for which the broker discards a message. The names are released as labels of `polymq_messages_dropped_total`, and
 * docs/reference/metrics.md explains them. `event` is the kind of the trace event. `isChosen` is false where the loss is a fault that nobody
 * asked for, and deploy/monitoring alerts on those.
 */
export const DROP_REASONS = {
  unrouted: { event: 'dropped', isChosen: true },
  filtered: { event: 'filtered', isChosen: true },
  transformed: { event: 'dropped', isChosen: true },
  duplicate: { event: 'dropped', isChosen: true },
  aborted: { event: 'dropped', isChosen: true },
  expired: { event: 'expired', isChosen: true },
  retention: { event: 'expired', isChosen: true },
  'log-retention': { event: 'expired', isChosen: true },
  compacted: { event: 'dropped', isChosen: true },
  overflow: { event: 'dropped', isChosen: true },
  // Some senders are not told, such as the publisher whose message a full MQTT session refuses.
  'queue-full': { event: 'dropped', isChosen: false },
  rejected: { event: 'dropped', isChosen: true },
  'delivery-limit': { event: 'dropped', isChosen: true },
  purged: { event: 'purged', isChosen: true },
  deleted: { event: 'dropped', isChosen: true },
  'inactive-subscriber': { event: 'dropped', isChosen: true },
  'access-denied': { event: 'dropped', isChosen: true },
  'target-missing': { event: 'dropped', isChosen: false },
  'dead-letter-unrouted': { event: 'dropped', isChosen: false },
  undeliverable: { event: 'dropped', isChosen: false },
  'delivery-failed': { event: 'dropped', isChosen: false },
  'slow-subscriber': { event: 'dropped', isChosen: false },
  loop: { event: 'dropped', isChosen: false },
  'not-stored': { event: 'dropped', isChosen: false },
  damaged: { event: 'dropped', isChosen: false },
} as const;

export type DropReason = keyof typeof DROP_REASONS;

/**
 * When a drop appears in the list of problems. `never` is for drops that somebody has asked for. `behind` is for a time to
 * live, which is meant to drop what nobody wants, and so is a problem only where consumers are working through a backlog.
 */
export const IS_PROBLEM: Readonly<Record<DropReason, 'always' | 'behind' | 'never'>> = {
  unrouted: 'never',
  filtered: 'never',
  transformed: 'never',
  duplicate: 'never',
  aborted: 'never',
  expired: 'behind',
  retention: 'always',
  'log-retention': 'never',
  compacted: 'never',
  overflow: 'always',
  'queue-full': 'always',
  rejected: 'never',
  'delivery-limit': 'always',
  purged: 'never',
  deleted: 'never',
  'inactive-subscriber': 'never',
  'access-denied': 'never',
  'target-missing': 'always',
  'dead-letter-unrouted': 'always',
  undeliverable: 'always',
  'delivery-failed': 'always',
  'slow-subscriber': 'always',
  loop: 'always',
  'not-stored': 'always',
  damaged: 'always',
};

/** Why one message is dropped: the row of the table, and the sentence for its trace. */
export interface Drop {
  readonly dropReason: DropReason;
  readonly reason: string;
}

/** For a copy that a queue refused, although it was not full. */
export function refusedCopyReason({ kind }: BrokerError): DropReason {
  return kind === 'not-found' ? 'deleted' : 'undeliverable';
}
