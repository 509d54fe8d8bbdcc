import type { Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { table } from '../terminal/table.ts';

const alias = v.object(fieldsOf(responses.Alias, 'alias', 'channel'));

/** `polymq alias add|remove|list`, which call a running broker's admin API. */
export function aliasCommand(program: Command, terminal: Terminal): void {
  const group = program
    .command('alias')
    .description('manage aliases, which give a queue or log a second name');
  const add = addApi(group.command('add <alias> <channel>'), terminal)
    .description('make <alias> another name for <channel>')
    .action(async (name: string, channel: string) => {
      await new ApiClient(add).post(alias, 'aliases', { alias: name, channel });
      terminal.out(`${name} -> ${channel}\n`);
    });
  const remove = addApi(group.command('remove <alias>'), terminal)
    .description('remove an alias; its channel and messages are kept')
    .action(async (name: string) => {
      await new ApiClient(remove).delete(v.unknown(), `aliases/${inPath(name)}`);
      terminal.out(`${name} removed\n`);
    });
  const list = addApi(group.command('list'), terminal)
    .description('list all aliases')
    .option('--json', 'print one JSON object per line')
    .action(async () => {
      const { aliases } = await new ApiClient(list).get(v.object({ aliases: v.array(alias) }), 'aliases');
      if (list.opts<{ json?: boolean }>().json === true) {
        for (const one of aliases) terminal.out(`${JSON.stringify(one)}\n`);
      } else {
        terminal.out(
          table(aliases, [
            { heading: 'ALIAS', value: (row) => row.alias },
            { heading: 'CHANNEL', value: (row) => row.channel },
          ]),
        );
      }
    });
}
