import { once } from 'node:events';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';

export interface RawFrame {
  readonly command: string;
  /** As they stand on the wire, with their escapes. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** What `next` gives once the broker has closed the connection. */
export const CLOSED: RawFrame = { command: 'closed', headers: {}, body: Buffer.alloc(0) };

/** A frame from its command and its header lines. */
export function frame(command: string, headers: readonly string[] = [], body = ''): string {
  return `${[command, ...headers].join('\n')}\n\n${body}\0`;
}

/** A STOMP client that sends what it is given and shares no code with the broker. */
export class RawStomp {
  readonly socket: Duplex;
  /** The frames that have arrived and have not been taken. */
  readonly frames: RawFrame[] = [];
  isClosed = false;
  #bytes: Buffer = Buffer.alloc(0);
  readonly #waiting: (() => void)[] = [];

  constructor(socket: Duplex) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.isClosed = true;
      this.#wake();
    });
  }

  static async open(port: number): Promise<RawStomp> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    await once(socket, 'connect');
    return new RawStomp(socket);
  }

  send(command: string, headers: readonly string[] = [], body = ''): void {
    this.socket.write(frame(command, headers, body));
  }

  /** Sends a frame that asks for a receipt, and returns the next frame. */
  call(command: string, headers: readonly string[] = [], body = ''): Promise<RawFrame> {
    this.send(command, [...headers, 'receipt:r'], body);
    return this.next();
  }

  async next(): Promise<RawFrame> {
    while (this.frames.length === 0 && !this.isClosed) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    return this.frames.shift() ?? CLOSED;
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #onData(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#bytes, chunk]);
    for (;;) {
      while (bytes[0] === 0x0a) bytes = bytes.subarray(1);
      const headEnd = bytes.indexOf('\n\n');
      if (headEnd < 0) break;
      const [command = '', ...lines] = bytes.toString('utf8', 0, headEnd).split('\n');
      // The first of two equal names counts.
      const headers = Object.fromEntries(lines.reverse().map((line) => line.split(/:(.*)/s, 2)));
      const end = bytes.indexOf(0, headEnd + 2 + Number(headers['content-length'] ?? 0));
      if (end < 0) break;
      this.frames.push({ command, headers, body: bytes.subarray(headEnd + 2, end) });
      bytes = bytes.subarray(end + 1);
    }
    this.#bytes = bytes;
    this.#wake();
  }
}
