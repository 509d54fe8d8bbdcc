import type { Lendable } from '../../../base/memory/loan.ts';
import type { Position } from '../../../core/ports/journal.ts';
import type { Segment } from '../segments.ts';
import type { VerifiedReads } from './verified-reads.ts';
import { copyOf, isCopied } from '../../recent/views.ts';

/** Buffers of evicted blocks kept for reuse, as a share of `blocksMax`. This covers concurrent loads. */
const SPARE_SHARE = 1 / 8;
const NO_BYTES = Buffer.alloc(0);

export type BlockSource = Pick<VerifiedReads, 'at' | 'fill'>;

export interface BlockCacheOptions {
  readonly blockBytes: number;
  /** Extra bytes read on both sides of a block, so that few messages and entries cross its boundaries. */
  readonly overlapBytes: number;
  readonly blocksMax: number;
}

/** A block's buffer. It is reused when the block is evicted and no loan has it. */
class BlockMemory implements Lendable {
  readonly buffer: ArrayBufferLike;
  readonly byteLength: number;
  /** A caller holds a view for an unknown time, so the buffer cannot be reused. */
  shared = false;
  /** The cache and the loans. */
  #users = 1;
  readonly #reuse: (buffer: ArrayBufferLike) => void;

  constructor(buffer: ArrayBufferLike, reuse: (buffer: ArrayBufferLike) => void) {
    this.buffer = buffer;
    this.byteLength = buffer.byteLength;
    this.#reuse = reuse;
  }

  lend(): void {
    this.#users++;
  }

  takeBack(): void {
    if (--this.#users === 0 && !this.shared) this.#reuse(this.buffer);
  }
}

export interface Block {
  readonly number: number;
  /** The verified bytes. Empty after eviction, because the memory may then hold another block. */
  bytes: Buffer;
  readonly start: Position;
  /** How far the disk was read. Between the end of `bytes` and this position, verification failed or was not needed. */
  readonly readTo: Position;
  /** The buffer that backs `bytes`, and their offset in it. */
  readonly memory: BlockMemory;
  readonly offset: number;
  /** The block was accessed since eviction last skipped it. */
  used: boolean;
  /** A read has been served from this block. */
  entered: boolean;
}

/**
 * Caches blocks of the store, with second-chance eviction. Their buffers are reused, because blocks outlive
 * V8's young generation and draining a backlog reads hundreds of them per second.
 */
export class BlockCache {
  readonly #source: BlockSource;
  readonly #options: BlockCacheOptions;
  /** By block number, oldest first. */
  readonly #blocks = new Map<number, Block>();
  readonly #loading = new Map<number, Promise<Block>>();
  readonly #spares: ArrayBufferLike[] = [];

  constructor(source: BlockSource, options: BlockCacheOptions) {
    this.#source = source;
    this.#options = options;
  }

  /** The number of blocks that are being read. */
  get loads(): number {
    return this.#loading.size;
  }

