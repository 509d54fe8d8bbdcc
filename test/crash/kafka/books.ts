/* What the clients of the Kafka ledger have seen, and the rules for offsets. */
import { isDeepStrictEqual } from 'node:util';
import { audit } from '../../support/history/named-history.ts';
import { Violation } from '../../support/history/violation.ts';
import { Sends } from '../ledgers/sends.ts';

export interface Entry {
  readonly offset: number;
  readonly body: string;
}

/** The committed records of a partition from the offset `from` up to, but not including, `to`. */
export interface Read {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly entries: readonly Entry[];
}

export const recordId = (partition: number, offset: number): string => `${partition}/${offset}`;

export class Books {
  readonly records = new Sends('records', 'strict');
  readonly reads: Read[] = [];

  /** `logs` are reads of whole partitions. */
  *recordProblems(logs: readonly Read[], asOf?: number): Iterable<string> {
    const held = logs.flatMap(({ partition, entries }) =>
      entries.map(({ offset, body }) => ({ body, id: recordId(partition, offset) })),
    );
    yield* this.records.problemsIn(held, asOf);
    for (const { partition, entries } of logs)
      for (const [i, { offset }] of entries.entries())
        if (offset <= (entries[i - 1]?.offset ?? -1)) yield `offset repeated: ${recordId(partition, offset)}`;
  }

  /** Every read shows its part of the final log, and together the reads cover that log. */
  *readProblems(logs: readonly Read[]): Iterable<string> {
    for (const { partition, entries: log } of logs) {
      const byOffset = new Map(log.map((entry) => [entry.offset, entry]));
      const consumed = new Set<string>();
      for (const { from, to, entries } of this.reads.filter((read) => read.partition === partition)) {
        const expected = Array.from({ length: to - from }, (_, i) => byOffset.get(from + i) ?? []).flat();
        for (const { offset } of expected) consumed.add(String(offset));
        if (!isDeepStrictEqual(entries, expected))
          yield `read differs from the log: offsets ${from} to ${to} of partition ${partition}`;
      }
      const claims = log.map(({ offset }) => [String(offset), 'owed'] as const);
      const { violations } = audit(`the group's offsets of partition ${partition}`, claims, consumed);
      yield* violations.map(({ message }) => message);
    }
  }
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

  /** Rejects unless it reads the commit that was confirmed last, or one that was running or had no answer. */
  async observe(read: () => Promise<number>): Promise<number> {
    const allowed = [this.#confirmed, ...this.#unanswered];
    this.#reading.add(allowed);
    const offset = await read().finally(() => this.#reading.delete(allowed));
    if (allowed.includes(offset)) return offset;
    throw new Violation(
      'lost',
      `committed offset lost: ${this.#name} is ${offset}, not ${allowed.join(' or ')}`,
    );
  }
}
