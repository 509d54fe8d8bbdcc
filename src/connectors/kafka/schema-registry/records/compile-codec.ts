import { JsonWriter } from '../../../kit/decoding/json-writer.js';
import { writeAvroJson } from '../../../kit/schemas/avro-to-json.js';
import { parseSchema } from '../formats/parse-schema.js';
import type { Schema, SchemaSource } from '../schema-source.js';
import { encodeAvro } from './avro-from-json.js';
import { logicalJson } from './avro-logical-types.js';
import type { Codec } from './codec.js';
import { jsonCodec } from './json-codec.js';
import { protobufCodec } from './protobuf-codec.js';

/** `size` is the length of the schema's text and of those that it refers to. Rejects as `parseSchema` does. */
export async function compileCodec(
  schema: Schema,
  source: SchemaSource,
): Promise<{ readonly codec: Codec; readonly size: number }> {
  let size = schema.text.length;
  const parsed = await parseSchema(schema, {
    async version(subject, version) {
      const found = await source.version(subject, version);
      size += found?.text.length ?? 0;
      return found;
    },
  });
  if (parsed.type === 'PROTOBUF') return { codec: protobufCodec(parsed), size };
  if (parsed.type === 'JSON') return { codec: jsonCodec(parsed), size };
  const { root } = parsed;
  const codec: Codec = {
    decode: ({ payload }, bytesMax) =>
      JsonWriter.step('Avro', bytesMax, (json) => {
        // The serializers write a value of the schema `bytes` without its length.
        if (root.typeName === 'bytes' && root.logicalType === undefined)
          json.scalar(payload.toString('base64'));
        else writeAvroJson(root, payload, json, logicalJson);
      }),
    encode: (json) => encodeAvro(root, json),
  };
  return { codec, size };
}
