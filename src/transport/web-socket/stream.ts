import { isUtf8 } from 'node:buffer';
import { Duplex } from 'node:stream';
import type { RawData, WebSocket } from 'ws';
import { holderOf } from '../../base/memory/holder.ts';
import { chargeOutput } from '../net/socket-memory.ts';
import { inputOf, type ConnectionInput } from '../net/connection-input.ts';
import { eventsOf, joinScope } from '../net/connection-scope.ts';

/** Status of a peer that sends what it must not (RFC 6455, section 7.4.1). */
const UNSUPPORTED_DATA = 1003;
const NORMAL_CLOSURE = 1000;
/** A message is two buffers, and one system call takes 1,024. A waiting message also costs more memory than a small packet has bytes. */
const WRITE_MESSAGES_MAX = 512;

/** How the output is divided into messages. By default a message has any number of frames, as AMQP's clients expect. */
export interface Framing {
  /**
   * For a text protocol: text messages are read too, and each write is one message of that type. A write that is not UTF-8 is always
   * binary.
   */
  readonly messages?: 'text' | 'binary';
  /** Finds the end of the packet at `from` in a write of whole packets. Each packet is then one message. */
  readonly packetEnd?: (bytes: Buffer, from: number) => number;
}

/** The bytes in a WebSocket's messages as one stream. Where an incoming message ends has no meaning. */
export class WebSocketStream extends Duplex {
  readonly #socket: WebSocket;
  readonly #outer: ConnectionInput;
  readonly #transport: Duplex;
  readonly #messages: Framing['messages'];
  readonly #packetEnd: Framing['packetEnd'];
  /** More output was waiting when the last write ended. */
  #isBehind = false;
  bytesRead = 0;
  bytesWritten = 0;

  constructor(socket: WebSocket, transport: Duplex, { messages, packetEnd }: Framing = {}) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#transport = transport;
    this.#messages = messages;
    this.#packetEnd = packetEnd;
    this.#outer = inputOf(transport);
    this.#outer.inner = inputOf(this);
    joinScope(this, transport);
    chargeOutput(this, holderOf(transport));
    eventsOf(socket).on('message', (data: RawData, isBinary: boolean) => this.#onMessage(data, isBinary));
    eventsOf(socket).once('close', () => {
      // What came before the close is in memory already, so even a paused reader gets it: each `read` emits `data`.
      while (this.read() !== null);
      this.push(null);
      this.destroy();
    });
    // The close event follows.
    socket.on('error', () => undefined);
  }

  /** Calls `last` at once or, if the transport has closed, after the WebSocket has passed on the messages that it had read. */
  afterInput(last: () => void): void {
    if (this.#transport.destroyed && !this.destroyed) eventsOf(this).once('close', last);
    else last();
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
    this.#sendAll([chunk], done);
  }

  override _writev(
    chunks: readonly { readonly chunk: Buffer }[],
    done: (error?: Error | null) => void,
  ): void {
    const parts = chunks.map(({ chunk }) => chunk);
    const isDivided = (this.#messages ?? this.#packetEnd) !== undefined;
    this.#sendAll(isDivided ? parts : [Buffer.concat(parts)], done);
  }

  /** Passes the messages to the socket together, `WRITE_MESSAGES_MAX` at a time. */
  #sendAll(writes: readonly Buffer[], done: (error?: Error | null) => void): void {
    let index = 0;
    let from = 0;
    const sendMore = (error?: Error | null): void => {
      // A write to a closed WebSocket would fail, and destroy the stream together with its unread input. The close event follows.
      if (error || index === writes.length || this.#socket.readyState !== this.#socket.OPEN) {
        if (index < writes.length) holderOf(this).output.onDiscard(this.#isBehind || index + from > 0);
        this.#isBehind = this.writableLength > writes.reduce((sum, { length }) => sum + length, 0);
        done(error);
        return;
      }
      this.#transport.cork();
      for (let left = WRITE_MESSAGES_MAX; left > 0 && index < writes.length; left--) {
        const bytes = writes[index] as Buffer;
        const end = this.#packetEnd?.(bytes, from) ?? bytes.length;
        const message = bytes.subarray(from, end);
        from = end < bytes.length ? end : 0;
        if (from === 0) index++;
        this.#send(message, left === 1 || index === writes.length ? sendMore : undefined);
      }
      this.#transport.uncork();
    };
    sendMore();
  }

  #send(bytes: Buffer, done?: (error?: Error | null) => void): void {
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
