import type { Socket } from 'node:net';
import { clearTimeout, setTimeout } from 'node:timers';
import { dialledName } from '../certificate-hosts.ts';
import { inputOf } from '../connection-input.ts';
import { isSecure, peerNameOf, type TlsGate } from '../tls-gate.ts';
import type { BatchWriter } from './batches.ts';
import { InputWindow, type Bursts } from './input-window.ts';
import { failureOf, Report, THREAD_LIMITS, type Failure, type Handshake } from './protocol.ts';

/** What the connections of one thread share. */
interface Thread {
  readonly reports: BatchWriter;
  readonly sockets: Map<number, unknown>;
  readonly bursts: Bursts;
}

/** An I/O thread's side of one connection. It moves bytes, and the main thread decides everything else. */
export class ServedSocket {
  readonly #id: number;
  readonly #reports: BatchWriter;
  readonly #sockets: Map<number, unknown>;
  /** The decrypted socket, once there is one. */
  #socket: Socket;
  readonly #window: InputWindow;
  #failure: Failure | null = null;
  /** Set while a destroyed connection waits for its last writes. */
  #linger: NodeJS.Timeout | undefined;

  constructor(thread: Thread, { id, gate }: { id: number; gate: TlsGate | undefined }, accepted: Socket) {
    this.#id = id;
    this.#reports = thread.reports;
    this.#sockets = thread.sockets;
    this.#window = new InputWindow(thread.bursts);
    this.#socket = accepted;
    this.#reportCloseOf(accepted);
    if (gate === undefined) this.#read();
    else gate.admit(accepted, (socket) => this.#onAdmitted(socket, gate));
  }

  write(bytes: Buffer): void {
    this.#socket.write(bytes, this.#onWritten);
  }

  end(): void {
    this.#socket.end(this.#onWritten);
  }

  /** On the main thread, the kernel would have taken the last writes at once. Here they may stand behind one that TLS has yet to finish. */
  destroy(): void {
    if (this.#socket.writableLength === 0) this.#socket.destroy();
    else this.#linger ??= setTimeout(() => this.#socket.destroy(), THREAD_LIMITS.lingerMs);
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
    if (error || this.#socket.destroyed) return;
    if (this.#linger === undefined) this.#reports.add(Report.written, this.#id);
    else this.destroy();
  };

  #onAdmitted(socket: Socket, gate: TlsGate): void {
    if (socket !== this.#socket) this.#reportCloseOf(socket);
    this.#socket = socket;
    try {
      this.#reports.addJson(Report.admitted, this.#id, handshakeOf(socket, gate));
      this.#read();
    } catch (error) {
      // What one client shows in its handshake must not end the thread.
      socket.destroy(error as Error);
    }
  }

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
      this.#sockets.delete(this.#id);
      clearTimeout(this.#linger);
      for (const chunk of inputOf(socket).takeUnread()) this.#reports.append(Report.data, this.#id, chunk);
      this.#window.close();
      this.#reports.addJson(Report.closed, this.#id, this.#failure);
    });
  }
}

function handshakeOf(socket: Socket, { source }: TlsGate): Handshake | null {
  if (!isSecure(socket)) return null;
  return { certificateName: peerNameOf(socket, source), serverName: dialledName(socket) };
}
