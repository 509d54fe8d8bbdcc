import { memoryLimitBytes } from '../../base/memory/process-limit.ts';

export { memoryLimitBytes };

/** The part of the process's memory that stored data may take. The rest is for Node.js, for caches and for requests in progress. */
const STORE_PART = 1 / 4;
const STORE_BYTES_MAX = 1024 * 1024 * 1024;

/** `usualBytes`, but no more than `part` of the memory that this process may use. */
export function withinMemory(usualBytes: number, part: number): number {
  return Math.min(usualBytes, Math.floor(memoryLimitBytes() * part));
}

/** Defaults of settings that depend on the memory limit, by key. */
export function memoryDefaults(): ReadonlyMap<string, number> {
  return new Map([['store.memoryMaxBytes', withinMemory(STORE_BYTES_MAX, STORE_PART)]]);
}
