import type { Tags } from '../../../core/message.ts';
import {
  PLAIN_VIEW,
  type MessageContent,
  type PropertyTexts,
  type ProtocolView,
  type ContentDetails,
} from '../../../core/ports/observer.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { findEntity } from '../entities/entity.ts';
import { keyOfChannel, PREFIX } from '../entities/names.ts';
import { SESSION_SEPARATOR, sessionIdOf } from '../../kit/session-groups.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { formatValue } from '../messages/text.ts';

const DETAILS: ContentDetails = {
  propertyAliases: {
    sessionId: 'groupId',
    label: 'subject',
    replyToGroupId: 'replyToSessionId',
    deadLetterReason: 'DeadLetterReason',
    deadLetterErrorDescription: 'DeadLetterErrorDescription',
  },
  untracedProperties: [
    'deliveryCount',
    'sequenceNumber',
    'enqueuedTimeUtc',
    'enqueuedTime',
    'scheduledEnqueueTimeUtc',
    'scheduledEnqueueTime',
  ],
};

export function attributesOf({ applicationProperties }: ServiceBusMessage): Tags {
  return new Map(Array.from(applicationProperties, ([name, value]) => [name, formatValue(value)]));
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
    readProperties: () => ({
      ...propertiesOf(message),
      groupId: message.sessionId,
      contentEncoding: message.system.contentEncoding,
      timeToLive: message.system.timeToLiveMs?.toString(),
      deadLetterSource: message.facts.deadLetterSource,
    }),
    details: DETAILS,
  };
}

/** How Service Bus entities appear in message events. */
export function viewOf(registry: RegistryView): ProtocolView {
  return {
    ...PLAIN_VIEW,
    transitOf(channel) {
      const entity = findEntity(registry, keyOfChannel(channel.slice(PREFIX.length)));
      if (entity === undefined || channel === entity.transferDeadLetters) return undefined;
      const { forwardTo, forwardDeadLetteredMessagesTo } = entity.settings;
      const target = channel === entity.deadLetters ? forwardDeadLetteredMessagesTo : forwardTo;
      return entity.kind === 'topic' || target !== '' ? 'forwarding' : undefined;
    },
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
    unsearchedProperties: ['timeToLive', 'deadLetterSource'],
    leaseTerm: 'lock',
    deliveryLimitTerm: 'MaxDeliveryCount',
    needsGroupLock: true,
    groupTerm: 'session',
    parkedTerm: 'deferred',
    prefetchTerm: 'link credit',
  };
}
