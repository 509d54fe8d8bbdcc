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
  /** The queue of a source exchange is deleted by its broker when the shovel has been away for this long. */
  copyQueueExpiresMs: 24 * 60 * 60 * 1000,
} as const;
