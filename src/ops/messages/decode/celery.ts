import { readBodyObject } from '../../../base/body-json.ts';
import { jsonLimitProblem } from '../../../base/json-limits.ts';
import { isObject } from '../../../base/json.ts';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';

/** No envelope has this many values. Other JSON that does would take long to parse. */
const ENVELOPE_LIMITS = { valuesMax: 20_000, containersMax: 10_000 };
const MARK = Buffer.from('"body_encoding"');
/** How an object with a field begins in Base64. */
const OBJECT_IN_BASE64 = 'eyJ';

/**
 * On every transport but AMQP, Celery wraps a task in JSON with its headers and properties, and on SQS it writes that JSON in Base64. The
 * result has the body and the headers that the task would have on AMQP.
 */
export const decodeCelery: BodyDecoder = ({ body, attributes }) => {
  const isWrapped = body.toString('latin1', 0, OBJECT_IN_BASE64.length) === OBJECT_IN_BASE64;
  const bytes = isWrapped ? Buffer.from(body.toString('latin1'), 'base64') : body;
  if (!bytes.includes(MARK)) return undefined;
  const text = bytes.toString();
  const envelope = jsonLimitProblem(text, ENVELOPE_LIMITS) === undefined ? readBodyObject(text) : undefined;
  const { body: task, headers, properties, ...content } = envelope ?? {};
  if (typeof task !== 'string' || !isObject(properties) || properties['body_encoding'] !== 'base64')
    return undefined;
  if (isWrapped) return { encoding: 'base64', body: bytes };
  const all = new Map(attributes);
  for (const [name, value] of Object.entries({
    ...content,
    ...properties,
    ...(isObject(headers) && headers),
  }))
    if (value !== null) all.set(name, typeof value === 'string' ? value : JSON.stringify(value));
  return { encoding: 'Celery', body: Buffer.from(task, 'base64'), attributes: all };
};
