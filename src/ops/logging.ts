import { pino, type DestinationStream, type Logger } from 'pino';
import type { Log, LogFields } from '../base/log.ts';
import { escapeLines } from '../base/terminal-text.ts';
import type { LogConfig } from './config/sections.ts';
import { humanLine } from './human-line.ts';

/** Field names whose values never reach a log line, at the top of a line or one level down. */
const SECRET_FIELDS = [
  'password',
  'secret',
  'token',
  'authorization',
  'credentials',
  'secretKey',
  'privateKey',
];

export interface LogTarget {
  /** Where lines go, each with its line end. */
  readonly write: (line: string) => void;
  /** A person is watching. */
  readonly terminal: boolean;
  readonly colours?: boolean;
}

/** The product's log: JSON lines, or lines for people when `format` or the terminal says so. */
export function createLog(config: Pick<LogConfig, 'level' | 'format'>, target: LogTarget): Log {
  const pretty = config.format === 'pretty' || (config.format === 'auto' && target.terminal);
  const colours = target.colours ?? target.terminal;
  const destination: DestinationStream = {
    write: (line) => {
      if (pretty) target.write(humanLine(line, colours));
      // JSON escapes only the C0 controls.
      else target.write(target.terminal ? escapeLines(line) : line);
    },
  };
  const logger = pino(
    {
      level: config.level,
      base: null,
      messageKey: 'message',
      errorKey: 'error',
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: {
        level: (level) => ({ level }),
        // A line would have this key twice, and its readers would drop the field.
        log: ({ message, ...fields }) => (message === undefined ? fields : { detail: message, ...fields }),
      },
      redact: { paths: SECRET_FIELDS.flatMap((name) => [name, `*.${name}`]), censor: '********' },
      serializers: { error: pino.stdSerializers.wrapErrorSerializer(withShortStack) },
    },
    destination,
  );
  return new PinoLog(logger);
}

/** The stack of an endless recursion has thousands of lines. */
const STACK_LINES_MAX = 60;

function withShortStack(error: unknown): object {
  const { stack } = (error ?? {}) as { stack?: unknown };
  if (typeof stack !== 'string') return error as object;
  return Object.assign(error as object, { stack: stack.split('\n', STACK_LINES_MAX).join('\n') });
}

class PinoLog implements Log {
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  debug(message: string, fields: LogFields = {}): void {
    this.#logger.debug(fields, message);
  }

  info(message: string, fields: LogFields = {}): void {
    this.#logger.info(fields, message);
  }

  warn(message: string, fields: LogFields = {}): void {
    this.#logger.warn(fields, message);
  }

  error(message: string, fields: LogFields = {}): void {
    this.#logger.error(fields, message);
  }

  child(fields: LogFields): Log {
    return new PinoLog(this.#logger.child(fields));
  }
}

/** Lines that wait while their reader is gone or their disk is full. When it is more, they are lost. */
const WAITING_BYTES_MAX = 1 << 20;

/** Standard output, written synchronously: the last line before an exit is never lost. */
export function standardOutput(): LogTarget {
  const open = (): ReturnType<typeof pino.destination> => {
    const opened = pino.destination({ dest: 1, sync: true, maxLength: WAITING_BYTES_MAX });
    // Whoever read us is gone; there is nobody to tell.
    opened.on('error', () => undefined);
    // It would take no line any more, not even when there is room again.
    opened.on('drop', () => (stream = open()));
    return opened;
  };
  let stream = open();
  return { write: (line) => void stream.write(line), terminal: process.stdout.isTTY };
}
