import { Argument, type Command } from 'commander';
import { escapeLine } from '../../../base/terminal-text.ts';
import type { Terminal } from '../terminal/output.ts';
import { candidatesFor } from './candidates.ts';
import { SCRIPTS, type Shell } from './scripts.ts';
import { quoteForBash, splitLine } from './shell-words.ts';
import type { Candidate } from './values.ts';

const DESCRIPTION_CHARS_MAX = 80;

/** Defines the commands that a command line with these words needs. */
type ProgramFor = (words: readonly string[]) => Promise<Command>;

/** `polymq completion <shell>`, and the hidden command that its scripts call for each press of Tab. */
export function completionCommands(program: Command, terminal: Terminal, programFor: ProgramFor): void {
  const shellArgument = (): Argument => new Argument('<shell>').choices(Object.keys(SCRIPTS));
  program
    .command('completion')
    .description('print the script that completes commands, flags and resource names in bash, zsh or fish')
    .addArgument(shellArgument())
    .action((shell: Shell) => terminal.out(SCRIPTS[shell]));

  program
    .command('__complete', { hidden: true })
    .addArgument(shellArgument())
    .argument('<line>', 'the command line up to the cursor')
    .argument('[replaced]', 'the end of that line, which bash will replace', '')
    .action(async (shell: Shell, line: string, replaced: string) => {
      const typed = splitLine(line, terminal.environment, shell === 'fish');
      const words = typed.words.slice(1);
      const found = await candidatesFor(await programFor(words), words, typed.current, terminal);
      if (typeof found === 'string') {
        terminal.out(`${found}\n`);
        return;
      }
      // Bash replaces only what follows the last `:`, `=` or opening quote of a word.
      const kept = splitLine(line.slice(0, line.length - replaced.length), terminal.environment);
      const formats: Record<Shell, (candidate: Candidate) => string> = {
        bash: ({ value }) => quoteForBash(value.slice(kept.current.length), kept.quote),
        zsh: (one) => described(one.value.replace(/[\\:]/g, '\\$&'), ':', one),
        fish: (one) => described(one.value, '\t', one),
      };
      // A name with a control character could end its line, or act on the terminal that shows it.
      const lines = found.filter(({ value }) => escapeLine(value) === value).map(formats[shell]);
      terminal.out(`${['words', ...lines].join('\n')}\n`);
    });
}

function described(text: string, separator: string, { description = '' }: Candidate): string {
  const [sentence = ''] = escapeLine(description).split(/\.\s/);
  return sentence === '' ? text : `${text}${separator}${sentence.slice(0, DESCRIPTION_CHARS_MAX)}`;
}
