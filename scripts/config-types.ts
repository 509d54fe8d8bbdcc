// Generates the type of `startTestBroker`'s `config` from the forms in which a configuration file may write the settings.
import { join } from 'node:path';
import { formatted } from './formatted.ts';
import { SETTINGS } from '../src/app/settings.ts';
import { formOf, type Form, type MapForm } from '../src/input/files/form.ts';

export const CONFIG_TYPES_FILE = join(import.meta.dirname, '../src/app/testing/gen/config-types.ts');

/** The types of a group's settings, and its subgroups. */
type Group = Map<string, Group | string>;

const SCALARS = {
  text: 'string',
  number: 'number',
  boolean: 'boolean',
  any: 'unknown',
  'comma-list': 'string | readonly string[]',
};
/** For attributes and arguments, which have open names. AWS's SDKs write their numbers and booleans as text. */
const ANY_SCALAR = 'string | number | boolean';

export async function configTypes(): Promise<string> {
  const root: Group = new Map();
  for (const { key, otherKeys, field } of SETTINGS)
    for (const path of [key, ...otherKeys]) add(root, path.split('.'), typeOf(formOf(field)));
  const source = `// Generated from the settings by \`npm run generate -- settings\`. Do not edit.

    /** The settings of a test broker, in the shape of polymq.yaml. docs/settings.md describes them. */
    export interface TestBrokerConfig ${groupType(root)}`;
  return formatted(CONFIG_TYPES_FILE, source);
}

function add(group: Group, [name = '', ...below]: readonly string[], type: string): void {
  if (below.length === 0) {
    group.set(name, type);
    return;
  }
  add(group.getOrInsertComputed(name, () => new Map()) as Group, below, type);
}

function groupType(group: Group): string {
  const members = [...group].map(([name, one]) =>
    member(name, typeof one === 'string' ? one : groupType(one)),
  );
  return `{\n${members.join('')}}`;
}

function member(name: string, type: string): string {
  return `readonly ${JSON.stringify(name)}?: ${type === 'unknown' ? type : `${type} | undefined`};\n`;
}

function typeOf(form: Form): string {
  if (typeof form === 'string') return SCALARS[form];
  if ('items' in form) return `readonly (${typeOf(form.items)})[]`;
  if ('fields' in form) return form.fromName === undefined ? mapType(form) : `string | ${mapType(form)}`;
  const choices = form.choices.map((choice) => JSON.stringify(choice));
  return [...choices, ...(form.isOpen === true ? ['(string & {})'] : [])].join(' | ');
}

function mapType({ fields, others }: MapForm): string {
  const entries = Object.entries(fields);
  const isScalar = (form: Form): boolean => form === 'text' || form === 'number' || form === 'boolean';
  const valueType = (form: Form): string =>
    others !== undefined && isScalar(form) ? ANY_SCALAR : typeOf(form);
  if (others !== undefined && entries.length === 0) return `Readonly<Record<string, ${valueType(others)}>>`;
  const members = entries.map(([name, form]) => member(name, valueType(form)));
  return `{\n${members.join('')}${others === undefined ? '' : 'readonly [name: string]: unknown;\n'}}`;
}
