import type { Loan } from '../../../base/memory/loan.ts';
import { BrokerError } from '../../../core/errors.ts';
import { DamagedBytes, type Position } from '../../../core/ports/journal.ts';
import { BlockCache, view, type Block } from './block-cache.ts';
import type { RecentBytes } from '../../recent/recent-bytes.ts';
import { copyOf } from '../../recent/views.ts';
import type { Segment } from '../segments.ts';
import { PAGE_BYTES } from './segment-verifier.ts';
import type { VerifiedReads } from './verified-reads.ts';

/** Block size for sequential reads. An extent is a multiple of it, or smaller than one block. */
export const STREAM_BYTES = 1 << 20;
const STREAM_OVERLAP_BYTES = 64 << 10;
const STREAM_BLOCKS_MAX = 32;
/** Blocks prefetched for a sequential reader. */
const AHEAD = 3;
/** Blocks kept behind a sequential reader while there is no other. Without a limit, draining a queue fills the cache to no purpose. */
const BEHIND = 6;
/** Block size for scattered reads, as when many queues were filled and are drained concurrently. */
const CHUNK_BYTES = 64 << 10;
const CHUNK_OVERLAP_BYTES = 4 << 10;
const CHUNKS_MAX = 512;
const CHUNKS_AHEAD = 2;
/** This many consecutive small blocks indicate a sequential reader. Fewer may be concurrent readers. */
const RUN_MIN = 12;

/** Reads from memory if possible, else in large prefetched blocks (sequential) or small ones (scattered). */
export class Reader {
  readonly #source: VerifiedReads;
  readonly #recent: RecentBytes;
  readonly #extentBytes: number;
  readonly #streams: BlockCache;
  readonly #chunks: BlockCache;
  /** While this many large blocks are being read, further readers that ask for one get small blocks. */
  readonly #streamLoadsMax: number;
  /** The last large block used, which a sequential reader probably needs again. */
  #last: Block | undefined;
  /** How many large blocks before it were used in order. */
  #streamRun = 0;
  /** The last small block that was read, and the length of the run of consecutive blocks up to it. */
  #lastChunk = -1;
  #run = 0;
  /** The memory of `scan`. */
  #scanned: Buffer | undefined;
  /** Positions below this were written by earlier runs. Above it, a missing range may be a failed write that is retried. */
  writtenBefore: Position = 0;

