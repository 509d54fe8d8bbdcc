import { isUtf8 } from 'node:buffer';
import { Duplex } from 'node:stream';
import type { RawData, WebSocket } from 'ws';
import { holderOf } from '../../base/memory/holder.js';
import { chargeOutput } from '../net/socket-memory.js';
import { inputOf, type ConnectionInput } from '../net/connection-input.js';

/** Status of a peer that sends what it must not (RFC 6455, section 7.4.1). */
const UNSUPPORTED_DATA = 1003;
const NORMAL_CLOSURE = 1000;

/** The bytes in a WebSocket's binary messages as one stream: where a message ends means nothing to AMQP. */
export class WebSocketStream extends Duplex {
  readonly #socket: WebSocket;
  readonly #outer: ConnectionInput;
  readonly #messages: 'text' | 'binary' | undefined;
  bytesRead = 0;
  bytesWritten = 0;

  /**
   * `messages` is for a text protocol: text messages are read too, and each write is one message of that type. A write that is not UTF-8 is
   * always binary.
   */
  constructor(socket: WebSocket, transport: Duplex, messages?: 'text' | 'binary') {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#messages = messages;
    this.#outer = inputOf(transport);
    this.#outer.inner = inputOf(this);
    chargeOutput(this, holderOf(transport));
    socket.on('message', (data: RawData, isBinary: boolean) => this.#onMessage(data, isBinary));
    socket.once('close', () => {
      // What came before the close is in memory already, so even a paused reader gets it: each `read` emits `data`.
      while (this.read() !== null);
      this.push(null);
      this.destroy();
    });
    // The close event follows.
    socket.on('error', () => undefined);
  }

  #onMessage(data: RawData, isBinary: boolean): void {
    if (!isBinary && this.#messages === undefined) {
      this.#socket.close(UNSUPPORTED_DATA, 'binary messages only');
      return;
    }
    const bytes = Array.isArray(data)
      ? Buffer.concat(data)
      : data instanceof ArrayBuffer
        ? Buffer.from(data)
        : data;
    this.bytesRead += bytes.length;
    if (!this.push(bytes)) this.#outer.waitFor('pending-requests');
  }

  override _read(): void {
    this.#outer.waitFor(undefined);
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#send(chunk, done);
  }

  override _writev(
    chunks: readonly { readonly chunk: Buffer }[],
    done: (error?: Error | null) => void,
  ): void {
    const parts = chunks.map(({ chunk }) => chunk);
    if (this.#messages === undefined) this.#send(Buffer.concat(parts), done);
    else parts.forEach((part, i) => this.#send(part, i === parts.length - 1 ? done : undefined));
  }

  #send(bytes: Buffer, done?: (error?: Error | null) => void): void {
    // A failed write would destroy the stream together with its unread input. The close event follows.
    if (this.#socket.readyState !== this.#socket.OPEN) {
      done?.();
      return;
    }
    this.bytesWritten += bytes.length;
    const binary = this.#messages !== 'text' || !isUtf8(bytes);
    this.#socket.send(bytes, { binary, compress: false }, done);
  }

  override _final(done: () => void): void {
    this.#socket.close(NORMAL_CLOSURE);
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    // A WebSocket that is already closing ends by itself.
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.terminate();
    done(error);
  }
}
