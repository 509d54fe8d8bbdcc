import type { Command } from 'commander';
import { Document } from 'yaml';
import { escapeVariables } from '../../../input/files/variables.js';
import { ConfigError } from '../../../ops/config/load.js';
import { readImports } from '../../import/imports.js';
import { KNOWN_FORMATS } from '../../import/inputs.js';
import { addImportOptions, importRequestOf } from './import-options.js';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.js';

export function importCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('import <file...>')
    .description(`print polymq.yaml for the files of other products: ${KNOWN_FORMATS}`);
  addImportOptions(command).action(async (files: readonly string[]) => {
    try {
      const { values, notes } = await readImports({
        ...importRequestOf(command, terminal.environment),
        files,
      });
      terminal.out(yamlOf(values));
      for (const note of notes) terminal.error(`polymq: ${note}\n`);
    } catch (error) {
      throw error instanceof ConfigError ? new CommandFailure(EXIT.usage, error.problems) : error;
    }
  });
}

function yamlOf(values: ReadonlyMap<string, unknown>): string {
  const document = new Document({}, { aliasDuplicateObjects: false });
  for (const [key, value] of values) document.setIn(key.split('.'), escapeVariables(value));
  return document.toString({ lineWidth: 0 });
}
