import type { BrowsedMessage } from '../../../core/browse-types.ts';
import { PARKED } from '../../../core/commit-types.ts';
import { as } from '../../../transport/amqp10/types/value.ts';
import {
  changesOf,
  formerName,
  type DeadLetterOrigin,
  type MessageFormat,
  type QueuePlace,
} from '../../kit/resources/message-format.ts';
import { findEntity } from '../entities/entity.ts';
import { channelOf, keyOfChannel, PREFIX } from '../entities/names.ts';
import { sessionChannel } from '../../kit/session-groups.ts';
import { DEAD_LETTER_DESCRIPTION, DEAD_LETTER_REASON } from '../messages/dead-letters.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { ORIGIN_PROTOCOL } from '../messages/origin.ts';
import { attributesOf, propertiesOf } from '../tracing/view.ts';
import { propertyTypeOf, propertyValueOf } from './typed-properties.ts';

/** A message that an operator sends again has no history. */
export const FORGOTTEN_FACTS = {
  hops: undefined,
  deadLetterSource: undefined,
  deliveries: undefined,
  sequence: undefined,
  enqueuedAt: undefined,
};

/** The messages of Service Bus entities. A redriven message keeps its id and session, and loses the reason for its dead-lettering. */
export const FORMAT: MessageFormat = {
  protocol: ORIGIN_PROTOCOL,
  show(browsed, queue) {
    const message = ServiceBusMessage.fromStored(browsed.message, browsed.channel);
    const { timeToLiveMs, scheduledAt } = message.system;
    const texts = propertiesOf(message);
    return {
      messageId: message.messageId,
      body: message.body.bytes,
      attributes: attributesOf(message),
      attributeTypes: new Map(
        Array.from(message.applicationProperties, ([name, value]) => [name, propertyTypeOf(value)]),
      ),
      groupId: message.sessionId,
      properties: {
        sequenceNumber: String(browsed.sequence),
        state: stateOf(browsed),
        ...texts,
        timeToLive: timeToLiveMs === undefined ? undefined : `PT${timeToLiveMs / 1_000}S`,
        scheduledEnqueueTime: scheduledAt === undefined ? undefined : new Date(scheduledAt).toJSON(),
        deadLetterSource: message.facts.deadLetterSource,
      },
      searchTexts: [...Object.values(texts), message.sessionId],
      encodedProperties: message.content.origin.bytes,
      deadLetter: deadLetterOf(message, queue),
    };
  },
  rewrite(browsed, { shown, edit }) {
    const message = ServiceBusMessage.fromStored(browsed.message, browsed.channel);
    const edited = Array.from(changesOf(shown.attributes, edit?.attributes), ([name, text]) => {
      const type = shown.attributeTypes?.get(
        formerName(name, shown.attributes, edit?.attributes ?? shown.attributes),
      );
      return [name, text === undefined ? undefined : propertyValueOf(name, text, type)] as const;
    });
    const reasons = shown.deadLetter === undefined ? [] : [DEAD_LETTER_REASON, DEAD_LETTER_DESCRIPTION];
    const applicationProperties = [...edited, ...reasons.map((name) => [name, undefined] as const)];
    const changed = message.with({ applicationProperties, facts: FORGOTTEN_FACTS });
    return { ...changed.content, body: edit?.body ?? shown.body, clientId: browsed.message.clientId };
  },
  placeOf({ broker, channel }, sessionId) {
    const entity = findEntity(broker.registry, channel.slice(PREFIX.length));
    return entity?.settings.requiresSession === true ? sessionChannel(channel, sessionId) : channel;
  },
  ungroupedProblem({ broker, channel }) {
    return findEntity(broker.registry, channel.slice(PREFIX.length))?.settings.requiresSession === true
      ? `'${channel}' requires sessions, so no Service Bus receiver gets a message without a session id.`
      : undefined;
  },
};

function stateOf({ state, delayedTo }: BrowsedMessage): string {
  if (delayedTo === PARKED) return 'deferred';
  return state === 'delayed' ? 'scheduled' : 'active';
}

function deadLetterOf(
  { applicationProperties, facts }: ServiceBusMessage,
  { channel }: QueuePlace,
): DeadLetterOrigin | undefined {
  const own = channelOf(keyOfChannel(channel.slice(PREFIX.length)));
  const forwardedFrom =
    facts.deadLetterSource === undefined ? undefined : channelOf(facts.deadLetterSource.toLowerCase());
  const source = own === channel ? forwardedFrom : own;
  if (source === undefined) return undefined;
  const words = [DEAD_LETTER_REASON, DEAD_LETTER_DESCRIPTION].flatMap(
    (name) => as.text(applicationProperties.get(name)) || [],
  );
  return {
    source,
    reason: words.join(': ') || 'a receiver dead-lettered it without a reason',
    deliveryCount: facts.deliveries,
  };
}
