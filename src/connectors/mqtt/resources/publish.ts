import { fromCanonicalBase64 } from '../../../base/base64.ts';
import { BrokerError, invalidArgument } from '../../../core/errors.ts';
import type { PortableMessage } from '../../kit/portable/message.ts';
import {
  rejectGroups,
  type Actor,
  type AdminMessage,
  type Preview,
  type Publish,
  type PublishRequest,
} from '../../kit/resources/resources.ts';
import { refuseProblem } from '../errors.ts';
import { expiryOf, TOPIC_TAG, type Message } from '../messages/message.ts';
import { fromPortable } from '../messages/portable.ts';
import type { Services } from '../services.ts';
import { textProblem, topicProblem } from '../topics/filters.ts';
import { requireUnreserved } from '../topics/reserved.ts';
import { FIELD_BYTES_MAX, isValidText } from '../wire/fields.ts';
import type { Qos } from '../wire/packets.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';

/** Converts a message, with the checks of a client's publish. `seconds` is its expiry interval. Throws `invalid-argument`. */
export function checkedMessage(
  { parts }: Services,
  topic: string,
  given: PortableMessage,
  seconds?: number,
): Message {
  const { maxPacketSizeBytes, maxMessageExpirySeconds } = parts.config.capabilities;
  refuseProblem('topic', topic, textProblem(topic, topicProblem));
  const attributes = given.attributes.filter(({ name }) => name !== TOPIC_TAG);
  const isTooLong = (text: string): boolean => Buffer.byteLength(text) > FIELD_BYTES_MAX;
  if (attributes.some(({ name, value }) => isTooLong(name) || isTooLong(value)))
    throw invalidArgument(
      `The name and the value of a user property can each have at most ${FIELD_BYTES_MAX} bytes.`,
    );
  const message = fromPortable(topic, { ...given, attributes });
  if (message.payload.length + message.forwarded.length + Buffer.byteLength(topic) > maxPacketSizeBytes)
    throw invalidArgument(
      `The message exceeds ${maxPacketSizeBytes} bytes (CONNECTORS_MQTT_CAPABILITIES_MAX_PACKET_SIZE_BYTES).`,
    );
  const now = parts.context.clock.now();
  // The time that a message has waited in its source must not cost it.
  return message.expiresAt > now
    ? message
    : { ...message, expiresAt: expiryOf(seconds, maxMessageExpirySeconds, now) };
}

/** Applies the fields of a message of the admin API. Throws `invalid-argument`. */
export function messageOf(services: Services, topic: string, given: AdminMessage): Message {
  const {
    qos = '1',
    retain = 'false',
    contentType = given.properties['content-type'],
    responseTopic = given.properties['reply-to'],
    correlationData,
    messageExpiryInterval: expiry,
  } = {
    ...given.saved?.properties,
    ...given.fields,
  };
  rejectGroups('MQTT topics', given);
  if (responseTopic !== undefined)
    refuseProblem('response topic', responseTopic, textProblem(responseTopic, topicProblem));
  if (!/^[012]$/.test(qos)) throw invalidArgument('qos must be 0, 1 or 2.');
  if (retain !== 'true' && retain !== 'false') throw invalidArgument('retain must be true or false.');
  if (expiry !== undefined && !/^\d{1,9}$/.test(expiry))
    throw invalidArgument('messageExpiryInterval must be a whole number of seconds.');
  if (!isValidText(contentType ?? ''))
    throw invalidArgument('contentType has control characters or is too long.');
  const correlation = correlationData === undefined ? undefined : fromCanonicalBase64(correlationData);
  if (correlationData !== undefined && (correlation === undefined || correlation.length > FIELD_BYTES_MAX))
    throw invalidArgument(`correlationData must be at most ${FIELD_BYTES_MAX} bytes in Base64.`);
  const properties = { ...given.properties, 'content-type': contentType, 'reply-to': responseTopic };
  const portable = { ...given, properties, correlationData: correlation };
  const message = checkedMessage(
    services,
    topic,
    portable,
    expiry === undefined ? undefined : Number(expiry),
  );
  // A client of an earlier release may have left a retained message there, which an empty one deletes.
  if (retain === 'false' || message.payload.length > 0) requireUnreserved(topic);
  return { ...message, qos: Number(qos) as Qos, retain: retain === 'true' };
}

/** Resolves with the message's id when it is stored. Messages keep the order of the calls. */
export function publishAs(
  { client, senderId }: Actor,
  { publisher, parts }: Services,
  message: Message,
  toExchange?: 'never',
): Promise<string> {
  requireNeeds(client, MQTT_RIGHTS.publish.each.topic, message.topic);
  const id = parts.context.ids.uuid();
  return new Promise((resolve, reject) => {
    const done = (error: BrokerError | undefined): void =>
      error === undefined ? resolve(id) : reject(error);
    publisher.publish({ message, clientId: senderId, id, toExchange, mustFollow: true, done });
  });
}

export function publisherOf(services: Services): Publish {
  return async (request) => {
    const pending: Promise<string>[] = [];
    let refusal: BrokerError | undefined;
    try {
      for (const given of request.messages) {
        const message = messageOf(services, request.resource.id, given);
        const stored = publishAs(request, services, message);
        pending.push(stored);
        // Only a retained message can be refused by itself, and nothing may follow a refused one.
        if (message.retain) await Promise.all(pending);
      }
    } catch (caught) {
      refusal = BrokerError.from(caught);
    }
    const ids: string[] = [];
    for (const result of await Promise.allSettled(pending)) {
      if (result.status === 'rejected') return { ids, error: BrokerError.from(result.reason) };
      ids.push(result.value);
    }
    return refusal === undefined ? { ids } : { ids, error: refusal };
  };
}

export function previewOf(services: Services): Preview {
  return async ({ client, resource }: PublishRequest, given) => {
    const message = messageOf(services, resource.id, given);
    client.require('queue', 'write', resource.channel);
    const destinations = services.publisher.preview(message);
    const shown = destinations.map((one) =>
      one.channel === undefined || client.sees('queue', one.channel)
        ? one
        : { endpoint: 'a subscriber', reason: one.reason },
    );
    return message.retain ? [...shown, { endpoint: 'the retained message' }] : shown;
  };
}
