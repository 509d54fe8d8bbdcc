import type { Socket } from 'node:net';
import { dialledName } from '../certificate-hosts.js';
import { inputOf } from '../connection-input.js';
import { isSecure, peerNameOf, type TlsGate } from '../tls-gate.js';
import type { BatchWriter } from './batches.js';
import { InputWindow, type Bursts } from './input-window.js';
import { failureOf, Report, THREAD_LIMITS, type Failure, type Handshake } from './protocol.js';

/** An I/O thread's side of one connection. It moves bytes, and the main thread decides everything else. */
export class ServedSocket {
  readonly #id: number;
  readonly #reports: BatchWriter;
  readonly #gate: TlsGate | undefined;
  readonly #forget: () => void;
  readonly #accepted: Socket;
  /** The decrypted socket, once there is one. */
  #socket: Socket;
  readonly #window: InputWindow;
  #failure: Failure | null = null;

  /** The socket must be paused. */
  constructor(
    id: number,
    socket: Socket,
    port: { gate: TlsGate | undefined; reports: BatchWriter; bursts: Bursts },
    forget: () => void,
  ) {
    this.#id = id;
    this.#reports = port.reports;
    this.#gate = port.gate;
    this.#window = new InputWindow(port.bursts);
    this.#forget = forget;
    this.#accepted = socket;
    this.#socket = socket;
    inputOf(socket).set('opening', true);
    this.#reportCloseOf(socket);
  }

  start(): void {
    const gate = this.#gate;
    inputOf(this.#accepted).set('opening', false);
    if (gate === undefined) {
      this.#read();
      return;
    }
    gate.admit(this.#accepted, (socket) => {
      if (socket !== this.#accepted) this.#reportCloseOf(socket);
      this.#socket = socket;
      try {
        this.#reports.addJson(Report.admitted, this.#id, handshakeOf(socket, gate));
        this.#read();
      } catch (error) {
        // What one client shows in its handshake must not end the thread.
        socket.destroy(error as Error);
      }
    });
  }

  write(bytes: Buffer): void {
    this.#socket.write(bytes, this.#onWritten);
  }

  end(): void {
    this.#socket.end(this.#onWritten);
  }

  destroy(): void {
    this.#socket.destroy();
  }

  reset(): void {
    this.#accepted.resetAndDestroy();
  }

  addCredit(): void {
    this.#window.add(-THREAD_LIMITS.creditBytes);
    if (!this.#window.isFull) inputOf(this.#socket).waitFor(undefined);
  }

  setTimeout(ms: number): void {
    this.#socket.setTimeout(ms);
  }

  /** Node also reports success for a write that was cancelled by the socket's destruction. */
  readonly #onWritten = (error?: Error | null): void => {
    if (!error && !this.#socket.destroyed) this.#reports.add(Report.written, this.#id);
  };

  #read(): void {
    const socket = this.#socket;
    // The main thread's socket decides when this side ends.
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => {
      this.#reports.append(Report.data, this.#id, chunk);
      this.#window.add(chunk.length);
      if (this.#window.isFull) inputOf(socket).waitFor('time-slice');
    });
    socket.on('end', () => this.#reports.add(Report.ended, this.#id));
    socket.on('timeout', () => this.#reports.add(Report.timedOut, this.#id));
  }

  #reportCloseOf(socket: Socket): void {
    socket.on('error', (error) => (this.#failure ??= failureOf(error)));
    socket.once('close', () => {
      if (socket !== this.#socket) return;
      this.#forget();
      this.#window.close();
      this.#reports.addJson(Report.closed, this.#id, this.#failure);
    });
  }
}

function handshakeOf(socket: Socket, { source }: TlsGate): Handshake | null {
  if (!isSecure(socket)) return null;
  return { certificateName: peerNameOf(socket, source), serverName: dialledName(socket) };
}
