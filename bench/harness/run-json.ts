import { PRODUCT_FLAGS } from './paths.ts';
import { Child } from './process.ts';

/** Enough for all runs of the slowest measurement on a busy machine. */
const WORKER_SECONDS_MAX = 1800;

/** Runs a module of the bench and reads the JSON it prints last. */
export async function runJson<T>(args: readonly string[], core: number | undefined): Promise<T> {
  const child = new Child({ command: process.execPath, args: [...PRODUCT_FLAGS, ...args], core });
  let text = '';
  child.process.stdout?.on('data', (chunk: Buffer) => (text += chunk.toString('utf8')));
  const timer = setTimeout(() => child.process.kill('SIGKILL'), WORKER_SECONDS_MAX * 1000);
  const code = await new Promise<number | null>((resolve) => child.process.once('close', resolve));
  clearTimeout(timer);
  if (code !== 0) throw new Error(`the load ended with ${String(code)}: ${child.output.slice(-1500).trim()}`);
  return JSON.parse(text.trim().split('\n').at(-1) ?? '') as T;
}
