import { versionRange, type FieldDefinition, type MessageDefinition } from './definitions.ts';

const TYPESCRIPT_TYPES: Readonly<Record<string, string>> = {
  bool: 'boolean',
  int8: 'number',
  int16: 'number',
  uint16: 'number',
  int32: 'number',
  int64: 'number',
  float64: 'number',
  string: 'string',
  uuid: 'string',
  bytes: 'Uint8Array',
  records: 'Uint8Array',
};

const camelCase = (name: string): string => name.charAt(0).toLowerCase() + name.slice(1);
const isArray = (field: FieldDefinition): boolean => field.type.startsWith('[]');
const elementType = (field: FieldDefinition): string => field.type.replace('[]', '');

/** The fields of a struct, or undefined for a primitive type. */
function structOf(
  field: FieldDefinition,
  message: MessageDefinition,
): readonly FieldDefinition[] | undefined {
  const type = elementType(field);
  if (type in TYPESCRIPT_TYPES) return undefined;
  const fields = field.fields ?? message.commonStructs?.find(({ name }) => name === type)?.fields;
  if (fields === undefined) throw new Error(`The codec lacks the type ${type} of ${message.name}`);
  return fields;
}

function defaultSource({ default: value, type }: FieldDefinition): string | undefined {
  if (value === undefined || value === '') return undefined;
  if (value === 'null' || type === 'bool') return String(value);
  return type === 'string' ? JSON.stringify(value) : String(Number(value));
}

/** The schema table of a message, in the form of `Field` in wire/schema.ts. */
export function tableSource(
  message: MessageDefinition,
  fields: readonly FieldDefinition[],
  indent = '',
): string {
  const rows = fields.map((field) => {
    if (field.flexibleVersions !== undefined || (field.taggedVersions ?? field.versions) !== field.versions)
      throw new Error(`The codec cannot change the encoding of ${message.name}.${field.name} by version`);
    const [from, to] = versionRange(field.versions);
    const [nullableFrom, nullableTo] = versionRange(field.nullableVersions ?? 'none');
    const struct = structOf(field, message);
    const properties = {
      name: `'${camelCase(field.name)}'`,
      from: from === 0 ? undefined : from,
      to: to === Infinity ? undefined : to,
      nullableFrom: nullableFrom === Infinity ? undefined : nullableFrom,
      nullableTo: nullableTo >= to ? undefined : nullableTo,
      tag: field.tag,
      default: defaultSource(field),
      isArray: isArray(field) ? true : undefined,
      type: struct === undefined ? `'${elementType(field)}'` : tableSource(message, struct, `${indent}  `),
    };
    const given = Object.entries(properties).flatMap(([key, value]) =>
      value === undefined ? [] : [`${key}: ${String(value)}`],
    );
    return `${indent}  { ${given.join(', ')} },\n`;
  });
  return `[\n${rows.join('')}${indent}]`;
}

/** The interfaces of a message and its structs. A response's fields are optional, because the writer knows their defaults. */
export function typesSource(message: MessageDefinition): string {
  const isResponse = message.name.endsWith('Response');
  const interfaces = new Map<string, string>();
  const declare = (name: string, fields: readonly FieldDefinition[]): string => {
    const rows = fields.map((field) => {
      const struct = structOf(field, message);
      const element = elementType(field);
      const structName = message.name + element.replace(message.name, '');
      const one = struct === undefined ? (TYPESCRIPT_TYPES[element] ?? '') : declare(structName, struct);
      const types = [
        isArray(field) ? `readonly ${one}[]` : one,
        ...(isResponse && element === 'records' ? ['readonly Uint8Array[]'] : []),
        ...(field.nullableVersions === undefined ? [] : ['null']),
        ...(isResponse ? ['undefined'] : []),
      ];
      const value = defaultSource(field);
      const notes = [
        ...(field.versions === '0+' ? [] : [`Versions ${field.versions}.`]),
        ...(value === undefined ? [] : [`Default ${value}.`]),
      ];
      const comment = notes.length === 0 ? '' : `  /** ${notes.join(' ')} */\n`;
      return `${comment}  readonly ${camelCase(field.name)}${isResponse ? '?' : ''}: ${types.join(' | ')};\n`;
    });
    interfaces.set(name, `export interface ${name} {\n${rows.join('')}}\n`);
    return name;
  };
  declare(message.name, message.fields);
  return [...interfaces.values()].reverse().join('\n');
}