  constructor(source: VerifiedReads, recent: RecentBytes, extentBytes: number, cacheBytesMax = Infinity) {
    const blocksMax = Math.min(
      STREAM_BLOCKS_MAX,
      Math.max(2 * (1 + AHEAD), Math.floor(cacheBytesMax / STREAM_BYTES)),
    );
    this.#streamLoadsMax = blocksMax / (1 + AHEAD);
    this.#source = source;
    this.#recent = recent;
    this.#extentBytes = extentBytes;
    this.#streams = new BlockCache(source, {
      blockBytes: Math.min(STREAM_BYTES, extentBytes),
      overlapBytes: STREAM_OVERLAP_BYTES,
      blocksMax,
    });
    this.#chunks = new BlockCache(source, {
      blockBytes: Math.min(CHUNK_BYTES, extentBytes),
      overlapBytes: CHUNK_OVERLAP_BYTES,
      blocksMax: (CHUNKS_MAX * blocksMax) / STREAM_BLOCKS_MAX,
    });
  }

  peek(position: Position, length: number, isBorrowed = false): Uint8Array | undefined {
    const last = this.#last === undefined ? undefined : view(this.#last, position, length, isBorrowed);
    if (last !== undefined) return last;
    const recent = this.#recent.view(position, length, isBorrowed);
    if (recent !== undefined) return recent;
    return this.#cached(position, length, isBorrowed);
  }

  /** See `Journal.lend`. */
  lend(position: Position, length: number, loan: Loan): Uint8Array | undefined {
    const block = this.#streams.find(position, length);
    if (block === undefined || !loan.add(block.memory, length)) return undefined;
    this.#use(block);
    return view(block, position, length, true);
  }

  async read(position: Position, length: number, isStreaming = false): Promise<Uint8Array> {
    const found = this.peek(position, length);
    if (found !== undefined) return found;
    const segment = this.#source.at(position);
    if (segment === undefined || position + length > segment.end) {
      if (position < this.writtenBefore) throw new DamagedBytes('its segment file is missing or too short');
      throw new BrokerError(
        'internal',
        `Cannot read ${length} bytes at position ${position}: the store does not contain that range`,
      );
    }
    const chunk = this.#chunks.numberOf(position);
    const stream = this.#streams.numberOf(position);
    this.#stepTo(chunk);
    const walks =
      (isStreaming && this.#streams.loads < this.#streamLoadsMax) ||
      this.#run >= RUN_MIN ||
      this.#streams.has(stream) ||
      (this.#last?.number ?? -2) + 1 === stream;
    const cache = walks ? this.#streams : this.#chunks;
    if (!cache.canProvide(position, length)) return this.#source.read(segment, position, length);
    const block = await cache.load(walks ? stream : chunk, segment);
    const bytes = view(block, position, length, isStreaming);
    // The range is in or after a damaged entry, or the block was read while its segment was shorter.
    if (bytes === undefined) return this.#source.read(segment, position, length);
    if (walks) this.#use(block);
    // A view would keep the whole block from being reused, although a streaming caller only borrows the rest of it.
    return isStreaming ? copyOf(bytes.buffer, bytes.byteOffset, length) : bytes;
  }

  /** See `Journal.scan`. */
  async scan(position: Position, length: number): Promise<Uint8Array> {
    const segment = this.#source.at(position);
    if (segment === undefined || position >= segment.end) return new Uint8Array(0);
    const wanted = { start: position, end: Math.min(position + length, segment.end) };
    const start = Math.max(segment.start, position - STREAM_OVERLAP_BYTES);
    const size = Math.min(segment.end, wanted.end + PAGE_BYTES) - start;
    if (this.#scanned === undefined || this.#scanned.length < size)
      this.#scanned = Buffer.allocUnsafeSlow(Math.max(size, STREAM_BYTES + 2 * STREAM_OVERLAP_BYTES));
    const bytes = this.#scanned.subarray(0, size);
    const verified = await this.#source.fill(segment, { bytes, start }, wanted);
    return bytes.subarray(position - start, Math.min(verified.end, wanted.end) - start);
  }

  /** Drops the cached data of a freed segment. */
  forget(segment: Segment): void {
    const end = segment.start + segment.extents * this.#extentBytes;
    this.#source.forget(segment);
    this.#streams.forget(segment, end);
    this.#chunks.forget(segment, end);
    if (this.#last !== undefined && this.#last.start >= segment.start && this.#last.start < end)
      this.#last = undefined;
  }

  /** Frees the cached blocks that were not used since the last call. */
  releaseUnused(): void {
    // Reads from this block bypass the cache, which therefore does not see them.
    if (this.#last !== undefined) this.#last.used = true;
    this.#streams.releaseUnused();
    this.#chunks.releaseUnused();
    this.#scanned = undefined;
  }

  #cached(position: Position, length: number, isBorrowed: boolean): Uint8Array | undefined {
    const block = this.#streams.find(position, length);
    if (block !== undefined) {
      this.#use(block);
      return view(block, position, length, isBorrowed);
    }
    const chunk = this.#chunks.find(position, length);
    if (chunk === undefined) return undefined;
    if (!chunk.entered) this.#enter(chunk);
    return view(chunk, position, length, isBorrowed);
  }

  /** Prefetches for one of several interleaved readers, recognized by the cached blocks just before it. */
  #enter(chunk: Block): void {
    const chunks = this.#chunks;
    chunk.entered = true;
    this.#stepTo(chunk.number);
    // A single sequential reader gets a large block on its next miss instead.
    if (this.#run >= RUN_MIN) return;
    if (!chunks.has(chunk.number - 1) || !chunks.has(chunk.number - 2)) return;
    for (let next = 1; next <= CHUNKS_AHEAD; next++) chunks.prefetch(chunk.number + next);
  }

  #stepTo(chunk: number): void {
    if (chunk === this.#lastChunk) return;
    this.#run = chunk === this.#lastChunk + 1 ? this.#run + 1 : 0;
    this.#lastChunk = chunk;
  }

  #use(block: Block): void {
    if (block === this.#last) return;
    this.#streamRun = this.#last?.number === block.number - 1 ? this.#streamRun + 1 : 0;
    if (this.#streamRun > BEHIND) this.#streams.drop(block.number - BEHIND - 1);
    this.#last = block;
    for (let next = block.number + 1; next <= block.number + AHEAD; next++) this.#streams.prefetch(next);
  }
}
