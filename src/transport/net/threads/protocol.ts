// What the main thread and an I/O thread tell each other. See docs/adr/0107-io-threads.md.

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
  /** The bursts of all threads take at most this part of the memory for connections, so that paused publishers cannot hold up consumers. */
  burstsPart: 1 / 4,
  /** The main thread reports consumed input in steps of this size. */
  creditBytes: 32 * 1024,
  /** A larger write is passed on in pieces, each when the kernel has taken the one before. */
  writeBytesMax: 256 * 1024,
  /** How long a thread keeps a destroyed connection open for its last writes. */
  lingerMs: 100,
  /** After this many batches, a thread collects its records until the main thread's turn has ended. A busy main thread then gets few large batches, and not many small ones. */
  openBatchesMax: 2,
} as const;

/** What one read of a socket returns at most. */
export const READ_BYTES_MAX = 64 * 1024;

export interface ThreadData {
  /** The process's TLS options, such as `--tls-min-v1.3`, which do not reach a thread by themselves. */
  readonly tlsDefaults: object;
  /** Shared memory with one number: the thread's batches that the main thread has not read, or has read in its current turn. */
  readonly openBatches: Int32Array;
  readonly burstsBytesMax: number;
}

/** The main thread's records. Each names a connection, unless its comment says otherwise. */
export const Command = {
  write: 0,
  end: 1,
  destroy: 2,
  /** `creditBytes` of the input have been consumed. */
  credit: 3,
  /** Has the milliseconds for `socket.setTimeout`. */
  setTimeout: 4,
  /** Names nothing. The thread polls its sockets once more, and then reports `polled`. */
  poll: 5,
  /** Names nothing. The thread closes its connections, and ends. */
  stop: 6,
} as const;

/** An I/O thread's records. Each names a connection, unless its comment says otherwise. */
export const Report = {
  /** The port's TLS gate has passed the connection on. Has a `Handshake`, or null for a client without TLS. */
  admitted: 0,
  data: 1,
  /** The client has ended its side. */
  ended: 2,
  /** The kernel has taken the last `write` or `end`. */
  written: 3,
  timedOut: 4,
  /** Has a `Failure`, or null. */
  closed: 5,
  /** Names a port, and has a `Failure`. */
  handshakeFailed: 6,
  /** Names nothing. */
  polled: 7,
} as const;

export interface Handshake {
  /** The name in the client's verified certificate. */
  readonly certificateName: string | undefined;
  /** The name that the client dialled, if the server's certificate covers it. */
  readonly serverName: string | undefined;
}

export interface Failure {
  readonly code?: string | undefined;
  readonly message: string;
}

export function failureOf(error: unknown): Failure {
  const { code, message } = error as NodeJS.ErrnoException;
  return { code, message };
}
