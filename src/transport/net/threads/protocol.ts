// What the main thread and an I/O thread tell each other. See docs/adr/0107-io-threads.md.
import type { TlsCredentials, TlsSource } from '../tls-gate.js';

export const THREAD_LIMITS = {
  /** A thread may always read this much of a connection's input before the main thread has consumed it. */
  inputWindowBytes: 64 * 1024,
  /**
   * It reads on up to this much, as the main thread would in one turn. A client that sends and closes at once resets its connection when the
   * first answer arrives, and what has not been read by then is lost.
   */
  burstBytesMax: 1024 * 1024,
  /** What all connections of a thread together may have beyond their windows. */
  burstsBytesMax: 8 * 1024 * 1024,
  /** The main thread reports consumed input in steps of this size. */
  creditBytes: 32 * 1024,
  /** A larger write is passed on in pieces, each when the kernel has taken the one before. */
  writeBytesMax: 256 * 1024,
  /** With this many of its batches unread, a thread collects its records. A busy main thread then gets few large batches, and not many small ones. */
  unreadBatchesMax: 2,
} as const;

export interface ThreadData {
  /** The process's TLS options, such as `--tls-min-v1.3`, which do not reach a thread by themselves. */
  readonly tlsDefaults: object;
  /** Shared memory with one number: the thread's batches that the main thread has not begun to read. */
  readonly unreadBatches: Int32Array;
}

/** The main thread's records. Each names a connection, unless its comment says otherwise. */
export const Command = {
  /** Serve a connection that was accepted, and begin its TLS handshake if its port has one. */
  start: 0,
  write: 1,
  end: 2,
  destroy: 3,
  reset: 4,
  /** `creditBytes` of the input have been consumed. */
  credit: 5,
  /** Has the milliseconds for `socket.setTimeout`. */
  setTimeout: 6,
  /** Has the number of a call, and a `Call`. */
  call: 7,
} as const;

/** An I/O thread's records. Each names a connection, unless its comment says otherwise. */
export const Report = {
  /** Has an `Accepted`. Nothing is read until `start`. */
  accepted: 0,
  /** The port's TLS gate has passed the connection on. Has a `Handshake`, or null for a client without TLS. */
  admitted: 1,
  data: 2,
  /** The client has ended its side. */
  ended: 3,
  /** The kernel has taken the last `write` or `end`. */
  written: 4,
  timedOut: 5,
  /** Has a `Failure`, or null. */
  closed: 6,
  /** Names a port, and has a `Failure`. */
  handshakeFailed: 7,
  /** Names a port, and has a `Failure`. */
  acceptFailed: 8,
  /** Has the number of a call, and an `Answer`. */
  answer: 9,
} as const;

export interface Addresses {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly localAddress: string | undefined;
  readonly localPort: number | undefined;
}

export interface Accepted extends Addresses {
  readonly portId: number;
}

export interface Handshake {
  /** The name in the client's verified certificate. */
  readonly certificateName: string | undefined;
  /** The name that the client dialled, if the server's certificate covers it. */
  readonly serverName: string | undefined;
}

export interface Failure {
  readonly code: string | undefined;
  readonly message: string;
}

/** All threads of a port have the same ticket keys, so that any of them can resume a session. */
export interface TlsSecrets {
  readonly credentials: TlsCredentials;
  readonly ticketKeys: string;
}

export interface PortDescription {
  readonly id: number;
  /** The file descriptor of the listening socket. Another thread owns it. */
  readonly fd: number;
  readonly number: number;
  readonly keepAlive: boolean;
  readonly tls:
    | (Omit<TlsSource, 'onChange'> & TlsSecrets & { readonly protocols: readonly string[] })
    | undefined;
}

export type Call =
  /** Answered with the thread's own file descriptors. */
  | { readonly kind: 'listen'; readonly ports: readonly PortDescription[] }
  | { readonly kind: 'unlisten'; readonly portId: number }
  | { readonly kind: 'renew'; readonly portId: number; readonly secrets: TlsSecrets }
  /** Answered after the thread has polled its sockets once more. */
  | { readonly kind: 'poll' };

export type Answer = { readonly descriptors: readonly number[] } | { readonly failure: Failure };

export function failureOf(error: unknown): Failure {
  const { code, message } = error as NodeJS.ErrnoException;
  return { code, message };
}
