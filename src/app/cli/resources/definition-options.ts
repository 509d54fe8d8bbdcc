// Reads the definition of `polymq resources create` and `update` from their options.
import type { Command } from 'commander';
import type * as v from 'valibot';
import { keepingNumbers, keepNumberText } from '../../../base/exact-json.ts';
import { tryParseJson } from '../../../base/json.ts';
import { parseJson, withoutJsonComments } from '../../../input/files/json.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { FileError, readTextFile } from '../../../input/files/read-file.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { repeated } from '../broker/import-options.ts';
import type { ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { kindsAnswer } from './resource-output.ts';

export function addDefinitionOptions(command: Command): Command {
  return command
    .option(
      '-s, --set <field=value>',
      'set a field that `polymq resources kinds KIND` lists; repeatable',
      repeated,
    )
    .option('--file <file>', 'JSON file with the fields');
}

/** The definition that `--file`, `--set`, `--unset` and the name give. A field may be named by the last part of its path. */
export async function definitionOf(
  api: ApiClient,
  command: Command,
  { kind, name }: { readonly kind: string; readonly name?: string | undefined },
): Promise<Table> {
  const {
    set = [],
    unset = [],
    file,
  } = command.opts<{ set?: readonly string[]; unset?: readonly string[]; file?: string }>();
  const fields =
    (await api.get(kindsAnswer, 'resource-kinds')).kinds.find((one) => one.kind === kind)?.fields ?? [];
  let definition = file === undefined ? {} : readDefinition(file);
  // The first field says which resource it is.
  if (name !== undefined) definition = withValue(definition, fields[0]?.path ?? ['name'], name);
  for (const assignment of set) {
    const [, key, text = ''] = /^([^=]+)=(.*)$/s.exec(assignment) ?? [];
    if (key === undefined)
      throw new CommandFailure(EXIT.usage, [`--set: '${assignment}' must have the form FIELD=VALUE.`]);
    const { path, isText } = findField(fields, key);
    const parsed = isText ? undefined : keepingNumbers(tryParseJson(text), text);
    definition = withValue(
      definition,
      path,
      parsed === undefined ? text : parsed,
      typeof parsed === 'number' ? text.trim() : undefined,
    );
  }
  for (const key of unset) definition = withValue(definition, findField(fields, key).path, null);
  return definition;
}

function findField(
  fields: v.InferOutput<typeof kindsAnswer>['kinds'][number]['fields'],
  key: string,
): { readonly path: readonly string[]; readonly isText: boolean } {
  const field =
    fields.find(({ path }) => path.join('.') === key) ?? fields.find(({ path }) => path.at(-1) === key);
  const map = fields.find(({ path, type }) => type === 'map' && key.startsWith(`${path.join('.')}.`));
  const path =
    field?.path ?? (map ? [...map.path, key.slice(map.path.join('.').length + 1)] : key.split('.'));
  const isText = map !== undefined || field?.type === 'text' || field?.type === 'choice';
  return { path, isText };
}

/** Changes the tables in place, because a copy would round their numbers. */
function withValue(
  table: Table,
  [first = '', ...rest]: readonly string[],
  value: unknown,
  numberText?: string,
): Table {
  const inner = Object.hasOwn(table, first) ? table[first] : undefined;
  if (rest.length === 0 && numberText !== undefined) keepNumberText(table, first, numberText);
  const member = rest.length === 0 ? value : withValue(isTable(inner) ? inner : {}, rest, value, numberText);
  return Object.defineProperty(table, first, { value: member, enumerable: true, configurable: true });
}

function readDefinition(file: string): Table {
  try {
    const text = readTextFile('--file', file);
    const definition = keepingNumbers(parseJson(text), withoutJsonComments(text));
    if (isTable(definition)) return definition;
    throw new CommandFailure(EXIT.usage, [`--file: ${file} must hold one JSON object.`]);
  } catch (error) {
    if (error instanceof ContentError)
      throw new CommandFailure(EXIT.usage, [`--file: ${error.inFile(file)}`]);
    throw error instanceof FileError ? new CommandFailure(EXIT.usage, [error.message]) : error;
  }
}
