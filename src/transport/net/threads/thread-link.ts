import type { Socket } from 'node:net';
import { extname, join } from 'node:path';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import tls from 'node:tls';
import { Worker } from 'node:worker_threads';
import { findHolder } from '../../../base/memory/holder.ts';
import { noteInterrupted } from '../close-cause.ts';
import type { GateSettings, TlsGate } from '../tls-gate.ts';
import { BatchWriter, parseJson, readBatch } from './batches.ts';
import {
  Command,
  failureOf,
  Report,
  THREAD_LIMITS,
  type Failure,
  type Handshake,
  type ThreadData,
} from './protocol.ts';
import type { Opening } from './thread.ts';
import { ThreadSocket, type SocketThread } from './thread-socket.ts';

/** The thread's program lies beside this module: as source beside the source, and as a bundle of its own in the build. */
const PROGRAM = join(import.meta.dirname, `thread${extname(import.meta.url)}`);

const RESOURCE_LIMITS = {
  /** A thread keeps next to nothing, so a larger young generation would only take memory. */
  maxYoungGenerationSizeMb: 3,
  /** A connection takes a few KiB of the heap. */
  maxOldGenerationSizeMb: 1024,
} as const;

/** A thread that holds up a start or a stop for this long is ended. */
const ANSWER_MS_MAX = 10_000;

/** The main thread's side of one I/O thread. */
export class ThreadLink implements SocketThread {
  readonly commands: BatchWriter;
  readonly #worker: Worker;
  readonly #sockets = new Map<number, ThreadSocket>();
  /** By port: the main thread's gate, and the settings that the thread has for its own. */
  readonly #gates = new Map<number, { readonly gate: TlsGate; readonly settings: GateSettings }>();
  /** The callers that wait for the thread, oldest first. Its exit releases them all. */
  readonly #waiting: (() => void)[] = [];
  readonly #openBatches = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #batchesOfTurn = 0;
  #lastId = 0;
  #hasExited = false;

  /** `exited` is called before the thread's connections are closed, also after `stop`. */
  constructor(burstsBytesMax: number, exited: (error: unknown) => void) {
    const { DEFAULT_MIN_VERSION, DEFAULT_MAX_VERSION, DEFAULT_CIPHERS, DEFAULT_ECDH_CURVE } = tls;
    const tlsDefaults = { DEFAULT_MIN_VERSION, DEFAULT_MAX_VERSION, DEFAULT_CIPHERS, DEFAULT_ECDH_CURVE };
    const worker = new Worker(PROGRAM, {
      name: 'polymq-io',
      workerData: { tlsDefaults, openBatches: this.#openBatches, burstsBytesMax } satisfies ThreadData,
      // Loaders and agents are not for this thread.
      execArgv: [],
      env: {},
      resourceLimits: RESOURCE_LIMITS,
    });
    let failure: unknown;
    this.#worker = worker;
    this.commands = new BatchWriter({ post: (batch) => worker.postMessage(batch, [batch]) });
    worker.on('message', (batch: ArrayBuffer) => {
      if (this.#batchesOfTurn++ === 0) setImmediate(this.#endTurn);
      readBatch(batch, this.#onReport);
    });
    worker.on('error', (error) => (failure = error));
    worker.once('exit', () => {
      this.#hasExited = true;
      exited(failure);
      this.#closeAll();
    });
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** Moves a socket to the thread. Call it in the turn in which the socket was accepted, because Node cannot move one that has been read. */
  take(accepted: Socket, gate: TlsGate | undefined): ThreadSocket {
    do this.#lastId = (this.#lastId + 1) >>> 0;
    while (this.#sockets.has(this.#lastId));
    const id = this.#lastId;
    const socket = new ThreadSocket(this, id, accepted);
    this.#sockets.set(id, socket);
    this.#worker.postMessage(this.#openingOf(id, socket.localPort ?? 0, gate));
    try {
      this.#worker.postMessage(accepted, [accepted]);
    } catch (error) {
      // The move needs a second file descriptor for a moment.
      accepted.destroy();
      socket.onClosed(failureOf(error));
    }
    return socket;
  }

  forget(id: number): void {
    this.#sockets.delete(id);
  }

  poll(): Promise<void> {
    return this.#ask(Command.poll);
  }

  /** Lets the thread carry out the commands so far, and resolves when it has ended. */
  stop(): Promise<void> {
    return this.#ask(Command.stop);
  }

  async #ask(command: number): Promise<void> {
    if (this.#hasExited) return;
    const timer = setTimeout(() => void this.#worker.terminate(), ANSWER_MS_MAX);
    this.commands.add(command, 0);
    await new Promise<void>((resolve) => this.#waiting.push(resolve));
    clearTimeout(timer);
  }

  #openingOf(id: number, port: number, gate: TlsGate | undefined): Opening {
    if (gate === undefined) return { id, tlsPort: undefined, settings: undefined };
    const { settings } = gate;
    if (this.#gates.get(port)?.settings === settings) return { id, tlsPort: port, settings: undefined };
    this.#gates.set(port, { gate, settings });
    return { id, tlsPort: port, settings };
  }

  /** Lets the thread send again. Node reads a port for as long as messages arrive, so an earlier release would starve output, timers and the other threads. */
  readonly #endTurn = (): void => {
    const wasWaiting = Atomics.sub(this.#openBatches, 0, this.#batchesOfTurn) >= THREAD_LIMITS.openBatchesMax;
    this.#batchesOfTurn = 0;
    if (wasWaiting) Atomics.notify(this.#openBatches, 0);
  };

  readonly #onReport = (report: number, subject: number, content: Buffer): void => {
    // The main thread may have destroyed the socket while the report was on its way.
    const socket = this.#sockets.get(subject);
    if (report === Report.data) socket?.onData(content);
    else if (report === Report.written) socket?.onWritten();
    else if (report === Report.ended) socket?.onEnded();
    else if (report === Report.timedOut) socket?.emit('timeout');
    else if (report === Report.admitted) socket?.onAdmitted(parseJson(content) as Handshake | null);
    else if (report === Report.closed) socket?.onClosed(parseJson(content) as Failure | null);
    else if (report === Report.polled) this.#waiting.shift()?.();
    else this.#gates.get(subject)?.gate.failed(parseJson(content) as Failure);
  };

  #closeAll(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
    for (const socket of this.#sockets.values()) {
      // The client is not at fault, so its deliveries do not count towards their limits.
      const holder = findHolder(socket);
      if (holder !== undefined) noteInterrupted(holder);
      socket.onClosed({ code: 'ECONNRESET', message: 'The I/O thread of this connection has ended' });
    }
  }
}
