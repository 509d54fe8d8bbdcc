import { encodeKey, formatBytes, NO_BODY, textAttributes } from '../../kit/portable/message.js';
import { groupOfKey, type PortableWriter, type WriterRequest } from '../../kit/portable/writer.js';
import type { PortableReader } from '../../kit/resources/route-ends.js';
import { GCP_LIMITS } from '../config.js';
import { topicChannel } from '../names/resource-names.js';
import { SCHEMA_ATTRIBUTE_PREFIX } from '../publisher/admin-publish.js';
import { checkRequest, hasPublishSteps, isValidAttribute } from '../publisher/publish-checks.js';
import type { GcpServices } from '../services.js';
import { attributeView } from '../wire/attribute-view.js';
import { decodeMessageFields } from '../wire/message-fields.js';
import type { PublishedMessage } from '../wire/publish.js';
import { reportDroppedByTopic } from './message-events.js';
import { deliveredFields, outgoingMessages } from './message-mapping.js';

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

/** Makes the checks of Publish, and applies the topic's schema and transforms. */
export function portableWriter(services: GcpServices, { resource, senderId }: WriterRequest): PortableWriter {
  const { catalog, config, clock, counters, extensions, messageIds } = services;
  const name = catalog.projects.reachableName(config.defaultProject, 'topics', resource.id);
  const topic = catalog.requireTopic(name);
  const channel = topicChannel(topic.id);
  return {
    attributesMax: GCP_LIMITS.attributesMax,
    holdsKey: isOrderingKey,
    takesAttribute: (one) => isValidAttribute(one.name, one.value),
    async prepare({ body, key, attributes: all }, { note }) {
      const attributes = all
        .filter((one) => !one.name.startsWith(SCHEMA_ATTRIBUTE_PREFIX))
        .map((one) => attributeView(one.name, one.value));
      const orderingKey = Buffer.from(groupOfKey(key && formatBytes(key), isOrderingKey) ?? '');
      const given = { data: body ?? NO_BODY, attributes, orderingKey };
      const bytes = attributes.reduce(
        (sum, { field }) => sum + field.length,
        given.data.length + orderingKey.length,
      );
      checkRequest({ topic: name, messages: [given], bytes }, config.maxMessageBytes);
      let message: PublishedMessage | undefined = given;
      if (hasPublishSteps(topic))
        for (const step of extensions.publishSteps) [message] = await step(topic, [message]);
      await messageIds.ready?.(1);
      const id = messageIds.next();
      return {
        id,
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
