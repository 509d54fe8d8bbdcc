export const CLUSTER_LIMITS = {
  /** How long another node may take to answer from its memory. */
  answerMs: 2_000,
  /** The same for an answer that a request can do without. */
  optionalAnswerMs: 400,
  /** The same for an answer that is large, or that waits for the store. */
  slowAnswerMs: 10_000,
  /** How long an interrupted request is repeated. */
  repeatMs: 30_000,
  retryMs: 100,
  /** A node that has been silent for this long loses its exclusive queues. It must outlast a move to another NATS server. */
  silenceMs: 8_000,
  /** The interval of the background checks, and of reports that have changed. */
  tickMs: 1_000,
  /** How long a node may take to hear of a deletion that a partition has applied. */
  deletionLagMs: 1_000,
  /** The most requesters of direct replies on other nodes that are remembered as disconnected. */
  absentRequesters: 1_000,
  /** The most nodes that are remembered as having been listed. */
  rememberedNodes: 1_000,
} as const;
