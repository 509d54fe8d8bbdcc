import { Worker } from 'node:worker_threads';
import { realTime, SystemClock, type Clock, type Timer } from '../../../base/clock.ts';
import { BrokerError } from '../../../core/errors.ts';
import { quickJsPaths } from '../../kit/on-demand.ts';
import { TRANSFORM_LIMITS } from './limits.ts';
import {
  SANDBOX_SOURCE,
  type SandboxRequest,
  type SandboxResult,
  type ThreadMessage,
} from './sandbox-thread.ts';
import { transformsOff } from './transforms-off.ts';

const MIB = 1024 * 1024;

export interface SandboxOptions {
  /** False refuses every request. */
  readonly enabled: boolean;
  /** Maximum size of the data that a function returns. */
  readonly dataBytesMax: number;
}

/** As JSON, a message can have six times its size, so the input may be a function that makes it when its turn comes. */
type WaitingRequest = Omit<SandboxRequest, 'input'> & {
  readonly input?: SandboxRequest['input'] | (() => string);
};

interface Job {
  readonly request: WaitingRequest;
  /** Set when it is dispatched. */
  timeMs: number;
  readonly resolve: (result: SandboxResult) => void;
  readonly reject: (error: Error) => void;
}

interface Thread {
  readonly worker: Worker;
  ready: boolean;
  /** Whether an earlier job has run here and may still hold memory. */
  used: boolean;
}

const shuttingDown = (): Error => new BrokerError('draining', 'The server is shutting down');

/**
 * Runs users' functions one at a time in QuickJS, in a worker thread that starts on first use. If a function exceeds its time
 * or memory, only its own job fails: the thread is terminated and the other jobs continue in a new one.
 */
export class Sandbox {
  readonly #clock: Clock;
  readonly #options: SandboxOptions;
  /**
   * Jobs by the function's code. Functions are served round-robin, so the backlog of a slow one
   * does not starve the others.
   */
  readonly #waiting = new Map<string, Job[]>();
  #waitingCount = 0;
  #running: Job | undefined;
  #thread: Thread | undefined;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(clock: Clock, options: SandboxOptions) {
    this.#clock = realTime(clock);
    this.#options = options;
  }

  get enabled(): boolean {
    return this.#options.enabled;
  }

  /**
   * Runs a function on an input, or only checks that it exists. Rejects with `limit` when too many jobs wait, with
   * `precondition` when transforms are turned off, and with `draining` during shutdown.
   */
  run(request: WaitingRequest): Promise<SandboxResult> {
    if (this.#stopped) return Promise.reject(shuttingDown());
    if (!this.enabled) return Promise.reject(transformsOff('Cannot run a message transform'));
    if (this.#waitingCount >= TRANSFORM_LIMITS.queuedMax) {
      return Promise.reject(
        new BrokerError('limit', 'Too many messages are waiting to be transformed. Try again later.'),
      );
    }
    return new Promise((resolve, reject) => {
      const jobs = this.#waiting.getOrInsert(request.fn.code, []);
      jobs.push({ request, timeMs: 0, resolve, reject });
      this.#waitingCount++;
      this.#next();
    });
  }

  /** Terminates the thread and rejects all jobs with `draining`. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    for (const job of [this.#running, ...[...this.#waiting.values()].flat()]) job?.reject(shuttingDown());
    this.#running = undefined;
    this.#waiting.clear();
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.worker.terminate();
  }

  #next(): void {
    if (this.#running !== undefined || this.#stopped) return;
    this.#running = this.#takeJob();
    if (this.#running !== undefined) this.#dispatch(this.#running);
    else if (this.#thread === undefined) this.#timer?.cancel();
    else this.#setTimer(TRANSFORM_LIMITS.idleMs, () => this.#terminate());
  }

  #takeJob(): Job | undefined {
    const [first] = this.#waiting;
    if (first === undefined) return undefined;
    const [code, jobs] = first;
    this.#waiting.delete(code);
    if (jobs.length > 1) this.#waiting.set(code, jobs);
    this.#waitingCount--;
    return jobs.shift();
  }

  #dispatch(job: Job): void {
    try {
      this.#thread ??= this.#start();
    } catch (caught) {
      this.#lost(String(caught));
      return;
    }
    if (!this.#thread.ready) {
      // A thread starts in real time, however fast the broker's clock is moved.
      this.#setTimer(TRANSFORM_LIMITS.startMs, () => this.#lost('it timed out'), new SystemClock());
      return;
    }
    const input = typeof job.request.input === 'function' ? job.request.input() : job.request.input;
    job.timeMs =
      TRANSFORM_LIMITS.timeMs + Math.floor((input?.length ?? 0) / MIB) * TRANSFORM_LIMITS.timePerMibMs;
    this.#thread.worker.postMessage({ ...job.request, input, timeMs: job.timeMs });
    this.#watch(job);
  }

  /** QuickJS stops most functions on time, but it does not check the time inside its built-in functions. */
  #watch({ timeMs }: Job): void {
    this.#setTimer(timeMs + TRANSFORM_LIMITS.terminateGraceMs, () =>
      this.#lost(`it ran longer than ${timeMs} ms`),
    );
  }

  #setTimer(ms: number, action: () => void, clock: Clock = this.#clock): void {
    this.#timer?.cancel();
    this.#timer = clock.after(ms, action);
  }

  #start(): Thread {
    const worker = new Worker(SANDBOX_SOURCE, {
      eval: true,
      env: {},
      execArgv: [],
      stdout: true,
      stderr: true,
      workerData: { paths: quickJsPaths(), dataBytesMax: this.#options.dataBytesMax },
      resourceLimits: { stackSizeMb: TRANSFORM_LIMITS.threadStackMb },
    });
    const thread = { worker, ready: false, used: false };
    // Events of a thread that has been replaced are ignored.
    worker.on('message', (message: ThreadMessage) => {
      if (thread === this.#thread) this.#onMessage(thread, message);
    });
    worker.on('error', (error: Error) => {
      if (thread === this.#thread) this.#lost(`its thread failed: ${error.message}`);
    });
    worker.on('exit', () => {
      if (thread === this.#thread) this.#lost('its thread ended');
    });
    worker.unref();
    return thread;
  }

  #onMessage(thread: Thread, message: ThreadMessage): void {
    const job = this.#running;
    thread.ready = true;
    if (job === undefined) return;
    if (message.kind !== 'answer') {
      if (message.kind === 'ready') this.#dispatch(job);
      else this.#watch(job);
      return;
    }
    if (message.broken !== undefined) this.#terminate();
    // Earlier functions may hold the memory, so the job gets a second attempt with all of it.
    if (message.broken === 'memory' && thread.used) {
      this.#dispatch(job);
      return;
    }
    thread.used = true;
    this.#running = undefined;
    job.resolve(message.result);
    this.#next();
  }

  /** Gives up the thread. The running job has failed, unless the thread never started: that is not the function's problem. */
  #lost(reason: string): void {
    const job = this.#running;
    if (this.#thread?.ready === true) job?.resolve({ kind: 'failed', reason });
    else
      job?.reject(new BrokerError('internal', `Failed to start the interpreter for transforms: ${reason}`));
    this.#terminate();
    this.#running = undefined;
    this.#next();
  }

  #terminate(): void {
    this.#thread?.worker.terminate().catch(() => undefined);
    this.#thread = undefined;
  }
}
