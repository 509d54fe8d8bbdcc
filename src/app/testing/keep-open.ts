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
  readonly file?: Task;
  readonly tasks?: readonly Task[];
  readonly children?: readonly Task[];
  readonly result?: { readonly state?: string };
  readonly errors?: readonly unknown[];
}

/**
 * Whether a test of the current file has failed under Vitest or Jest. Neither lets a library add a hook from inside another, so this
 * reads their global state. With any other runner, or if that state changes its form, it is false.
 */
export function hasFailedTest(): boolean {
  const globals = globalThis as unknown as Record<
    string | symbol,
    { readonly current?: Task; readonly rootDescribeBlock?: Task } | undefined
  >;
  const jest = Object.getOwnPropertySymbols(globalThis).find(
    (key) => key.description === 'JEST_STATE_SYMBOL',
  );
  const root =
    jest === undefined ? globals['__vitest_worker__']?.current?.file : globals[jest]?.rootDescribeBlock;
  const hasFailed = ({ result, errors = [], tasks = [], children = tasks }: Task): boolean =>
    result?.state === 'fail' || errors.length > 0 || children.some(hasFailed);
  return root !== undefined && hasFailed(root);
}
