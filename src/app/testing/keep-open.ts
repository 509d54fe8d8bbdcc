import { writeFileSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';

const STANDARD_ERROR = 2;
const TERMINAL = process.platform === 'win32' ? '\\\\.\\CONOUT$' : '/dev/tty';

let hasWaited = false;

/**
 * Prints the notice and blocks this thread, the first time that it is called. The broker serves on in its own thread. An asynchronous
 * wait would be ended by the test's timeout, and the next test's reset would then remove the traces.
 */
export function blockOnce(notice: string, seconds: number): void {
  if (hasWaited) return;
  hasWaited = true;
  try {
    writeSync(STANDARD_ERROR, notice);
    // A test runner may hold a file's output back until the file has ended.
    if (!isatty(STANDARD_ERROR)) writeFileSync(TERMINAL, notice, { flag: 'r+' });
  } catch {
    // There is no terminal.
  }
  Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, seconds * 1_000);
}

/** A test or a group of tests, as Vitest or Jest keeps it. */
interface Task {
  readonly name?: string;
  readonly file?: Task;
  readonly tasks?: readonly Task[];
  readonly children?: readonly Task[];
  readonly result?: { readonly state?: string; readonly errors?: readonly unknown[] };
  readonly errors?: readonly unknown[];
  /** Vitest's. */
  onFailed?: (() => void)[];
  /** Jest's. */
  readonly hooks?: object[];
}

/** Jest's time limit for a hook. One that only blocks returns before its timer can fire. */
const HOOK_TIMEOUT_MS = 5_000;

/**
 * The tests and groups of the current file under Vitest or Jest, its root first. Neither lets a library add a hook from inside another,
 * so this reads their global state. With any other runner, or if that state changes its form, there are none.
 */
function tasksOfFile(): readonly Task[] {
  const globals = globalThis as unknown as Record<
    string | symbol,
    { readonly current?: Task; readonly rootDescribeBlock?: Task } | undefined
  >;
  const jest = Object.getOwnPropertySymbols(globalThis).find(
    (key) => key.description === 'JEST_STATE_SYMBOL',
  );
  const root =
    jest === undefined ? globals['__vitest_worker__']?.current?.file : globals[jest]?.rootDescribeBlock;
  const all = root === undefined ? [] : [root];
  // The list grows during the loop.
  for (const { tasks = [], children = tasks } of all) for (const child of children) all.push(child);
  return all;
}

/** Names a test of the current file that has failed, with its error. The runner reports it only after the wait. */
export function describeFailedTest(): string | undefined {
  const failed = tasksOfFile().findLast(
    ({ result, errors = [] }) => result?.state === 'fail' || errors.length > 0,
  );
  if (failed === undefined) return undefined;
  const [error] = (failed.result?.errors ?? failed.errors ?? []).flat();
  return `${failed.name ?? 'A test'} failed: ${messageOf(error)}`;
}

export function messageOf(error: unknown): string {
  const { message = error } = Object(error) as { readonly message?: unknown };
  return String(message);
}

/** Has the runner call `check` after the tests of the current file. A wait in the next test's hook would make that test time out. */
export function checkAfterTests(check: () => void): void {
  const [root, ...tasks] = tasksOfFile();
  const hooks = root?.hooks;
  if (hooks === undefined) {
    for (const task of tasks) if (task.onFailed?.includes(check) !== true) (task.onFailed ??= []).push(check);
  } else if (!hooks.some((hook) => 'fn' in hook && hook.fn === check))
    hooks.push({
      type: 'afterEach',
      fn: check,
      parent: root,
      timeout: HOOK_TIMEOUT_MS,
      asyncError: new Error(),
    });
}
