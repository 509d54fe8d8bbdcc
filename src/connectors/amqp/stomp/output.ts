import type { Duplex } from 'node:stream';
import { STOMP_LIMITS } from './config.ts';
import { headerLine, type Version } from './wire/frame.ts';
import { writeOutput } from '../../../transport/net/socket-memory.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

const NO_BODY = new Uint8Array(0);
/** NUL, and the line end that RabbitMQ adds. */
const FRAME_END_BYTES = 2;

/** The output side of a connection. The frames of one tick go to the socket together. */
export class Output {
  version: Version = '1.2';
  readonly #socket: Duplex;
  readonly #writesSingly: boolean;
  #heads: string[] = [];
  #bodies: Uint8Array[] = [];
  #bytes = 0;
  #unreadReplyBytes = 0;

  /** With `writesSingly`, each frame is a write of its own, because WebSocket clients expect one frame in each message. */
  constructor(socket: Duplex, writesSingly: boolean) {
    this.#socket = socket;
    this.#writesSingly = writesSingly;
    eventsOf(socket).on('drain', () => (this.#unreadReplyBytes = 0));
  }

  /** Bytes that the socket has not taken yet. */
  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  /** The client asks for answers and does not read them. */
  get isBackedUp(): boolean {
    return this.#unreadReplyBytes > STOMP_LIMITS.unreadReplyBytes;
  }

  /** Queues a frame. `head` ends with the empty line. */
  frame(head: string, body: Uint8Array): void {
    if (this.#heads.length === 0) process.nextTick(this.flush);
    this.#heads.push(head);
    this.#bodies.push(body);
    this.#bytes += Buffer.byteLength(head) + body.length + FRAME_END_BYTES;
  }

  /** Queues a frame other than MESSAGE. Undefined headers are left out. */
  reply(command: string, headers: Readonly<Record<string, string | undefined>>, body = NO_BODY): void {
    let head = `${command}\n`;
    for (const name in headers) {
      const value = headers[name];
      if (value !== undefined) head += headerLine(name, value, this.version);
    }
    if (body.length > 0) head += `content-length:${body.length}\n`;
    if (this.#socket.writableNeedDrain) this.#unreadReplyBytes += head.length + body.length;
    this.frame(`${head}\n`, body);
  }

  receipt(id: string | undefined): void {
    if (id !== undefined) this.reply('RECEIPT', { 'receipt-id': id });
  }

  heartbeat(): void {
    if (this.#socket.writable) writeOutput(this.#socket, Buffer.from('\n'));
  }

  readonly flush = (): void => {
    const [heads, bodies, size] = [this.#heads, this.#bodies, this.#bytes];
    this.#heads = [];
    this.#bodies = [];
    this.#bytes = 0;
    if (size === 0 || !this.#socket.writable) return;
    const bytes = Buffer.allocUnsafe(size);
    let at = 0;
    if (this.#writesSingly) this.#socket.cork();
    for (let i = 0; i < heads.length; i++) {
      const start = at;
      const body = bodies[i] as Uint8Array;
      at += bytes.write(heads[i] as string, at);
      bytes.set(body, at);
      at += body.length;
      bytes[at++] = 0;
      bytes[at++] = 0x0a;
      if (this.#writesSingly) writeOutput(this.#socket, bytes.subarray(start, at));
    }
    if (this.#writesSingly) this.#socket.uncork();
    else writeOutput(this.#socket, bytes);
  };
}
