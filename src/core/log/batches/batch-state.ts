import { hasEntries } from '../../../base/has-entries.ts';
import {
  NO_PRODUCER,
  type AbortedTransaction,
  type BatchHeader,
  type LogOffsets,
} from '../../batch-types.ts';
import type { EventIndex } from '../event-index.ts';
import { isMarker, Producers, type ProducerState } from './producers.ts';
import { Window, type WindowChange } from '../windows/window.ts';

interface Aborted extends AbortedTransaction {
  /** No transaction that ends later starts before this offset, so a search can stop here. */
  readonly laterStartAt: number;
}

/** The state of a batch log besides its index, as a checkpoint stores it. */
export interface SavedBatchState {
  readonly start: number;
  readonly next: number;
  readonly producers: readonly (readonly [number, ProducerState])[];
  readonly open: readonly (readonly [number, number])[];
  readonly aborted: readonly Aborted[];
  readonly windows?: readonly (readonly [string, WindowChange])[] | undefined;
}

const NO_WINDOWS: NonNullable<SavedBatchState['windows']> = [];

/**
 * The offsets, producers and transactions of one batch log. It changes when a batch is written, so that the next batch can be checked at
 * once. Only `end` and the stable offset wait until the batch is durable.
 */
export class BatchState {
  readonly producers = new Producers();
  readonly #index: EventIndex;
  start = 0;
  /** One past the last durable record. */
  end = 0;
  /** The offset that the next record gets. */
  next = 0;
  /** Rises when batches are replaced or removed, which may renumber the events in the index. */
  revision = 0;
  /** Called when more can be read, or the log is gone. */
  readonly waiters = new Set<() => void>();
  /** The records that each open transaction has stored through this leader, by producer. An abort counts them as dropped. */
  readonly openRecords = new Map<number, number>();
  /** The records that have been committed through this leader. Unlike offsets, it leaves out markers and aborted records. */
  committedRecords = 0;
  /** By name. Most logs have none. */
  windows: Map<string, Window> | undefined;
  /** In the order of their markers. */
  #aborted: Aborted[] = [];
  /** The transactions whose markers are not yet durable, in the order of their markers. */
  readonly #ending: Omit<AbortedTransaction, 'producerId'>[] = [];

  constructor(index: EventIndex) {
    this.#index = index;
  }

