import type { BodyClaim } from '../../../base/body-budget.ts';
import { REQUEST_BYTES_MAX } from '../config.ts';
import { SIZE_PREFIX_BYTES } from '../wire/codec.ts';
import { MalformedRequest } from '../wire/errors.ts';
import { OversizedProduce, type ProduceOutline } from '../wire/oversized-produce.ts';

/** Smaller chunks are joined, because each one costs far more memory than the budget counts for a few bytes. */
const CHUNK_BYTES_MIN = 4096;

/** Cuts the bytes of a connection into requests. Memory is taken as bytes arrive, whatever size a request announces. */
export class FrameReader {
  readonly #claim: BodyClaim;
  #chunks: Buffer[] = [];
  #bytes = 0;
  #oversized: OversizedProduce | undefined;

  constructor(claim: BodyClaim) {
    this.#claim = claim;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether `next` has something to do: it would return a request, discard a part of one, or throw. */
  hasFrame(bytesMax: number): boolean {
    if (this.#oversized !== undefined) return this.#bytes > 0;
    if (this.#bytes < SIZE_PREFIX_BYTES) return false;
    const size = this.#announcedSize();
    return size < 0 || size > bytesMax || this.#bytes >= SIZE_PREFIX_BYTES + size;
  }

  push(chunk: Buffer): void {
    const last = this.#chunks.at(-1);
    if (last === undefined || last.length >= CHUNK_BYTES_MIN) this.#chunks.push(chunk);
    else if (chunk.length >= CHUNK_BYTES_MIN && last.length >= SIZE_PREFIX_BYTES) this.#chunks.push(chunk);
    else this.#chunks[this.#chunks.length - 1] = Buffer.concat([last, chunk]);
    this.#bytes += chunk.length;
  }

  /** Counts the unread bytes against the budget. False: stop reading until the claim's sender is resumed. */
  hold(): boolean {
    if (this.#bytes > 0) return this.#claim.holdOrWait(this.#bytes);
    this.#claim.release();
    return true;
  }

  /**
   * The next whole request without its size. Throws MalformedRequest as soon as one announces more than `bytesMax`. With
   * `answersOversized`, such a Produce request is discarded as it arrives, and its outline is returned.
   */
  next(bytesMax: number, answersOversized = false): Buffer | ProduceOutline | undefined {
    if (!this.hasFrame(bytesMax)) return undefined;
    if (this.#oversized !== undefined) return this.#discard(this.#oversized);
    const size = this.#announcedSize();
    if (size >= 0 && size <= bytesMax) {
      this.#claim.release();
      return this.#take(SIZE_PREFIX_BYTES + size).subarray(SIZE_PREFIX_BYTES);
    }
    const problem = `A request announces ${size >>> 0} bytes, and the limit is ${bytesMax}`;
    if (!answersOversized || size < 0 || size > REQUEST_BYTES_MAX) throw new MalformedRequest(problem);
    this.#take(SIZE_PREFIX_BYTES);
    this.#oversized = new OversizedProduce(size, problem);
    return this.#discard(this.#oversized);
  }

  clear(): void {
    this.#oversized = undefined;
    this.#chunks = [];
    this.#bytes = 0;
    this.#claim.release();
  }

  #discard(request: OversizedProduce): ProduceOutline | undefined {
    for (let [chunk] = this.#chunks; chunk !== undefined; [chunk] = this.#chunks) {
      const outline = request.push(this.#take(Math.min(chunk.length, request.left)));
      if (outline === undefined) continue;
      this.#oversized = undefined;
      return outline;
    }
    return undefined;
  }

  #announcedSize(): number {
    const first = this.#chunks[0] as Buffer;
    return (
      first.length >= SIZE_PREFIX_BYTES
        ? first
        : Buffer.concat(this.#chunks.slice(0, SIZE_PREFIX_BYTES), SIZE_PREFIX_BYTES)
    ).readInt32BE();
  }

  #take(count: number): Buffer {
    const chunks = this.#chunks;
    const first = chunks[0] as Buffer;
    const taken = first.length >= count ? first.subarray(0, count) : Buffer.concat(chunks, count);
    let [whole, left] = [0, count];
    while (left > 0 && left >= (chunks[whole] as Buffer).length) left -= (chunks[whole++] as Buffer).length;
    chunks.splice(0, whole);
    if (left > 0) chunks[0] = (chunks[0] as Buffer).subarray(left);
    this.#bytes -= count;
    return taken;
  }
}