  numberOf(position: Position): number {
    return Math.floor(position / this.#options.blockBytes);
  }

  /** Whether a block is cached or being loaded. */
  has(number: number): boolean {
    return this.#blocks.has(number) || this.#loading.has(number);
  }

  /** The block that holds all of [position, position + length). */
  find(position: Position, length: number): Block | undefined {
    const block = this.#blocks.get(this.numberOf(position));
    if (block === undefined || !holds(block, position, length)) return undefined;
    block.used = true;
    return block;
  }

  /** Whether loading a block can provide this range: it must fit in one, which has not failed to verify it already. */
  canProvide(position: Position, length: number): boolean {
    const number = this.numberOf(position);
    const end = position + length;
    if (end > (number + 1) * this.#options.blockBytes + this.#options.overlapBytes) return false;
    const block = this.#blocks.get(number);
    return block === undefined || position < block.start || end > block.readTo;
  }

  /** Reads a block from the segment it lies in. */
  load(number: number, segment: Segment): Promise<Block> {
    const running = this.#loading.get(number);
    if (running !== undefined) return running;
    const loading = this.#read(number, segment).finally(() => this.#loading.delete(number));
    this.#loading.set(number, loading);
    return loading;
  }

  /** Reads a block ahead of time, if it is completely written. */
  prefetch(number: number): void {
    if (this.has(number)) return;
    const segment = this.#source.at(number * this.#options.blockBytes);
    if (segment === undefined || segment.end < (number + 1) * this.#options.blockBytes) return;
    // A reader that needs the block loads it again and sees the error then.
    this.load(number, segment).catch(() => undefined);
  }

  /** Forgets the blocks of a segment that is gone. */
  forget(segment: Segment, end: Position): void {
    const last = this.numberOf(end - 1);
    for (let number = this.numberOf(segment.start); number <= last; number++) this.drop(number);
  }

  /** Evicts a block, if it is cached. */
  drop(number: number): void {
    const block = this.#blocks.get(number);
    if (block !== undefined) this.#evict(block);
  }

  /** Frees the blocks that were not used since the last call, and the spare buffers. */
  releaseUnused(): void {
    for (const block of this.#blocks.values()) {
      if (block.used) block.used = false;
      else this.#evict(block);
    }
    this.#spares.length = 0;
  }

  async #read(number: number, segment: Segment): Promise<Block> {
    const { blockBytes, overlapBytes, blocksMax } = this.#options;
    const start = Math.max(number * blockBytes, segment.start);
    const end = Math.min((number + 1) * blockBytes + overlapBytes, segment.end);
    const lead = Math.min(overlapBytes, start - segment.start);
    const memory = this.#spares.pop() ?? Buffer.allocUnsafeSlow(blockBytes + 2 * overlapBytes).buffer;
    const window = { bytes: Buffer.from(memory, 0, lead + Math.max(0, end - start)), start: start - lead };
    const wanted = { start, end: Math.min((number + 1) * blockBytes, end) };
    const verified = await this.#source.fill(segment, window, wanted, this.#loading.get(number - 1));
    const bytes = Buffer.from(memory, lead, verified.end - start);
    const block = {
      number,
      bytes,
      start,
      readTo: end,
      memory: new BlockMemory(memory, this.#keepSpare),
      offset: lead,
      used: true,
      entered: false,
    };
    const former = this.#blocks.get(number);
    if (former !== undefined) this.#evict(former);
    if (this.#blocks.size >= blocksMax) this.#evictOne();
    this.#blocks.set(number, block);
    return block;
  }

  #evictOne(): void {
    for (const oldest of this.#blocks.values()) {
      if (!oldest.used) {
        this.#evict(oldest);
        return;
      }
      oldest.used = false;
      this.#blocks.delete(oldest.number);
      this.#blocks.set(oldest.number, oldest);
    }
  }

  #evict(block: Block): void {
    this.#blocks.delete(block.number);
    block.bytes = NO_BYTES;
    block.memory.takeBack();
  }

  readonly #keepSpare = (buffer: ArrayBufferLike): void => {
    if (this.#spares.length < this.#options.blocksMax * SPARE_SHARE) this.#spares.push(buffer);
  };
}

function holds(block: Block, position: Position, length: number): boolean {
  const at = position - block.start;
  return at >= 0 && at + length <= block.bytes.length;
}

/** The bytes at [position, position + length), if the block holds them all. The caller may keep them unless `isBorrowed`. */
export function view(
  block: Block,
  position: Position,
  length: number,
  isBorrowed = false,
): Uint8Array | undefined {
  if (!holds(block, position, length)) return undefined;
  const at = position - block.start;
  if (isBorrowed) return block.bytes.subarray(at, at + length);
  if (isCopied(length)) return copyOf(block.memory.buffer, block.offset + at, length);
  block.memory.shared = true;
  return block.bytes.subarray(at, at + length);
}
