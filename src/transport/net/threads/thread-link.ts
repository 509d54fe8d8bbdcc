import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { clearTimeout, setTimeout } from 'node:timers';
import tls from 'node:tls';
import { Worker } from 'node:worker_threads';
import { deferred, type Deferred } from '../../../base/deferred.js';
import { findHolder } from '../../../base/memory/holder.js';
import { noteInterrupted } from '../close-cause.js';
import { BatchWriter, parseJson, readBatch } from './batches.js';
import type { ListeningPort } from './listening-port.js';
import {
  Command,
  Report,
  THREAD_LIMITS,
  type Accepted,
  type Answer,
  type Call,
  type Failure,
  type Handshake,
  type ThreadData,
} from './protocol.js';
import { ThreadSocket, type SocketThread } from './thread-socket.js';

/** A thread can only run compiled code. That is in `dist` when this module runs from its source. */
const beside = join(import.meta.dirname, 'thread.js');
const PROGRAM = existsSync(beside)
  ? beside
  : join(import.meta.dirname, '../../../../dist/transport/net/threads/thread.js');

/** A thread keeps next to nothing, so a larger young generation would only take memory. */
const YOUNG_GENERATION_MIB_MAX = 6;

/** A thread that holds up a stop for this long is ended. */
const ANSWER_MS_MAX = 10_000;

/** The main thread's side of one I/O thread. */
export class ThreadLink implements SocketThread {
  readonly commands: BatchWriter;
  readonly #worker: Worker;
  /** The ports on which the thread may accept, by their ids. */
  readonly #ports = new Map<number, ListeningPort>();
  readonly #sockets = new Map<number, ThreadSocket>();
  /** The port of each socket that has not passed its TLS gate. */
  readonly #handshakes = new WeakMap<ThreadSocket, ListeningPort>();
  readonly #calls = new Map<number, Deferred<Answer | undefined>>();
  #lastCall = 0;
  #hasExited = false;

  /** `exited` is called before the thread's connections are closed, also after `stop`. */
  constructor(exited: (error: unknown) => void) {
    const { DEFAULT_MIN_VERSION, DEFAULT_MAX_VERSION, DEFAULT_CIPHERS, DEFAULT_ECDH_CURVE } = tls;
    const tlsDefaults = { DEFAULT_MIN_VERSION, DEFAULT_MAX_VERSION, DEFAULT_CIPHERS, DEFAULT_ECDH_CURVE };
    const unreadBatches = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const worker = new Worker(PROGRAM, {
      workerData: { tlsDefaults, unreadBatches } satisfies ThreadData,
      // Loaders and agents are not for this thread.
      execArgv: [],
      env: {},
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB_MAX },
    });
    let failure: unknown;
    this.#worker = worker;
    this.commands = new BatchWriter({ post: (batch) => worker.postMessage(batch, [batch]) });
    worker.on('message', (batch: ArrayBuffer) => {
      if (Atomics.sub(unreadBatches, 0, 1) === THREAD_LIMITS.unreadBatchesMax)
        Atomics.notify(unreadBatches, 0);
      readBatch(batch, this.#take);
    });
    worker.on('error', (error) => (failure = error));
    worker.once('exit', () => {
      this.#hasExited = true;
      for (const port of this.#ports.values()) port.threads.delete(this);
      exited(failure);
      this.#closeAll();
    });
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** Lets the thread accept on these ports too. Rejects if it cannot. Resolves without effect if the thread exits meanwhile. */
  async listen(ports: readonly ListeningPort[]): Promise<void> {
    if (ports.length === 0) return;
    for (const port of ports) this.#ports.set(port.id, port);
    const answer = await this.call({ kind: 'listen', ports: ports.map((port) => port.describe()) });
    if (answer === undefined || this.#hasExited) return;
    if ('failure' in answer) throw new Error(answer.failure.message);
    for (const [i, port] of ports.entries()) port.threads.set(this, answer.descriptors[i] as number);
  }

  async unlisten(port: ListeningPort): Promise<void> {
    await this.#callOrEnd({ kind: 'unlisten', portId: port.id });
    this.#ports.delete(port.id);
    port.threads.delete(this);
  }

  async poll(): Promise<void> {
    await this.#callOrEnd({ kind: 'poll' });
  }

  async #callOrEnd(call: Call): Promise<void> {
    const timer = setTimeout(() => void this.#worker.terminate(), ANSWER_MS_MAX);
    await this.call(call);
    clearTimeout(timer);
  }

  /** Resolves with undefined if the thread has exited. */
  async call(call: Call): Promise<Answer | undefined> {
    if (this.#hasExited) return undefined;
    const answer = deferred<Answer | undefined>();
    this.#calls.set(++this.#lastCall, answer);
    this.commands.addJson(Command.call, this.#lastCall, call);
    return answer.promise;
  }

  forget(id: number): void {
    this.#sockets.delete(id);
  }

  /** Lets the thread carry out the commands so far, and ends it. */
  async stop(): Promise<void> {
    await this.poll();
    await this.#worker.terminate();
  }

  readonly #take = (report: number, subject: number, content: Buffer): void => {
    if (report === Report.data) this.#sockets.get(subject)?.onData(content);
    else if (report === Report.written) this.#sockets.get(subject)?.onWritten();
    else if (report === Report.ended) this.#sockets.get(subject)?.onEnded();
    else if (report === Report.timedOut) this.#sockets.get(subject)?.emit('timeout');
    else this.#takeJson(report, subject, parseJson(content));
  };

  #takeJson(report: number, subject: number, value: unknown): void {
    if (report === Report.accepted) this.#accept(subject, value as Accepted);
    else if (report === Report.admitted) this.#admit(subject, value as Handshake | null);
    else if (report === Report.closed) this.#sockets.get(subject)?.onClosed(value as Failure | null);
    else if (report === Report.handshakeFailed)
      this.#ports.get(subject)?.owner.handshakeFailed(value as Failure);
    else if (report === Report.acceptFailed) this.#ports.get(subject)?.owner.acceptFailed(value as Failure);
    else {
      this.#calls.get(subject)?.resolve(value as Answer);
      this.#calls.delete(subject);
    }
  }

  #accept(id: number, accepted: Accepted): void {
    const socket = new ThreadSocket(this, id, accepted);
    const port = this.#ports.get(accepted.portId);
    this.#sockets.set(id, socket);
    if (port === undefined) {
      socket.destroy();
      return;
    }
    this.#handshakes.set(socket, port);
    port.owner.accept(socket.asSocket);
  }

  #admit(id: number, handshake: Handshake | null): void {
    const socket = this.#sockets.get(id);
    const certificate = socket && this.#handshakes.get(socket)?.certificate;
    socket?.onAdmitted(
      handshake === null || certificate === undefined ? undefined : { ...handshake, certificate },
    );
  }

  #closeAll(): void {
    for (const call of this.#calls.values()) call.resolve(undefined);
    this.#calls.clear();
    for (const socket of this.#sockets.values()) {
      // The client is not at fault, so its deliveries do not count towards their limits.
      const holder = findHolder(socket);
      if (holder !== undefined) noteInterrupted(holder);
      socket.onClosed({ code: 'ECONNRESET', message: 'The I/O thread of this connection has ended' });
    }
  }
}