  get stable(): number {
    let stable = Math.min(this.end, this.#firstOpen());
    for (const { firstOffset } of this.#ending) stable = Math.min(stable, firstOffset);
    return Math.max(stable, this.start);
  }

  get offsets(): LogOffsets {
    return { start: this.start, stable: this.stable, end: this.end };
  }

  #firstOpen(): number {
    let first = Infinity;
    for (const offset of this.producers.open.values()) first = Math.min(first, offset);
    return first;
  }

  /** Gives an offset to the single message that is the index's newest event. */
  addMessage(storedAt: number): void {
    this.#index.setOffsets(this.#index.end - 1, ++this.next, storedAt);
    this.committedRecords++;
  }

  /** Gives the offsets from `offset` on to the batch that is the index's newest event. */
  addBatch(batch: BatchHeader, offset: number, storedAt: number): void {
    const { producerId } = batch;
    this.next = offset + batch.count;
    this.#index.setOffsets(this.#index.end - 1, this.next, batch.maxTime);
    if (producerId === NO_PRODUCER) return;
    const firstOffset = isMarker(batch) ? this.producers.open.get(producerId) : undefined;
    this.producers.record(batch, offset, storedAt);
    if (firstOffset === undefined) return;
    this.#ending.push({ firstOffset, markerOffset: offset });
    if (batch.kind !== 'abort') return;
    const laterStartAt = Math.min(this.#firstOpen(), this.next);
    this.#aborted.push({ producerId, firstOffset, markerOffset: offset, laterStartAt });
  }

  /** Takes back the offsets from `offset` on, after a failed write. The caller restores the producer. */
  truncate(offset: number): void {
    this.next = offset;
    while ((this.#ending.at(-1)?.markerOffset ?? -1) >= offset) this.#ending.pop();
    while ((this.#aborted.at(-1)?.markerOffset ?? -1) >= offset) this.#aborted.pop();
  }

  /** The records before `end` are durable. */
  commit(end: number): void {
    this.end = Math.max(this.end, end);
    while ((this.#ending[0]?.markerOffset ?? Infinity) < this.end) this.#ending.shift();
    this.wake();
  }

  wake(): void {
    if (this.waiters.size > 0) for (const wake of [...this.waiters]) wake();
  }

  trim(start: number): void {
    this.start = Math.max(this.start, start);
    this.forgetAbortedBefore(this.start);
  }

  /** Forgets the aborted transactions that ended before `offset`, because they were trimmed or are listed in index pages. */
  forgetAbortedBefore(offset: number): void {
    this.#aborted.splice(0, this.#firstAbortedFrom(offset));
  }

  /** Takes back the aborted transactions of index pages. */
  addAborted(paged: readonly AbortedTransaction[]): void {
    const all = new Map([...paged, ...this.#aborted].map((one) => [one.markerOffset, one]));
    let start = Math.min(this.#firstOpen(), this.next);
    this.#aborted = [...all.values()]
      .sort((a, b) => b.markerOffset - a.markerOffset)
      .map((one) => {
        const laterStartAt = start;
        start = Math.min(start, one.firstOffset);
        return { ...one, laterStartAt };
      })
      .reverse();
  }

  /** Forgets the aborted transactions whose markers were removed. */
  forgetAborted(removedOffsets: ReadonlySet<number>): void {
    this.#aborted = this.#aborted.filter(({ markerOffset }) => !removedOffsets.has(markerOffset));
  }

  /** The aborted transactions that overlap the offsets `[from, to)`. */
  abortedIn(from: number, to: number): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    for (let i = this.#firstAbortedFrom(from); i < this.#aborted.length; i++) {
      const { producerId, firstOffset, markerOffset, laterStartAt } = this.#aborted[i] as Aborted;
      if (firstOffset < to) found.push({ producerId, firstOffset, markerOffset });
      if (laterStartAt >= to) break;
    }
    return found;
  }

  #firstAbortedFrom(offset: number): number {
    let [low, high] = [0, this.#aborted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#aborted[middle] as Aborted).markerOffset < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Null removes the window. */
  changeWindow(name: string, change: WindowChange | null): void {
    const windows = this.windows ?? new Map<string, Window>();
    if (change?.origin !== undefined) windows.set(name, new Window(change.origin));
    if (change === null) windows.delete(name);
    else windows.get(name)?.apply(change);
    this.windows = windows.size > 0 ? windows : undefined;
  }

  save(): SavedBatchState {
    const { states, open } = this.producers;
    const { start, next } = this;
    const windows = this.windows && Array.from(this.windows, ([name, one]) => [name, one.save()] as const);
    return { start, next, producers: [...states], open: [...open], aborted: [...this.#aborted], windows };
  }

  /** Whether `save` would return the same again. The states of producers, aborted transactions and runs are immutable. */
  isAsSaved({ start, next, producers, open, aborted, windows = NO_WINDOWS }: SavedBatchState): boolean {
    return (
      start === this.start &&
      next === this.next &&
      hasEntries(this.producers.states, producers) &&
      hasEntries(this.producers.open, open) &&
      aborted.length === this.#aborted.length &&
      aborted.every((one, at) => one === this.#aborted[at]) &&
      windows.length === (this.windows?.size ?? 0) &&
      windows.every(([name, saved]) => this.windows?.get(name)?.isAsSaved(saved) === true)
    );
  }

  restore(saved: SavedBatchState): void {
    this.start = saved.start;
    this.end = this.next = saved.next;
    for (const [id, state] of saved.producers) this.producers.states.set(id, state);
    for (const [id, offset] of saved.open) this.producers.open.set(id, offset);
    this.#aborted = [...saved.aborted];
    for (const [name, window] of saved.windows ?? []) this.changeWindow(name, window);
  }
}
