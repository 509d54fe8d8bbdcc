import { NamedHistory } from '../../support/history/named-history.ts';
import { isTransactional, transactionOf } from './steps.ts';

export interface Stored {
  readonly offset: number;
  readonly key: string;
}

interface Entry extends Stored {
  readonly number: number;
  readonly at: string;
  /** Of its batch. */
  readonly baseOffset: number;
  state: 'plain' | 'open' | 'committed' | 'aborted';
  removedBy?: 'deletion' | 'compaction';
}

/** Tells a history which records are owed: those that were acknowledged or committed, and that no client has deleted. */
export class Books {
  readonly history = new NamedHistory('Kafka');
  #entries: Entry[] = [];
  readonly #compacted = new Set<string>();
  /** By transactional id, the records of the open transaction and their last producer. */
  readonly #open = new Map<string, { readonly producer: string; readonly numbers: readonly number[] }>();

  get openProducers(): string[] {
    return [...this.#open.values()].map(({ producer }) => producer);
  }

  /** The offsets of `records` count from 0. */
  produced(
    producer: string,
    at: string,
    records: readonly Stored[],
    { errorCode, baseOffset }: { errorCode: number; baseOffset: number },
  ): void {
    if (errorCode !== 0) return;
    for (const { key, offset: delta } of records) {
      const offset = baseOffset + delta;
      // Only a plain producer's repeated batch may be stored again. Otherwise the drain finds that record twice.
      const isSame = (one: Entry): boolean => one.key === key && (key !== 'null' || one.offset === offset);
      if (producer !== 'plain' && this.#entries.some((one) => one.at === at && isSame(one))) continue;
      const number = this.history.add(`${key} in ${at}`);
      this.history.identify(number, offset);
      this.#entries.push({
        number,
        at,
        key,
        offset,
        baseOffset,
        state: isTransactional(producer) ? 'open' : 'plain',
      });
      const id = transactionOf(producer);
      if (!isTransactional(producer)) this.history.confirm(number);
      else this.#open.set(id, { producer, numbers: [...(this.#open.get(id)?.numbers ?? []), number] });
    }
  }

  ended(id: string, isCommitted: boolean): void {
    const numbers = this.#open.get(id)?.numbers ?? [];
    for (const number of numbers) this.history[isCommitted ? 'confirm' : 'abort'](number);
    for (const one of this.#entries)
      if (numbers.includes(one.number)) one.state = isCommitted ? 'committed' : 'aborted';
    this.#open.delete(id);
  }

  deletedRecords(at: string, before: number): void {
    for (const one of this.#in(at)) if (one.offset < before) this.#remove(one, 'deletion');
  }

  compacted(at: string): void {
    this.#compacted.add(at);
    const latest = new Map(this.#in(at).map((one) => [one.key, one]));
    for (const one of this.#in(at)) if (latest.get(one.key) !== one) this.#remove(one, 'compaction');
  }

  /** The records that a reader of this isolation level must be able to get. */
  readable(at: string, isCommitted: boolean): Stored[] {
    const stable = this.#in(at).find(({ state }) => state === 'open')?.offset ?? Infinity;
    return this.#in(at).filter(
      ({ offset, state, removedBy }) =>
        !removedBy && (!isCommitted || (offset < stable && state !== 'aborted')),
    );
  }

  abortedIn(at: string): number {
    return this.#in(at).filter(({ state }) => state === 'aborted').length;
  }

  isCompacted(at: string): boolean {
    return this.#compacted.has(at);
  }

  isDeleted(at: string, offset: number): boolean {
    return this.#in(at).some((one) => one.offset === offset && one.removedBy === 'deletion');
  }

  /** The first of the compacted offsets that directly precede this one, or else the offset itself. */
  gapBefore(at: string, offset: number): number {
    const last = this.#in(at).findLast((one) => one.offset < offset && one.removedBy !== 'compaction');
    return (last?.offset ?? -1) + 1;
  }

  /** The batch in which the partition starts, with the number of its records that were deleted. */
  firstBatch(at: string): { baseOffset: number; deleted: number; isAborted: boolean } | undefined {
    const first = this.#in(at).find(({ removedBy }) => removedBy !== 'deletion');
    if (first === undefined) return undefined;
    const { baseOffset, offset, state } = first;
    return { baseOffset, deleted: offset - baseOffset, isAborted: state === 'aborted' };
  }

  /** Whether a reader of this isolation level will never get some record. */
  hasUnreadable(at: string, isCommitted: boolean): boolean {
    return this.#in(at).some(
      ({ state, removedBy }) => removedBy !== undefined || (isCommitted && state === 'aborted'),
    );
  }

  isCommitted(at: string, offset: number): boolean {
    return !this.#in(at).some((one) => one.offset === offset && /open|aborted/.test(one.state));
  }

  /** Whether neither transactions nor compaction can have left offsets without a record, or ended one of Kafka's segments. */
  isPlain(at: string): boolean {
    return this.#in(at).every(({ state }) => state === 'plain') && !this.isCompacted(at);
  }

  deletedTopic(topic: string): void {
    for (const { at, number } of this.#entries) if (at.startsWith(topic)) this.history.acking(number);
    this.#entries = this.#entries.filter(({ at }) => !at.startsWith(topic));
  }

  /** Call it once for each record of a partition. */
  read(at: string, records: readonly Stored[]): void {
    for (const { key, offset } of records) {
      const entries = this.#entries.filter((one) => one.at === at && one.key === key);
      const entry = entries.find((one) => one.offset === offset) ?? entries[0];
      this.history.take(entry?.number ?? this.history.find(`${key} at ${offset} of ${at}`), offset);
    }
  }

  #in(at: string): Entry[] {
    return this.#entries.filter((one) => one.at === at);
  }

  #remove(entry: Entry, by: NonNullable<Entry['removedBy']>): void {
    if (entry.removedBy !== 'deletion') entry.removedBy = by;
    this.history.acking(entry.number);
  }
}
