import { BrokerError } from '../errors.ts';
import type { RegistryView } from './types.ts';

/** Conflicts that one call may lose in a row. Only calls that have not conflicted yet compete with it. */
const ATTEMPTS_MAX = 1_000;

/** For each registry and contended entry, the end of the last retry that is waiting for it. */
const lastRetries = new WeakMap<RegistryView, Map<string, Promise<unknown>>>();

/** The error for a compare-and-set whose entry is at another version. Version 0 means that the entry does not exist. */
export function versionConflict(
  { kind, key }: { readonly kind: string; readonly key: string },
  version: number,
  expected: number,
): BrokerError {
  return new BrokerError(
    expected === 0 ? 'already-exists' : version === 0 ? 'not-found' : 'precondition',
    `Version conflict: ${kind} '${key}' is at version ${version}, expected ${expected}`,
    { errorCode: 'version-conflict', detail: `${kind} '${key}'` },
  );
}

function contendedEntry(error: unknown): string | undefined {
  return error instanceof BrokerError && error.errorCode === 'version-conflict' ? error.detail : undefined;
}

/**
 * Runs a read-modify-write of the registry until its compare-and-set succeeds. Calls that conflict on one entry are retried one at a
 * time, so n simultaneous calls take about 2n attempts.
 *
 * `update` must read the registry itself, have no effect before its change, and not call `retryOnConflict` again.
 */
export async function retryOnConflict<T>(
  { registry }: { readonly registry: RegistryView },
  update: () => T | Promise<T>,
): Promise<T> {
  try {
    return await update();
  } catch (error) {
    const entry = contendedEntry(error);
    if (entry === undefined) throw error;
    const waiting = lastRetries.getOrInsertComputed(registry, () => new Map<string, Promise<unknown>>());
    const run = (): Promise<T> => retry(update);
    const result = waiting.get(entry)?.then(run, run) ?? run();
    waiting.set(entry, result);
    return await result.finally(() => {
      if (waiting.get(entry) === result) waiting.delete(entry);
    });
  }
}

async function retry<T>(update: () => T | Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await update();
    } catch (error) {
      const entry = contendedEntry(error);
      if (entry === undefined) throw error;
      if (attempt === ATTEMPTS_MAX)
        throw new BrokerError(
          'unavailable',
          `Cannot change ${entry}: other requests keep changing it. Try again`,
        );
    }
  }
}

/** The refusal of a deletion with `ifLastSequence`. */
export function notIdle(channel: string): BrokerError {
  return new BrokerError('precondition', `Queue '${channel}' has just been sent a message`);
}
