// What SendMessage and Publish have in common.
import { isAscii, isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../../base/bytes.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { Tags } from '../../../../core/message.ts';
import { formatBytes, NO_BODY, type Attribute, type PortableMessage } from '../../../kit/portable/message.ts';
import { groupOfKey, type PortableWriter } from '../../../kit/portable/writer.ts';
import type { AdminMessage } from '../../../kit/resources/resources.ts';
import type { Input } from '../../shared/calls/input.ts';
import { ATTRIBUTES_MAX, isAttributeName } from '../../sqs/messages/message-attributes.ts';
import { ATTRIBUTE_TAG, attributeOfTag, isSystemTag } from '../../sqs/messages/message-tags.ts';
import { decodeAttributes } from '../../wire/message-attributes.ts';
import { decodeOrigin } from '../../wire/origin.ts';
import { isLegalId, isLegalText } from '../../wire/text.ts';

/** SQS has no such type, but keeps a label behind any of its own. */
export const BOOLEAN_TYPE = 'String.boolean';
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

/** Throws `invalid-argument` for a routed message without a body, for which the service's own error names only a parameter. */
export function requireBody({ body }: PortableMessage): void {
  if (body === null || body.length === 0)
    throw new BrokerError(
      'invalid-argument',
      "SQS and SNS take no empty body or tombstone. The route's option `encode` sends one as `=`.",
    );
}

export function groupIdOf({ key }: PortableMessage): string | undefined {
  return groupOfKey(key && formatBytes(key), isLegalId);
}

type TypedMessage = PortableMessage & Pick<AdminMessage, 'attributeTypes' | 'saved'>;

/** The `MessageAttributes` parameter. An attribute `sqs_attr_{name}` of the form `{type}|{value}` has that type. The default is String. */
export function attributesInput(message: TypedMessage): Input | undefined {
  if (message.attributes.length === 0) return undefined;
  const types = dataTypesOf(message);
  const attributes = new Map<string, Input>();
  for (const { name: tag, value: text } of message.attributes) {
    const DataType = types.get(tag);
    if (DataType !== undefined)
      attributes.set(tag, {
        DataType,
        [DataType.startsWith('Binary') ? 'BinaryValue' : 'StringValue']: text,
      });
    if (DataType !== undefined || isSystemTag(tag)) continue;
    const typed = tag.startsWith(ATTRIBUTE_TAG)
      ? attributeOfTag(tag.slice(ATTRIBUTE_TAG.length), text)
      : undefined;
    const { name, dataType, value } = typed ?? { name: tag, dataType: 'String', value: text };
    const field =
      typeof value === 'string'
        ? { StringValue: value }
        : { BinaryValue: Buffer.from(value).toString('base64') };
    attributes.set(name, { DataType: dataType, ...field });
  }
  return Object.fromEntries(attributes);
}

/** An operator's type comes first, then the one that the attribute had in SQS, then the portable one. */
function dataTypesOf({ attributes, own, saved, attributeTypes: given }: TypedMessage): Tags {
  const attributeTypes = new Map<string, string>();
  for (const { name, value, type } of attributes)
    if (type !== undefined && (type !== 'number' || Math.abs(Number(value)) <= NUMBER_MAX))
      attributeTypes.set(name, DATA_TYPES[type]);
  const encoded = own && decodeOrigin(own.bytes)?.attributes;
  for (const { name, dataType } of encoded ? decodeAttributes(encoded) : [])
    attributeTypes.set(name, dataType);
  const savedTypes = (saved?.protocol ?? 'aws') === 'aws' ? saved?.attributeTypes : undefined;
  for (const [name, type] of [...(savedTypes ?? []), ...(given ?? [])]) attributeTypes.set(name, type);
  return attributeTypes;
}
