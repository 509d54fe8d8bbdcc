import type { Clock } from '../../../base/clock.ts';
import { reasonOf } from '../../../base/file-error.ts';
import { escapeLines } from '../../../base/terminal-text.ts';

/** The errors of writing to a pipe or a socket that its reader has closed. Windows reports `EOF`. */
const READER_GONE = ['EPIPE', 'ECONNRESET', 'EOF'];

/** What a command line gets from its process, so that tests can run commands without one. */
export interface Terminal {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly out: (text: string) => void;
  /** Waits until all of `out` has been written, and returns the error if that failed. Absent: `out` cannot fail. */
  readonly flush?: () => Promise<NodeJS.ErrnoException | undefined>;
  /** Syncs `out` to disk if it is a file. */
  readonly sync?: () => Promise<void>;
  readonly error: (text: string) => void;
  /** Somebody looks at it, so progress may be shown. */
  readonly interactive?: boolean;
  /** Standard output is a terminal, not a pipe or a file. */
  readonly outIsTerminal?: boolean;
  /** Standard output goes to another program. */
  readonly outIsPipe?: boolean;
  /** The same outputs without escaping. Absent: `out` and `error` do not escape. */
  readonly unescaped?: Pick<Terminal, 'out' | 'error'>;
  /** Standard input. */
  readonly input: () => AsyncIterable<Buffer>;
  /** Standard input is somebody at a keyboard, who must be told that they are waited for. */
  readonly typed?: boolean;
  readonly clock: Clock;
  /** From now on Ctrl-C does not end the process: it aborts what comes back. */
  readonly interruption?: () => AbortSignal;
}

/** A terminal that escapes control characters in everything it prints, because names, ids and errors can come from any client. */
export function escaping(terminal: Terminal): Terminal {
  return {
    ...terminal,
    out: (text) => terminal.out(escapeLines(text)),
    error: (text) => terminal.error(escapeLines(text)),
    unescaped: terminal,
  };
}

/** Prints a message body and a line end: unchanged to a pipe or a file, and escaped to a terminal. */
export function printBody(terminal: Terminal, body: string): void {
  const output = terminal.outIsTerminal === true ? terminal : (terminal.unescaped ?? terminal);
  output.out(`${body}\n`);
}

/** Waits until the output so far has been written. If that fails, it throws to end the command: quietly if the reader has exited. */
export async function written(terminal: Terminal): Promise<void> {
  const error = await terminal.flush?.();
  if (error === undefined) return;
  if (READER_GONE.includes(error.code ?? '')) throw new CommandFailure(EXIT.ok, []);
  if (error.code === 'EINTR') throw new CommandFailure(EXIT.interrupted, []);
  throw outputFailure(error);
}

/** Waits until the output so far would survive a power cut, if it goes to a file. */
export async function synced(terminal: Terminal): Promise<void> {
  await terminal.sync?.().catch((error: unknown) => {
    throw outputFailure(error);
  });
}

function outputFailure(error: unknown): CommandFailure {
  return new CommandFailure(EXIT.failed, [`Cannot write to standard output: ${reasonOf(error)}`]);
}

/** Exit codes of the program. */
export const EXIT = {
  ok: 0,
  failed: 1,
  /** Wrong flags or a bad configuration: nothing was started. */
  usage: 2,
  /** There was nothing to receive or to look at. */
  empty: 3,
  /** `polymq problems` has found some. */
  problems: 4,
  /** The broker is not as a file declares. */
  differs: 5,
  /** Ctrl-C or SIGTERM ended the command before it was done. Shells report the same code for Ctrl-C. */
  interrupted: 130,
} as const;

/** A command ends with this code; `lines` say why. */
export class CommandFailure extends Error {
  readonly code: number;
  readonly lines: readonly string[];

  constructor(code: number, lines: readonly string[]) {
    super(lines.join('\n'));
    this.name = 'CommandFailure';
    this.code = code;
    this.lines = lines;
  }
}
