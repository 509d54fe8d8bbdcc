import type { Batch } from './batch.ts';
import type { Segment } from '../segments.ts';

/** How much is zero-filled at once, as a share of an extent. */
const FILL_SHARE = 1 / 64;
/** Filling starts when less than this share is preallocated ahead of the writer. */
const AHEAD_SHARE_MIN = 1 / 128;
/** The share left unfilled for concurrent appends, because a batch that reaches the zeros must wait. */
const MARGIN_SHARE = 1 / 512;
/** Larger batches gain nothing: they are limited by disk bandwidth, which the zeros would compete for. */
const BATCH_BYTES_MAX = 64 * 1024;
/** The weight of one batch in the moving average of batch sizes. */
const BATCH_WEIGHT = 1 / 16;

export interface PreallocatorOptions {
  readonly extentBytes: number;
  /** Called when a zero fill ends, because batches may be waiting for it. */
  readonly onAllocated: () => void;
  /** Called when a sync fails. Earlier writes may then be lost, even if a later sync succeeds. */
  readonly onSyncFailed: (error: Error) => void;
}

/**
 * Writes zeros ahead of small batches. A durable write to allocated blocks costs half the disk and CPU time
 * of one that extends the file, which must also store the metadata of the new blocks.
 */
export class Preallocator {
  readonly #options: PreallocatorOptions;
  readonly #zeros: Buffer;
  /** The moving average of recent batch sizes. */
  #batchBytes = 0;

  constructor(options: PreallocatorOptions) {
    this.#options = options;
    this.#zeros = Buffer.alloc(Math.ceil(options.extentBytes * FILL_SHARE));
  }

  /** Whether the batch must wait, because a zero fill in progress could overwrite it. */
  blocks(batch: Batch): boolean {
    const { segment } = batch;
    return segment.allocating !== undefined && batch.end - segment.start > segment.allocating.from;
  }

  /** Called as `batch` is written. Preallocates after it if little is left and batches are small. */
  follow(batch: Batch): void {
    const { segment } = batch;
    const end = batch.end - segment.start;
    this.#batchBytes += (batch.bytes - this.#batchBytes) * BATCH_WEIGHT;
    if (this.#batchBytes > BATCH_BYTES_MAX || segment.allocating !== undefined || segment.unallocatable)
      return;
    const { extentBytes } = this.#options;
    if (segment.allocatedBytes - end > extentBytes * AHEAD_SHARE_MIN) return;
    const from = Math.max(segment.allocatedBytes, end + Math.ceil(extentBytes * MARGIN_SHARE));
    const length = Math.min(this.#zeros.length, extentBytes - from);
    if (length > 0) this.#allocate(segment, from, length);
  }

  #allocate(segment: Segment, from: number, length: number): void {
    const { file } = segment;
    if (file === undefined) return;
    const over = Promise.withResolvers<undefined>();
    segment.allocating = { from, ended: over.promise };
    const ended = (): void => {
      segment.allocating = undefined;
      over.resolve(undefined);
      this.#options.onAllocated();
    };
    file.write([this.#zeros.subarray(0, length)], from, false, (error) => {
      if (error !== null) {
        // Probably out of space. The batches will report that themselves when they need the space.
        segment.unallocatable = true;
        ended();
        return;
      }
      file.sync((failed) => {
        if (failed === null) segment.allocatedBytes = from + length;
        else this.#options.onSyncFailed(failed);
        ended();
      });
    });
  }
}
