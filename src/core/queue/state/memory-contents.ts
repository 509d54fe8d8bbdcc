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

const NO_BYTES = new Uint8Array(0);

interface Content {
  bytes: Uint8Array;
  /** Undefined if it has a buffer of its own, or has been released. */
  slab: Slab | undefined;
  /** The number of slots that share it. */
  slots: number;
}

interface Slab {
  readonly bytes: Buffer;
  /** Some have been released since. */
  readonly contents: Content[];
  usedBytes: number;
  liveBytes: number;
}

/**
 * The contents of the messages that are not durable, by slot. Small ones are packed into slabs. The last contents of a slab move to a newer
 * one, so a message that waits does not keep the memory of those that were consumed. No byte is overwritten, so earlier views stay valid.
 */
export class MemoryContents {
  // No Map or Set holds a slab. Their outgrown tables would keep it alive until it is old, and only a full collection would then free it.
  readonly #bySlot = new NumberMap<Content>();
  /** The oldest first. */
  readonly #sparse: Slab[] = [];
  #slabCount = 0;
  #open: Slab | undefined;
  #contentBytes = 0;
  #packedBytes = 0;

  get size(): number {
    return this.#bySlot.size;
  }

  /** The memory to charge. */
  get bytes(): number {
    const gapBytes = this.#slabCount * SLAB_BYTES - this.#packedBytes;
    return this.#contentBytes + Math.max(0, gapBytes - UNCHARGED_GAP_BYTES);
  }

  get(slot: number): Uint8Array | undefined {
    return this.#bySlot.get(slot)?.bytes;
  }

  slots(): Iterable<number> {
    return this.#bySlot.keys();
  }

  /** Copies the content. */
  keep(slot: number, bytes: Uint8Array): void {
    const content: Content = { bytes, slab: undefined, slots: 1 };
    if (bytes.length > PACKED_BYTES_MAX || bytes.length === 0) content.bytes = ownedCopy(bytes);
    else this.#pack(content);
    this.#contentBytes += bytes.length;
    this.#bySlot.set(slot, content);
    this.#compact();
  }

  share(slot: number, original: number): void {
    const content = this.#bySlot.get(original) as Content;
    content.slots++;
    this.#bySlot.set(slot, content);
  }

  forget(slot: number): void {
    const content = this.#bySlot.get(slot);
    if (content === undefined) return;
    this.#bySlot.delete(slot);
    if (--content.slots === 0) this.#free(content);
  }

  #free(content: Content): void {
    const { slab } = content;
    const { length } = content.bytes;
    this.#contentBytes -= length;
    if (slab === undefined) return;
    content.slab = undefined;
    content.bytes = NO_BYTES;
    slab.liveBytes -= length;
    this.#packedBytes -= length;
    if (slab === this.#open) return;
    this.#classify(slab);
    this.#compact();
  }

  /** Moves a content to the open slab. */
  #pack(content: Content): void {
    const { length } = content.bytes;
    const open = this.#open;
    const slab = open !== undefined && open.usedBytes + length <= SLAB_BYTES ? open : this.#openSlab();
    const start = slab.usedBytes;
    slab.bytes.set(content.bytes, start);
    slab.contents.push(content);
    slab.usedBytes += length;
    slab.liveBytes += length;
    this.#packedBytes += length;
    content.bytes = slab.bytes.subarray(start, start + length);
    content.slab = slab;
  }

  #openSlab(): Slab {
    if (this.#open !== undefined) this.#classify(this.#open);
    this.#slabCount++;
    this.#open = { bytes: Buffer.allocUnsafeSlow(SLAB_BYTES), contents: [], usedBytes: 0, liveBytes: 0 };
    return this.#open;
  }

  #classify(slab: Slab): void {
    if (slab.liveBytes === 0) this.#drop(slab);
    else if (slab.liveBytes < SPARSE_BYTES && !this.#sparse.includes(slab)) this.#sparse.push(slab);
  }

  #drop(slab: Slab): void {
    const at = this.#sparse.indexOf(slab);
    if (at >= 0) this.#sparse.splice(at, 1);
    this.#slabCount--;
    this.#packedBytes -= slab.liveBytes;
  }

  #compact(): void {
    while (this.#sparse.length > SPARSE_SLABS_MAX) this.#evacuate(this.#sparse[0] as Slab);
  }

  #evacuate(slab: Slab): void {
    this.#drop(slab);
    for (const content of slab.contents) if (content.slab === slab) this.#pack(content);
  }
}
