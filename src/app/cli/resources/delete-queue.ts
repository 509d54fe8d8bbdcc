import type { Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, ApiRefusal, inPath } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { addDryRun, dryRun, linesOf, printsDryRun, printStatement, report } from './reports.ts';

const deleted = v.object({ ...fieldsOf(responses.RemovedMessages, 'ready', 'delayed', 'inFlight'), report });

/** The API's status for a queue that is deleted only on confirmation. */
export const PRECONDITION_FAILED = 412;

/** `polymq queues delete <queue>`. */
export function deleteQueueCommand(queues: Command, terminal: Terminal): void {
  const command = addDryRun(addApi(queues.command('delete <queue>'), terminal))
    .description('delete a queue of the native API, or a stray one; `resources delete` deletes the others')
    .option('-y, --yes', 'delete the queue even if it has messages or consumers')
    .option('--json', 'print the result as JSON')
    .action(async (queue: string) => {
      const { yes = false } = command.opts<{ yes?: boolean }>();
      const api = new ApiClient(command);
      const request = { action: 'delete', queue };
      if (await printsDryRun(terminal, command, api, request)) return;
      const path = `queues/${inPath(queue)}?force=${yes}&report=true`;
      const answer = await api.delete(deleted, path).catch(async (error: unknown) => {
        if (!(error instanceof ApiRefusal) || error.status !== PRECONDITION_FAILED) throw error;
        throw new CommandFailure(EXIT.usage, [...error.lines, linesOf(await dryRun(api, request)).join(' ')]);
      });
      printStatement(terminal, command, answer.report, answer);
    });
}
