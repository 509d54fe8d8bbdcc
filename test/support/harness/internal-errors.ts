/*
 * Collects the internal errors that brokers log, so that they fail whichever test or run is in progress.
 * An internal error is a line of the level `error` whose message reports a defect, unless its cause is an outage.
 */
import { inspect } from 'node:util';
import { silentLog, type Log, type LogFields } from '../../../src/base/log.ts';

const DEFECT =
  /^(Internal error|gRPC call failed|Admin API request failed|uncaught exception|unhandled rejection)/;
/** The kinds of BrokerError that a failover, a full disk or a shutdown can cause in any call. */
const OUTAGES: readonly unknown[] = ['unavailable', 'draining'];

const found: string[] = [];
const allowed: RegExp[] = [];

/** Takes the arguments of `Log.error`. */
export function watchError(message: string, fields: LogFields = {}): void {
  const cause = fields['error'] as { kind?: unknown } | null | undefined;
  if (DEFECT.test(message) && !OUTAGES.includes(cause?.kind)) found.push(`${message} ${inspect(fields)}`);
}

/** A log for a test that reads some levels itself. Its children are the same log. */
export function watchedLog(levels: Partial<Omit<Log, 'child'>>): Log {
  const log: Log = {
    ...silentLog,
    ...levels,
    error(message, fields) {
      watchError(message, fields);
      levels.error?.(message, fields);
    },
    child: () => log,
  };
  return log;
}

/** Takes a line of a process's output, in either log format. A release's errors are ignored, because they cannot be fixed. */
export function watchOutput(line: string, command: readonly string[] = []): void {
  const isJson = line.startsWith('{"level":"error"') && line.endsWith('}');
  const pretty = /^[\d:.]+ ERROR (?:\[\S+\] )?(.*)/.exec(line)?.[1];
  if ((!isJson && pretty === undefined) || command.some((word) => word.includes('.cache/releases/'))) return;
  const { message, ...fields } = (isJson ? JSON.parse(line) : { message: pretty }) as { message: string };
  watchError(message, fields);
}

/** Declares that this test file provokes the internal errors whose message or cause matches. */
export function allowInternalErrors(pattern: RegExp): void {
  allowed.push(pattern);
}

export function forgetAllowedErrors(): void {
  allowed.length = 0;
}

/** The internal errors since the last call, apart from the allowed ones. */
export function takeInternalErrors(): string[] {
  return found.splice(0).filter((text) => !allowed.some((pattern) => pattern.test(text)));
}

/** Vitest calls this after every test. A program that runs without vitest calls it itself. */
export function checkInternalErrors(): void {
  const errors = takeInternalErrors();
  if (errors.length > 0)
    throw new Error(`A broker logged ${errors.length} internal error(s):\n${errors.slice(0, 5).join('\n')}`);
}
