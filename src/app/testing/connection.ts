import { extname, join } from 'node:path';
import { MessageChannel, Worker } from 'node:worker_threads';
import { parseExactJson, stringifyExactJson } from '../../base/exact-json.ts';
import { plainDataProblem, queryProblem } from '../../ops/test-api/plain-data.ts';
import type { Answer, Call, Warning } from './thread.ts';

/** The thread's program lies beside this module: as source beside the source, and built beside the build. */
const THREAD_FILE = join(import.meta.dirname, extname(import.meta.url) === '.ts' ? 'thread.ts' : 'thread.js');

/** Jest loads this module again for each test file but shares Node's classes, so the thread is kept on one of them. */
const THREAD = Symbol.for(THREAD_FILE);
const shared = Worker as typeof Worker & { [THREAD]?: Worker | undefined };

/**
 * The thread that runs all test brokers of this process. In it they are out of reach of fake timers, HTTP mocks and Jest's module system.
 * It stays loaded, so that the next broker starts quickly, but it never keeps the process alive.
 */
function brokerThread(): Worker {
  if (shared[THREAD] !== undefined) return shared[THREAD];
  // The test runner's options, such as its loaders, are not for this thread.
  const thread = new Worker(THREAD_FILE, { execArgv: [] });
  thread.setMaxListeners(0).unref();
  thread.once('error', () => (shared[THREAD] = undefined));
  return (shared[THREAD] = thread);
}

/** Carries calls to one broker in that thread. While it is open, it keeps the process alive. */
export class Connection {
  readonly #channel = new MessageChannel();
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  readonly #closed: Promise<void>;
  readonly #forgetThread: () => void;
  #lastId = 0;
  /** Why there are no more calls. */
  #ended: string | undefined;

  constructor() {
    const thread = brokerThread();
    const { port1, port2 } = this.#channel;
    const onCrash = (error: Error): void =>
      this.#end(`The test broker has crashed: ${error.stack ?? error.message}`);
    thread.once('error', onCrash);
    // Values cross as text, so that the test gets objects of its own realm, which Jest's strict matchers require.
    port1.on('message', (text: string) => {
      const answer = parseExactJson(text) as Answer | Warning;
      if ('warning' in answer) {
        process.emitWarning(answer.warning, 'PolymqWarning');
        return;
      }
      this.#waiting.get(answer.id)?.(answer);
      this.#waiting.delete(answer.id);
    });
    // Bun has no `close` event for a port that was closed on this side.
    this.#closed =
      'bun' in process.versions
        ? Promise.resolve()
        : new Promise<void>((resolve) => port1.once('close', () => resolve()));
    // Node does this for a port with a listener, but Bun does not.
    port1.ref();
    this.#forgetThread = () => thread.off('error', onCrash);
    thread.postMessage(port2, [port2]);
  }

  async call<Result>(method: Call['method'], input?: unknown): Promise<Result> {
    if (this.#ended !== undefined) throw new Error(this.#ended);
    const isQuery = method === 'waitForMessage' || method === 'expectNoMessage';
    const fault = isQuery ? queryProblem(input) : plainDataProblem(input);
    if (fault !== undefined) throw new TypeError(fault);
    const id = ++this.#lastId;
    this.#channel.port1.postMessage(stringifyExactJson({ id, method, input } satisfies Call));
    const { result, error } = await new Promise<Answer>((resolve) => this.#waiting.set(id, resolve));
    if (error !== undefined) throw Object.assign(new Error(error.message), error.details);
    return result as Result;
  }

  async close(): Promise<void> {
    this.#end('The test broker has been stopped.');
    await this.#closed;
  }

  #end(message: string): void {
    this.#ended ??= message;
    this.#forgetThread();
    this.#channel.port1.close();
    for (const [id, answer] of this.#waiting) answer({ id, error: { message } });
    this.#waiting.clear();
  }
}
