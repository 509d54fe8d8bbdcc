import { fromBase64 } from '../../../base/base64.ts';
import { readBodyObject } from '../../../base/body-json.ts';
import { jsonLimitProblem } from '../../../base/json-limits.ts';
import { isObject } from '../../../base/json.ts';
import type { Tags } from '../../../core/message.ts';
import type { BodyDecoder } from '../../kit/decoding/body-decoder.ts';
import { ATTRIBUTE_TAG } from '../sqs/messages/message-tags.ts';
import { ENCODING_ATTRIBUTE } from '../sqs/messages/sqs-view.ts';

/** No envelope has this many values. Other JSON that does would take long to parse. */
const ENVELOPE_LIMITS = { valuesMax: 20_000, containersMax: 10_000 };
const TOPIC_FIELD = Buffer.from('"TopicArn"');

/** The message inside an SNS notification, with the attributes that it was published with. */
const decodeEnvelope: BodyDecoder = ({ body, attributes }) => {
  if (!body.includes(TOPIC_FIELD)) return undefined;
  const text = body.toString();
  const envelope = jsonLimitProblem(text, ENVELOPE_LIMITS) === undefined ? readBodyObject(text) : undefined;
  const { Type: type, Message: message, MessageAttributes: published } = envelope ?? {};
  if (type !== 'Notification' || typeof message !== 'string') return undefined;
  const all = new Map(attributes);
  for (const [name, one] of Object.entries(isObject(published) ? published : {}))
    if (isObject(one) && typeof one['Value'] === 'string') all.set(name, one['Value']);
  return { encoding: 'SNS envelope', body: Buffer.from(message), attributes: all };
};

/** The binary body of another protocol, which SQS clients get in base64. */
const decodeForeignBody: BodyDecoder = ({ body, attributes }) => {
  if (attributes.get(ENCODING_ATTRIBUTE.name) !== ENCODING_ATTRIBUTE.value) return undefined;
  const bytes = fromBase64(body.toString('latin1'));
  if (bytes === undefined) return undefined;
  const others = new Map([...attributes].filter(([name]) => name !== ENCODING_ATTRIBUTE.name));
  return { encoding: 'base64', body: Buffer.from(bytes), attributes: others };
};

/** An attribute's tag has the form `{type}|{value}`. */
function withAttributes(tags: Tags): Tags {
  const attributes = [...tags]
    .filter(([tag]) => tag.startsWith(ATTRIBUTE_TAG))
    .map(([tag, text]) => [tag.slice(ATTRIBUTE_TAG.length), text.slice(text.indexOf('|') + 1)] as const);
  return attributes.length === 0 ? tags : new Map([...attributes, ...tags]);
}

export const AWS_DECODERS: readonly BodyDecoder[] = [
  Object.assign(decodeForeignBody, { withAttributes }),
  decodeEnvelope,
];
