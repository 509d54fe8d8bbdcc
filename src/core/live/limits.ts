/** The limits of live traffic. */
export const LIVE_LIMITS = {
  /** Messages that are buffered for a subscriber however slow it is. A sink may set its own number. */
  bufferMessages: 100,
  /** How long a subscriber with a full buffer may read nothing before new messages for it are dropped. */
  graceMs: 2_000,
  /** The hard limits on one subscriber's buffer, even while it is reading. */
  waitingMessagesMax: 65_536,
  waitingBytesMax: 64 * 1024 * 1024,
  subscribersMax: 100_000,
  /** Requests of this node that wait for a reply. */
  pendingRequestsMax: 100_000,
  /** The longest timeout of a request: one day. */
  requestTimeoutMsMax: 86_400_000,
  /** The size of the query cache. */
  cachedRepliesMax: 10_000,
  cachedBytesMax: 64 * 1024 * 1024,
  /** The number of channels whose subscribers are cached, and the number whose stats are kept. */
  routesMax: 10_000,
  activitiesMax: 50_000,
  /**
   * The delay before this node resends its subscriptions to a node that missed an update. It doubles up to the maximum.
   */
  resyncMs: 250,
  resyncMsMax: 4_000,
  /** How long to wait for another node to acknowledge a subscription or to report its channel stats. */
  peerWaitMs: 2_000,
} as const;
