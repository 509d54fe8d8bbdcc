import {
  encodeKey,
  formatBytes,
  NO_BODY,
  textAttributes,
  type PortableMessage,
} from '../../kit/portable/message.ts';
import { groupOfKey, type PortableWriter, type WriterRequest } from '../../kit/portable/writer.ts';
import type { PortableReader } from '../../kit/resources/route-endpoints.ts';
import { GCP_LIMITS } from '../config.ts';
import { topicChannel } from '../names/resource-names.ts';
import { checkRequest, hasPublishSteps, isValidAttribute } from '../publisher/publish-checks.ts';
import type { GcpServices } from '../services.ts';
import { attributeView } from '../wire/attribute-view.ts';
import { decodeMessageFields } from '../wire/message-fields.ts';
import type { PublishedMessage, PublishRequestView } from '../wire/publish.ts';
import { reportDroppedByTopic } from './message-events.ts';
import { deliveredFields, outgoingMessages } from './message-mapping.ts';
import { limitedQueueFinder } from '../publisher/limited-queues.ts';

/** Attributes that the server adds on a topic with a schema. Those of a message that is not new describe its old topic. */
const SCHEMA_ATTRIBUTE_PREFIX = 'googclient_schema';

export const readPortable: PortableReader = (message, { resource, channel, storedAt }) => {
  const fields = deliveredFields(resource.id, { message, channel, enqueuedAt: storedAt });
  const { attributes, orderingKey } = decodeMessageFields(fields);
  return {
    body: message.body,
    key: encodeKey(orderingKey),
    attributes: textAttributes(attributes),
    properties: {},
  };
};

const isOrderingKey = (key: string): boolean => Buffer.byteLength(key) <= GCP_LIMITS.orderingKeyBytesMax;

export function orderingKeyOf({ key }: PortableMessage): string {
  return groupOfKey(key && formatBytes(key), isOrderingKey) ?? '';
}

export function fromPortable(message: PortableMessage, orderingKey: string, isNew = false): PublishedMessage {
  const attributes = message.attributes
    .filter(({ name }) => isNew || !name.startsWith(SCHEMA_ATTRIBUTE_PREFIX))
    .map(({ name, value }) => attributeView(name, value));
  return { data: message.body ?? NO_BODY, attributes, orderingKey: Buffer.from(orderingKey) };
}

export function publishRequestOf(topic: string, messages: readonly PublishedMessage[]): PublishRequestView {
  let bytes = 0;
  for (const { data, attributes, orderingKey } of messages)
    bytes += attributes.reduce((sum, { field }) => sum + field.length, data.length + orderingKey.length);
  return { topic, count: messages.length, messages, bytes };
}

/** Makes the checks of Publish, and applies the topic's schema and transforms. */
export function portableWriter(services: GcpServices, { resource, senderId }: WriterRequest): PortableWriter {
  const { catalog, config, clock, counters, extensions, messageIds } = services;
  const name = catalog.projects.reachableName(config.defaultProject, 'topics', resource.id);
  const topic = catalog.requireTopic(name);
  const channel = topicChannel(topic.id);
  const queuesOf = limitedQueueFinder(services, topic.id);
  return {
    attributesMax: GCP_LIMITS.attributesMax,
    holdsKey: isOrderingKey,
    takesAttribute: (one) => isValidAttribute(one.name, one.value),
    async prepare(portable, { note }) {
      const given = fromPortable(portable, orderingKeyOf(portable));
      checkRequest(publishRequestOf(name, [given]), config.maxMessageBytes);
      let message: PublishedMessage | undefined = given;
      if (hasPublishSteps(topic))
        for (const step of extensions.publishSteps) [message] = await step(topic, [message]);
      await messageIds.ready?.(1);
      const id = messageIds.next();
      return {
        id,
        bodyBytes: Math.max(given.data.length, message?.data.length ?? 0),
        queues: queuesOf(message),
        publish() {
          if (message === undefined)
            return { stored: () => reportDroppedByTopic(services, channel, id, given) };
          counters.published++;
          const batch = { channel, messages: [message], messageIds: [id], publishTime: clock.now() };
          return {
            appends: outgoingMessages(batch, { clientId: senderId }).map((one) => ({ ...one, note })),
          };
        },
      };
    },
  };
}
