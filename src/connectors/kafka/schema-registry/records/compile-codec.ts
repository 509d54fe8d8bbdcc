import { JsonWriter } from '../../../kit/decoding/json-writer.ts';
import { writeAvroJson } from '../../../kit/schemas/avro-to-json.ts';
import { parseSchema } from '../formats/parse-schema.ts';
import type { Schema, SchemaSource } from '../schema-source.ts';
import { encodeAvro } from './avro-from-json.ts';
import { logicalJson } from './avro-logical-types.ts';
import type { Codec } from './codec.ts';
import { jsonCodec } from './json-codec.ts';
import { protobufCodec } from './protobuf-codec.ts';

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
