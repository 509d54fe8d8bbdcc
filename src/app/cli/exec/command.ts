import type { Command } from 'commander';
import { addSettings, shortenHelp, standardPortsOption } from '../options.ts';
import type { Terminal } from '../terminal/output.ts';

/** `polymq exec`. */
export function execCommand(program: Command, terminal: Terminal): void {
  const command = program
    // Otherwise `polymq exec pytest -v` would print our version and succeed.
    .enablePositionalOptions()
    .command('exec')
    .passThroughOptions()
    .description('run a command, such as your tests, beside a private broker and with its variables set')
    .usage('[options] -- <command...>')
    .argument('<command...>')
    .addOption(standardPortsOption())
    .addHelpText(
      'after',
      '\nWith POLYMQ_KEEP_OPEN_SECONDS=300, the broker and its console stay open that long after a failure.',
    );
  shortenHelp(addSettings(command), ['log.level', 'initScripts.path']).action(async (words: string[]) => {
    await (await import('./run.ts')).runBesideBroker(words, command, terminal);
  });
  // This command reads none of the variables that the flags stand for.
  for (const option of command.options)
    option.description = option.description.replace(/ (\(environment: \w+\)|\[\w+\])$/, '');
}
