/** Converts between MQTT's messages and those that cross the bridge to an exchange. */
import type { BridgedCopies, BridgedExchange, BridgedMessage } from '../../kit/topic-bridge.js';
import { secondsLeft, userPropertiesOf, type Message } from '../messages/message.js';
import type { CopySource } from '../publishing/copies.js';
import { textProblem, topicProblem } from '../topics/filters.js';
import { FIELD_BYTES_MAX, withValidCharacters } from '../wire/fields.js';
import { encodeProperties, readForwarded } from '../wire/properties.js';

export function isTopic(text: string): boolean {
  return textProblem(text, topicProblem) === undefined;
}

/** The copies of a message for the exchange's queues. Of two user properties with one name, the first counts, as in RabbitMQ. */
export function exchangeCopiesOf(exchange: BridgedExchange, source: CopySource): BridgedCopies {
  const { message, clientId, note, id, provenance, now } = source;
  const { contentType, correlationData, responseTopic, user = [] } = readForwarded(message.forwarded);
  const attributes = new Map<string, string>();
  for (const [name, value] of user) if (!attributes.has(name)) attributes.set(name, value);
  const { topic, payload: body, qos } = message;
  const seconds = secondsLeft(message, now);
  return exchange.route(
    { topic, body, isDurable: qos > 0, contentType, correlationData, responseTopic, attributes },
    { clientId, note, id, provenance, expirationMs: seconds === undefined ? undefined : seconds * 1000 },
  );
}

/** Leaves out the properties at which a client would close its connection. */
export function messageFrom(bridged: BridgedMessage, expiresAt: number): Message {
  const { topic, body, isDurable, contentType, correlationData, responseTopic, attributes } = bridged;
  const forwarded = encodeProperties({
    contentType: contentType === undefined ? undefined : withValidCharacters(contentType),
    responseTopic: isTopic(responseTopic ?? '') ? responseTopic : undefined,
    correlationData: (correlationData?.length ?? 0) <= FIELD_BYTES_MAX ? correlationData : undefined,
    user: userPropertiesOf(attributes),
  });
  return { topic, payload: body, qos: isDurable ? 1 : 0, retain: false, forwarded, expiresAt };
}
