import type { Command } from 'commander';
import { tryParseJson } from '../../base/json.js';
import { FileError, readTextFile } from '../../connectors/kit/files/read-file.js';
import { isTable, type Table } from '../../connectors/kit/schemas/read.js';
import type { ApiClient } from './api-client.js';
import { repeated } from './import-options.js';
import { CommandFailure, EXIT } from './output.js';
import { kindsAnswer } from './resource-output.js';

export function addDefinitionOptions(command: Command): Command {
  return command
    .option(
      '-s, --set <field=value>',
      'set a field that `polymq resources kinds KIND` lists; repeatable',
      repeated,
    )
    .option('--file <file>', 'JSON file with the fields');
}

/** The definition that `--file`, `--set` and the name give. A field may be named by the last part of its path. */
export async function definitionOf(
  api: ApiClient,
  command: Command,
  { kind, name }: { readonly kind: string; readonly name?: string | undefined },
): Promise<Table> {
  const { set = [], file } = command.opts<{ set?: readonly string[]; file?: string }>();
  const fields =
    (await api.get(kindsAnswer, 'resource-kinds')).kinds.find((one) => one.kind === kind)?.fields ?? [];
  let definition = file === undefined ? {} : readDefinition(file);
  // The first field says which resource it is.
  if (name !== undefined) definition = withValue(definition, fields[0]?.path ?? ['name'], name);
  for (const assignment of set) {
    const [, key, text = ''] = /^([^=]+)=(.*)$/s.exec(assignment) ?? [];
    if (key === undefined)
      throw new CommandFailure(EXIT.usage, [`--set: '${assignment}' must have the form FIELD=VALUE.`]);
    const field =
      fields.find(({ path }) => path.join('.') === key) ?? fields.find(({ path }) => path.at(-1) === key);
    const map = fields.find(({ path, type }) => type === 'map' && key.startsWith(`${path.join('.')}.`));
    const path =
      field?.path ?? (map ? [...map.path, key.slice(map.path.join('.').length + 1)] : key.split('.'));
    const isText = map !== undefined || field?.type === 'text' || field?.type === 'choice';
    const parsed = isText ? undefined : tryParseJson(text);
    definition = withValue(definition, path, parsed === undefined ? text : parsed);
  }
  return definition;
}

function withValue(table: Table, [first = '', ...rest]: readonly string[], value: unknown): Table {
  const inner = table[first];
  return {
    ...table,
    [first]: rest.length === 0 ? value : withValue(isTable(inner) ? inner : {}, rest, value),
  };
}

function readDefinition(file: string): Table {
  try {
    const definition = tryParseJson(readTextFile('--file', file));
    if (isTable(definition)) return definition;
    throw new CommandFailure(EXIT.usage, [`--file: ${file} must hold one JSON object.`]);
  } catch (error) {
    throw error instanceof FileError ? new CommandFailure(EXIT.usage, [error.message]) : error;
  }
}
