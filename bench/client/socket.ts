import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';

const LOOPBACK = '127.0.0.1';

/** Opens a TCP connection with Nagle's algorithm off. With `tls`, it resolves when the server's certificate is verified. */
export function openSocket(port: number, host = LOOPBACK, tls?: SecureContext): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket: Socket =
      tls === undefined
        ? connect({ port, host, noDelay: true })
        : connectTls({ port, host, secureContext: tls }).setNoDelay();
    socket.once('error', reject);
    socket.once(tls === undefined ? 'connect' : 'secureConnect', () => {
      socket.off('error', reject);
      resolve(socket);
    });
  });
}

/** Collects the writes of one event-loop tick into one system call. */
export class TurnWriter {
  readonly #socket: Socket;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  #scheduled = false;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** `part` must not change before the tick ends. */
  write(part: Uint8Array): void {
    this.#parts.push(part);
    this.#bytes += part.length;
    if (this.#scheduled) return;
    this.#scheduled = true;
    process.nextTick(() => this.flush());
  }

  flush(): void {
    this.#scheduled = false;
    if (this.#parts.length === 0) return;
    const bytes = this.#parts.length === 1 ? this.#parts[0] : Buffer.concat(this.#parts, this.#bytes);
    this.#parts = [];
    this.#bytes = 0;
    if (bytes !== undefined && !this.#socket.destroyed) this.#socket.write(bytes);
  }
}

/** Received bytes that are not parsed yet. Chunks are joined only when a frame spans two of them. */
export class Inbox {
  bytes: Buffer = Buffer.alloc(0);
  at = 0;

  add(chunk: Buffer): void {
    this.bytes = this.at === this.bytes.length ? chunk : Buffer.concat([this.bytes.subarray(this.at), chunk]);
    this.at = 0;
  }

  get left(): number {
    return this.bytes.length - this.at;
  }
}
