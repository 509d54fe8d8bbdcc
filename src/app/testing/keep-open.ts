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
