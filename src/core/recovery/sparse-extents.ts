import { State } from '../queue/state/message-table.ts';
import type { PartitionState } from './checkpoint.ts';

/** Shared extents measured per round. That takes one pass over all messages and a bit per 8 extent bytes. */
const LOOKS_MAX = 8;
/** Messages start at least this many bytes apart, because each has a header. */
const GRAIN_BYTES = 8;

interface Survey {
  readonly begins: Uint8Array;
  bytes: number;
}

/**
 * Finds extents with few live bytes, for compaction. Bytes count once per reference, so an extent whose
 * bodies many subscriptions share can look full when it is not. A few such extents are measured each round.
 */
export class SparseExtents {
  readonly #state: PartitionState;
  /** The last extent that was measured. The next round continues after it. */
  #lookedInto = -1;

  constructor(state: PartitionState) {
    this.#state = state;
  }

  /** The extents below `boundary` that are worth compacting, emptiest first, up to `bytesMax` live bytes. */
  choose(boundary: number, bytesMax: number): Set<number> {
    const { journal, queues, limits } = this.#state.core;
    const { live } = queues;
    const below = journal.extentBytes * limits.cleanBelowShare;
    const candidates: { readonly extent: number; readonly bytes: number }[] = [];
    const doubtful: number[] = [];
    for (const extent of live.extents()) {
      if (extent >= boundary) break;
      const bytes = live.of(extent);
      if (bytes < below) candidates.push({ extent, bytes });
      else if (live.isShared(extent)) doubtful.push(extent);
    }
    if (doubtful.length > 0) {
      for (const [extent, { bytes }] of this.#survey(this.#next(doubtful))) {
        if (bytes < below) candidates.push({ extent, bytes });
        else if (bytes === live.of(extent)) live.unshare(extent);
      }
    }
    const chosen = new Set<number>();
    let budget = bytesMax;
    for (const { extent, bytes } of candidates.sort((a, b) => a.bytes - b.bytes)) {
      budget -= bytes;
      if (budget < 0) break;
      chosen.add(extent);
    }
    return chosen;
  }

  /** Picks the next extents to measure, in rotation. */
  #next(extents: readonly number[]): number[] {
    const behind = extents.filter((extent) => extent > this.#lookedInto);
    const some = behind.concat(extents.slice(0, extents.length - behind.length)).slice(0, LOOKS_MAX);
    this.#lookedInto = some.at(-1) ?? -1;
    return some;
  }

  /** Measures the live bytes of these extents, counting each body once. */
  #survey(extents: readonly number[]): Map<number, Survey> {
    const { journal, queues } = this.#state.core;
    const { extentBytes } = journal;
    const { table } = queues;
    const bits = Math.ceil(extentBytes / GRAIN_BYTES);
    const surveys = new Map<number, Survey>();
    for (const extent of extents)
      surveys.set(extent, { begins: new Uint8Array(Math.ceil(bits / 8)), bytes: 0 });
    // Cache the lookup, because consecutive messages are usually in the same extent.
    let extent = -1;
    let survey: Survey | undefined;
    const see = (position: number, length: number): void => {
      const at = Math.floor(position / extentBytes);
      if (at !== extent) survey = surveys.get((extent = at));
      if (survey === undefined) return;
      const bit = Math.floor((position - at * extentBytes) / GRAIN_BYTES);
      const mask = 1 << (bit & 7);
      const byte = survey.begins[bit >>> 3] as number;
      if ((byte & mask) !== 0) return;
      survey.begins[bit >>> 3] = byte | mask;
      survey.bytes += length;
    };
    // Pages are not read for this, so a body that a page shares with queues counts twice.
    const seePaged = (at: number, bytes: number): void => {
      const found = surveys.get(at);
      if (found !== undefined) found.bytes += bytes;
    };
    for (let slot = 0; slot < table.end; slot++) {
      if (table.state(slot) !== State.free) see(table.position(slot), table.length(slot));
    }
    for (const { index, pages } of this.#state.logs.byId.values()) {
      for (let s = index.first; s < index.end; s++) see(index.position(s), index.length(s));
      for (const page of pages) page.eachExtent(extentBytes, seePaged);
    }
    return surveys;
  }
}
