import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from './sets.ts';

/** How long a program may take beyond the time that it was given. */
const OVERTIME_MS_MAX = 5 * 60_000;
const STOP_MS_MAX = 3_000;
const QUOTED_LINES_MAX = 20;

/** A temporary folder, and the signal that stops all work in it. */
export interface Workspace {
  readonly folder: string;
  readonly signal: AbortSignal;
}

export interface Output {
  readonly code: number | null;
  /** Standard output and standard error, with the time since the start. */
  readonly lines: readonly { readonly text: string; readonly atMs: number }[];
}

/** Runs Node.js with its own TMPDIR and process group, so that its files and brokers can be removed however it ends. */
export async function runNode(
  { folder, signal }: Workspace,
  args: readonly string[],
  givenMs = 0,
): Promise<Output> {
  signal.throwIfAborted();
  const began = performance.now();
  const child = spawn(process.execPath, args, {
    cwd: ROOT,
    env: { ...process.env, TMPDIR: mkdtempSync(join(folder, 'tmp-')) },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const lines: Output['lines'][number][] = [];
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', (text) => lines.push({ text, atMs: performance.now() - began }));
  const stop = (): void => {
    signalGroup(child.pid, 'SIGTERM');
    setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX).unref();
  };
  const timer = setTimeout(stop, givenMs + OVERTIME_MS_MAX);
  signal.addEventListener('abort', stop);
  child.once('exit', () => signalGroup(child.pid, 'SIGKILL'));
  try {
    await once(child, 'close');
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', stop);
  }
  signal.throwIfAborted();
  return { code: child.exitCode, lines };
}

export function programError(what: string, { code, lines }: Output): Error {
  const last = lines.slice(-QUOTED_LINES_MAX).map(({ text }) => `\n    ${text}`);
  return new Error(`${what} (${code === null ? 'killed' : `exit code ${code}`})${last.join('')}`);
}

function signalGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch {
    // The group has ended already.
  }
}
