import { NamedHistory } from '../../rig/history/named-history.js';
import { isTransactional, transactionOf } from './steps.js';

export interface Stored {
  readonly offset: number;
  readonly key: string;
}

interface Entry extends Stored {
  readonly number: number;
  readonly at: string;
}

/** Tells a history which records are owed: those that were acknowledged or committed, and that no client has deleted. */
export class Books {
  readonly history = new NamedHistory('Kafka');
  #entries: Entry[] = [];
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
      this.#entries.push({ number, at, key, offset });
      const id = transactionOf(producer);
      if (!isTransactional(producer)) this.history.confirm(number);
      else this.#open.set(id, { producer, numbers: [...(this.#open.get(id)?.numbers ?? []), number] });
    }
  }

  ended(id: string, isCommitted: boolean): void {
    for (const number of this.#open.get(id)?.numbers ?? [])
      this.history[isCommitted ? 'confirm' : 'abort'](number);
    this.#open.delete(id);
  }

  deletedRecords(at: string, before: number): void {
    for (const one of this.#entries)
      if (one.at === at && one.offset < before) this.history.acking(one.number);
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
}
