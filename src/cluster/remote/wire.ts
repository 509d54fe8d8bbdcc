import { ByteReader, type ByteWriter } from '../../base/bytes.ts';
import { WriterPool } from '../../base/writer-pool.ts';
import { BrokerError, TooLarge } from '../../core/errors.ts';
import type { BusStream } from '../contract.ts';
import type { LinkLimits } from './limits.ts';

/** A chunk of this size takes no more frames. Most chunks then fit into one NATS message and need no reassembly. */
const CHUNK_BYTES = 192 << 10;
/**
 * Larger chunks are sent in parts of this size. Only a chunk's last frame can be split, and never within its length
 * prefix.
 */
const PART_BYTES = 4 << 20;
const LENGTH_BYTES = 4;
const FIRST_BUFFER_BYTES = 16 << 10;
/** The largest buffer that is kept for reuse. */
const SPARE_BYTES_MAX = 2 << 20;

interface WireListener {
  /** Receives one frame. Its bytes are never reused, so views of them may be kept. Throwing aborts the stream. */
  frame(r: ByteReader): void;
  /**
   * Called once when the stream has ended, and never from within `begin` or `end`. `cause` is undefined after a clean
   * close.
   */
  over(cause: unknown): void;
}

/**
 * Sends and receives length-prefixed frames over a stream. Frames are encoded directly into the chunk that carries
 * them.
 */
export class Wire {
  readonly #listener: WireListener;
  readonly #limits: LinkLimits;
  #stream: BusStream | undefined;
  readonly #writers = new WriterPool(FIRST_BUFFER_BYTES, SPARE_BYTES_MAX);
  #writer = this.#writers.take();
  /** The offset in the writer at which the last complete frame ends. */
  #completeBytes = 0;
  readonly #full: ByteWriter[] = [];
  #waitingBytes = 0;
  #framesThisTick = 0;
  /** Whether the most recent tick that wrote any frame wrote more than one. */
  #isBusy = false;
  #isWriting = false;
  #isOver = false;
  #congestionWaiters: (() => void)[] = [];
  #emptied: PromiseWithResolvers<void> | undefined;
  /** The buffer for a large frame whose remaining parts have not arrived yet. */
  #large: Buffer | undefined;
  #largeAt = 0;

  constructor(listener: WireListener, limits: LinkLimits) {
    this.#listener = listener;
    this.#limits = limits;
  }

  /** Starts to send the buffered frames and to read. Resolves when the stream has ended. */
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

  /** Begins a frame, and discards any frame that was begun but not completed. */
  begin(): ByteWriter {
    const w = this.#writer;
    w.length = this.#completeBytes;
    w.u32(0);
    return w;
  }

  /** Completes the frame and schedules its sending. Throws `limit` if it is too large. */
  end(): void {
    if (this.#isOver) return;
    const w = this.#writer;
    const bytes = w.length - this.#completeBytes;
    if (bytes > this.#limits.frameBytesMax) {
      throw new TooLarge(
        `Cannot send more than ${this.#limits.frameBytesMax} bytes to another node in one call`,
      );
    }
    w.buffer.writeUInt32LE(bytes - LENGTH_BYTES, this.#completeBytes);
    this.#completeBytes = w.length;
    this.#waitingBytes += bytes;
    if (this.#completeBytes >= CHUNK_BYTES) this.#seal();
    if (this.#framesThisTick++ > 0) return;
    if (this.#isBusy) setImmediate(this.#flushRest);
    else queueMicrotask(this.#afterMicrotasks);
  }

  /** Calls `run` once, when the send buffer is no longer congested. */
  whenUncongested(run: () => void): void {
    if (!this.#isOver) this.#congestionWaiters.push(run);
  }

  /** Resolves when the send buffer is empty or the stream has ended. */
  emptied(): Promise<void> {
    if (this.#isOver || this.#waitingBytes === 0) return Promise.resolve();
    return (this.#emptied ??= Promise.withResolvers()).promise;
  }

  /** Ends the stream after the chunks that it has already accepted. */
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
    this.#congestionWaiters = [];
    this.#large = undefined;
    this.#emptied?.resolve();
    this.#listener.over(cause);
  }

  /*
   * The frames caused by the first event of a tick are sent as soon as its microtasks have run, and all others in one
   * chunk at the end of the tick. So a single call is not delayed, and a virtual clock, which may jump between two
   * ticks, cannot jump past it. Under load, all frames wait for the end of the tick, because one NATS message costs as
   * much as several calls.
   */
  readonly #afterMicrotasks = (): void => process.nextTick(this.#flushFirst);

  readonly #flushFirst = (): void => {
    setImmediate(this.#flushRest);
    this.#flush();
  };

  readonly #flushRest = (): void => {
    this.#isBusy = this.#framesThisTick > 1;
    this.#framesThisTick = 0;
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
    this.#writer.length = this.#completeBytes;
    this.#full.push(this.#writer);
    this.#writer = this.#writers.take();
    this.#completeBytes = 0;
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
        this.#writers.release(w);
        this.#wakeWaiters();
      }
    } catch (caught) {
      this.abort(caught);
    }
    this.#isWriting = false;
    this.#emptied?.resolve();
    this.#emptied = undefined;
  }

  /**
   * Wakes the waiters in order, until the buffer is congested again. A waiter that registers again goes to the back of the
   * line.
   */
  #wakeWaiters(): void {
    while (this.#congestionWaiters.length > 0 && this.#waitingBytes < this.#limits.congestedBytes)
      this.#congestionWaiters.shift()?.();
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

  /** Copies the next part of a large frame. Returns how many bytes of the chunk belonged to that frame. */
  #takePart(large: Buffer, chunk: Buffer): number {
    const taken = chunk.copy(large, this.#largeAt);
    this.#largeAt += taken;
    if (this.#largeAt < large.length) return taken;
    this.#large = undefined;
    this.#listener.frame(new ByteReader(large));
    return taken;
  }
}
