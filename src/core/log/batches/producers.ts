import type { BatchHeader, BatchRefusal, ProducerDescription } from '../../batch-types.ts';

/** A producer may have this many batches in flight, so any of its last five may be sent again. */
const RECENT_BATCHES = 5;
const SEQUENCES = 2 ** 31;
/** Producers that one log remembers. The one that has been idle longest goes first, unless it has an open transaction. */
export const PRODUCERS_MAX = 10_000;
/** A producer is forgotten when another one writes and it has been idle for this long. */
const PRODUCER_IDLE_MS_MAX = 7 * 24 * 3_600_000;

export interface RecentBatch {
  readonly firstSequence: number;
  readonly count: number;
  readonly offset: number;
  readonly storedAt: number;
}

/** Immutable, so that a failed write can put the previous state back. */
export interface ProducerState {
  readonly epoch: number;
  readonly lastAt: number;
  /** Of this epoch, oldest first. */
  readonly recent: readonly RecentBatch[];
}

export function isMarker({ kind }: Pick<BatchHeader, 'kind'>): boolean {
  return kind === 'commit' || kind === 'abort';
}

function nextSequenceOf({ recent }: ProducerState): number {
  const last = recent.at(-1);
  return last === undefined ? 0 : (last.firstSequence + last.count) % SEQUENCES;
}

/** What a batch log knows of its producers, to store each batch once and in order. */
export class Producers {
  /** In the order of their last writes. */
  readonly states = new Map<number, ProducerState>();
  /** The first offset of each open transaction, by producer. */
  readonly open = new Map<number, number>();

  /** Returns a refusal, the batch that this one repeats, or undefined if it is to be stored. */
  check(batch: BatchHeader): BatchRefusal | RecentBatch | undefined {
    const state = this.states.get(batch.producerId);
    // An unknown producer may start at any sequence: it may have been forgotten, or the log may have been created again.
    if (state === undefined) return undefined;
    if (batch.producerEpoch < state.epoch) return 'stale-epoch';
    if (isMarker(batch)) return undefined;
    const { firstSequence, count } = batch;
    const isSameEpoch = batch.producerEpoch === state.epoch;
    const original = isSameEpoch
      ? state.recent.find((one) => one.firstSequence === firstSequence && one.count === count)
      : undefined;
    if (original !== undefined) return original;
    if (firstSequence !== (isSameEpoch ? nextSequenceOf(state) : 0)) return 'out-of-order';
    return batch.kind === 'records' && this.open.has(batch.producerId) ? 'transaction-open' : undefined;
  }

  record(batch: BatchHeader, offset: number, storedAt: number): void {
    const { producerId: id, producerEpoch: epoch, firstSequence, count } = batch;
    const state = this.states.get(id);
    let recent = state?.epoch === epoch ? state.recent : [];
    if (isMarker(batch)) this.open.delete(id);
    else recent = [...recent.slice(1 - RECENT_BATCHES), { firstSequence, count, offset, storedAt }];
    if (batch.kind === 'transactional' && !this.open.has(id)) this.open.set(id, offset);
    if (state === undefined) this.#makeRoom(storedAt);
    else this.states.delete(id);
    this.states.set(id, { epoch, lastAt: storedAt, recent });
  }

  /** Returns the function that restores a producer's present state. */
  save(id: number): () => void {
    const state = this.states.get(id);
    const transactionStart = this.open.get(id);
    return () => {
      if (state === undefined) this.states.delete(id);
      else this.states.set(id, state);
      if (transactionStart === undefined) this.open.delete(id);
      else this.open.set(id, transactionStart);
    };
  }

  #makeRoom(now: number): void {
    for (const [id, { lastAt }] of this.states) {
      if (this.states.size < PRODUCERS_MAX && now - lastAt < PRODUCER_IDLE_MS_MAX) return;
      if (!this.open.has(id)) this.states.delete(id);
    }
  }

  describe(only?: number): ProducerDescription[] {
    if (only === undefined) return this.#describe([...this.states]);
    const state = this.states.get(only);
    return this.#describe(state === undefined ? [] : [[only, state]]);
  }

  #describe(states: readonly (readonly [number, ProducerState])[]): ProducerDescription[] {
    return states.map(([id, state]) => ({
      id,
      epoch: state.epoch,
      lastSequence: state.recent.length === 0 ? -1 : (nextSequenceOf(state) + SEQUENCES - 1) % SEQUENCES,
      lastAt: state.lastAt,
      transactionStart: this.open.get(id) ?? -1,
    }));
  }
}
