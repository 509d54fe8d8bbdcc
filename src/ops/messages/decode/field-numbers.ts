import { isUtf8 } from 'node:buffer';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import { JsonWriter } from '../../../connectors/kit/decoding/json-writer.ts';
import {
  unsignedOf,
  WIRE,
  wireFieldsOf,
  type WireField,
  type WireFields,
} from '../../../connectors/kit/decoding/protobuf-fields.ts';

/** Bytes with a higher field number are more likely something else. */
const FIELD_NUMBER_MAX = 10_000;
/** Deeper messages are shown in base64. Each level reads its bytes again. */
const DEPTH_MAX = 12;
/** Control characters that text does not have. Text may have white space, the escape of terminals, and the zeros of UTF-16 or C. */
// eslint-disable-next-line no-control-regex -- control characters are what tells binary data from text
const NOT_IN_TEXT = /[\x01-\x08\x0e-\x1a\x1c-\x1f]/;
/** The first bytes decide whether a body is text. Protobuf has tags and lengths among them. */
const SAMPLE_BYTES = 4096;

/** Protobuf without a schema, as JSON whose keys are the field numbers. */
export const decodeByFieldNumber: BodyDecoder = ({ body }, bytesMax) => {
  if (isText(body)) return undefined;
  const step = JsonWriter.step('protobuf by field number', bytesMax, (json) => {
    const fields = plausibleFields(body, json);
    if (fields !== undefined) writeMessage(fields, json, 1);
  });
  return step.body.length === 0 ? undefined : { ...step, isGuess: true };
};

/** Text in any character set. UTF-8 that begins with a printable character may also have separators, as FIX and HL7 do. */
function isText(bytes: Buffer): boolean {
  if ((bytes[0] ?? 0) >= 0x20 && isUtf8(bytes)) return true;
  return !NOT_IN_TEXT.test(bytes.toString('latin1', 0, SAMPLE_BYTES));
}

/** Refuses what is valid but hardly ever written: groups, huge field numbers, and one field with several wire types. */
function plausibleFields(bytes: Buffer, json: JsonWriter): WireFields | undefined {
  const fields = wireFieldsOf(bytes, () => json.count());
  for (const [number, occurrences] of fields ?? []) {
    const first = occurrences[0]?.wireType;
    if (number > FIELD_NUMBER_MAX || first === WIRE.startGroup) return undefined;
    if (occurrences.some(({ wireType }) => wireType !== first)) return undefined;
  }
  return fields;
}

function writeMessage(fields: WireFields, json: JsonWriter, depth: number): void {
  json.object(() => {
    for (const [number, occurrences] of fields) {
      json.key(String(number));
      const writeAll = (): void => {
        for (const field of occurrences) writeValue(field, json, depth);
      };
      if (occurrences.length === 1) writeAll();
      else json.array(writeAll);
    }
  });
}

function writeValue(field: WireField, json: JsonWriter, depth: number): void {
  const { wireType, bytes } = field;
  if (wireType === WIRE.varint) json.scalar(BigInt.asIntN(64, unsignedOf(field)));
  // A value of a fixed size may be an integer or a float, so it is shown as protoc shows it.
  else if (wireType !== WIRE.delimited) json.scalar(`0x${Buffer.from(bytes).reverse().toString('hex')}`);
  else if (isUtf8(bytes) && isText(bytes) && !bytes.includes(0)) json.scalar(bytes.toString());
  else {
    const inner = depth < DEPTH_MAX ? plausibleFields(bytes, json) : undefined;
    if (inner === undefined) json.scalar(`base64:${bytes.toString('base64')}`);
    else writeMessage(inner, json, depth + 1);
  }
}
