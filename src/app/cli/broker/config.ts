import type { Command } from 'commander';
import { showConfig } from '../../../ops/config/show.ts';
import { SETTINGS } from '../../settings.ts';
import { addApi, ApiClient } from '../client/api-client.ts';
import { addSettings, configOf, warningsOf } from '../options.ts';
import type { Terminal } from '../terminal/output.ts';

export function configCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('config')
    .description('check the configuration as `serve` does, and print it with secrets hidden')
    .option(
      '--against-broker',
      "check against a running broker's resources and its NATS, not an empty store (implied by --api)",
    );
  addSettings(addApi(command, terminal)).action(async () => {
    const asksBroker =
      command.getOptionValue('againstBroker') === true || command.getOptionValueSource('api') === 'cli';
    const loaded = await configOf(command, terminal);
    for (const { message } of warningsOf(loaded, terminal)) terminal.error(`polymq: warning: ${message}\n`);
    terminal.out(showConfig(SETTINGS, loaded.config, loaded.origins));
    const { checkConfig } = await import('./config-check.ts');
    await checkConfig(loaded, terminal, asksBroker ? new ApiClient(command) : undefined);
  });
}
