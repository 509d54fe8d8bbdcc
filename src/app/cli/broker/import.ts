import type { Command } from 'commander';
import { Document } from 'yaml';
import { escapeVariables } from '../../../input/files/variables.ts';
import { hasSkipped } from '../../../connectors/kit/import-notes.ts';
import { ConfigError } from '../../../ops/config/load.ts';
import { strictPointProblems } from '../../../ops/config/test-api.ts';
import { readImports } from '../../import/imports.ts';
import { KNOWN_FORMATS } from '../../import/inputs.ts';
import type { ChartValues } from '../../import/chart-values.ts';
import { addImportOptions, importRequestOf } from './import-options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { commaList } from '../repeated-flags.ts';

const CHART_HEAD = "# Values for Polymq's Helm chart. See docs/kubernetes.md.\n";

export function importCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('import <file...>')
    .description(`print polymq.yaml for the files of other products: ${KNOWN_FORMATS}`)
    .option(
      '--strict-points <names>',
      'with import-skipped, fail if a messaging resource or a setting is skipped (environment: STRICT_POINTS)',
      commaList,
    );
  addImportOptions(command).action(
    async (files: readonly string[], flags: { readonly strictPoints?: string }) => {
      // The variable may be meant for a broker in strict mode.
      const problems = strictPointProblems(true, flags.strictPoints ?? '');
      if (problems.length > 0) throw new CommandFailure(EXIT.usage, problems);
      try {
        const { values, chartValues, notes, requireComplete } = await readImports({
          ...importRequestOf(command, terminal.environment),
          files,
          isPrinted: true,
        });
        requireComplete(flags.strictPoints ?? terminal.environment['STRICT_POINTS'] ?? '');
        terminal.out(
          chartValues === undefined ? configurationOf(values) : `${CHART_HEAD}${yamlOf(chartValues)}`,
        );
        if (hasSkipped(notes))
          terminal.error(
            'polymq: the import is incomplete. To make that an error, add --strict-points import-skipped\n',
          );
        for (const note of notes) terminal.error(`polymq: ${note}\n`);
      } catch (error) {
        throw error instanceof ConfigError ? new CommandFailure(EXIT.usage, error.problems) : error;
      }
    },
  );
}

function configurationOf(values: ReadonlyMap<string, unknown>): string {
  return yamlOf(Array.from(values, ([key, value]) => [key.split('.'), escapeVariables(value)]));
}

function yamlOf(values: ChartValues): string {
  const document = new Document({}, { aliasDuplicateObjects: false });
  for (const [path, value] of values) document.setIn(path, value);
  return document.toString({ lineWidth: 0 });
}
