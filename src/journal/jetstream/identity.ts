/** What a leader writes into the head of its checkpoints. Its fencing records name the cluster too. */
export interface JournalIdentity {
  /** A random number of 48 bits. */
  readonly cluster: number;
  /** The number of partitions that the cluster is known to have. */
  readonly partitions: number;
  /** With several partitions: their number when the cluster got store format 13. It decides where keys belong. */
  readonly keySpace?: number | undefined;
  /** The cluster uses `NUMBERED_CALLS`. */
  readonly numbersCalls?: boolean;
  /** The number of times that an operator has accepted a loss of this partition's data. */
  readonly generation: number;
}
