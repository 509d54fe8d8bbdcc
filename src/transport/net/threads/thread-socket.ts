import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers';
import { findHolder } from '../../../base/memory/holder.ts';
import type { BatchWriter } from './batches.ts';
import { Command, READ_BYTES_MAX, THREAD_LIMITS, type Failure, type Handshake } from './protocol.ts';

type Done = (error?: Error | null) => void;

interface Write {
  readonly chunk: Buffer | string;
  readonly encoding: BufferEncoding;
}

type Addresses = Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>;

/** A paused socket on the main thread keeps as much. The input beyond it is charged to the connection. */
const UNCHARGED_INPUT_BYTES = THREAD_LIMITS.inputWindowBytes + READ_BYTES_MAX;

/** What a connection needs of the I/O thread that has its socket. */
export interface SocketThread {
  readonly commands: BatchWriter;
  /** Resolves when everything that the thread could read at the time of the call has been passed to its connections. */
  poll(): Promise<void>;
  forget(id: number): void;
}

/**
 * The main thread's side of a connection whose socket an I/O thread has. A connector serves it like a local socket.
 * As with TLS, a write ends in a later turn, when the kernel has taken its bytes.
 */
export class ThreadSocket extends Duplex {
  readonly thread: SocketThread;
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly localAddress: string | undefined;
  readonly localPort: number | undefined;
  /** Set once a TLS handshake has succeeded. */
  handshake: Handshake | undefined;
  /** The server's certificate, on a port with TLS. */
  #certificate: X509Certificate | undefined;
  bytesRead = 0;
  /** The bytes that the kernel has taken. */
  sentBytes = 0;
  /** The bytes of the write under way, of which the thread has a copy. */
  copiedBytes = 0;
  readonly #id: number;
  #admitted: (() => void) | undefined;
  /** The consumed input that the thread knows of. */
  #creditedBytes = 0;
  #isInputCharged = false;
  #hasInputEnded = false;
  #hasOutputEnded = false;
  /** Of the write or the end that is under way. */
  #done: Done | undefined;
  /** What is left of a write that is too large for one piece. */
  #rest: Uint8Array[] | undefined;
  /** The bytes of all writes that have ended. */
  #finishedBytes = 0;

  constructor(thread: SocketThread, id: number, addresses: Addresses) {
    // Like a `net.Server` socket, it ends its own side when the peer ends, and tells its `close` listeners whether it failed.
    // A string that waits stays a string, because its buffer would keep a part of Node's pool alive.
    super({ allowHalfOpen: false, emitClose: false, decodeStrings: false });
    this.thread = thread;
    this.#id = id;
    this.remoteAddress = addresses.remoteAddress;
    this.remotePort = addresses.remotePort;
    this.localAddress = addresses.localAddress;
    this.localPort = addresses.localPort;
  }

  /** This object as a `Socket`. It implements only the members that Polymq and Node's HTTP server use. */
  get asSocket(): Socket {
    return this as unknown as Socket;
  }

  get encrypted(): boolean {
    return this.handshake !== undefined;
  }

  /** As on a local socket, this includes the writes that have not ended. */
  get bytesWritten(): number {
    return this.#finishedBytes + this.writableLength;
  }

  /** Like a TLS socket's. */
  getX509Certificate(): X509Certificate | undefined {
    return this.encrypted ? this.#certificate : undefined;
  }

  /** For a port with TLS. `admitted` is called when the client has passed the thread's gate. */
  awaitHandshake(certificate: X509Certificate, admitted: () => void): void {
    this.#certificate = certificate;
    this.#admitted = admitted;
  }

  onAdmitted(handshake: Handshake | null): void {
    this.handshake = handshake ?? undefined;
    this.#admitted?.();
    this.#admitted = undefined;
  }

  onData(chunk: Buffer): void {
    this.bytesRead += chunk.length;
    // `push` would emit the chunk too, but would also schedule a read for the next tick.
    if (this.readableFlowing === true && this.readableLength === 0) this.emit('data', chunk);
    else this.push(chunk);
    this.#countInput();
  }

  onEnded(): void {
    this.#hasInputEnded = true;
    // As on a local socket, the end comes a turn after the last input. Node's HTTP server answers no request after it.
    setImmediate(() => {
      this.push(null);
      // Emits `end` if nothing is buffered, also while nobody reads.
      this.read(0);
    });
  }

