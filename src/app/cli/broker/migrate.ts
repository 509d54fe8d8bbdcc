import type { Command } from 'commander';
import * as v from 'valibot';
import { escapeLine } from '../../../base/terminal-text.ts';
import type { MigrationCommand } from '../../../connectors/kit/migration.ts';
import { BrokerError } from '../../../core/errors.ts';
import { DESCRIPTORS } from '../../serving/connectors.ts';
import { addApi, ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { table } from '../terminal/table.ts';
import { repeated } from './import-options.ts';

export function migrateCommand(program: Command, terminal: Terminal): void {
  const group = program
    .command('migrate')
    .description('move in from a running broker of another kind')
    // A mistyped command line is quoted in the error, and its URLs may have passwords.
    .configureOutput({
      outputError: (text, write) => write(text.replace(/(\/\/|['=])[^'=]*?:.*@/g, '$1****@')),
    });
  for (const migration of DESCRIPTORS.flatMap(({ importer }) => importer?.migration ?? [])) {
    const command = group
      .command(migration.product)
      .description(migration.description)
      .argument('<url>', migration.source);
    for (const [flags, description] of Object.entries(migration.options)) command.option(flags, description);
    for (const [flags, description] of Object.entries(migration.lists))
      command.option(flags, `${description}. It can be repeated, and * stands for any text`, repeated);
    addApi(command, terminal).action((source: string) => run(migration, source, command, terminal));
  }
}

async function run(
  migration: MigrationCommand,
  source: string,
  command: Command,
  terminal: Terminal,
): Promise<void> {
  const api = new ApiClient(command);
  const migrate = await migration.load();
  const problems = await migrate({
    source,
    options: command.opts(),
    environment: terminal.environment,
    clock: terminal.clock,
    call: (step, request) => api.post(v.looseObject({}), `migrations/${migration.product}/${step}`, request),
    print: (line) => terminal.out(`${escapeLine(line)}\n`),
    printTable: (headings, rows) =>
      terminal.out(
        table(
          rows,
          headings.map((heading, at) => ({ heading, value: (row) => row[at] ?? '' })),
        ),
      ),
    interruption: () => terminal.interruption?.() ?? new AbortController().signal,
  }).catch((caught: unknown) => {
    if (!(caught instanceof BrokerError)) throw caught;
    throw new CommandFailure(caught.kind === 'invalid-argument' ? EXIT.usage : EXIT.failed, [caught.message]);
  });
  if (problems.length > 0) throw new CommandFailure(EXIT.failed, problems);
}
