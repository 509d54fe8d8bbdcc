import type { RegistryView } from '../../../core/registry/types.ts';
import type { BodyDecoder } from '../../kit/decoding/body-decoder.ts';
import { JsonWriter } from '../../kit/decoding/json-writer.ts';
import { parseResourceName, projectPrefix } from '../names/resource-names.ts';
import { Schema_Type } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileRecord, type CompiledSchema } from './compiled-schema.ts';
import { SCHEMA_ATTRIBUTES } from './names.ts';
import {
  DEFINITION_KIND,
  definitionKey,
  SCHEMA_KIND,
  type DefinitionRecord,
  type SchemaRecord,
} from './records.ts';
import { SchemaError } from '../../kit/schemas/schema-error.ts';

/** A compiled definition lives as long as its entry in the registry. */
const compiled = new WeakMap<DefinitionRecord, CompiledSchema>();

/** Decodes binary data with the revision that validated it. The message's attributes name that revision wherever the message goes. */
export function schemaDecoder(registry: RegistryView): BodyDecoder {
  return ({ body, attributes }, bytesMax) => {
    if (attributes.get(SCHEMA_ATTRIBUTES.encoding) !== 'BINARY') return undefined;
    const name = attributes.get(SCHEMA_ATTRIBUTES.name) ?? '';
    const revisionId = attributes.get(SCHEMA_ATTRIBUTES.revision) ?? '';
    const { project, id } = parseResourceName(name, 'schemas');
    const label = `schema '${definitionKey(id, revisionId)}'`;
    // Namespaces may have been turned on or off since. The random id of the revision tells the two keys apart.
    const schema =
      revisionOf(registry, projectPrefix(project) + id, revisionId) ?? revisionOf(registry, id, revisionId);
    if (schema === undefined)
      return { problem: `The message's ${label} does not exist, so it cannot be used.` };
    try {
      const encoding = schema.type === 'AVRO' ? 'Avro' : 'protobuf';
      return JsonWriter.step(encoding, bytesMax, (json) => schema.writeJson(body, json));
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      return { problem: `The body does not match its ${label}: ${error.message}.` };
    }
  };
}

function revisionOf(registry: RegistryView, key: string, revisionId: string): CompiledSchema | undefined {
  const definition = registry.get<DefinitionRecord>(DEFINITION_KIND, definitionKey(key, revisionId))?.value;
  const type = registry.get<SchemaRecord>(SCHEMA_KIND, key)?.value.type;
  if (definition === undefined || type === undefined) return undefined;
  const schema = compiled.get(definition) ?? compileRecord(Schema_Type[type], definition, 'store');
  compiled.set(definition, schema);
  return schema;
}
