// Reads the files of declared subjects where the configuration is. The broker never reads one for a caller.
import { extname } from 'node:path';
import { readTextFile } from '../../../input/files/read-file.ts';
import type { DeclaredLists } from '../../kit/declared/declared-kinds.ts';
import type { SubjectDefinition } from '../schema-registry/config.ts';
import type { SchemaType } from '../schema-registry/schema-source.ts';

const KEY = 'connectors.kafka.subjects';
const TYPES: Readonly<Record<string, SchemaType>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' };

export function withSchemaFiles(lists: DeclaredLists): DeclaredLists {
  const subjects = (lists[KEY] ?? []) as readonly SubjectDefinition[];
  if (subjects.every(({ file }) => file === undefined)) return lists;
  const inlined = subjects.map(({ file, ...subject }, i) => {
    if (file === undefined) return subject;
    const place = `${KEY}[${i}] (${subject.name}): file`;
    const schema = readTextFile(place, file);
    if (schema.trim() === '') throw new Error(`${place}: ${file} is empty`);
    return { ...subject, schema, type: TYPES[extname(file).toLowerCase()] ?? 'JSON' };
  });
  return { ...lists, [KEY]: inlined };
}
