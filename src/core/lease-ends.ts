// Why a lease ends without an acknowledgement, and what that means for its message's delivery limit. See docs/adr/0097.

/** What the end of a lease does to the delivery that it ends. */
type Effect =
  /** It counts. If it was the last one allowed, the message is dead-lettered or dropped. */
  | 'counts'
  /** It counts, unless it was the last one allowed. The message then gets that delivery again. */
  | 'counts-unless-last'
  /** It does not count. A client may have seen the message, so the next delivery is marked as redelivered. */
  | 'redelivers'
  /** It does not count, and leaves no mark on the next delivery. */
  | 'nothing';

/**
 * What a protocol's delivery limit counts. `every-return`: each delivery that a consumer has had and has not acknowledged.
 * `only-failures`: a consumer can also give a message back, or be too slow, without having failed.
 */
export type Counting = 'every-return' | 'only-failures';

/** The only place that decides whether a delivery counts, for queues and for windows. */
const EFFECTS = {
  /** The consumer says that it could not handle the message, or the target of a push has refused it. */
  failed: 'counts',
  /** The consumer gives the message back, and does not call that a failure. */
  returned: { 'every-return': 'counts', 'only-failures': 'nothing' },
  /** The lease or its group's lock has reached its deadline, and the consumer is known to have had the message. */
  expired: 'counts',
  /** The broker has taken the message from a connected consumer that was slower than its acknowledgement timeout. */
  'timed-out': { 'every-return': 'counts', 'only-failures': 'nothing' },
  /** The consumer has closed its channel, session or connection, or has lost it. */
  disconnected: 'counts',
  /** The message has never left the broker. */
  unsent: 'nothing',
  /** The broker or an operator has taken the message back for a reason of its own, such as the order of its group. */
  recalled: 'nothing',
  /** The message has left the broker, but nobody knows whether it has reached the consumer. */
  unconfirmed: 'counts-unless-last',
  /** A single node has stopped or crashed during the lease. A message that crashes the broker must still come near its limit. */
  restarted: 'counts-unless-last',
  /** A node or a leader of the cluster has stopped or failed during the lease. */
  interrupted: 'redelivers',
  /** The consumer's channel or connection has closed after the broker, for a reason of its own, refused what may be the message's copy. */
  refused: 'counts-unless-last',
} as const satisfies Record<string, Effect | Record<Counting, Effect>>;

export type LeaseEndCause = keyof typeof EFFECTS;

/** The causes that mean the same in every protocol. */
export type PlainCause = {
  [C in LeaseEndCause]: (typeof EFFECTS)[C] extends Effect ? C : never;
}[LeaseEndCause];

/** The facts about the end of a lease. A cause on which the protocols disagree comes with the protocol's way to count. */
export type LeaseEnd =
  | { readonly cause: PlainCause }
  | { readonly cause: Exclude<LeaseEndCause, PlainCause>; readonly counting: Counting };

export const LEASE_END_CAUSES = Object.keys(EFFECTS) as readonly LeaseEndCause[];

function effectOf(end: LeaseEnd): Effect {
  const row: Effect | Record<Counting, Effect> = EFFECTS[end.cause];
  return typeof row === 'string' ? row : row[(end as { readonly counting: Counting }).counting];
}

/** Whether the delivery counts. `isLast` says whether it was the last one that the message's limit allows. */
export function counts(end: LeaseEnd, isLast: boolean): boolean {
  const effect = effectOf(end);
  return effect === 'counts' || (effect === 'counts-unless-last' && !isLast);
}

/** Whether the end can dead-letter or drop a message. */
export function mayUseUpLimit(end: LeaseEnd): boolean {
  return counts(end, true);
}

/** Whether the next delivery is marked as redelivered even if this one does not count. */
export function marksRedelivery(end: LeaseEnd): boolean {
  return effectOf(end) !== 'nothing';
}

/** Requeues at the old position, or at the tail with a new sequence. Dead-letters at the delivery limit. */
export type Nack = LeaseEnd & {
  readonly kind: 'nack';
  readonly to: 'origin' | 'tail';
  readonly delayMs?: number | undefined;
};

/** Returns messages to their old position, so that a message group keeps its order. */
export function requeue(cause: PlainCause, delayMs?: number): Nack {
  return { kind: 'nack', to: 'origin', cause, ...(delayMs !== undefined && { delayMs }) };
}

/** A node that stops closes its clients' connections and cuts its own deliveries short. None of that is the consumers' failure. */
export function whileStopping(nack: Nack, broker: 'single node' | 'cluster'): Nack {
  if (broker === 'cluster') return counts(nack, false) ? { ...nack, cause: 'interrupted' } : nack;
  return nack.cause === 'disconnected' ? { ...nack, cause: 'restarted' } : nack;
}
