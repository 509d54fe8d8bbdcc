import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import { NumberMap } from '../../../base/number-map.ts';

const SLAB_BYTES = 64 * 1024;
/** Larger contents get a buffer of their own. For smaller ones, that would cost a microsecond and 200 bytes each. */
const PACKED_BYTES_MAX = 4096;
/** A full slab is sparse once its remaining contents are smaller than this. */
const SPARSE_BYTES = SLAB_BYTES * (3 / 4);
/** Consumers usually empty a sparse slab soon, so its contents are moved only when there are more than this many. */
const SPARSE_SLABS_MAX = 8;
/** The sparse slabs and the open one are a fixed cost. Gaps beyond that are charged. */
const UNCHARGED_GAP_BYTES = (SPARSE_SLABS_MAX + 1) * SLAB_BYTES;

interface Slab {
  readonly bytes: Buffer;
  /** Every slot that has had a content here. Some have been released or reused since. */
  readonly slots: number[];
  usedBytes: number;
  liveBytes: number;
}

/**
 * The contents of the messages that are not durable, by slot. Small ones are packed into slabs. The last contents of a slab move to a newer
 * one, so a message that waits does not keep the memory of those that were consumed. No byte is overwritten, so earlier views stay valid.
 */
export class MemoryContents {
  readonly #bySlot = new NumberMap<Uint8Array>();
  /** For contents that several slots share: how many do, besides the first. */
  readonly #copies = new Map<Uint8Array, number>();
  readonly #slabs = new Map<ArrayBufferLike, Slab>();
  /** The oldest first. */
  readonly #sparse = new Set<Slab>();
  #open: Slab | undefined;
  #contentBytes = 0;
  #packedBytes = 0;

  get size(): number {
    return this.#bySlot.size;
  }

  /** The memory to charge. */
  get bytes(): number {
    const gapBytes = this.#slabs.size * SLAB_BYTES - this.#packedBytes;
    return this.#contentBytes + Math.max(0, gapBytes - UNCHARGED_GAP_BYTES);
  }

  get(slot: number): Uint8Array | undefined {
    return this.#bySlot.get(slot);
  }

  slots(): Iterable<number> {
    return this.#bySlot.keys();
  }

  /** Copies the content. */
  keep(slot: number, content: Uint8Array): void {
    this.#contentBytes += content.length;
    this.#bySlot.set(
      slot,
      content.length > PACKED_BYTES_MAX ? ownedCopy(content) : this.#pack(slot, content),
    );
    this.#compact();
  }

  share(slot: number, original: number): void {
    const content = this.#bySlot.get(original) as Uint8Array;
    this.#bySlot.set(slot, content);
    this.#copies.set(content, (this.#copies.get(content) ?? 0) + 1);
    this.#slabs.get(content.buffer)?.slots.push(slot);
  }

  forget(slot: number): void {
    const content = this.#bySlot.get(slot);
    if (content === undefined) return;
    this.#bySlot.delete(slot);
    const copies = this.#copies.size > 0 ? this.#copies.get(content) : undefined;
    if (copies === undefined) this.#free(content);
    else if (copies === 1) this.#copies.delete(content);
    else this.#copies.set(content, copies - 1);
  }

  #free(content: Uint8Array): void {
    this.#contentBytes -= content.length;
    const slab = this.#slabs.get(content.buffer);
    if (slab === undefined) return;
    slab.liveBytes -= content.length;
    this.#packedBytes -= content.length;
    if (slab === this.#open) return;
    this.#classify(slab);
    this.#compact();
  }

  #pack(slot: number, content: Uint8Array): Uint8Array {
    const { length } = content;
    const open = this.#open;
    const slab = open !== undefined && open.usedBytes + length <= SLAB_BYTES ? open : this.#openSlab();
    const start = slab.usedBytes;
    slab.bytes.set(content, start);
    slab.slots.push(slot);
    slab.usedBytes += length;
    slab.liveBytes += length;
    this.#packedBytes += length;
    return slab.bytes.subarray(start, start + length);
  }

  #openSlab(): Slab {
    if (this.#open !== undefined) this.#classify(this.#open);
    const slab: Slab = { bytes: Buffer.allocUnsafeSlow(SLAB_BYTES), slots: [], usedBytes: 0, liveBytes: 0 };
    this.#slabs.set(slab.bytes.buffer, slab);
    return (this.#open = slab);
  }

  #classify(slab: Slab): void {
    if (slab.liveBytes === 0) this.#drop(slab);
    else if (slab.liveBytes < SPARSE_BYTES) this.#sparse.add(slab);
  }

  #drop(slab: Slab): void {
    this.#sparse.delete(slab);
    this.#slabs.delete(slab.bytes.buffer);
    this.#packedBytes -= slab.liveBytes;
  }

  #compact(): void {
    while (this.#sparse.size > SPARSE_SLABS_MAX) this.#evacuate(this.#sparse.values().next().value as Slab);
  }

  #evacuate(slab: Slab): void {
    this.#drop(slab);
    const moved = new Map<Uint8Array, Uint8Array>();
    for (const slot of slab.slots) {
      const content = this.#bySlot.get(slot);
      if (content?.buffer !== slab.bytes.buffer) continue;
      const shared = moved.get(content);
      if (shared !== undefined) this.#slabs.get(shared.buffer)?.slots.push(slot);
      const next = shared ?? this.#pack(slot, content);
      this.#bySlot.set(slot, next);
      const copies = this.#copies.get(content);
      if (copies === undefined) continue;
      moved.set(content, next);
      this.#copies.delete(content);
      this.#copies.set(next, copies);
    }
  }
}
