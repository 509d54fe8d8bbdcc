import { extname } from 'node:path';
import { readTextFile } from '../../../input/files/read-file.js';
import type { SubjectDefinition } from './config.js';
import type { SchemaType } from './schema-source.js';
import { register } from './store/register.js';
import type { SchemaStore } from './store/schema-store.js';
import { changeSettings } from './store/settings.js';
import { checkSubject } from './subject-names.js';

const TYPES: Readonly<Record<string, SchemaType>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' };

/** Registers the files of the configuration in order. Throws an Error that names the place of the first one that fails. */
export async function declareSubjects(
  store: SchemaStore,
  definitions: readonly SubjectDefinition[],
): Promise<void> {
  for (const [index, { name, file, compatibility, references = [] }] of definitions.entries()) {
    try {
      const subject = checkSubject(name);
      const text = readTextFile('file', file);
      if (compatibility !== undefined)
        await store.transact((transaction) => changeSettings(store, transaction, subject, { compatibility }));
      await register(store, {
        subject,
        type: TYPES[extname(file).toLowerCase()] ?? 'JSON',
        text,
        references: references.map(({ version = -1, ...reference }) => ({ ...reference, version })),
        isDeclared: true,
      });
    } catch (error) {
      throw new Error(`connectors.kafka.subjects[${index}] (${name}): ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
}
