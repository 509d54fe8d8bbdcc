// A flag that is given several times either collects its values or is refused. Commander by itself keeps only the last value.
import type { Command, Option } from 'commander';
import { EXIT } from './terminal/output.ts';

const accumulatingParsers = new WeakSet<object>();

/** Marks a flag's parser as one that keeps the earlier values, so that the flag may be repeated. */
export function accumulating<Parser extends (value: string, earlier: never) => unknown>(
  parser: Parser,
): Parser {
  accumulatingParsers.add(parser);
  return parser;
}

/** The parser of a flag whose value is a list with commas. */
export const commaList = accumulating((value: string, earlier: string | undefined): string =>
  [earlier ?? '', value].filter((part) => part !== '').join(','),
);

/** Makes a command and those below it refuse a value that would replace an earlier one. Call it after all their options are defined. */
export function refuseReplacedValues(command: Command): void {
  const given = new Map<string, unknown>();
  for (const option of command.options)
    command.on(`option:${option.name()}`, (text: string | null | undefined) => {
      const slot = slotOf(option, text ?? '');
      if (slot === undefined) return;
      const value: unknown = text ?? option.presetArg ?? !option.negate;
      // The message shows no value, because it may be a secret.
      if (given.getOrInsert(slot.key, value) !== value)
        command.error(`error: ${slot.name} is given twice with different values. Keep one of them`, {
          exitCode: EXIT.usage,
        });
    });
  for (const inner of command.commands) refuseReplacedValues(inner);
}

/** What one use of a flag sets: the flag's only value, or that of one name in `--flag name=value`. Undefined if it adds to a list. */
function slotOf(option: Option, text: string): { readonly key: string; readonly name: string } | undefined {
  const key = option.attributeName();
  const name = option.long ?? option.flags;
  const { parseArg } = option;
  const isRepeatable = parseArg === undefined ? option.variadic : accumulatingParsers.has(parseArg);
  if (!isRepeatable) return { key, name };
  const pairName = option.flags.includes('=') ? /^[^=]+(?==)/.exec(text)?.[0] : undefined;
  return pairName === undefined ? undefined : { key: `${key} ${pairName}`, name: `${name} ${pairName}` };
}
