import type { ByteWriter } from '../../base/bytes.js';
import { deferred, type Deferred } from '../../base/deferred.js';
import type { WriterPool } from '../../base/writer-pool.js';
import { BrokerError } from '../../core/errors.js';
import type { BusStream } from '../contract.js';

/** Bytes a side may send before the other took something. */
export const STREAM_WINDOW_BYTES = 1 << 20;
/** Room is given back when so much has come free: a frame of credit for each chunk would double what NATS carries of small calls. */
const CREDIT_BYTES_MIN = STREAM_WINDOW_BYTES / 4;
/** Bytes of one chunk. */
export const STREAM_CHUNK_BYTES_MAX = 16 << 20;

export interface StreamWire {
  /** Sends a chunk, in as many frames as it takes. */
  data(chunk: Uint8Array): Promise<void>;
  credit(bytes: number): void;
  end(): void;
  /** Both sides have ended, or it failed. */
  closed(error: BrokerError | undefined): void;
}

/**
 * One end of a stream. Chunks keep their borders. A writer may pass the window by one chunk, so that a chunk larger than the
 * window passes at all; a reader holds a window and a chunk at most.
 */
export class NatsBusStream implements BusStream {
  readonly #wire: StreamWire;
  readonly #gatherers: WriterPool;
  #room = STREAM_WINDOW_BYTES;
  readonly #chunks: Uint8Array[] = [];
  /** The parts of a chunk that is not whole. */
  #parts: ByteWriter | undefined;
  #held = 0;
  /** Read, and not given back as room yet. */
  #owed = 0;
  #reader: Deferred<Uint8Array | undefined> | undefined;
  #roomWaiters: (() => void)[] = [];
  #endedHere = false;
  #endedThere = false;
  #failure: BrokerError | undefined;

  /** `gatherers`: where parts wait for their last, so that a chunk is one allocation however many it has. */
  constructor(wire: StreamWire, gatherers: WriterPool) {
    this.#gatherers = gatherers;
    this.#wire = wire;
  }

  async write(chunk: Uint8Array): Promise<void> {
    if (chunk.byteLength > STREAM_CHUNK_BYTES_MAX)
      throw new BrokerError(
        'limit',
        `A chunk of a stream between nodes may be at most ${STREAM_CHUNK_BYTES_MAX} bytes`,
      );
    while (this.#room <= 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => this.#roomWaiters.push(resolve));
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#endedHere)
      throw new BrokerError('precondition', 'Cannot write to a stream between nodes after ending it');
    this.#room -= chunk.byteLength;
    await this.#wire.data(chunk);
  }

  async read(): Promise<Uint8Array | undefined> {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) {
      this.#held -= chunk.byteLength;
      this.#owed += chunk.byteLength;
      if (this.#owed >= CREDIT_BYTES_MIN && this.#failure === undefined && !this.#endedThere) {
        this.#wire.credit(this.#owed);
        this.#owed = 0;
      }
      return chunk;
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#endedThere) return undefined;
    if (this.#reader !== undefined)
      throw new BrokerError('precondition', 'The stream between nodes already has a reader');
    this.#reader = deferred();
    return this.#reader.promise;
  }

  end(): void {
    if (this.#endedHere || this.#failure !== undefined) return;
    this.#endedHere = true;
    this.#wire.end();
    this.#closeWhenDone();
  }

  abort(): void {
    this.fail(new BrokerError('unavailable', 'The stream between nodes was aborted'));
  }

  /** A part of a chunk came; it is copied. */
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
      (this.#parts ??= this.#gatherers.take()).bytes(part);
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
    this.#gatherers.giveBack(parts);
    return chunk;
  }

  credited(bytes: number): void {
    this.#room += bytes;
    if (this.#room > 0) this.#wakeWriters();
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
    const waiters = this.#roomWaiters;
    this.#roomWaiters = [];
    for (const wake of waiters) wake();
  }
}
