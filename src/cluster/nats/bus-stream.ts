import type { ByteWriter } from '../../base/bytes.ts';
import type { WriterPool } from '../../base/writer-pool.ts';
import { BrokerError } from '../../core/errors.ts';
import type { BusStream } from '../contract.ts';

/** How many bytes one end may send beyond what the other end has read. */
export const STREAM_WINDOW_BYTES = 1 << 20;
/**
 * Credit is returned in steps of this size. A credit frame for every chunk would double the NATS messages of small
 * calls.
 */
const CREDIT_BYTES_MIN = STREAM_WINDOW_BYTES / 4;
/** The largest chunk that can be written. */
export const STREAM_CHUNK_BYTES_MAX = 16 << 20;

export interface StreamWire {
  /** Sends a chunk, split into as many frames as necessary. */
  data(chunk: Uint8Array): Promise<void>;
  credit(bytes: number): void;
  end(): void;
  /** Called when both ends have ended the stream, or when it has failed. */
  closed(error: BrokerError | undefined): void;
}

/**
 * One end of a flow-controlled stream that preserves chunk boundaries. A writer may exceed the window by one chunk,
 * because a chunk larger than the window could otherwise never be sent. So a reader buffers at most one window plus one
 * chunk.
 */
export class NatsBusStream implements BusStream {
  readonly #wire: StreamWire;
  readonly #assemblyBuffers: WriterPool;
  #credit = STREAM_WINDOW_BYTES;
  readonly #chunks: Uint8Array[] = [];
  /** The frames received so far of an incomplete chunk. */
  #parts: ByteWriter | undefined;
  #held = 0;
  /** Bytes that were read but not yet returned to the writer as credit. */
  #unreturnedCredit = 0;
  #reader: PromiseWithResolvers<Uint8Array | undefined> | undefined;
  #creditWaiters: (() => void)[] = [];
  #endedHere = false;
  #endedThere = false;
  #failure: BrokerError | undefined;

  /**
   * `assemblyBuffers` hold a chunk's frames until the last one arrives, so that each chunk takes only one allocation.
   */
  constructor(wire: StreamWire, assemblyBuffers: WriterPool) {
    this.#assemblyBuffers = assemblyBuffers;
    this.#wire = wire;
  }

  async write(chunk: Uint8Array): Promise<void> {
    if (chunk.byteLength > STREAM_CHUNK_BYTES_MAX)
      throw new BrokerError(
        'limit',
        `A chunk of a stream between nodes may be at most ${STREAM_CHUNK_BYTES_MAX} bytes`,
      );
    while (this.#credit <= 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => this.#creditWaiters.push(resolve));
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#endedHere)
      throw new BrokerError('precondition', 'Cannot write to a stream between nodes after ending it');
    this.#credit -= chunk.byteLength;
    await this.#wire.data(chunk);
  }

  async read(): Promise<Uint8Array | undefined> {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) {
      this.#held -= chunk.byteLength;
      this.#unreturnedCredit += chunk.byteLength;
      if (this.#unreturnedCredit >= CREDIT_BYTES_MIN && this.#failure === undefined && !this.#endedThere) {
        this.#wire.credit(this.#unreturnedCredit);
        this.#unreturnedCredit = 0;
      }
      return chunk;
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#endedThere) return undefined;
    if (this.#reader !== undefined)
      throw new BrokerError('precondition', 'The stream between nodes already has a reader');
    this.#reader = Promise.withResolvers();
    return this.#reader.promise;
  }

  end(): void {
    if (this.#endedHere || this.#failure !== undefined) return;
    this.#endedHere = true;
    this.#wire.end();
    this.#closeWhenDone();
  }

  abort(): void {
    this.fail(
      new BrokerError('unavailable', 'The stream between nodes was aborted', { errorCode: 'stream-aborted' }),
    );
  }

  /** Takes one frame of a chunk, and copies its bytes. */
  arrived(part: Uint8Array, last: boolean): void {
    if (this.#failure !== undefined) return;
    this.#held += part.byteLength;
    if (this.#held > STREAM_WINDOW_BYTES + STREAM_CHUNK_BYTES_MAX) {
      this.fail(
        new BrokerError('limit', 'The other node sent more data than its flow-control window allows'),
      );
      return;
    }
    if (!last) {
      (this.#parts ??= this.#assemblyBuffers.take()).bytes(part);
      return;
    }
    this.#chunks.push(this.#chunkWith(part));
    if (this.#reader === undefined) return;
    const reader = this.#reader;
    this.#reader = undefined;
    this.read().then(reader.resolve, reader.reject);
  }

  #chunkWith(last: Uint8Array): Buffer {
    const parts = this.#parts;
    if (parts === undefined) return Buffer.from(last);
    const chunk = Buffer.concat([parts.buffer.subarray(0, parts.length), last]);
    this.#parts = undefined;
    this.#assemblyBuffers.release(parts);
    return chunk;
  }

  credited(bytes: number): void {
    this.#credit += bytes;
    if (this.#credit > 0) this.#wakeWriters();
  }

  peerEnded(): void {
    this.#endedThere = true;
    if (this.#chunks.length === 0) {
      this.#reader?.resolve(undefined);
      this.#reader = undefined;
    }
    this.#closeWhenDone();
  }

  fail(error: BrokerError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#reader?.reject(error);
    this.#reader = undefined;
    this.#wakeWriters();
    this.#wire.closed(error);
  }

  #closeWhenDone(): void {
    if (this.#endedHere && this.#endedThere) this.#wire.closed(undefined);
  }

  #wakeWriters(): void {
    const waiters = this.#creditWaiters;
    this.#creditWaiters = [];
    for (const wake of waiters) wake();
  }
}
