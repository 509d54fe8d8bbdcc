import { readBody } from '../../../transport/amqp10/message/read.ts';
import { splitMessage } from '../../../transport/amqp10/message/sections.ts';
import type { Value } from '../../../transport/amqp10/types/value.ts';
import type { BodyDecoder } from '../../kit/decoding/body-decoder.ts';
import { JsonWriter } from '../../kit/decoding/json-writer.ts';
import { formatValue } from './text.ts';

/** The descriptor of a data, sequence or value section, in hex. */
const SECTION = /^00(?:53|800{14})7[567]/;
const DESCRIPTOR_BYTES_MAX = 10;

/** Decodes a body that any dialect of AMQP 1.0 has stored as its encoded sections. */
export const decodeSections: BodyDecoder = ({ body: bytes }, bytesMax) => {
  if (!SECTION.test(bytes.toString('hex', 0, DESCRIPTOR_BYTES_MAX))) return undefined;
  const body = readBody(splitMessage(bytes));
  if (body === undefined) return undefined;
  const encoding = `AMQP ${body.kind}`;
  const plain = (whole: Buffer): ReturnType<BodyDecoder> => ({
    encoding,
    body: whole.subarray(0, bytesMax),
    cutReason: whole.length > bytesMax ? `Only the first ${bytesMax} bytes are decoded.` : undefined,
  });
  if (body.kind === 'data') return plain(Buffer.concat(body.data));
  const value: Value = body.kind === 'value' ? body.value : { type: 'list', value: body.sequences.flat() };
  if (value.type === 'string' || value.type === 'binary') return plain(Buffer.from(value.value));
  return JsonWriter.step(encoding, bytesMax, (json) => write(value, json));
};

function write(one: Value, json: JsonWriter): void {
  if (one.type === 'list' || one.type === 'array')
    json.array(() => {
      for (const item of one.value) write(item, json);
    });
  else if (one.type === 'map')
    json.object(() => {
      for (const [key, value] of one.value) {
        json.key(formatValue(key));
        write(value, json);
      }
    });
  else if (one.type === 'described') write(one.value, json);
  else if (one.type === 'char' || one.type === 'timestamp' || Buffer.isBuffer(one.value))
    json.scalar(formatValue(one));
  else json.scalar(one.value);
}
