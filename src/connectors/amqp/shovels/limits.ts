export const SHOVEL_LIMITS = {
  shovels: 1000,
  /** In the list of one endpoint. */
  uris: 16,
  /** The largest prefetch count that AMQP can carry. A definition's 0 means this too. */
  prefetch: 65_535,
  /** A certificate or key that a URI names. */
  fileBytes: 1024 * 1024,
  /** Default of the URI's `connection_timeout`. */
  connectMs: 30_000,
  /** The delay before a new connection doubles up to this, unless `reconnect-delay` is longer. */
  reconnectDelayMsMax: 30_000,
  /** The delay before refused messages are published again doubles between these two. */
  retryMsMin: 100,
  retryMsMax: 10_000,
  /** How long each step of a stop waits for the other broker. */
  stopStepMs: 2000,
  /** The queue of a source exchange in this broker expires this long after its shovel is gone, if a crash has kept it from being deleted. */
  copyQueueExpiresMs: 24 * 60 * 60 * 1000,
  /** How often a waiting shovel renews that queue in another broker, where an earlier release or the user has given it an expiry. */
  copyQueueRenewalMs: 60 * 60 * 1000,
  /** How often a shovel checks whether it has emptied a queue that it replaces. */
  replacedQueuePollMs: 1000,
} as const;
