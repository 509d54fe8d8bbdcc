import type { Command, Option } from 'commander';
import type { Terminal } from '../terminal/output.ts';
import { valuesOf, type Candidate, type Completion, type Slot } from './values.ts';

/** How far the words before the cursor have come. */
interface Position {
  readonly command: Command;
  /** The arguments of that command so far. */
  readonly operands: readonly string[];
  /** The option whose value comes next. */
  readonly pending: Option | undefined;
  /** False after `--`. */
  readonly takesOptions: boolean;
}

/** What can stand in place of `current`, after `words`. Everything is read from the definitions of the program's commands. */
export async function candidatesFor(
  program: Command,
  words: readonly string[],
  current: string,
  terminal: Terminal,
): Promise<Completion> {
  const { command, operands, pending, takesOptions } = positionAfter(program, words);
  const fill = (slot: Slot, start: string): Promise<Completion> =>
    valuesOf({ ...slot, command, operands, typed: current.slice(start.length), terminal }).then((found) =>
      typeof found === 'string' ? found : found.map((one) => ({ ...one, value: start + one.value })),
    );
  const matching = (all: readonly Candidate[]): Completion =>
    all.filter(({ value }) => value.startsWith(current));

  const isFlag = takesOptions && current.startsWith('-');
  if (pending !== undefined && (pending.required || !isFlag)) return fill(slotOf(pending), '');
  if (isFlag) {
    const [flag = '', value] = current.split('=');
    if (value === undefined) return matching(flagsOf(defaultOf(command)));
    const option = optionOf(defaultOf(command), flag);
    return option === undefined ? [] : fill(slotOf(option), `${flag}=`);
  }
  if (command.commands.length > 0) return operands.length === 0 ? matching(commandsOf(command)) : [];
  const all = command.registeredArguments;
  const argument = all[operands.length] ?? all.find(({ variadic }) => variadic);
  return argument === undefined
    ? []
    : fill({ placeholder: argument.name(), choices: argument.argChoices }, '');
}

/** Also stores the options' values in their command, where the API client looks for the broker's address and the token. */
function positionAfter(program: Command, words: readonly string[]): Position {
  let command = program;
  let operands: string[] = [];
  let pending: Option | undefined;
  let takesOptions = true;
  for (const word of words) {
    const isFlag = takesOptions && /^-./.test(word);
    if (pending !== undefined && (pending.required || !isFlag)) {
      command.setOptionValue(pending.attributeName(), word);
      pending = undefined;
    } else if (isFlag && word === '--') [takesOptions, pending] = [false, undefined];
    else if (isFlag) {
      command = defaultOf(command);
      const [flag = '', ...value] = word.split('=');
      const option = optionOf(command, flag);
      if (option !== undefined && value.length > 0)
        command.setOptionValue(option.attributeName(), value.join('='));
      pending =
        value.length === 0 && (option?.required === true || option?.optional === true) ? option : undefined;
    } else if (word !== 'help' || command.commands.length === 0) {
      const subcommand = command.commands.find((one) => operands.length === 0 && one.name() === word);
      [command, operands] =
        subcommand === undefined ? [defaultOf(command), [...operands, word]] : [subcommand, []];
    }
  }
  return { command, operands, pending, takesOptions };
}

/** The subcommand that runs when none is named, or else the command itself. Commander has no getter for it. */
function defaultOf(command: Command): Command {
  const { _defaultCommandName: name } = command as Command & { readonly _defaultCommandName?: unknown };
  return command.commands.find((one) => one.name() === name) ?? command;
}

function optionOf(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long, short }) => flag === long || flag === short);
}

function slotOf({ flags, long, argChoices }: Option): Slot {
  return { placeholder: /[<[](.*?)(?:\.\.\.)?[>\]]/.exec(flags)?.[1] ?? '', flag: long, choices: argChoices };
}

function commandsOf(command: Command): readonly Candidate[] {
  const visible = command.createHelp().visibleCommands(command);
  return visible.map((one) => ({ value: one.name(), description: one.description() }));
}

function flagsOf(command: Command): readonly Candidate[] {
  const visible = command.createHelp().visibleOptions(command);
  return visible.flatMap(({ long, short, description }) =>
    [long, short].flatMap((value) => (value === undefined ? [] : [{ value, description }])),
  );
}
