import { isUtf8 } from 'node:buffer';
import type { BodyDecoder } from '../../kit/decoding/body-decoder.js';

/** A zero, and the schema's id in four bytes. */
const PREFIX_BYTES = 5;

/** Removes the prefix that Schema Registry's serializers put before JSON. Avro and protobuf cannot be read without the registry. */
export const decodeSchemaFrame: BodyDecoder = ({ body }) => {
  // No registry has 16 million schemas, so the id begins with a zero too.
  if (body.length <= PREFIX_BYTES || body.readUInt16BE() !== 0 || body.readUInt32BE(1) === 0)
    return undefined;
  const value = body.subarray(PREFIX_BYTES);
  const ends = value.toString('latin1', 0, 1) + value.toString('latin1', value.length - 1);
  if (['{}', '[]', '""'].includes(ends) && isUtf8(value))
    return { encoding: 'Schema Registry JSON', body: value };
  return {
    problem: `The body begins like a value of Schema Registry's schema ${body.readUInt32BE(1)}, which the broker does not have.`,
  };
};
