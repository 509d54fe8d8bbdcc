/** The conversions between MQTT's messages and portable ones, for routes, the admin API and the bridge to an exchange. */
import type { Origin } from '../../../core/message.ts';
import {
  encodeKey,
  formatBytes,
  NO_BODY,
  readPlain,
  textAttributes,
  type PortableMessage,
} from '../../kit/portable/message.ts';
import type { PortableReader } from '../../kit/resources/route-endpoints.ts';
import { textProblem, topicProblem } from '../topics/filters.ts';
import { isReserved } from '../topics/reserved.ts';
import { FIELD_BYTES_MAX, withValidCharacters } from '../wire/fields.ts';
import { encodeProperties, readForwarded } from '../wire/properties.ts';
import { ORIGIN_PROTOCOL, readOrigin, userPropertiesOf, type Message } from './message.ts';

export function isTopic(text: string): boolean {
  return textProblem(text, topicProblem) === undefined;
}

/** Whether a message of another protocol can be published with this text as its topic. */
export function isOpenTopic(text: string): boolean {
  return isTopic(text) && !isReserved(text);
}

export function toPortable({ topic, payload, qos, forwarded }: Message, own?: Origin): PortableMessage {
  const { user = [], contentType, responseTopic, correlationData } = readForwarded(forwarded);
  return {
    body: payload,
    key: encodeKey(topic),
    attributes: textAttributes(user),
    properties: {
      'content-type': contentType,
      'reply-to': responseTopic,
      'correlation-id': correlationData && formatBytes(correlationData),
    },
    correlationData,
    isTransient: qos === 0,
    own,
  };
}

export const readPortable: PortableReader = (message) => {
  const { origin, body } = message;
  return origin?.protocol === ORIGIN_PROTOCOL
    ? toPortable(readOrigin(origin.bytes, body), origin)
    : readPlain(message);
};

/** Leaves out the properties at which a client would close its connection. Without an own form, the message does not expire. */
export function fromPortable(topic: string, message: PortableMessage): Message {
  const { attributes, properties, own, isTransient } = message;
  const { 'content-type': contentType, 'reply-to': replyTo, 'correlation-id': id } = properties;
  const payload = message.body ?? NO_BODY;
  const before = own && readOrigin(own.bytes, payload);
  const kept = before && readForwarded(before.forwarded);
  const correlation =
    message.correlationData ?? kept?.correlationData ?? (id === undefined ? undefined : Buffer.from(id));
  const forwarded = encodeProperties({
    payloadFormat: kept?.payloadFormat,
    contentType: contentType && withValidCharacters(contentType),
    responseTopic: replyTo !== undefined && isTopic(replyTo) ? replyTo : undefined,
    correlationData: (correlation?.length ?? 0) <= FIELD_BYTES_MAX ? correlation : undefined,
    user: userPropertiesOf(attributes.map(({ name, value }) => [name, value] as const)),
  });
  const qos = before?.qos ?? (isTransient === true ? 0 : 1);
  return {
    topic,
    payload,
    qos,
    retain: before?.retain ?? false,
    forwarded,
    expiresAt: before?.expiresAt ?? 0,
  };
}
