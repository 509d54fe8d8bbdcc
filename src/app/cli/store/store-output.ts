import { pathOf, reasonOf } from '../../../base/file-error.ts';
import { silentLog, type Log } from '../../../base/log.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { PortableStats } from '../../../core/recovery/portable.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { size } from '../terminal/table.ts';

/** The last line of an export, an import or a backup. */
export function statsLine(done: string, { messages, events, bodies, bytes }: PortableStats): string {
  return `${done} ${messages} messages and ${events} events: ${bodies} bodies, ${size(bytes)}\n`;
}

/** Shows errors only, such as the damaged messages that an export leaves out. */
export function errorLog(terminal: Terminal): Log {
  const log: Log = {
    debug: (message) => silentLog.debug(message),
    info: (message) => silentLog.info(message),
    warn: (message) => silentLog.warn(message),
    error: (message, fields) =>
      terminal.error(`${message}${fields === undefined ? '' : ` ${JSON.stringify(fields)}`}\n`),
    child: () => log,
  };
  return log;
}

/** Turns the errors of a store or the file system into a command's failure. */
export async function orFailure<T>(act: () => Promise<T>, refused: 'read' | 'written' = 'read'): Promise<T> {
  try {
    return await act();
  } catch (error) {
    if (error instanceof BrokerError) throw new CommandFailure(EXIT.failed, [error.message]);
    // What the file system says: no such directory, no permission.
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    throw new CommandFailure(EXIT.failed, [
      `${pathOf(error) ?? 'the file'} cannot be ${refused}: ${reasonOf(error)}`,
    ]);
  }
}
