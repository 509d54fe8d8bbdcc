import type { Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, ApiRefusal, inPath } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { countOf } from '../terminal/table.ts';

const deleted = v.object(fieldsOf(responses.RemovedMessages, 'ready', 'delayed', 'inFlight'));

/** The API's status for a queue that is deleted only on confirmation. */
export const PRECONDITION_FAILED = 412;

/** `polymq queues delete <queue>`. */
export function deleteQueueCommand(queues: Command, terminal: Terminal): void {
  const command = addApi(queues.command('delete <queue>'), terminal)
    .description('delete a queue of the native API, or a stray one; `resources delete` deletes the others')
    .option('-y, --yes', 'delete the queue even if it has messages or consumers')
    .option('--json', 'print the result as JSON')
    .action(async (queue: string) => {
      const { yes = false, json } = command.opts<{ yes?: boolean; json?: boolean }>();
      const path = `queues/${inPath(queue)}?force=${yes}`;
      const counts = await new ApiClient(command).delete(deleted, path).catch((error: unknown) => {
        const needsYes = error instanceof ApiRefusal && error.status === PRECONDITION_FAILED;
        throw needsYes ? new CommandFailure(EXIT.usage, error.lines) : error;
      });
      const total = counts.ready + counts.delayed + counts.inFlight;
      const text = `queue ${queue} deleted${total === 0 ? '' : ` with ${countOf(total)}`}`;
      terminal.out(`${json === true ? JSON.stringify(counts) : text}\n`);
    });
}
