import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { LeaseHolder } from '../../core/reclaim-types.ts';

/** Carries the bytes of one connection between two nodes, in order. */
export interface Carrier {
  /** Resolves when the other node has room for the chunk. */
  write(chunk: Uint8Array): Promise<void>;
  /** Resolves to undefined when the other side has ended. */
  read(): Promise<Uint8Array | undefined>;
  /** Ends the writing direction. */
  end(): void;
  /** Ends both directions immediately. The other side sees an error. */
  abort(): void;
}

/** A connection's details on the node that accepted it. */
export interface ConnectionOrigin {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** The client used TLS, which that node terminated. */
  readonly secure: boolean;
  /** The name in the client certificate that that node verified. */
  readonly certificateName?: string | undefined;
  /** The name that the client dialled, if the accepting node's certificate covers it. */
  readonly serverName?: string | undefined;
}

/** The largest chunk passed to the carrier. Larger writes are split. */
const PIECE_BYTES_MAX = 128 << 10;
/** The most bytes that are read and discarded after this side has ended and closed. */
const DISCARDED_BYTES_MAX = 1 << 20;

/** A client connection that another node accepted. A connector serves it like a local socket. */
export class ForwardedSocket extends Duplex {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  readonly secure: boolean;
  readonly certificateName: string | undefined;
  readonly serverName: string | undefined;
  /** On the node that serves the connection: the node that accepted it. */
  accepter: LeaseHolder | undefined;
  bytesRead = 0;
  bytesWritten = 0;
  readonly #carrier: Carrier;
  #isReading = false;
  /** The reader wants more data. `push` may call `_read`, and so set this, before it returns. */
  #wantsData = false;
  #hasReadEnd = false;
  #hasWrittenEnd = false;

  constructor(carrier: Carrier, origin: ConnectionOrigin) {
    // Like a `net.Server` socket, it ends its own side when the peer ends.
    super({ allowHalfOpen: false });
    this.#carrier = carrier;
    this.remoteAddress = origin.remoteAddress;
    this.remotePort = origin.remotePort;
    this.localAddress = origin.localAddress;
    this.localPort = origin.localPort;
    this.secure = origin.secure;
    this.certificateName = origin.certificateName;
    this.serverName = origin.serverName;
  }

  /** This object as a `Socket`. It implements only the members that Polymq uses. */
  get asSocket(): Socket {
    return this as unknown as Socket;
  }

  override _read(): void {
    this.#wantsData = true;
    if (!this.#isReading) void this.#fill();
  }

  async #fill(): Promise<void> {
    this.#isReading = true;
    try {
      while (this.#wantsData) {
        const chunk = await this.#carrier.read();
        if (chunk === undefined) {
          this.#hasReadEnd = true;
          this.push(null);
          return;
        }
        if (this.destroyed) {
          await this.#discardUntilEnd();
          return;
        }
        this.bytesRead += chunk.byteLength;
        this.#wantsData = false;
        if (this.push(chunk)) this.#wantsData = true;
      }
    } catch (error) {
      this.destroy(error instanceof Error ? error : new Error(String(error)));
    } finally {
      this.#isReading = false;
    }
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#carry(chunk).then(() => done(), done);
  }

  override _writev(
    chunks: { chunk: Buffer; encoding: BufferEncoding }[],
    done: (error?: Error | null) => void,
  ): void {
    this.#carry(Buffer.concat(chunks.map(({ chunk }) => chunk))).then(() => done(), done);
  }

  async #carry(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES_MAX) {
      const piece = bytes.subarray(at, at + PIECE_BYTES_MAX);
      await this.#carrier.write(piece);
      this.bytesWritten += piece.length;
    }
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#hasWrittenEnd = true;
    this.#carrier.end();
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (!this.#hasWrittenEnd) this.#carrier.abort();
    else if (!this.#hasReadEnd && !this.#isReading) void this.#discardUntilEnd();
    done(error);
  }

  /** Discards input until the other side ends. An abort now could overtake data that the other side has not read yet. */
  async #discardUntilEnd(): Promise<void> {
    try {
      for (let bytes = 0; bytes < DISCARDED_BYTES_MAX;) {
        const chunk = await this.#carrier.read();
        if (chunk === undefined) return;
        bytes += chunk.byteLength;
      }
      this.#carrier.abort();
    } catch {
      // The other side has closed too.
    }
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once('finish', () => this.destroy());
  }

  resetAndDestroy(): this {
    return this.destroy();
  }

  // The real socket is on another node, so these options have no effect.
  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  setTimeout(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}
