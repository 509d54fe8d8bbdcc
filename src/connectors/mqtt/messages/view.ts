/** How other protocols, traces and operators see MQTT's messages. */
import type { StoredMessage, Tags, Translator } from '../../../core/message.ts';
import {
  PLAIN_VIEW,
  type MessageContent,
  type PropertyTexts,
  type ProtocolView,
  type ContentDetails,
} from '../../../core/ports/observer.ts';
import { textAttributes } from '../../kit/portable/message.ts';
import { editTags, keptFields, type MessageFormat } from '../../kit/resources/message-format.ts';
import { INBOX_CHANNEL, STATE_CHANNEL } from '../topics/names.ts';
import { NO_BYTES } from '../wire/packets.ts';
import { readForwarded } from '../wire/properties.ts';
import { ORIGIN_PROTOCOL, originOf, readOrigin, TOPIC_TAG, type Copy, type Message } from './message.ts';
import { fromPortable, toPortable } from './portable.ts';

const DETAILS: ContentDetails = {
  propertyAliases: { retained: 'retain', correlationData: 'correlationData' },
  propertyDefaults: { retain: 'false' },
  untracedProperties: ['dup', 'messageExpiryInterval', 'payloadFormatIndicator', 'subscriptionIdentifier'],
};

/** Of two user properties with one name, the last counts. */
export function attributesOf({ forwarded }: Message): Tags {
  return new Map(readForwarded(forwarded).user);
}

/** Under the names of the topic's `sendProperties`. */
function propertiesOf({ topic, qos, retain, forwarded }: Message): PropertyTexts {
  const { contentType, responseTopic, correlationData } = readForwarded(forwarded);
  return {
    topic,
    qos: String(qos),
    retain: retain ? 'true' : undefined,
    contentType,
    responseTopic,
    correlationData: correlationData?.toString('base64'),
  };
}

export function contentOf(message: Message): MessageContent {
  const { user = [], correlationData } = readForwarded(message.forwarded);
  const attributes = new Map(user);
  const otherValues = attributes.size < user.length ? [...user] : [];
  if (correlationData !== undefined) otherValues.push(['correlationData', correlationData.toString()]);
  return {
    body: message.payload,
    attributes,
    details: otherValues.length === 0 ? DETAILS : { ...DETAILS, otherValues },
    readProperties: () => propertiesOf(message),
  };
}

function ownCopyOf({ origin, body }: StoredMessage): Copy | undefined {
  return origin?.protocol === ORIGIN_PROTOCOL ? readOrigin(origin.bytes, body) : undefined;
}

const translate: Translator = (origin) => {
  const message = readOrigin(origin, NO_BYTES);
  return { tags: new Map([...attributesOf(message), [TOPIC_TAG, message.topic]]) };
};

export const TRANSLATORS = { [ORIGIN_PROTOCOL]: translate };

export const VIEW: ProtocolView = {
  ...PLAIN_VIEW,
  resourceOf: (channel) => (channel === STATE_CHANNEL ? undefined : channel),
  transitOf: (channel) => (channel === INBOX_CHANNEL ? 'internal' : undefined),
  contentOf(stored) {
    const copy = ownCopyOf(stored);
    return copy === undefined
      ? { body: stored.body, attributes: stored.tags, stored }
      : { ...contentOf(copy), stored };
  },
  unsearchedProperties: ['qos', 'retain', 'correlationData'],
  leaseTerm: 'delivery',
  prefetchTerm: 'Receive Maximum',
};

export const FORMAT: MessageFormat = {
  protocol: ORIGIN_PROTOCOL,
  show({ message }) {
    const copy = ownCopyOf(message);
    const properties = copy === undefined ? {} : propertiesOf(copy);
    return {
      messageId: message.id,
      body: message.body,
      attributes: copy === undefined ? message.tags : attributesOf(copy),
      properties: { clientId: message.clientId || undefined, ...properties },
      searchTexts: [copy?.topic, properties['contentType'], properties['responseTopic']],
      routingKey: copy?.topic,
      deadLetter: undefined,
    };
  },
  rewrite(browsed, redrive) {
    const copy = ownCopyOf(browsed.message);
    if (copy === undefined) return editTags(browsed, redrive);
    const { body = copy.payload, attributes } = redrive.edit ?? {};
    const portable = toPortable(copy, browsed.message.origin);
    const { forwarded } =
      attributes === undefined
        ? copy
        : fromPortable(copy.topic, { ...portable, attributes: textAttributes(attributes) });
    // The subscription identifiers and the expiry time belong to the queue that the message leaves.
    const origin = originOf({ ...copy, forwarded, expiresAt: 0 }, { ...copy, subscriptionIds: [] });
    return { ...keptFields(browsed), policy: {}, body, origin };
  },
};
