import { readFileSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';
import { reasonOf } from '../../../base/file-error.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { linesOf } from '../terminal/input-lines.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { accumulating } from '../repeated-flags.ts';

export interface SendOptions {
  readonly to: 'queue' | 'log' | 'events' | 'exchange';
  readonly vhost: string;
  readonly routingKey?: string;
  readonly dryRun?: boolean;
  readonly jsonl?: boolean;
  readonly file?: string;
  readonly lines?: boolean;
  readonly tag: Readonly<Record<string, string>>;
  readonly tagType?: Readonly<Record<string, string>>;
  readonly property?: Readonly<Record<string, string>>;
  readonly schema?: string;
  readonly schemaVersion?: number;
  readonly schemaMessage?: string;
  readonly keySchema?: string;
  readonly metadata?: string;
  readonly delay?: number;
  readonly expire?: number;
  readonly group?: string;
  readonly dedupId?: string;
  readonly json?: boolean;
}

export interface Outgoing {
  readonly body: string;
  readonly bodyEncoding: 'text' | 'base64';
}

/** Collects the values of a repeatable `name=value` option. */
export const pairs = accumulating(
  (text: string, before: Readonly<Record<string, string>> | undefined): Record<string, string> => {
    const at = text.indexOf('=');
    if (at < 1) throw new InvalidArgumentError('It must be name=value.');
    return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
  },
);

export async function* bodies(
  terminal: Terminal,
  message: string | undefined,
  { file, lines, jsonl }: SendOptions,
): AsyncGenerator<Outgoing> {
  if (message !== undefined) {
    if (file !== undefined)
      throw new CommandFailure(EXIT.usage, ['Give either a message argument or --file, not both.']);
    yield { body: message, bodyEncoding: 'text' };
    return;
  }
  const path = file === '-' ? undefined : file;
  const input = path === undefined ? standardInput(terminal, lines) : [readBody(path)];
  if (lines === true) {
    try {
      // A file is checked to its end first, so that it can be corrected and sent again without duplicates.
      const texts = path === undefined ? linesOf(input) : await Array.fromAsync(linesOf(input));
      for await (const body of texts) yield { body, bodyEncoding: 'text' };
    } catch (error) {
      if (!(error instanceof ContentError)) throw error;
      throw new CommandFailure(EXIT.failed, [
        `${jsonl === true ? '--jsonl' : '--lines'}: ${error.inFile(path ?? 'standard input')}`,
      ]);
    }
    return;
  }
  const chunks: Buffer[] = [];
  for await (const chunk of input) chunks.push(chunk);
  yield { body: Buffer.concat(chunks).toString('base64'), bodyEncoding: 'base64' };
}

function standardInput(terminal: Terminal, lines: boolean | undefined): AsyncIterable<Buffer> {
  if (terminal.typed === true) {
    const what = lines === true ? 'one message per line' : 'the message';
    terminal.error(`Type ${what}, then press Ctrl-D on an empty line.\n`);
  }
  return terminal.input();
}

export function readBody(file: string, option = '--file'): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new CommandFailure(EXIT.failed, [`${option}: ${file} cannot be read: ${reasonOf(error)}`]);
  }
}
