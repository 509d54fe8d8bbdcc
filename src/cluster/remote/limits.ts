/** The limits of one link between two nodes. */
export interface LinkLimits {
  /** While this many bytes wait to be sent, consumers get no more credit. */
  readonly congestedBytes: number;
  /**
   * While this many bytes wait to be sent, calls that store messages are refused: sends, appends and outbox messages.
   */
  readonly waitingBytesMax: number;
  /** Above this many waiting bytes the link is aborted, because nothing else limits settlements and answers. */
  readonly backlogBytesMax: number;
  /** The size of one call or answer. */
  readonly frameBytesMax: number;
  /** The number of open sessions: pending `Links.call` calls plus attachments to partitions. */
  readonly sessionsMax: number;
  /** How long `close` waits for the remaining frames to be sent. */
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

/** The limits of one attachment to a partition. */
export const PARTITION_LIMITS = {
  /** Total body bytes in the answer to a receive, a browse or a read of a log. One message is always allowed. */
  answerBytesMax: 256 << 20,
  /** How much of a remote consumer's credit the leader's core gets at a time. More follows while the link keeps up. */
  windowMessages: 2_048,
  windowBytes: 1 << 20,
  /**
   * How often the leader checks whether a `single` consumer has become active, because the core has no event for it.
   */
  activePollMs: 200,
  /** How many closed subscriptions are kept, so that their durable position can still be advanced. */
  closedSubscriptionsMax: 1_024,
} as const;
