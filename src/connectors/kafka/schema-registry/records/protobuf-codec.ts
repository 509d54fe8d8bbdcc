import { fromJson, toBinary, type DescFile, type DescMessage, type JsonValue } from '@bufbuild/protobuf';
import { parseExactJson } from '../../../../base/exact-json.ts';
import { StepBudget } from '../../../../base/step-budget.ts';
import { JsonWriter } from '../../../kit/decoding/json-writer.ts';
import { unsignedOf, valueEnd, WIRE, wireFieldsOf } from '../../../kit/decoding/protobuf-fields.ts';
import { chargeProtobufJson } from '../../../kit/schemas/protobuf-json-cost.ts';
import { writeProtobufJson } from '../../../kit/schemas/protobuf-to-json.ts';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { ParsedProtobuf } from '../formats/protobuf/parse.ts';
import { zigzag } from './avro-from-json.ts';
import type { Codec } from './codec.ts';
import type { Frame } from './frame.ts';

/** No field has a lower tag, so data that begins with a lower byte begins with message indexes. */
const TAG_MIN = 8;
const ENCODING_STEPS_MAX = 1_000_000;

export function protobufCodec({ file, registry }: ParsedProtobuf): Codec {
  return {
    decode: (frame, bytesMax) =>
      JsonWriter.step('protobuf', bytesMax, (json) => {
        const { message, data } = chooseMessage(file, frame, json);
        writeProtobufJson(message, data, json, registry);
      }),
    encode(json, name) {
      const { message, indexes } = findMessage(file, name);
      // The library takes 64-bit integers as strings.
      const quoted = JSON.stringify(parseExactJson(json), (_key, one: unknown) =>
        typeof one === 'bigint' ? String(one) : one,
      );
      const value = JSON.parse(quoted) as JsonValue;
      chargeProtobufJson(message, value, new StepBudget(ENCODING_STEPS_MAX));
      const written = indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes];
      try {
        return Buffer.concat([
          ...written.map(zigzag),
          toBinary(message, fromJson(message, value, { registry })),
        ]);
      } catch (error) {
        throw new SchemaError(problemOf(error));
      }
    },
  };
}

function chooseMessage(
  file: DescFile,
  { payload, headerRest }: Frame,
  json: JsonWriter,
): { readonly message: DescMessage; readonly data: Buffer } {
  const indexed = headerRest ?? payload;
  const found = readIndexes(file, indexed);
  if (found !== undefined)
    return { message: found.message, data: headerRest ? payload : payload.subarray(found.end) };
  const [first] = file.messages;
  if (first === undefined || (indexed[0] ?? TAG_MIN) < TAG_MIN)
    throw new SchemaError('the data selects a message type that the schema does not have');
  // The client of KafkaJS writes no indexes, so the type is the first that has all the fields.
  const numbers = [...(wireFieldsOf(payload, () => json.count())?.keys() ?? [])];
  const message = file.messages.find(({ fields }) => {
    const own = new Set(fields.map(({ number }) => number));
    return numbers.every((number) => own.has(number));
  });
  return { message: message ?? first, data: payload };
}

/** A count, and the position of the type at each level of nesting. A count of 0 stands for the first type. */
function readIndexes(
  file: DescFile,
  bytes: Buffer,
): { readonly message: DescMessage; readonly end: number } | undefined {
  let end = 0;
  const next = (): number => {
    const start = end;
    end = valueEnd(bytes, start, WIRE.varint);
    const value =
      end < 0 ? 1 : Number(unsignedOf({ wireType: WIRE.varint, bytes: bytes.subarray(start, end) }));
    return value % 2 === 0 ? value / 2 : -1;
  };
  const count = next();
  let message = count < 0 ? undefined : file.messages[count === 0 ? 0 : next()];
  for (let level = 1; level < count && message !== undefined; level++)
    message = message.nestedMessages[next()];
  return message && { message, end };
}

function findMessage(
  file: DescFile,
  name: string | undefined,
): { readonly message: DescMessage; readonly indexes: readonly number[] } {
  const all = file.messages.map((message, index) => ({ message, indexes: [index] }));
  for (const { message: outer, indexes } of all)
    for (const [index, message] of outer.nestedMessages.entries())
      all.push({ message, indexes: [...indexes, index] });
  const found =
    name === undefined
      ? all[0]
      : (all.find(({ message }) => message.typeName === name) ??
        all.find(({ message }) => message.typeName.endsWith(`.${name}`)));
  if (found !== undefined) return found;
  const names = all.slice(0, 10).map(({ message }) => message.typeName);
  throw new SchemaError(
    name === undefined || all.length === 0
      ? 'the schema has no message type'
      : `the schema has no message type '${name}'. It has ${names.join(', ')}`,
  );
}
