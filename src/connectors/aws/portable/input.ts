// What SendMessage and Publish have in common.
import { isAscii, isUtf8 } from 'node:buffer';
import { BrokerError } from '../../../core/errors.js';
import {
  attributeTags,
  bufferOf,
  formatBytes,
  NO_BODY,
  type Attribute,
  type PortableMessage,
} from '../../kit/portable/message.js';
import { groupOfKey, type PortableWriter } from '../../kit/portable/writer.js';
import type { Input } from '../requests/input.js';
import { attributesOf } from '../sns/publishing/publish-input.js';
import { ATTRIBUTES_MAX, isAttributeName } from '../sqs/messages/message-attributes.js';
import { decodeAttributes } from '../wire/message-attributes.js';
import { decodeOrigin } from '../wire/origin.js';
import { isLegalId, isLegalText } from '../wire/text.js';
import { BOOLEAN_TYPE } from './read.js';

const DATA_TYPES = { integer: 'Number', number: 'Number', boolean: BOOLEAN_TYPE, binary: 'Binary' } as const;
/** The largest magnitude of a Number attribute. */
const NUMBER_MAX = 1e126;

/** A topic has the rules of a queue, because its raw subscriptions do. */
export const RULES = {
  protocol: 'aws',
  attributesMax: ATTRIBUTES_MAX,
  holdsKey: isLegalId,
  takesAttribute: ({ name, value }: Attribute) =>
    /^[\w.-]+$/.test(name) && isAttributeName(name) && value !== '' && isLegalText(value),
  takesBody: (body: Uint8Array) =>
    body.length > 0 &&
    isUtf8(body) &&
    isLegalText(bufferOf(body).toString(isAscii(body) ? 'latin1' : 'utf8')),
} satisfies Partial<PortableWriter>;

/** Throws `invalid-argument`. */
export function decodeBody({ body }: PortableMessage): string {
  if (body === null || isUtf8(body)) return formatBytes(body ?? NO_BODY);
  throw new BrokerError(
    'invalid-argument',
    "SQS and SNS take only UTF-8 text. The route's option `encode` sends other bodies in Base64.",
  );
}

export function groupIdOf({ key }: PortableMessage): string | undefined {
  return groupOfKey(key && formatBytes(key), isLegalId);
}

/** The `MessageAttributes` parameter. */
export function attributesInput({ attributes, own }: PortableMessage): Input | undefined {
  if (attributes.length === 0) return undefined;
  const attributeTypes = new Map<string, string>();
  for (const { name, value, type } of attributes)
    if (type !== undefined && (type !== 'number' || Math.abs(Number(value)) <= NUMBER_MAX))
      attributeTypes.set(name, DATA_TYPES[type]);
  const encoded = own && decodeOrigin(own.bytes)?.attributes;
  for (const { name, dataType } of encoded ? decodeAttributes(encoded) : [])
    attributeTypes.set(name, dataType);
  return attributesOf({ body: NO_BODY, tags: attributeTags(attributes), attributeTypes });
}
