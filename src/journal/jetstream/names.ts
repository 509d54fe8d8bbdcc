/** The NATS streams and subjects of one journal. There is one stream for the log and one for its checkpoints. */
export interface JournalNames {
  readonly stream: string;
  readonly checkpoints: string;
  /** The subject of the fencing records. */
  readonly fencingRecord: string;
  /** The subject of an extent's messages. */
  extent(number: number): string;
  /** The extent number in a subject, or undefined for other subjects. */
  extentOf(subject: string): number | undefined;
  /** The wildcard for all subjects of the log. */
  readonly all: string;
  readonly allCheckpoints: string;
  readonly head: string;
  /** The prefix of the subjects on which the checkpoints' stream witnesses node leases. The journal ignores them. */
  readonly witness: string;
  checkpoint(id: string): string;
  /** The checkpoint id in a subject, or undefined for other subjects. */
  checkpointOf(subject: string): string | undefined;
}

/** `prefix` identifies the cluster and consists of letters, digits, `-` and `_`. */
export function journalNames(prefix: string, partition: number): JournalNames {
  const base = `${prefix}.journal.${partition}`;
  const checkpoints = `${prefix}.checkpoint.${partition}`;
  return {
    stream: `${prefix}-journal-${partition}`,
    checkpoints: `${prefix}-checkpoint-${partition}`,
    fencingRecord: `${base}.mark`,
    extent: (number) => `${base}.extent.${number}`,
    extentOf: (subject) => {
      const number = withoutPrefix(`${base}.extent.`, subject);
      return number === undefined ? undefined : Number(number);
    },
    all: `${base}.>`,
    allCheckpoints: `${checkpoints}.>`,
    head: `${checkpoints}.head`,
    witness: `${checkpoints}.witness`,
    checkpoint: (id) => `${checkpoints}.data.${id}`,
    checkpointOf: (subject) => withoutPrefix(`${checkpoints}.data.`, subject),
  };
}

/** Returns the cluster's highest partition number among these streams plus one, or 0 if it has no journal. */
export function partitionCount(prefix: string, streams: readonly string[]): number {
  const numbers = streams.map((stream) => withoutPrefix(`${prefix}-journal-`, stream) ?? '');
  return Math.max(0, ...numbers.filter((text) => /^\d+$/.test(text)).map((text) => Number(text) + 1));
}

function withoutPrefix(prefix: string, subject: string): string | undefined {
  return subject.startsWith(prefix) ? subject.slice(prefix.length) : undefined;
}
