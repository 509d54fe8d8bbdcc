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
  /** Without `--follow`, the command gives up when no backlog has shrunk for this long. */
  patienceMs: 30_000,
  /** Between two lines of progress, and two lists of RabbitMQ's queues and clients. */
  surveyMs: 3000,
  managementRequestMs: 60_000,
  /** How long a subscriber's binding here waits for its proxy queue in RabbitMQ. */
  bindingMs: 5000,
  /** A higher delivery count continues from this one. */
  deliveries: 1000,
} as const;
