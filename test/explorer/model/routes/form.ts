/* The form in which a route reads a message, and the one in which its target gets it. */
import { toBytes, type Protocol, type Resource } from '../../script.ts';
import { assume, convert, findAttribute, isEmpty, isText, type Copy } from '../copy.ts';
import { kindName, type Model } from '../model.ts';
import { hasControls, knownKey } from './filter.ts';

export const KEY_ATTRIBUTE = 'polymq-key';
const TYPED: readonly Protocol[] = ['amqp', 'servicebus', 'aws'];
/** SQS has room for these beside `polymq-encoded`. */
const UNENCODED_ATTRIBUTES_MAX = 9;

/** Undoes `encode`. A key that a sender has copied from another message counts only if the message has none of its own. */
export function asRead(stored: Copy): Copy {
  const copy = { ...stored, ...stored.unencoded, unencoded: undefined };
  const copied = findAttribute(copy, KEY_ATTRIBUTE);
  if (copied === undefined) return copy;
  return {
    ...copy,
    key: knownKey(copy) ?? (copy.protocols[0] === 'kafka' ? undefined : copied[1]),
    attributes: copy.attributes!.filter((one) => one !== copied),
  };
}

function withTypes(copy: Copy, protocol: Protocol): Copy {
  const converted = convert(copy, protocol);
  const source = copy.protocols.at(-1)!;
  if (source === protocol || ![...TYPED, 'kafka'].includes(protocol)) return converted;
  assume(copy.kafkaHeaders === undefined, 'no headers come back');
  const attributes = converted.attributes!.map((plain) => {
    const typed = findAttribute(copy, plain[0])!;
    const [, , type] = typed;
    if (type === undefined || type === 'bytes') return typed;
    if (protocol === 'kafka') return plain;
    assume(type === 'int' || (type === 'boolean' && protocol !== 'aws'), 'every client shows the type');
    return typed;
  });
  return { ...converted, attributes };
}

function encodeForSqs(copy: Copy): Copy {
  const { body, attributes = [] } = copy;
  assume(!body?.includes('dots>'), 'encoding does not decide about a limit');
  const isRefused = isEmpty(copy) || !isText(copy) || hasControls(copy);
  return {
    ...copy,
    body: isRefused ? toBytes(body).toString('base64') || '=' : body,
    attributes: attributes
      .filter(([name, value]) => value !== '' && !name.includes(':'))
      .slice(0, UNENCODED_ATTRIBUTES_MAX),
    unencoded: { body, attributes },
  };
}

function keyAt(route: Resource, copy: Copy, model: Model): Pick<Copy, 'key' | 'isKeyExact'> {
  if (route.key?.includes('{')) {
    const old = knownKey(copy) ?? '';
    const key = route.key
      .replaceAll('{key}', old)
      .replace('{key-dots}', old.replaceAll('/', '.'))
      .replace('{key-slashes}', old.replaceAll('.', '/'));
    return { key, isKeyExact: true };
  }
  const key = route.key ?? copy.key;
  const needsKey =
    model.get(route.to).isGrouped ??
    model.all('servicebus-subscription').some((one) => one.from === route.to && one.isGrouped);
  return { key: needsKey ? key || route.name : key };
}

/** Only a target of the sender's protocol gets the expiry. */
function ttlAt(route: Resource, copy: Copy, model: Model): number | undefined {
  if (copy.ttlMinutes === undefined) return undefined;
  const { protocol } = model.kind(route.to!);
  if (copy.protocols.at(-1) !== protocol) return undefined;
  assume(
    ['amqp', 'servicebus'].includes(protocol) && !model.get(route.from).ttlMinutes,
    "the manual says what becomes of the sender's expiry",
  );
  return copy.ttlMinutes;
}

export function asWritten(route: Resource, copy: Copy, model: Model): Copy {
  const { protocol } = model.kind(route.to!);
  const converted: Copy = {
    ...(route.route?.keepTypes ? withTypes : convert)(copy, protocol),
    ...keyAt(route, copy, model),
    ttlMinutes: ttlAt(route, copy, model),
  };
  if (protocol !== 'aws') return converted;
  assume(!copy.hasAddedAttributes, 'attributes that the model does not list do not decide');
  // A FIFO target gets a deduplication id of the route's own.
  const written = { ...converted, id: undefined };
  if (route.route?.encode) {
    assume(kindName(route.to!) === 'sqs-queue', 'no envelope hides the encoding');
    return encodeForSqs(written);
  }
  assume(!hasControls(copy) || !isText(copy), 'text has no control characters');
  assume(
    kindName(route.to!) !== 'eventbridge-bus' || /^([^{]*|\{.*\})$/s.test(copy.body ?? ''),
    'a bus gets plain JSON or none',
  );
  return written;
}
