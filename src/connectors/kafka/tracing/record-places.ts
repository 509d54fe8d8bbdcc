import type { BatchLogs, BatchPage } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { channelOf, recordIdOf } from '../topics/names.ts';
import type { Topic } from '../topics/topics.ts';
import { pageAt, recordsOf, visibleBatchesOf } from './traced-records.ts';

/** The pages that one call reads. */
const PAGES_MAX = 256;
/** A message of another protocol has no offset in its id, so it is looked for among this many of each partition's newest records. */
const SEARCHED_RECORDS_MAX = 10_000;

export interface RecordPlace {
  readonly partition: number;
  readonly offset: number;
  readonly storedAt: number;
  /** The partition's last stable offset. */
  readonly stable: number;
}

/** Finds the records with some ids in a topic. Those that were aborted, compacted or deleted are not found. */
export class RecordPlaces {
  readonly found = new Map<string, RecordPlace>();
  /** The ids for which a limit has ended the search. */
  readonly unknown = new Set<string>();
  readonly #batches: BatchLogs;
  readonly #topic: Topic;
  #pagesLeft = PAGES_MAX;

  constructor(batches: BatchLogs, topic: Topic) {
    this.#batches = batches;
    this.#topic = topic;
  }

  async find(ids: readonly string[]): Promise<void> {
    const wanted = new Set(ids);
    const others: string[] = [];
    const byPartition = new Map<number, number[]>();
    for (const id of ids) {
      const [, name, partition, offset] = /^(.*)-(\d+)@(\d+)$/.exec(id) ?? [];
      const index = Number(partition);
      if (name !== this.#topic.name || index >= this.#topic.partitions) others.push(id);
      else if (byPartition.get(index)?.push(Number(offset)) === undefined)
        byPartition.set(index, [Number(offset)]);
    }
    for (const [partition, offsets] of byPartition) await this.#findAt(partition, offsets, wanted);
    const missing = (): string[] => others.filter((id) => !this.found.has(id));
    let isComplete = true;
    for (let partition = 0; partition < this.#topic.partitions && missing().length > 0; partition++)
      isComplete = (await this.#search(partition, wanted)) && isComplete;
    if (!isComplete) for (const id of missing()) this.unknown.add(id);
  }

  async #findAt(partition: number, offsets: readonly number[], wanted: ReadonlySet<string>): Promise<void> {
    let next = 0;
    for (const offset of offsets.toSorted((a, b) => a - b)) {
      if (offset < next) continue;
      const page = await this.#read(partition, offset, wanted);
      if (page === undefined) this.unknown.add(recordIdOf(this.#topic.name, partition, offset));
      else next = page.next;
    }
  }

  /** Returns whether it has read the whole partition. */
  async #search(partition: number, wanted: ReadonlySet<string>): Promise<boolean> {
    const { start, end } = (await this.#batches.describe({ channel: this.#logOf(partition) })).offsets;
    const first = Math.max(start, end - SEARCHED_RECORDS_MAX);
    for (let offset = first; offset < end;) {
      const page = await this.#read(partition, offset, wanted);
      if (page === undefined) return false;
      offset = page.next;
    }
    return first === start;
  }

  async #read(partition: number, from: number, wanted: ReadonlySet<string>): Promise<BatchPage | undefined> {
    if (this.#pagesLeft-- <= 0) return undefined;
    const log = this.#logOf(partition);
    const page = await pageAt(this.#batches, log, from);
    const { start, stable } = page.offsets;
    for (const batch of visibleBatchesOf(page)) {
      let left = SEARCHED_RECORDS_MAX;
      for (const { id, offset } of recordsOf(log, batch, Math.max(from, start))) {
        if (wanted.has(id)) this.found.set(id, { partition, offset, storedAt: batch.storedAt, stable });
        if (--left === 0) return { ...page, next: offset + 1 };
      }
    }
    return page;
  }

  #logOf(partition: number): ChannelName {
    return channelOf(this.#topic.name, partition);
  }
}
