import { groupChannelOf } from '../../../core/group-names.ts';
import type { Tags } from '../../../core/message.ts';
import {
  deadLetterOf,
  keptFields,
  type DeadLetterOrigin,
  type MessageFormat,
} from '../../kit/resources/message-format.ts';
import { deliveredFields, GCP_PROTOCOL } from './message-mapping.ts';
import type { Projects } from '../names/projects.ts';
import { checkMessage } from '../publisher/publish-checks.ts';
import { orderingKeySuffix, subscriptionChannel } from '../names/resource-names.ts';
import { attributeView } from '../wire/attribute-view.ts';
import { decodeMessageFields, encodeMessageFields } from '../wire/message-fields.ts';
import { brokerErrorOf } from '../errors.ts';

/** Begins the names of the attributes that Pub/Sub adds to a dead letter. */
const SOURCE_PREFIX = 'CloudPubSubDeadLetterSource';

/** The messages of Pub/Sub subscriptions. A redriven message keeps its id and loses its dead-letter attributes. */
export function pubsubFormat(projects: Projects): MessageFormat {
  return {
    protocol: GCP_PROTOCOL,
    show(browsed, queue) {
      const fields = decodeMessageFields(deliveredFields(queue.resource?.id ?? '', browsed));
      const { messageId, attributes, orderingKey, publishTime } = fields;
      return {
        messageId,
        body: browsed.message.body,
        attributes,
        groupId: orderingKey || undefined,
        properties: { publishTime: new Date(publishTime).toISOString() },
        deadLetter:
          originFromAttributes(projects, attributes) ?? deadLetterOf(browsed, queue, 'its delivery limit'),
      };
    },
    rewrite(browsed, { shown, edit }) {
      if (edit === undefined && !shown.attributes.has(`${SOURCE_PREFIX}Subscription`)) return undefined;
      const body = edit?.body ?? shown.body;
      const attributes = new Map(
        [...(edit?.attributes ?? shown.attributes)].filter(([name]) => !name.startsWith(SOURCE_PREFIX)),
      );
      if (edit !== undefined) checkEdit(body, attributes);
      const fields = decodeMessageFields(deliveredFields('', browsed));
      const bytes = encodeMessageFields({ ...fields, orderingKey: shown.groupId ?? '', attributes });
      return {
        ...keptFields(browsed),
        id: shown.messageId,
        metadata: browsed.message.metadata,
        body,
        origin: { protocol: GCP_PROTOCOL, bytes },
      };
    },
    placeOf: ({ broker, channel, resource }, key) =>
      resource?.describe().definition['enableMessageOrdering'] === true
        ? groupChannelOf(broker, channel, channel + orderingKeySuffix(key))
        : channel,
  };
}

function originFromAttributes(projects: Projects, attributes: Tags): DeadLetterOrigin | undefined {
  const id = attributes.get(`${SOURCE_PREFIX}Subscription`);
  if (id === undefined) return undefined;
  const count = Number(attributes.get(`${SOURCE_PREFIX}DeliveryCount`));
  const project = attributes.get(`${SOURCE_PREFIX}SubscriptionProject`) ?? '';
  const origin = {
    reason: 'it reached maxDeliveryAttempts',
    deliveryCount: Number.isInteger(count) ? count : undefined,
  };
  try {
    return { ...origin, source: subscriptionChannel(projects.keyIn(project, 'subscriptions', id)) };
  } catch {
    // Any publisher can set these attributes, also to names that no subscription can have.
    return { ...origin, source: undefined };
  }
}

function checkEdit(data: Uint8Array, attributes: Tags): void {
  const pairs = [...attributes].map(([key, value]) => attributeView(key, value));
  try {
    checkMessage({ data, attributes: pairs, orderingKey: new Uint8Array(0) });
  } catch (caught) {
    throw brokerErrorOf(caught);
  }
}
