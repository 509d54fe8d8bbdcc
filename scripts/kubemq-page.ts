// Writes the manual's list of KubeMQ's variables from the table that the broker reads them with.
import { join } from 'node:path';
import type { Row } from '../src/app/kubemq/rows.ts';
import { KUBEMQ_VARIABLES } from '../src/app/kubemq/variables.ts';
import { formatted } from './formatted.ts';

export const KUBEMQ_PAGE_FILE = join(import.meta.dirname, '../docs/migrate/kubemq-variables.md');

const HEAD = `# KubeMQ's variables

<!-- Written by \`npm run generate -- settings\` from src/app/kubemq/variables.ts; do not edit. -->

This is what each environment variable does after you [move from KubeMQ](kubemq.md). The names are from the server's list in
[kubemq-io/k8s](https://github.com/kubemq-io/k8s) of August 2026, its older manual, the connectors' repositories and KubeMQ Community, which writes \`GRPC_…\` and \`REST_…\` without \`CONNECTORS_\`.

- **Sets** marks an alias of a [setting](../settings.md). It is ignored with a warning if its value is outside the setting's bounds, or if you give the setting another value, unless the alias [closes or guards a port](../reference/configuration.md#settings-with-several-names).
- **Ignored** gives a warning with the reason, unless the value asks for what Polymq does anyway.
- **Stops the start** marks what would have guarded a port. \`CONFIG\` and \`API_…\` never stop \`polymq dev\` on loopback, because a shell may hold them for another program.
`;

const listNames = ({ names }: Row): string => `\`${names.join('`, `')}\``;

function describeEffect(row: Row): string {
  if (row.kind === 'same') return 'Read as they are.';
  if (row.kind === 'unsupported') {
    if (row.guard !== undefined) return `**Stops the start** ${row.guard.when}. ${row.advice}`;
    return `Ignored${row.countsEmpty === true ? ' if empty' : ''}. ${row.advice}`;
  }
  return [
    row.names.includes(row.to) ? 'Read under the same name.' : `Sets \`${row.to}\`.`,
    row.note,
    row.isGuard === true && '**Stops the start** if it is invalid.',
  ]
    .filter(Boolean)
    .join(' ');
}

export function kubemqPage(): Promise<string> {
  const sections = Object.entries(KUBEMQ_VARIABLES).flatMap(([title, rows]) => [
    `\n## ${title}\n`,
    ...rows.map((row) => `- ${listNames(row)}\\\n  ${describeEffect(row)}`),
  ]);
  return formatted(KUBEMQ_PAGE_FILE, [HEAD, ...sections].join('\n'));
}
