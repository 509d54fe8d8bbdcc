import type { IdSource } from '../../../base/ids.ts';
import { BrokerError } from '../../../core/errors.ts';
import { NO_TAGS } from '../../../core/message.ts';
import type { Value } from '../../../transport/amqp10/types/value.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import {
  attributeTags,
  encodeKey,
  formatBytes,
  NO_BODY,
  numberTypeOf,
  type Attribute,
  type PortableMessage,
  type PropertyName,
} from '../../kit/portable/message.ts';
import { groupOfKey, type PortableWriter, type WriterRequest } from '../../kit/portable/writer.ts';
import { changesOf } from '../../kit/resources/message-format.ts';
import type { AdminMessage } from '../../kit/resources/resources.ts';
import type { PortableReader } from '../../kit/resources/route-endpoints.ts';
import { requireEntity, subscriptionsOf } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import { mintId, ServiceBusMessage } from '../messages/message.ts';
import { ORIGIN_PROTOCOL } from '../messages/origin.ts';
import type { SystemProperties } from '../messages/system-properties.ts';
import { formatValue } from '../messages/text.ts';
import type { Shared } from '../shared.ts';
import { attributesOf } from '../tracing/view.ts';
import { FORGOTTEN_FACTS } from './message-format.ts';
import { propertyTypeOf, propertyValueOf } from './typed-properties.ts';

const ID_CHARS_MAX = 128;
const TYPES = { integer: 'long', number: 'double', boolean: 'boolean', binary: 'binary' } as const;

const isId = (text: string): boolean => text !== '' && text.length <= ID_CHARS_MAX;

export const readPortable: PortableReader = (stored, { channel }) => {
  const message = ServiceBusMessage.fromStored(stored, channel);
  const { system } = message;
  return {
    body: message.body.bytes,
    key: encodeKey(system.sessionId),
    attributes: Array.from(message.applicationProperties, ([name, value]) => readAttribute(name, value)),
    properties: {
      id: message.messageId,
      'content-type': system.contentType,
      'content-encoding': system.contentEncoding,
      'correlation-id': system.correlationId,
      'reply-to': system.replyTo,
      subject: system.label,
      expiry: system.timeToLiveMs?.toString(),
    },
    own: message.content.origin,
  };
};

function readAttribute(name: string, typed: Value): Attribute {
  const value = formatValue(typed);
  const type = propertyTypeOf(typed);
  if (type === 'boolean' || type === 'binary') return { name, value, type };
  if (type === 'double') return { name, value, type: numberTypeOf(value) && 'number' };
  return { name, value, type: ['int', 'long', 'decimal'].includes(type) ? numberTypeOf(value) : undefined };
}

/** Makes the checks and the fan-out of a client's send. */
export function portableWriter(
  { ownBroker: { registry }, ids }: ServerContext,
  { publisher }: Shared,
  { client, resource }: WriterRequest,
): PortableWriter {
  const entity = requireEntity(registry, resource.id);
  return {
    protocol: ORIGIN_PROTOCOL,
    needsKey: [entity, ...subscriptionsOf(registry, entity)].some(({ settings }) => settings.requiresSession),
    holdsKey: isId,
    holds,
    prepare(given, { note, moveId }) {
      try {
        const message = fromPortable(
          given,
          ids,
          given.properties.id === undefined ? { messageId: moveId() } : {},
        );
        const prepared = publisher.prepare(client, entity, [message]);
        return {
          id: message.messageId,
          publish: () => ({ sends: publisher.copiesOf(client, prepared, note) }),
        };
      } catch (caught) {
        throw brokerErrorOf(caught);
      }
    },
  };
}

function holds(name: PropertyName, value: string, { own }: PortableMessage): boolean {
  if (name === 'id') return isId(value);
  if (name === 'expiry') return own !== undefined;
  // These two are symbols, which have only ASCII.
  if (name === 'content-type' || name === 'content-encoding')
    return own !== undefined || /^[ -~]*$/.test(value);
  return name === 'correlation-id' || name === 'reply-to' || name === 'subject';
}

/** A message that is too large is invalid, which tells it from a full queue. */
export function brokerErrorOf(caught: unknown): BrokerError {
  const isTooLarge =
    caught instanceof ServiceBusError && caught.condition === 'amqp:link:message-size-exceeded';
  return isTooLarge
    ? new BrokerError('invalid-argument', caught.message, { cause: caught })
    : BrokerError.from(caught);
}

/** Only what differs from the own form is set, so the rest keeps its exact type. What `chosen` has is always set. */
export function fromPortable(
  message: PortableMessage & Pick<AdminMessage, 'attributeTypes' | 'saved'>,
  ids: IdSource,
  chosen: SystemProperties,
): ServiceBusMessage {
  const { key, attributes, properties, own, saved, attributeTypes = NO_TAGS } = message;
  const body = message.body ?? NO_BODY;
  const wanted = {
    messageId: properties.id,
    sessionId: groupOfKey(key && formatBytes(key), isId),
    contentType: properties['content-type'],
    contentEncoding: properties['content-encoding'],
    correlationId: properties['correlation-id'],
    replyTo: properties['reply-to'],
    label: properties.subject,
    ...chosen,
  };
  const before =
    own === undefined
      ? ServiceBusMessage.fromFields({ body, system: wanted }, ids)
      : ServiceBusMessage.fromStored(
          { id: wanted.messageId || mintId(ids), body, origin: own, tags: NO_TAGS },
          '',
        );
  const changed = Object.entries(wanted).filter(
    ([name, value]) => value !== undefined && before.system[name as keyof SystemProperties] !== value,
  );
  const types = new Map<string, string | undefined>([
    ...attributes.map(({ name, type }) => [name, type && TYPES[type]] as const),
    ...(saved?.protocol === ORIGIN_PROTOCOL ? saved.attributeTypes : []),
    ...attributeTypes,
  ]);
  const tags = attributeTags(attributes);
  const changes = new Map(changesOf(attributesOf(before), tags));
  for (const name of attributeTypes.keys()) changes.set(name, tags.get(name));
  return before.with({
    system: own && { ...Object.fromEntries(changed), scheduledAt: undefined, ...chosen },
    facts: FORGOTTEN_FACTS,
    applicationProperties: Array.from(changes, ([name, text]) => [
      name,
      text === undefined ? undefined : propertyValueOf(name, text, types.get(name)),
    ]),
  });
}