  onWritten(): void {
    this.sentBytes += this.copiedBytes;
    this.copiedBytes = 0;
    if (this.#rest !== undefined) {
      this.#writePiece(this.#rest);
      return;
    }
    this.#finishedBytes = this.sentBytes;
    const done = this.#done;
    this.#done = undefined;
    done?.();
  }

  onClosed(failure: Failure | null): void {
    // After an orderly close, the stream destroys itself once its input has been read.
    if (failure === null && this.#hasInputEnded && this.#hasOutputEnded && this.#done === undefined) return;
    const error = failure === null ? undefined : Object.assign(new Error(failure.message), failure);
    // Input of the same batch may be waiting for a session that opens in this turn.
    setImmediate(() => this.destroy(error));
  }

  override read(size?: number): unknown {
    const chunk: unknown = super.read(size);
    this.#countInput();
    return chunk;
  }

  override _read(): void {
    // The thread sends input without being asked, as far as its window allows.
  }

  /** Gives the thread credit for consumed input, and charges what waits. */
  #countInput(): void {
    const { creditBytes } = THREAD_LIMITS;
    const waitingBytes = this.readableLength;
    while (this.bytesRead - waitingBytes - this.#creditedBytes >= creditBytes && !this.destroyed) {
      this.#creditedBytes += creditBytes;
      this.thread.commands.add(Command.credit, this.#id);
    }
    if (waitingBytes <= UNCHARGED_INPUT_BYTES && !this.#isInputCharged) return;
    const bytes = Math.max(0, waitingBytes - UNCHARGED_INPUT_BYTES);
    const holder = findHolder(this);
    holder?.charge('readAhead', bytes - holder.charges.readAhead);
    this.#isInputCharged = bytes > 0;
  }

  override _write(chunk: Write['chunk'], encoding: BufferEncoding, done: Done): void {
    this.#done = done;
    this.#writePiece([bytesOf({ chunk, encoding })]);
  }

  override _writev(writes: Write[], done: Done): void {
    this.#done = done;
    this.#writePiece(writes.map(bytesOf));
  }

  #writePiece(chunks: Uint8Array[]): void {
    let bytes = 0;
    let index = 0;
    this.#rest = undefined;
    for (const chunk of chunks) {
      const room = THREAD_LIMITS.writeBytesMax - bytes;
      bytes += Math.min(chunk.length, room);
      if (chunk.length > room) {
        this.#rest = chunks.splice(index, Infinity, chunk.subarray(0, room));
        this.#rest[0] = chunk.subarray(room);
        break;
      }
      index++;
    }
    this.copiedBytes = bytes;
    this.thread.commands.add(Command.write, this.#id, chunks);
  }

  override _final(done: Done): void {
    this.#done = done;
    this.#hasOutputEnded = true;
    this.thread.commands.add(Command.end, this.#id);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#writeLastPiece();
    this.thread.commands.add(Command.destroy, this.#id);
    this.thread.forget(this.#id);
    this.#rest = undefined;
    done(error);
    // By then the bytes of a write that is under way have been copied, so its caller may reuse them.
    setImmediate(() => {
      this.#done?.(new Error('The connection was closed during a write'));
      this.#done = undefined;
      this.emit('close', error !== null);
    });
  }

  /** Passes on the writes that only wait for the thread's report. A local socket would have given them to the kernel at once. */
  #writeLastPiece(): void {
    if (this.writableCorked > 0) return;
    const { writableBuffer } = this as unknown as { writableBuffer: readonly Write[] };
    const chunks = [...(this.#rest ?? []), ...writableBuffer.map(bytesOf)];
    if (chunks.length > 0) this.#writePiece(chunks);
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once('finish', () => this.destroy());
  }

  setTimeout(ms: number): this {
    this.thread.commands.addJson(Command.setTimeout, this.#id, ms);
    return this;
  }

  // The listener set these options when it accepted the socket.
  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }
}

function bytesOf({ chunk, encoding }: Write): Buffer {
  return typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
}

/** Resolves when the input that had reached the I/O threads of these sockets has reached the sockets. */
export async function pollThreadsOf(sockets: Iterable<Socket>): Promise<void> {
  const threads = new Set<SocketThread>();
  for (const socket of sockets) if (socket instanceof ThreadSocket) threads.add(socket.thread);
  await Promise.all(Array.from(threads, (thread) => thread.poll()));
}
