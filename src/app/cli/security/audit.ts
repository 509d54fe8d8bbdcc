import { Option, type Command } from 'commander';
import { AUDIT_TYPES } from '../../../ops/security/audit.ts';
import { addApi, ApiClient, withQuery } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { responses } from '../client/response-fields.ts';
import { table } from '../terminal/table.ts';

export function auditCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('audit'), terminal)
    .description('show the latest logins, refusals and changes, newest first')
    .addOption(new Option('--type <type>', 'only entries of this type').choices(AUDIT_TYPES))
    .option(
      '--search <text>',
      'text in the user, the protocol, the address, the detail or the operation, in any case',
    )
    .option('--max <count>', 'the number of entries, up to 1000', '100')
    .option('--json', 'print one JSON object per line')
    .action(async ({ type, search, max, json }: Record<string, string | undefined>) => {
      const { entries, unreachableNodes } = await new ApiClient(command).get(
        responses.AuditList,
        withQuery('audit', { type, search, max }),
      );
      if (unreachableNodes > 0)
        terminal.error(`polymq: warning: the entries of ${unreachableNodes} unreachable nodes are missing\n`);
      if (json !== undefined) {
        for (const entry of entries) terminal.out(`${JSON.stringify(entry)}\n`);
        return;
      }
      const rows = entries.map(({ detail, operation, ...entry }) => ({
        ...entry,
        detail: operation === undefined ? detail : `${detail}, for ${operation}`,
      }));
      const columns = (['type', 'user', 'protocol', 'address', 'count', 'detail'] as const).map((field) => ({
        heading: field.toUpperCase(),
        value: (row: (typeof rows)[number]) => String(row[field]) || '-',
      }));
      terminal.out(
        table(rows, [{ heading: 'TIME', value: ({ at }) => new Date(at).toISOString() }, ...columns]),
      );
    });
}
