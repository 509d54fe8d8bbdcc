import { Help, type Command, type Option } from 'commander';
import { SETTINGS } from '../settings.js';
import { EXIT } from './terminal/output.js';

/** Makes `--help` show only the settings with these keys, and adds `--help-all`. Completion and suggestions still know every flag. */
export function shortenHelp(command: Command, commonKeys: readonly string[]): Command {
  let matching: readonly Option[] | undefined;
  const everyOption = (): Option[] => new Help().visibleOptions(command);
  const isCommon = ({ long }: Option): boolean =>
    SETTINGS.every(({ flag, key }) => flag !== long || commonKeys.includes(key));
  return command
    .option(
      '--help-all [word]',
      'show the flags of all settings, or those that mention a word, such as a protocol',
    )
    .on('option:help-all', (word: string | null) => {
      const wanted = (word ?? '').toLowerCase();
      matching = everyOption().filter(({ flags, description }) =>
        `${flags} ${description}`.toLowerCase().includes(wanted),
      );
      if (matching.length === 0)
        command.error(`error: no flag mentions '${wanted}'`, { exitCode: EXIT.usage });
      command.help();
    })
    .configureHelp({
      formatHelp(_, helper) {
        const shown = matching ?? everyOption().filter(isCommon);
        if (matching === undefined)
          for (const option of shown)
            if (option.helpGroupHeading !== undefined) option.helpGroup('Common settings:');
        helper.visibleOptions = () => [...shown];
        return Help.prototype.formatHelp.call(helper, command, helper);
      },
    });
}
