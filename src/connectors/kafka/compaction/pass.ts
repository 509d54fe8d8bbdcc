import { nextTurn } from '../../../base/turn.ts';
import type { AbortedTransaction, BatchLogs, BatchPage, StoredBatch } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { RecordWalker, type Kept } from './batch-records.ts';
import { KeyMap } from './key-map.ts';

/** How much is read, and rewritten, at a time. */
const PAGE_BYTES = 2 ** 20;
const REMOVALS_MAX = 5_000;

export interface PassRequest {
  readonly batches: Pick<BatchLogs, 'read' | 'rewrite'>;
  readonly channel: ChannelName;
  readonly logId: number;
  /** The records in `[from, to)` replace earlier ones with their key. Those before `from` did so in earlier passes. */
  readonly from: number;
  readonly to: number;
  /** Tombstones and markers before this offset have been kept long enough. It is never above `from`. */
  readonly expiredBefore: number;
  readonly keyBytesMax: number;
  readonly batchBytesMax: number;
  /** The offsets of batches that still hold replaced records, because they would have grown too much. The pass updates it. */
  readonly oversized: Set<number>;
  /** Throws if compaction must not go on. */
  readonly check: () => void;
  /** Is told how many records each rewrite has removed, apart from aborted ones. */
  readonly onRemoved: (records: number) => void;
}

export interface PassResult {
  /** Where the next pass begins. It is below `to` if the keys did not fit. */
  readonly end: number;
  /** Whether it kept tombstones or markers in `[from, end)`. */
  readonly hasExpiring: boolean;
}

/**
 * One pass over a partition: it collects the keys of the new records, and then removes what they replace. A tombstone goes only in a later
 * pass than the values that it deletes, so a pass may be interrupted anywhere.
 */
export class Pass {
  readonly #request: PassRequest;
  readonly #keys: KeyMap;
  readonly #walker = new RecordWalker();
  /** The producers whose current transaction has kept a batch. */
  readonly #withRecords = new Set<number>();
  /** A replaced value has stayed, so no later tombstone may go. */
  #keepsTombstones = false;
  #hasExpiring = false;
  /** The records that the next rewrite removes. */
  #removed = 0;
  #end: number;
  /** Of the partition, when it was last read. */
  #lastOffset = -1;

  constructor(request: PassRequest) {
    this.#request = request;
    this.#keys = new KeyMap(request.keyBytesMax);
    this.#end = request.to;
  }

  async run(): Promise<PassResult> {
    await this.#collectKeys();
    await this.#removeReplaced();
    return { end: this.#end, hasExpiring: this.#hasExpiring };
  }

  async #collectKeys(): Promise<void> {
    const { from } = this.#request;
    for await (const { batch, isAborted } of this.#read(from)) {
      if (isAborted || isMarker(batch)) continue;
      await this.#walker.filter(batch, (offset, key) => {
        if (key !== null && offset >= from && offset < this.#end && !this.#keys.put(key, offset))
          this.#end = offset;
        return true;
      });
    }
  }

  async #removeReplaced(): Promise<void> {
    const { batches, channel, logId } = this.#request;
    let edits = { remove: [] as number[], replace: [] as StoredBatch[] };
    let bytes = 0;
    const write = async (): Promise<void> => {
      if (edits.remove.length + edits.replace.length > 0) await batches.rewrite({ channel, logId, ...edits });
      this.#request.onRemoved(this.#removed);
      this.#removed = 0;
      edits = { remove: [], replace: [] };
      bytes = 0;
    };
    for await (const { batch, isAborted } of this.#read(0)) {
      const kept = isAborted
        ? 'none'
        : isMarker(batch)
          ? this.#keptOfMarker(batch)
          : await this.#keptOf(batch);
      if (kept !== 'none' && batch.kind === 'transactional') this.#withRecords.add(batch.producerId);
      if (kept === 'none') edits.remove.push(batch.offset + batch.count - 1);
      else if (kept !== 'all') {
        edits.replace.push(kept);
        bytes += kept.body.length;
      }
      if (bytes >= PAGE_BYTES || edits.remove.length >= REMOVALS_MAX) await write();
    }
    await write();
  }

  /** A marker outlives its records, because a consumer that has just read aborted ones needs it to know where they end. */
  #keptOfMarker({ producerId, offset }: StoredBatch): 'all' | 'none' {
    const hasRecords = this.#withRecords.delete(producerId);
    return this.#hasExpired(offset) && !hasRecords ? 'none' : 'all';
  }

  async #keptOf(batch: StoredBatch): Promise<Kept> {
    const { oversized, batchBytesMax } = this.#request;
    this.#keepsTombstones ||= oversized.has(batch.offset);
    let removed = 0;
    const kept = await this.#walker.filter(batch, (offset, key, isTombstone) => {
      const isRemoved =
        key !== null &&
        (this.#keys.hasLater(key, offset) ||
          (isTombstone && this.#hasExpired(offset) && !this.#keepsTombstones));
      if (isRemoved) removed++;
      return !isRemoved;
    });
    if (kept === 'none') oversized.delete(batch.offset);
    // zstd finds repetitions over far longer distances than gzip does.
    if (typeof kept === 'string' || kept.body.length <= Math.max(batch.body.length, batchBytesMax)) {
      this.#removed += removed;
      return kept;
    }
    oversized.add(batch.offset);
    this.#keepsTombstones = true;
    return 'all';
  }

  #hasExpired(offset: number): boolean {
    const { from, expiredBefore } = this.#request;
    this.#hasExpiring ||= offset >= from && offset < this.#end;
    // Kafka never compacts its active segment, and readers wait for the last offset to know that they have caught up.
    return offset < expiredBefore && offset !== this.#lastOffset;
  }

  /** The batches from the one that holds `offset`, up to the end of the pass. */
  async *#read(offset: number): AsyncGenerator<{ readonly batch: StoredBatch; readonly isAborted: boolean }> {
    const { batches, channel, logId, check } = this.#request;
    while (offset < this.#end) {
      await nextTurn();
      check();
      const page = await batches.read({
        channel,
        offset,
        maxBytes: PAGE_BYTES,
        atLeastOne: true,
        committedOnly: true,
      });
      if (page.logId !== logId) throw new BrokerError('not-found', `Log '${channel}' was deleted`);
      this.#lastOffset = page.offsets.end - 1;
      const isAborted = abortedIn(page);
      for (const batch of page.batches) {
        if (batch.offset >= this.#end) return;
        yield { batch, isAborted: isAborted(batch) };
      }
      const next = Math.max(page.next, page.offsets.start);
      if (next <= offset)
        throw new BrokerError('unavailable', `Log '${channel}' is not stable at offset ${offset}`);
      offset = next;
    }
  }
}

function isMarker({ kind }: StoredBatch): boolean {
  return kind === 'commit' || kind === 'abort';
}

/** The result must be called with the page's batches in order. */
function abortedIn({ aborted }: BatchPage): (batch: StoredBatch) => boolean {
  const latestFirst = new Map<number, AbortedTransaction[]>();
  for (const one of aborted.toReversed()) latestFirst.getOrInsert(one.producerId, []).push(one);
  return ({ kind, producerId, offset }) => {
    const left = latestFirst.get(producerId) ?? [];
    while ((left.at(-1)?.markerOffset ?? Infinity) < offset) left.pop();
    return kind === 'transactional' && (left.at(-1)?.firstOffset ?? Infinity) <= offset;
  };
}
