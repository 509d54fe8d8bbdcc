// Prints the broker's own words for what an action would do, or has done.
import type { Command } from 'commander';
import * as v from 'valibot';
import { escapeLine } from '../../../base/terminal-text.ts';
import type { Json } from '../../../ops/api/responses/json.ts';
import type { ApiClient } from '../client/api-client.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';

export const report = v.looseObject(fieldsOf(responses.ActionReport, 'summary', 'details', 'losesMessages'));
export const withReport = v.looseObject({ report });

type Statement = Pick<Json<'ActionStatement'>, 'summary' | 'details'>;

export function addDryRun(command: Command): Command {
  return command.option('--dry-run', 'show what this would do, and change nothing');
}

/** `request` is the body of `POST /dry-runs`. */
export function dryRun(api: ApiClient, request: object): Promise<v.InferOutput<typeof report>> {
  return api.post(report, 'dry-runs', request);
}

export function linesOf({ summary, details }: Statement): readonly string[] {
  return [summary, ...details].map(escapeLine);
}

/** With `--json`, prints `json` in place of the sentences. */
export function printStatement(
  terminal: Terminal,
  command: Command,
  statement: Statement,
  json: object,
): void {
  const lines = command.opts()['json'] === true ? [JSON.stringify(json)] : linesOf(statement);
  terminal.out(`${lines.join('\n')}\n`);
}

/** With `--dry-run`, prints the dry run and returns true. */
export async function printsDryRun(
  terminal: Terminal,
  command: Command,
  api: ApiClient,
  request: object,
): Promise<boolean> {
  if (command.opts()['dryRun'] !== true) return false;
  const planned = await dryRun(api, request);
  printStatement(terminal, command, planned, planned);
  terminal.error('polymq: This was a dry run. Nothing was changed.\n');
  return true;
}

export function needsYes(planned: Statement): CommandFailure {
  return new CommandFailure(EXIT.usage, [[...linesOf(planned), 'Add --yes to confirm.'].join(' ')]);
}
