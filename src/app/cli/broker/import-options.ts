import type { Command } from 'commander';
import type { Environment } from '../../../input/files/variables.ts';
import { readShape } from '../../../input/schemas/read.ts';
import { httpUrl } from '../../../input/schemas/shapes.ts';
import type { ImportRequest } from '../../import/imports.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { accumulating } from '../repeated-flags.ts';

interface Flags {
  readonly import?: readonly string[];
  readonly stage?: string;
  readonly parameter?: readonly string[];
  readonly lambdaEndpoint?: string;
}

/** Collects the values of a flag that may be repeated. */
export const repeated = accumulating(
  (value: string, earlier: readonly string[] | undefined): readonly string[] => [...(earlier ?? []), value],
);

/** Gives a command the flags that say how files of other tools are read. */
export function addImportOptions(command: Command): Command {
  return command
    .option(
      '--stage <name>',
      'the stage or environment to import from a file that has several (environment: POLYMQ_IMPORT_STAGE)',
    )
    .option(
      '--parameter <name=value>',
      "value of an imported template's parameter; repeatable (environment: POLYMQ_IMPORT_PARAMETERS)",
      repeated,
    )
    .option(
      '--lambda-endpoint <url>',
      "Lambda emulator that runs an imported template's functions (environment: POLYMQ_IMPORT_LAMBDA_ENDPOINT)",
    );
}

/** What a command was asked to import. `--import` adds to its variable, and the other flags replace theirs. Throws CommandFailure. */
export function importRequestOf(command: Command, environment: Environment): ImportRequest {
  const flags = command.opts<Flags>();
  const variable = (name: string): string | undefined => {
    const value = environment[`POLYMQ_IMPORT${name}`]?.trim();
    return value === '' ? undefined : value;
  };
  const lambdaEndpoint = flags.lambdaEndpoint ?? variable('_LAMBDA_ENDPOINT');
  if (lambdaEndpoint !== undefined && 'problems' in readShape(httpUrl, lambdaEndpoint))
    throw new CommandFailure(EXIT.usage, ['--lambda-endpoint must be an http or https URL']);
  // A comma that no name follows is part of a value.
  const pairs = flags.parameter ?? variable('_PARAMETERS')?.split(/,\s*(?=[^,=]+=)/) ?? [];
  return {
    files: [
      ...(flags.import ?? []),
      ...(variable('')
        ?.split(/\s*,\s*/)
        .filter(Boolean) ?? []),
    ],
    stage: flags.stage ?? variable('_STAGE'),
    parameters: new Map(pairs.map(parameterOf)),
    lambdaEndpoint,
    environment,
  };
}

function parameterOf(pair: string): [name: string, value: string] {
  const equals = pair.indexOf('=');
  if (equals < 1) throw new CommandFailure(EXIT.usage, ['--parameter must have the form NAME=VALUE']);
  return [pair.slice(0, equals), pair.slice(equals + 1)];
}
