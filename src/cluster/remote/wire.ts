import { ByteReader, type ByteWriter } from '../../base/bytes.js';
import { deferred, type Deferred } from '../../base/deferred.js';
import { WriterPool } from '../../base/writer-pool.js';
import { BrokerError } from '../../core/errors.js';
import type { BusStream } from '../contract.js';
import type { LinkLimits } from './limits.js';

/** A chunk takes no more frames from here on: mostly it fits one message of NATS then, and is not put together again. */
const CHUNK_BYTES = 192 << 10;
/** What is larger goes in parts. Only a chunk's last frame can reach beyond it, so the length of a frame is never cut. */
const PART_BYTES = 4 << 20;
const LENGTH_BYTES = 4;
const FIRST_BUFFER_BYTES = 16 << 10;
/** How large a buffer may be that is kept for the next chunks. */
const SPARE_BYTES_MAX = 2 << 20;

interface WireListener {
  /** The bytes stay as they are: views of them may be kept. What it throws breaks the wire. */
  frame(r: ByteReader): void;
  /** Called once, and never from within `begin` or `end`. No cause: one of the two sides ended it. */
  over(cause: unknown): void;
}

/** Frames over a stream, each behind its length. They are written straight into the chunk that takes them along. */
export class Wire {
  readonly #listener: WireListener;
  readonly #limits: LinkLimits;
  #stream: BusStream | undefined;
  readonly #writers = new WriterPool(FIRST_BUFFER_BYTES, SPARE_BYTES_MAX);
  #writer = this.#writers.take();
  /** Where the last whole frame ends in the writer. */
  #whole = 0;
  readonly #full: ByteWriter[] = [];
  #waitingBytes = 0;
  #framesOfTurn = 0;
  /** The last turn that wrote anything wrote several frames. */
  #isBusy = false;
  #isWriting = false;
  #isOver = false;
  #roomWaiters: (() => void)[] = [];
  #emptied: Deferred<void> | undefined;
  /** A frame whose parts are coming. */
  #large: Buffer | undefined;
  #largeAt = 0;

  constructor(listener: WireListener, limits: LinkLimits) {
    this.#listener = listener;
    this.#limits = limits;
  }

  /** Frames wait until this is called. Resolves when nothing more can be read. */
  async run(stream: BusStream): Promise<void> {
    if (this.#isOver) {
      stream.abort();
      return;
    }
    this.#stream = stream;
    this.#flush();
    try {
      for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read())
        this.#take(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
      this.finish();
    } catch (caught) {
      this.abort(caught);
    }
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Begins a frame. One that was begun and not ended is forgotten. */
  begin(): ByteWriter {
    const w = this.#writer;
    w.length = this.#whole;
    w.u32(0);
    return w;
  }

