import type { Command } from 'commander';
import { showConfig } from '../../../ops/config/show.js';
import { SETTINGS } from '../../settings.js';
import { addSettings, configOf, warningsOf } from '../options.js';
import type { Terminal } from '../terminal/output.js';

export function configCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('config')
    .description('print the effective configuration, with secrets hidden');
  addSettings(command).action(async () => {
    const loaded = await configOf(command, terminal);
    for (const { message } of warningsOf(loaded, terminal)) terminal.error(`polymq: warning: ${message}\n`);
    terminal.out(showConfig(SETTINGS, loaded.config, loaded.origins));
  });
}
