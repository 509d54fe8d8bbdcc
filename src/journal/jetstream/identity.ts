/** What a leader writes into the head of its checkpoints. Its fencing records name the cluster too. */
export interface JournalIdentity {
  /** A random number of 48 bits. */
  readonly cluster: number;
  /** The number of partitions that the cluster is known to have. */
  readonly partitions: number;
  /** Only in a finalized cluster: the number of partitions that it had when it was finalized. */
  readonly keySpace?: number | undefined;
  /** The number of times that an operator has accepted a loss of this partition's data. */
  readonly generation: number;
}
