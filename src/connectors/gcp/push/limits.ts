/** The limits of push delivery: those that Google documents, and some of our own. */
export const PUSH_LIMITS = {
  /** The limit on concurrent requests starts at `windowStart`, and grows with every success up to `windowMax`. */
  windowStart: 3,
  windowMax: 1000,
  /** The pause after a failure. It doubles with each further failure. */
  backoffMinMs: 100,
  backoffMaxMs: 60_000,
  /** The limit on the bodies of one subscription's requests in flight. One larger message still passes. */
  bytesMax: 32 * 1024 * 1024,
  /** How much longer a lease lasts than its request's timeout, so that the request's result settles the message. */
  leaseMarginMs: 5_000,
} as const;
