import { SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { Schema, SchemaReference, SchemaSource } from '../schema-source.ts';
import { FORMAT_LIMITS } from './limits.ts';

/** The texts of all schemas that a schema refers to, directly or not, by the name of the reference. Each comes after those that it uses. */
export type Dependencies = ReadonlyMap<string, string>;

/** Throws `SchemaError` if a reference is missing or circular, or if there are too many. */
export async function resolveReferences(
  schema: Schema,
  source: Pick<SchemaSource, 'version'>,
): Promise<Dependencies> {
  const { referencesMax, referenceDepthMax, resolvedBytesMax, schemaBytesMax } = FORMAT_LIMITS;
  const texts = new Map<string, string>();
  const path: string[] = [];
  let count = 0;
  let bytes = Buffer.byteLength(schema.text);
  const visit = async ({ name, subject, version }: SchemaReference): Promise<void> => {
    const label = `version ${version} of subject '${subject}'`;
    if (path.includes(label))
      throw new SchemaError(`its references are circular: ${[...path, label].join(' > ')}`);
    // Of several schemas with one name, the first counts.
    if (texts.has(name)) return;
    if (++count > referencesMax) throw new SchemaError(`it refers to more than ${referencesMax} schemas`);
    if (path.length >= referenceDepthMax)
      throw new SchemaError(`its references are nested deeper than ${referenceDepthMax} levels`);
    const found = await source.version(subject, version);
    if (found === undefined)
      throw new SchemaError(`reference '${name}' names ${label}, which does not exist`);
    if (found.type !== schema.type)
      throw new SchemaError(
        `reference '${name}' names ${label}, whose type is ${found.type} and not ${schema.type}`,
      );
    const size = Buffer.byteLength(found.text);
    bytes += size;
    if (size > schemaBytesMax || bytes > resolvedBytesMax)
      throw new SchemaError(`with its references, it is larger than ${resolvedBytesMax} bytes`);
    path.push(label);
    for (const reference of found.references) await visit(reference);
    path.pop();
    texts.getOrInsert(name, found.text);
  };
  for (const reference of schema.references) await visit(reference);
  return texts;
}
