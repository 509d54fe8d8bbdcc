import { BrokerError } from '../../../core/errors.js';
import {
  encodeKey,
  formatBytes,
  NO_BODY,
  readPlain,
  textAttributes,
  type PortableMessage,
  type PropertyName,
} from '../../kit/portable/message.js';
import type { Copies, PortableWriter, WriterRequest } from '../../kit/portable/writer.js';
import type { PortableReader } from '../../kit/resources/route-ends.js';
import { refuseProblem } from '../errors.js';
import {
  expiryOf,
  ORIGIN_PROTOCOL,
  readOrigin,
  TOPIC_TAG,
  userPropertiesOf,
  type Message,
} from '../messages/message.js';
import type { Publication } from '../publishing/publisher.js';
import type { Services } from '../services.js';
import { textProblem, topicProblem } from '../topics/filters.js';
import { STATE_CHANNEL } from '../topics/names.js';
import { FIELD_BYTES_MAX, isValidText } from '../wire/fields.js';
import { encodeProperties, readForwarded } from '../wire/properties.js';
import { checkPacketSize, checkUserProperties } from './publish.js';

export const readPortable: PortableReader = (message) => {
  const { origin, body } = message;
  if (origin?.protocol !== ORIGIN_PROTOCOL) return readPlain(message);
  const { topic, forwarded } = readOrigin(origin.bytes, body);
  const { user = [], contentType, responseTopic, correlationData } = readForwarded(forwarded);
  const properties = {
    'content-type': contentType,
    'reply-to': responseTopic,
    'correlation-id': correlationData && formatBytes(correlationData),
  };
  return { body, key: encodeKey(topic), attributes: textAttributes(user), properties, own: origin };
};

export function portableWriter(services: Services, { senderId: clientId }: WriterRequest): PortableWriter {
  const { publisher, parts } = services;
  return {
    protocol: ORIGIN_PROTOCOL,
    toleratesRefusals: true,
    holds,
    takesAttribute: ({ name, value }) => isValidText(name) && isValidText(value),
    prepare(given, { resource, note }) {
      const message = convert(services, resource.id, given);
      const id = parts.context.ids.uuid();
      return {
        id,
        queues: publisher.exchangeQueuesOf(message),
        publish: () => copiesOf(services, { message, clientId, id, note, mustFollow: true }),
      };
    },
  };
}

function holds(name: PropertyName, value: string): boolean {
  if (name === 'content-type') return isValidText(value);
  if (name === 'reply-to') return textProblem(value, topicProblem) === undefined;
  return name === 'correlation-id' && Buffer.byteLength(value) <= FIELD_BYTES_MAX;
}

function convert(
  { parts }: Services,
  topic: string,
  { body, attributes, properties, own }: PortableMessage,
): Message {
  const { capabilities } = parts.config;
  refuseProblem('topic', topic, textProblem(topic, topicProblem));
  const payload = body ?? NO_BODY;
  const before = own && readOrigin(own.bytes, payload);
  const kept = before && readForwarded(before.forwarded);
  const user = attributes
    .filter(({ name }) => name !== TOPIC_TAG)
    .map(({ name, value }) => [name, value] as const);
  checkUserProperties(user);
  const correlation = properties['correlation-id'];
  const forwarded = encodeProperties({
    payloadFormat: kept?.payloadFormat,
    contentType: properties['content-type'],
    responseTopic: properties['reply-to'],
    correlationData:
      kept?.correlationData ?? (correlation === undefined ? undefined : Buffer.from(correlation)),
    user: userPropertiesOf(user),
  });
  checkPacketSize(
    payload.length + forwarded.length + Buffer.byteLength(topic),
    capabilities.maxPacketSizeBytes,
  );
  const now = parts.context.clock.now();
  // The time that a message has waited for its route must not cost it.
  const expiresAt =
    before !== undefined && before.expiresAt > now
      ? before.expiresAt
      : expiryOf(undefined, capabilities.maxMessageExpirySeconds, now);
  return { topic, payload, qos: before?.qos ?? 1, retain: before?.retain ?? false, forwarded, expiresAt };
}

/** Publishes, and returns the copies in place of storing them. Only the change of a retained message goes through the connector's writer. */
function copiesOf({ publisher, parts }: Services, publication: Omit<Publication, 'done'>): Copies {
  let copies = undefined as Copies | undefined;
  let failure: unknown;
  publisher.publish(
    { ...publication, done: (error) => (failure = error) },
    {
      write({ messages, appends = [], done }) {
        const state = messages.filter(({ channel }) => channel === STATE_CHANNEL);
        const undo = (error: unknown): never => {
          done(BrokerError.from(error), new Set());
          throw error;
        };
        copies = {
          sends: messages.slice(0, messages.length - state.length),
          appends,
          ready: state.length === 0 ? undefined : parts.writer.store(state).catch(undo),
          stored(outcomes) {
            for (const outcome of outcomes) if (!outcome.ok) parts.writer.onRefusedCopy(outcome.error);
            done(undefined, new Set());
          },
        };
      },
    },
  );
  if (copies === undefined) throw BrokerError.from(failure);
  return copies;
}
