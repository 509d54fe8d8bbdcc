import { isUtf8 } from 'node:buffer';
import type { DecodedStep } from '../../../kit/decoding/body-decoder.ts';
import type { Frame } from './frame.ts';

export const JSON_ENCODING = 'Schema Registry JSON';

/** Converts between JSON and the data of one schema. docs/schema-decoding.md describes the JSON. Both methods throw `SchemaError`. */
export interface Codec {
  decode(frame: Frame, bytesMax: number): DecodedStep;
  /** Returns what follows the id in the prefix format. `json` is valid. `message` names one of the schema's types. */
  encode(json: string, message: string | undefined): Buffer;
}

/** Whether the bytes begin and end as a JSON object, array or string does. */
export function looksLikeJson(bytes: Buffer): boolean {
  const ends = bytes.toString('latin1', 0, 1) + bytes.toString('latin1', bytes.length - 1);
  return bytes.length > 1 && ['{}', '[]', '""'].includes(ends) && isUtf8(bytes);
}
