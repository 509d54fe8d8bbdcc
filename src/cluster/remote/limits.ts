/** Bounds of one link between two nodes. */
export interface LinkLimits {
  /** While so much waits to be written, consumers get no more credit. */
  readonly congestedBytes: number;
  /** While so much waits, what would store more is refused: sends, appends, letters. */
  readonly waitingBytesMax: number;
  /** With so much waiting the link is given up: nothing else bounds settlements and answers. */
  readonly backlogBytesMax: number;
  /** One call or answer. */
  readonly frameBytesMax: number;
  /** Calls of `Links.call` that wait, and attachments. */
  readonly sessionsMax: number;
  /** How long `close` waits for what is to be written. */
  readonly closeTimeoutMs: number;
}

export const LINK_LIMITS: LinkLimits = {
  congestedBytes: 4 << 20,
  waitingBytesMax: 256 << 20,
  backlogBytesMax: 1536 << 20,
  frameBytesMax: 768 << 20,
  sessionsMax: 100_000,
  closeTimeoutMs: 2_000,
};

/** Bounds of one attachment to a partition. */
export const PARTITION_LIMITS = {
  /** Bodies in one answer to a receive or a read of a log; one message always passes. */
  answerBytesMax: 256 << 20,
  /** What a consumer's credit is worth at the owner at a time; the rest is passed on while the link keeps up. */
  windowMessages: 2_048,
  windowBytes: 1 << 20,
  /** How often the owner looks whether a `single` consumer has become the active one: the core does not tell. */
  activeLookMs: 200,
  /** So many leases without an end are remembered before the owner asks which of them still hold. */
  leasesUncheckedMax: 16_384,
  /** Closed subscriptions whose durable position can still be advanced. */
  closedSubscriptionsMax: 1_024,
} as const;