  /** The frame is whole. Throws `limit`. */
  end(): void {
    if (this.#isOver) return;
    const w = this.#writer;
    const bytes = w.length - this.#whole;
    if (bytes > this.#limits.frameBytesMax) {
      throw new BrokerError(
        'limit',
        `Cannot send more than ${this.#limits.frameBytesMax} bytes to another node in one call`,
      );
    }
    w.buffer.writeUInt32LE(bytes - LENGTH_BYTES, this.#whole);
    this.#whole = w.length;
    this.#waitingBytes += bytes;
    if (this.#whole >= CHUNK_BYTES) this.#seal();
    if (this.#framesOfTurn++ > 0) return;
    if (this.#isBusy) setImmediate(this.#flushRest);
    else queueMicrotask(this.#afterMicrotasks);
  }

  /** Calls once, when the wire is not congested any more. */
  whenRoom(run: () => void): void {
    if (!this.#isOver) this.#roomWaiters.push(run);
  }

  /** Resolves when nothing waits to be written, or nothing will be. */
  emptied(): Promise<void> {
    if (this.#isOver || this.#waitingBytes === 0) return Promise.resolve();
    return (this.#emptied ??= deferred()).promise;
  }

  /** Ends it behind what the stream has taken. */
  finish(): void {
    if (this.#isOver) return;
    this.#stream?.end();
    this.#over(undefined);
  }

  abort(cause: unknown): void {
    if (this.#isOver) return;
    this.#stream?.abort();
    this.#over(cause);
  }

  #over(cause: unknown): void {
    this.#isOver = true;
    this.#full.length = 0;
    this.#roomWaiters = [];
    this.#large = undefined;
    this.#emptied?.resolve();
    this.#listener.over(cause);
  }

  /*
   * What the first event of a turn causes goes as soon as its promises have run, and the rest of the turn in one chunk at its end. So a
   * lone call waits for nothing, and a virtual clock, which may leap between two turns, does not leap over it. While turns are busy all
   * goes at their end: a message of NATS costs as much as several calls.
   */
  readonly #afterMicrotasks = (): void => process.nextTick(this.#flushFirst);

  readonly #flushFirst = (): void => {
    setImmediate(this.#flushRest);
    this.#flush();
  };

  readonly #flushRest = (): void => {
    this.#isBusy = this.#framesOfTurn > 1;
    this.#framesOfTurn = 0;
    this.#flush();
  };

  #flush(): void {
    if (this.#isOver || this.#waitingBytes === 0) return;
    if (this.#waitingBytes > this.#limits.backlogBytesMax) {
      this.abort(
        new BrokerError('limit', "The other node is not reading fast enough: the link's send buffer is full"),
      );
    } else if (!this.#isWriting && this.#stream !== undefined) void this.#write(this.#stream);
  }

  #seal(): void {
    this.#writer.length = this.#whole;
    this.#full.push(this.#writer);
    this.#writer = this.#writers.take();
    this.#whole = 0;
  }

  async #write(stream: BusStream): Promise<void> {
    this.#isWriting = true;
    try {
      while (this.#waitingBytes > 0 && !this.#isOver) {
        if (this.#full.length === 0) this.#seal();
        const w = this.#full.shift() as ByteWriter;
        for (let at = 0; at < w.length; at += PART_BYTES) {
          const part = w.buffer.subarray(at, Math.min(at + PART_BYTES, w.length));
          await stream.write(part);
          this.#waitingBytes -= part.length;
        }
        this.#writers.giveBack(w);
        this.#wakeWaiters();
      }
    } catch (caught) {
      this.abort(caught);
    }
    this.#isWriting = false;
    this.#emptied?.resolve();
    this.#emptied = undefined;
  }

  /** In turn: one that fills the wire again stands behind the others next time. */
  #wakeWaiters(): void {
    while (this.#roomWaiters.length > 0 && this.#waitingBytes < this.#limits.congestedBytes)
      this.#roomWaiters.shift()?.();
  }

  #take(chunk: Buffer): void {
    let at = this.#large === undefined ? 0 : this.#takePart(this.#large, chunk);
    while (at < chunk.length && !this.#isOver) {
      const bytes = chunk.readUInt32LE(at);
      const start = at + LENGTH_BYTES;
      at = start + bytes;
      if (at <= chunk.length) {
        this.#listener.frame(new ByteReader(chunk, start, at));
        continue;
      }
      if (bytes > this.#limits.frameBytesMax)
        throw new RangeError(`A frame of ${bytes} bytes from another node exceeds the size limit`);
      this.#large = Buffer.allocUnsafeSlow(bytes);
      this.#largeAt = chunk.copy(this.#large, 0, start);
    }
  }

  /** Gives how much of the chunk belonged to the frame. */
  #takePart(large: Buffer, chunk: Buffer): number {
    const taken = chunk.copy(large, this.#largeAt);
    this.#largeAt += taken;
    if (this.#largeAt < large.length) return taken;
    this.#large = undefined;
    this.#listener.frame(new ByteReader(large));
    return taken;
  }
}
