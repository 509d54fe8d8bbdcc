// The fields of KubeMQ's files, as the variables that they stand for.
import { asText } from '../../../input/files/scalars.ts';
import { isTable } from '../../../input/schemas/read.ts';
import { KUBEMQ_VARIABLES } from '../variables.ts';

export interface Field {
  readonly path: readonly string[];
  /** As a variable would have it. */
  readonly text: string;
}

export interface Variable extends Field {
  readonly name: string;
}

/** KubeMQ writes its file in lower case, so nothing shows where the words of a key begin. */
const squashed = (name: string): string => name.replaceAll(/[_-]/g, '').toLowerCase();

const NAMES = Object.values(KUBEMQ_VARIABLES).flatMap((rows) => rows.flatMap(({ names }) => names));
/** KubeMQ Community has no `CONNECTORS_` before its two APIs. */
const BY_SQUASHED: ReadonlyMap<string, string> = new Map(
  NAMES.flatMap((name) =>
    [name, name.replace(/^CONNECTORS_(?=GRPC_|REST_)/, '')].map((one) => [squashed(one), name]),
  ),
);
const PREFIXES = NAMES.filter((name) => /^\w+\*$/.test(name)).map((name) => name.slice(0, -1));

/** The values of a document that are neither tables nor empty. */
export function fieldsOf(value: unknown, path: readonly string[] = []): readonly Field[] {
  if (value === undefined || value === null) return [];
  if (isTable(value)) return Object.entries(value).flatMap(([key, inner]) => fieldsOf(inner, [...path, key]));
  if (!Array.isArray(value)) return [{ path, text: asText(value) ?? '' }];
  const texts = value.map(asText);
  const text = texts.includes(undefined)
    ? JSON.stringify(value, (_, one: unknown) => asText(one) ?? one)
    : texts.join(',');
  return text === '' ? [] : [{ path, text }];
}

/** The variable for a key of `config.yaml`. A key that the table lacks gets a name too, so that its family can be told. */
export function variableNameOf(path: readonly string[]): string {
  const key = squashed(path.join(''));
  const prefix = PREFIXES.find((one) => key.startsWith(squashed(one)));
  if (prefix !== undefined && !BY_SQUASHED.has(key))
    return prefix + key.slice(squashed(prefix).length).toUpperCase();
  return (
    BY_SQUASHED.get(key) ??
    path
      .join('_')
      .replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_')
      .toUpperCase()
  );
}
