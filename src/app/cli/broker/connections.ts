import type { Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, inPath, withQuery } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { duration, printRows } from '../resources/resource-output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { Warnings, warningsField } from './warnings.ts';
import { loadOf } from '../traces/receiver-text.ts';
import { oneLine } from '../../../base/terminal-text.ts';
import { commaList } from '../repeated-flags.ts';

const connection = v.looseObject(
  fieldsOf(
    responses.Connection,
    'id',
    'peer',
    'user',
    'name',
    'library',
    'connectedAt',
    'consumes',
    'receivers',
  ),
);
const listAnswer = v.object({
  connections: v.array(connection),
  ...fieldsOf(responses.ConnectionList, 'total', 'unreachableNodes'),
  ...warningsField,
});

function consumesOf({ consumes, receivers = [] }: v.InferOutput<typeof connection>): string {
  const texts = consumes.map((channel) => {
    const loads = receivers.filter((one) => one.channel === channel).map(loadOf);
    return loads.length === 0 ? channel : `${channel} (${loads.join('; ')})`;
  });
  return texts.join(', ');
}

/** `polymq connections list|close`, for administrators. */
export function connectionsCommand(program: Command, terminal: Terminal): void {
  const group = program
    .command('connections')
    .description('list or close the client connections of a running broker');
  const list = addApi(group.command('list [search]', { isDefault: true }), terminal)
    .description(
      'list connections, optionally only those whose peer, user, name, library or queues contain [search]',
    )
    .option('--protocol <protocols>', 'only these protocols, separated by commas', commaList)
    .option('--id <id>', 'only the connection with this id, as a trace names it')
    .option('--offset <count>', 'skip this many connections', '0')
    .option('--json', 'print one JSON object per line')
    .action(async (search?: string) => {
      const { id, protocol, offset } = list.opts<Record<string, string | undefined>>();
      const path = withQuery('connections', { id, search, protocol, offset, max: '1000' });
      const { connections, total, unreachableNodes, warnings } = await new ApiClient(list).get(
        listAnswer,
        path,
      );
      printRows(terminal, list, connections, [
        { heading: 'ID', value: (row) => row.id },
        { heading: 'PEER', value: (row) => row.peer },
        { heading: 'USER', value: (row) => row.user ?? '' },
        { heading: 'NAME', value: (row) => row.name ?? '' },
        { heading: 'AGE', value: (row) => duration(Math.max(0, terminal.clock.now() - row.connectedAt)) },
        { heading: 'CONSUMES', value: (row) => consumesOf(row) },
        { heading: 'LIBRARY', value: (row) => oneLine(row.library ?? '') },
      ]);
      if (id !== undefined && total === 0 && unreachableNodes === 0)
        terminal.error('polymq: that connection is not open.\n');
      const end = Number(offset) + connections.length;
      if (end < total)
        terminal.error(
          `polymq: ${total - end} more connections match. Add --offset ${end} to see the next ones.\n`,
        );
      if (unreachableNodes > 0)
        terminal.error(`polymq: warning: ${unreachableNodes} of the nodes did not answer.\n`);
      new Warnings(terminal).print(warnings);
    });
  const close = addApi(group.command('close <id>'), terminal)
    .description('close a connection; its client may connect again')
    .action(async (id: string) => {
      await new ApiClient(close).delete(v.unknown(), `connections/${inPath(id)}`);
      terminal.out(`${id} closed\n`);
    });
}
