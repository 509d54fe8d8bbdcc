// What the clients of the ledger test have seen, and the rules that it must follow.

export interface Entry {
  readonly offset: number;
  readonly value: string;
}

/** A record that a producer has sent, in the order of sending. Its value is unique. */
export interface Sent {
  readonly producer: string;
  readonly partition: number;
  readonly value: string;
  readonly transaction?: Transaction | undefined;
  /** Set when the broker has confirmed it. */
  offset?: number | undefined;
}

export interface Transaction {
  readonly name: string;
  /** `unknown` if a commit was requested and never confirmed. */
  outcome: 'committed' | 'aborted' | 'unknown';
}

/** The committed records that one Fetch returned for the offsets from `from` up to, but not including, `to`. */
export interface Read {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly entries: readonly Entry[];
}

/** A committed offset that the broker has reported, with the values that it could have had. */
export interface FetchedOffset {
  readonly name: string;
  readonly offset: number;
  /** The commit that was confirmed last before the request, and those that were running or had no answer. */
  readonly allowed: readonly number[];
}

export interface History {
  readonly sent: Sent[];
  readonly reads: Read[];
  readonly fetchedOffsets: FetchedOffset[];
  /** The committed records of each partition at the end. */
  readonly logs: Entry[][];
}

export function problemsIn(history: History): string[] {
  return [
    ...recordProblems(history),
    ...transactionProblems(history),
    ...readProblems(history),
    ...offsetProblems(history),
  ];
}

function* recordProblems({ sent, logs }: History): Iterable<string> {
  const byValue = new Map(sent.map((record, rank) => [record.value, { ...record, rank }]));
  const stored = new Set<string>();
  for (const [partition, log] of logs.entries()) {
    const lastRanks = new Map<string, number>();
    for (const [i, { offset, value }] of log.entries()) {
      const record = byValue.get(value);
      if (offset <= (log[i - 1]?.offset ?? -1)) yield `offset repeated: ${offset} in partition ${partition}`;
      if (stored.has(value)) yield `duplicated: ${value}`;
      stored.add(value);
      if (record?.partition !== partition) {
        yield `never sent: ${value} in partition ${partition}`;
        continue;
      }
      if ((record.offset ?? offset) !== offset)
        yield `offset changed: ${value} from ${record.offset} to ${offset}`;
      if (record.rank < (lastRanks.get(record.producer) ?? -1)) yield `reordered: ${value}`;
      lastRanks.set(record.producer, record.rank);
    }
  }
  for (const { value, offset, transaction } of sent) {
    const isConfirmed =
      transaction === undefined ? offset !== undefined : transaction.outcome === 'committed';
    if (isConfirmed && !stored.has(value)) yield `lost: ${value}`;
  }
}

function* transactionProblems({ sent, logs }: History): Iterable<string> {
  const stored = new Set(logs.flat().map(({ value }) => value));
  const visible = new Map<Transaction, Set<boolean>>();
  for (const { value, transaction } of sent)
    if (transaction !== undefined)
      visible.set(transaction, (visible.get(transaction) ?? new Set<boolean>()).add(stored.has(value)));
  for (const [{ name, outcome }, kinds] of visible) {
    if (kinds.size > 1) yield `partly visible: ${name}`;
    if (outcome === 'aborted' && kinds.has(true)) yield `aborted but visible: ${name}`;
  }
}

/** Every read shows its part of the final log, and together the reads cover that log. */
function* readProblems({ reads, logs }: History): Iterable<string> {
  for (const [partition, log] of logs.entries()) {
    const values = new Map(log.map(({ offset, value }) => [offset, value]));
    const unread = new Set(values.keys());
    for (const { from, to, entries } of reads.filter((read) => read.partition === partition)) {
      const expected: Entry[] = [];
      for (let offset = from; offset < to; offset++) {
        const value = values.get(offset);
        if (value !== undefined) expected.push({ offset, value });
        unread.delete(offset);
      }
      if (JSON.stringify(entries) !== JSON.stringify(expected))
        yield `read differs from the log: offsets ${from} to ${to} of partition ${partition}`;
    }
    if (unread.size > 0) yield `never consumed: ${unread.size} records of partition ${partition}`;
  }
}

function* offsetProblems({ fetchedOffsets }: History): Iterable<string> {
  for (const { name, offset, allowed } of fetchedOffsets)
    if (!allowed.includes(offset))
      yield `committed offset lost: ${name} is ${offset}, not ${allowed.join(' or ')}`;
}

/** The values that one committed offset may have. */
export class Register {
  readonly #name: string;
  #confirmed = -1;
  /** A commit without an answer may still take effect, at any later time. */
  readonly #unanswered: number[] = [];
  /** The lists of allowed values of the reads that are running. */
  readonly #reading = new Set<number[]>();

  constructor(name: string) {
    this.#name = name;
  }

  get confirmed(): number {
    return this.#confirmed;
  }

  /** Call it before each attempt to commit. Call its result if that attempt is confirmed. */
  committing(offset: number): () => void {
    this.#unanswered.push(offset);
    for (const allowed of this.#reading) allowed.push(offset);
    return () => {
      this.#unanswered.splice(this.#unanswered.indexOf(offset), 1);
      this.#confirmed = offset;
    };
  }

  async observe(read: () => Promise<number>): Promise<FetchedOffset> {
    const allowed = [this.#confirmed, ...this.#unanswered];
    this.#reading.add(allowed);
    try {
      return { name: this.#name, offset: await read(), allowed };
    } finally {
      this.#reading.delete(allowed);
    }
  }
}
