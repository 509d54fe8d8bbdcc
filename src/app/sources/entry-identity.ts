// Tells which resource an entry of a list of declarations is about.
import { stringifyExactJson } from '../../base/exact-json.ts';
import { isTable, type Table } from '../../input/schemas/read.ts';
import type { Setting } from '../../ops/config/setting.ts';
import { DESCRIPTORS } from '../serving/connectors.ts';

/** The fields that tell which resource an entry declares: those of the first group whose first field it has. */
const IDENTITIES = [
  ['name', 'group', 'vhost', 'region', 'accountId', 'project'],
  ['queue', 'function', 'url'],
  ['function'],
  ['url'],
  ['alias'],
  ['accessKeyId'],
] as const;

/** Returns the function that identifies a checked entry of this setting's list. */
export function identifierOf(setting: Setting): (entry: unknown) => string {
  const keyFields = DESCRIPTORS.flatMap(({ importer }) => importer?.keyFields?.[setting.key] ?? []);
  return (entry) =>
    keyFields.length > 0 && isTable(entry)
      ? keyFields.map((field) => entry[field]).join(', ')
      : identityOf(entry);
}

/** An entry without identifying fields, such as a binding, is identified by all its content. */
export function identityOf(entry: unknown): string {
  return fieldsOf(entry)?.join(', ') ?? stringifyExactJson(entry ?? null);
}

/** Whether every entry has identifying fields. */
export function isResourceList(value: unknown): value is readonly Table[] {
  return Array.isArray(value) && value.every((entry) => fieldsOf(entry) !== undefined);
}

function fieldsOf(entry: unknown): readonly unknown[] | undefined {
  if (!isTable(entry)) return undefined;
  return IDENTITIES.find(([first]) => first in entry)?.flatMap((field) => entry[field] ?? []);
}
