import { BrokerError } from '../../../core/errors.js';
import {
  rejectGroups,
  type Actor,
  type Preview,
  type Publish,
  type PublishRequest,
  type TopicMessage,
} from '../../kit/resources/resources.js';
import { refuseProblem } from '../errors.js';
import { expiryOf, TOPIC_TAG, userPropertiesOf, type Message } from '../messages/message.js';
import type { Services } from '../services.js';
import { textProblem, topicProblem } from '../topics/filters.js';
import { topicChannel } from '../topics/names.js';
import { FIELD_BYTES_MAX, isValidText } from '../wire/fields.js';
import type { Qos } from '../wire/packets.js';
import { encodeProperties } from '../wire/properties.js';

function invalid(text: string): BrokerError {
  return new BrokerError('invalid-argument', text);
}

export function checkUserProperties(pairs: readonly (readonly [string, string])[]): void {
  if (pairs.flat().some((text) => Buffer.byteLength(text) > FIELD_BYTES_MAX))
    throw invalid(
      `The name and the value of a user property can each have at most ${FIELD_BYTES_MAX} bytes.`,
    );
}

export function checkPacketSize(bytes: number, bytesMax: number): void {
  if (bytes > bytesMax)
    throw invalid(
      `The message exceeds ${bytesMax} bytes (CONNECTORS_MQTT_CAPABILITIES_MAX_PACKET_SIZE_BYTES).`,
    );
}

/** Checks a message of the admin API as a client's would be checked. Throws `invalid-argument`. */
export function messageOf({ parts }: Services, topic: string, given: TopicMessage): Message {
  const { capabilities } = parts.config;
  const {
    qos = '1',
    retain = 'false',
    contentType,
    responseTopic,
    correlationData,
    messageExpiryInterval: expiry,
  } = {
    ...given.saved?.properties,
    ...given.properties,
  };
  rejectGroups('MQTT topics', given);
  refuseProblem('topic', topic, textProblem(topic, topicProblem));
  if (responseTopic !== undefined)
    refuseProblem('response topic', responseTopic, textProblem(responseTopic, topicProblem));
  if (!/^[012]$/.test(qos)) throw invalid('qos must be 0, 1 or 2.');
  if (retain !== 'true' && retain !== 'false') throw invalid('retain must be true or false.');
  if (expiry !== undefined && !/^\d{1,9}$/.test(expiry))
    throw invalid('messageExpiryInterval must be a whole number of seconds.');
  if (!isValidText(contentType ?? '')) throw invalid('contentType has control characters or is too long.');
  const correlation = correlationData === undefined ? undefined : Buffer.from(correlationData, 'base64');
  if (
    correlation !== undefined &&
    (correlation.toString('base64') !== correlationData || correlation.length > FIELD_BYTES_MAX)
  )
    throw invalid(`correlationData must be at most ${FIELD_BYTES_MAX} bytes in Base64.`);
  checkUserProperties([...given.tags]);
  const tags = new Map([...given.tags].filter(([name]) => name !== TOPIC_TAG));
  const forwarded = encodeProperties({
    contentType,
    responseTopic,
    correlationData: correlation,
    user: userPropertiesOf(tags),
  });
  checkPacketSize(
    given.body.length + forwarded.length + Buffer.byteLength(topic),
    capabilities.maxPacketSizeBytes,
  );
  const seconds = expiry === undefined ? undefined : Number(expiry);
  const expiresAt = expiryOf(seconds, capabilities.maxMessageExpirySeconds, parts.context.clock.now());
  return {
    topic,
    payload: given.body,
    qos: Number(qos) as Qos,
    retain: retain === 'true',
    forwarded,
    expiresAt,
  };
}

/** Resolves with the message's id when it is stored. Messages keep the order of the calls. */
export function publishAs(
  { client, senderId }: Actor,
  { publisher, parts }: Services,
  message: Message,
  toExchange?: 'never',
): Promise<string> {
  client?.require('queue', 'write', topicChannel(message.topic));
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
