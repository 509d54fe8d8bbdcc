import { LostConnection } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { countOf } from '../terminal/table.ts';

/** Says how far a command that repeats a request had come. The broker may also have done the step that it has not answered. */
export function notePartlyDone(
  terminal: Terminal,
  error: unknown,
  { done, verb }: { readonly done: number; readonly verb: string },
): void {
  if (done > 0) terminal.error(`At least ${countOf(done)} ${verb} before the error.\n`);
  else if (error instanceof LostConnection)
    terminal.error(`Some messages may have been ${verb} before the error.\n`);
}
