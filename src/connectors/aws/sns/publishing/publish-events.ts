import type { Drop } from '../../../../core/drop-reasons.ts';
import type { Provenance } from '../../../../core/message.ts';
import {
  newEvent,
  type DropEvent,
  type EventDetails,
  type EventDraft,
} from '../../../../core/ports/observer.ts';
import { endpointName } from '../../../../transport/outgoing/post-events.ts';
import { topicResource } from '../../shared/access/requirements.ts';
import { attributeTexts, detailsOf } from '../../messages/event-views.ts';
import { queueChannel } from '../../shared/names.ts';
import type { Subscription } from '../subscriptions/subscription.ts';
import type { Content, Publication } from './publication.ts';
import type { AwsContext } from '../../shared/context.ts';

/* The events of an SNS publish. Those of a subscription are reported on its topic, with the endpoint as the consumer. */

type Services = Pick<AwsContext, 'events' | 'clock'>;

export function reportPublished(services: Services, topic: string, publication: Publication): void {
  services.events.emit(publishedEvent(services, topic, publication));
}

/** The publisher of a duplicate gets the id of the first message, so only its number tells the two apart. */
export function reportDuplicate(
  services: Services,
  topic: string,
  duplicate: Publication,
  firstId: string,
): void {
  const { events } = services;
  events.drop('duplicate', () => {
    const published = publishedEvent(services, topic, duplicate);
    published.messageId = firstId;
    published.publication = events.nextPublication();
    events.emit(published);
    const { at, resource, publication } = published;
    const reason = `duplicate of message ${firstId}, which had the same deduplication id "${duplicate.dedupId ?? ''}"`;
    return { at, resource, messageId: firstId, publication, reason };
  });
}

function publishedEvent({ clock }: Services, topic: string, publication: Publication): EventDraft {
  const event = newEvent('published', clock.now(), topicResource(topic), publication.messageId);
  event.client = publication.senderId;
  event.traceContext = publication.traceHeader;
  event.content = () => ({
    body: Buffer.from(publication.message),
    attributes: attributeTexts(publication.attributes),
    details: detailsOf(publication.attributes),
    readProperties: () => ({
      Subject: publication.subject,
      groupId: publication.groupId,
      SenderId: publication.senderId,
      MessageDeduplicationId: publication.dedupId,
      AWSTraceHeader: publication.traceHeader,
      ...protocolTexts(publication),
    }),
  });
  return event;
}

/** With `MessageStructure=json`, the texts besides the default one, so that a search finds a message that no subscription has taken. */
function protocolTexts({ structured = {} }: Publication): Record<string, string> {
  return Object.fromEntries(
    Object.entries(structured).flatMap(([protocol, text]) =>
      protocol !== 'default' && typeof text === 'string' ? [[`Message.${protocol}`, text]] : [],
    ),
  );
}

export function reportTopicDrop(
  { events, clock }: Services,
  topic: string,
  messageId: string,
  { dropReason, reason }: Drop,
): void {
  events.drop(dropReason, () => ({ at: clock.now(), resource: topicResource(topic), messageId, reason }));
}

/** Reports that a subscription gets no copy of a message. */
export function reportMissed(
  services: Services,
  subscription: Subscription,
  messageId: string,
  details: EventDetails & { readonly event: 'filtered' | 'dead-lettered' },
): void {
  services.events.report({ ...copyEvent(services, subscription, messageId), ...details });
}

export function reportCopyDrop(
  services: Services,
  subscription: Subscription,
  messageId: string,
  { dropReason, reason }: Drop,
): void {
  services.events.drop(dropReason, () => ({ ...copyEvent(services, subscription, messageId), reason }));
}

function copyEvent({ clock }: Services, { record, queueName }: Subscription, messageId: string): DropEvent {
  return {
    at: clock.now(),
    resource: topicResource(record.topic),
    messageId,
    consumer: endpointName(record.endpoint),
    target: queueName === undefined ? undefined : queueChannel(queueName),
  };
}

/** Links a subscription's copy to its publish. Undefined while events are not observed. */
export function provenanceOf(
  { events }: Services,
  { record }: Subscription,
  { messageId }: Content,
): Provenance | undefined {
  return events.isObserved ? { source: topicResource(record.topic), parentId: messageId } : undefined;
}
