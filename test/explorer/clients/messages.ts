/* Converts between the messages of a script and those of the rig's clients. */
import { isUtf8 } from 'node:buffer';
import rhea from 'rhea';
import type { Delivery, Message as RigMessage } from '../../support/uniform-clients/client.ts';
import type { Received } from '../compare.ts';
import { fromBytes, MINUTE_MS, PROPERTIES, toBytes, type Attribute, type Message } from '../script.ts';

/** The first bytes of a decimal128 with the exponent 0, as IEEE 754 and as Microsoft's library write it. */
const DECIMAL_HEADS = { decimal: '3040', 'dotnet-decimal': '0c40' };

function toValue([, value, type]: Attribute): unknown {
  if (type === undefined) return value;
  if (type === 'int') return Number(value);
  if (type === 'long') return BigInt(value);
  if (type === 'boolean') return value === 'true';
  if (type === 'bytes') return Buffer.from(value, 'base64');
  const bytes = Buffer.from(DECIMAL_HEADS[type] + BigInt(value).toString(16).padStart(28, '0'), 'hex');
  return (rhea.types as unknown as { Decimal128(bytes: Buffer): unknown }).Decimal128(bytes);
}

export function encode({
  body,
  attributes = [],
  delayMinutes,
  ttlMinutes,
  priority,
  isRetained,
  ...properties
}: Message): RigMessage {
  const entries = attributes.map(([name]) => {
    const values = attributes.filter(([one]) => one === name).map(toValue);
    return [name, values.length > 1 ? values : values[0]];
  });
  return {
    ...properties,
    ...(isRetained && { retain: true }),
    priority: priority === undefined ? undefined : Number(priority),
    body: toBytes(body),
    attributes: Object.fromEntries(entries),
    delayMs: delayMinutes && delayMinutes * MINUTE_MS,
    ttlMs: ttlMinutes && ttlMinutes * MINUTE_MS,
  };
}

export function fromTypedValue(name: string, value: unknown): Attribute {
  if (typeof value === 'number') return [name, String(value), 'int'];
  if (typeof value === 'bigint') return [name, String(value), 'long'];
  if (typeof value === 'boolean') return [name, String(value), 'boolean'];
  return Buffer.isBuffer(value) ? [name, value.toString('base64'), 'bytes'] : [name, String(value)];
}

/** Text may arrive as bytes. Through an alias, an SQS attribute arrives as a tag with its type. */
function fromValue(name: string, value: unknown): Attribute {
  const plain = Buffer.isBuffer(value) && isUtf8(value) ? value.toString() : value;
  return typeof plain === 'string' && name.startsWith('sqs_attr_')
    ? [name.replace('sqs_attr_', ''), plain.replace(/^\w+\|/, '')]
    : fromTypedValue(name, plain);
}

/** rhea gives large integers and decimals as their bytes. Generated binary values have another length. */
export function fromRheaValue(name: string, value: unknown): Attribute {
  if (!Buffer.isBuffer(value)) return fromValue(name, value);
  if (value.length === 8) return fromValue(name, value.readBigInt64BE());
  const type = (['decimal', 'dotnet-decimal'] as const).find((one) =>
    value.toString('hex').startsWith(DECIMAL_HEADS[one]),
  );
  return type ? [name, String(value.readBigInt64BE(8)), type] : fromValue(name, value);
}

export function decode(delivery: Delivery, convert = fromValue): Received {
  const { body, attributes, deliveryCount, isRedelivered } = delivery;
  return {
    body: fromBytes(body),
    attributes: Object.entries(attributes).flatMap(([name, values]) =>
      [values].flat().map((value) => convert(name, value)),
    ),
    ...Object.fromEntries(
      PROPERTIES.filter((one) => one !== 'time').map((one) => [one, delivery[one]?.toString()]),
    ),
    deliveryCount,
    isRedelivered,
  };
}

/** For a client that can see keys. */
export function decodeWithKey(delivery: Delivery, convert = fromValue): Received {
  return { ...decode(delivery, convert), key: delivery.key };
}
