export const MIGRATION_LIMITS = {
  /** Messages or queues in one request to the broker. */
  batch: 500,
  /** Of a quorum queue. After an interruption, this many are taken whatever their size. */
  quorumBatch: 64,
  /** Entries of the definitions in one request. Each is synced on its own. */
  definitions: 100,
  /** Of the bodies in one request. A larger message goes alone. */
  batchBytes: 4 * 1024 * 1024,
  /** Queues that are moved at the same time, and how long one may keep its turn. */
  parallelQueues: 8,
  turnMs: 500,
  /** The shortest pause between two looks at an empty queue. */
  pollMs: 50,
  /** The pause after a failure or a refusal, and between two polls of the end of a stream. */
  retryMs: 1000,
  /** How long to wait for a message that RabbitMQ has counted. Another consumer may have taken it. */
  deliveryMs: 1000,
  /** RabbitMQ renews the counts of quorum queues and streams every five seconds. They are believed after this long without a change. */
  staleCountsMs: 12_000,
  /** The longest time for which such a count is old. */
  statisticsMs: 6000,
  /** How long the plan waits for RabbitMQ's statistics to show the latest publishes, and how often it asks. */
  publishCountsMs: 15_000,
  publishCountsPollMs: 500,
  /** A delivery limit or a maximum length from this one on is taken for none. */
  ampleLimit: 1_000_000,
  /** A consumer that is gone for less than this may only be reconnecting. Most client libraries try again after five seconds. */
  reconnectMs: 10_000,
  /** A queue counts as polled in Polymq for this long after a client has asked for a message. */
  polledMs: 60_000,
  /** How often, and after what pause, to ask again while a quorum queue still counts the command's last consumer. */
  settlePolls: 10,
  settlePollMs: 5,
  /** How many of a queue's latest messages RabbitMQ can deliver again after a crash, because it has lost their acknowledgements. */
  repeatWindow: 5000,
  /** Without `--follow`, the command gives up when no backlog has shrunk for this long. */
  patienceMs: 30_000,
  /** Between two lines of progress, and two lists of RabbitMQ's queues and clients. */
  surveyMs: 3000,
  /** How often to ask for a virtual host that another command has, and for a list that RabbitMQ fails to make. */
  attempts: 4,
  managementRequestMs: 60_000,
  /** How long a subscriber's binding here waits for its proxy queue in RabbitMQ. */
  bindingMs: 5000,
  /** A higher delivery count continues from this one. */
  deliveries: 1000,
} as const;
