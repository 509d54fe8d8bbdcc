import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from '../../test/support/uniform-clients/client.ts';
import { Flow } from './flow.ts';

const TICK_MS = 20;
/** A task skips its turn while this many of its calls are unanswered. */
const OPEN_CALLS_MAX = 200;
const ERROR_TEXTS_MAX = 20;
const RETRY_PAUSE_MS = 1000;

interface Task {
  readonly name: string;
  readonly perSecond: number;
  readonly run: (turn: number) => Promise<unknown>;
  turns: number;
  open: number;
}

/** The mixed load. Each protocol adds its flows, periodic tasks and consumers. An error is counted and the load goes on. */
export class Load {
  readonly endpoint: Endpoint;
  readonly flows = new Map<string, Flow>();
  readonly errors = { count: 0, first: [] as string[] };
  /** The problems that the broker has reported, by code and resource. */
  readonly problems = new Map<string, string>();
  /** Calls that were not made because the broker had not answered earlier ones. */
  skipped = 0;
  readonly #tasks: Task[] = [];
  #start: number | undefined;
  #isEnded = false;

  constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
  }

  flow(name: string): Flow {
    const flow = new Flow(name);
    this.flows.set(name, flow);
    return flow;
  }

  /** Calls `run` at a fixed rate, whether or not earlier calls have ended. */
  every(name: string, perSecond: number, run: Task['run']): void {
    this.#tasks.push({ name, perSecond, run, turns: 0, open: 0 });
  }

  /** Calls `poll` again whenever it ends, for the life of the process. */
  consume(name: string, poll: () => Promise<unknown>): void {
    void (async () => {
      for (;;) {
        await poll().catch((error: unknown) => {
          this.fail(name, error);
          return sleep(RETRY_PAUSE_MS);
        });
      }
    })();
  }

  /** Ignores all errors from now on, because the broker is about to stop while the clients are connected. */
  end(): void {
    this.#isEnded = true;
  }

  fail(name: string, error: unknown): void {
    if (this.#isEnded) return;
    const text = `${name}: ${error instanceof Error ? error.message : String(error)}`;
    if (++this.errors.count > ERROR_TEXTS_MAX) return;
    this.errors.first.push(text);
    console.error(text);
  }

  /** Runs the periodic tasks at `factor` times their rates. The next call goes on where this one ends. */
  async run(seconds: number, factor: number): Promise<void> {
    const start = (this.#start ??= performance.now());
    const end = performance.now() + seconds * 1000;
    while (performance.now() < end) {
      const elapsed = (performance.now() - start) / 1000;
      for (const task of this.#tasks) {
        while (task.turns < elapsed * task.perSecond * factor) this.#call(task, task.turns++);
      }
      await sleep(TICK_MS);
    }
  }

  /** Waits until every call is answered and every confirmed message has arrived. An unanswered call or a wrong body is an error. */
  async drain(secondsMax: number): Promise<void> {
    const end = performance.now() + secondsMax * 1000;
    const unanswered = () => this.#tasks.filter(({ open }) => open > 0);
    while ((unanswered().length > 0 || this.missing() > 0) && performance.now() < end) await sleep(TICK_MS);
    for (const { name, open } of unanswered()) this.fail(name, `${open} calls were never answered`);
    for (const [name, { history }] of this.flows) {
      const wrong = history.verdicts.altered + history.verdicts.unexpected;
      if (wrong > 0) this.fail(name, `${wrong} messages were altered or never sent`);
    }
  }

  missing(): number {
    return [...this.flows.values()].reduce((sum, { history }) => sum + history.missing.length, 0);
  }

  #call(task: Task, turn: number): void {
    if (task.open >= OPEN_CALLS_MAX) {
      this.skipped++;
      return;
    }
    task.open++;
    task
      .run(turn)
      .catch((error: unknown) => this.fail(task.name, error))
      .finally(() => task.open--);
  }
}
