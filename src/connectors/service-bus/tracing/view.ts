import type { Tags } from '../../../core/message.js';
import {
  PLAIN_VIEW,
  type MessageContent,
  type PropertyTexts,
  type ProtocolView,
} from '../../../core/ports/observer.js';
import type { RegistryView } from '../../../core/registry/types.js';
import { findEntity } from '../entities/entity.js';
import { keyOfChannel, PREFIX } from '../entities/names.js';
import { SESSION_SEPARATOR, sessionIdOf } from '../../kit/session-groups.js';
import { ServiceBusMessage } from '../messages/message.js';
import { textOf } from '../messages/text.js';

export function attributesOf({ applicationProperties }: ServiceBusMessage): Tags {
  return new Map(Array.from(applicationProperties, ([name, value]) => [name, textOf(value)]));
}

/** The system properties that a sender sets as text, under the names of the current SDKs. */
export function propertiesOf({ system }: ServiceBusMessage): PropertyTexts {
  const { label: subject, contentType, correlationId, to, replyTo, replyToSessionId, partitionKey } = system;
  return { subject, contentType, correlationId, to, replyTo, replyToSessionId, partitionKey };
}

export function contentOf(message: ServiceBusMessage): MessageContent {
  return {
    body: message.body.bytes,
    attributes: attributesOf(message),
    readProperties: () => ({ ...propertiesOf(message), groupId: message.sessionId }),
  };
}

/** How Service Bus entities appear in message events. */
export function viewOf(registry: RegistryView): ProtocolView {
  return {
    ...PLAIN_VIEW,
    // Channel names are in lower case.
    decodedNameOf(channel) {
      const name = channel.slice(PREFIX.length);
      const key = keyOfChannel(name);
      const suffix = name
        .slice(key.length)
        .replace('$transfer', '$Transfer')
        .replace('$deadletterqueue', '$DeadLetterQueue');
      return PREFIX + (findEntity(registry, key)?.path ?? key) + suffix;
    },
    groupIdOf: (encoded) => sessionIdOf(SESSION_SEPARATOR + encoded) ?? encoded,
    contentOf: (stored) => ({ ...contentOf(ServiceBusMessage.fromStored(stored, '')), stored }),
    unsearchedProperties: [],
    leaseTerm: 'lock',
    deliveryLimitTerm: 'MaxDeliveryCount',
    needsGroupLock: true,
    groupTerm: 'session',
    parkedTerm: 'deferred',
    prefetchTerm: 'link credit',
  };
}
