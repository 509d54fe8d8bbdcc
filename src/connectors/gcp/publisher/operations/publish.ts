import { reportDroppedByTopic } from '../../messages/message-events.js';
import { outgoingMessages, type PublishBatch } from '../../messages/message-mapping.js';
import type { TopicInfo } from '../../registry/records.js';
import { topicChannel } from '../../names/resource-names.js';
import type { GcpServices } from '../../services.js';
import { encodePublishResponse, type PublishedMessage, type PublishRequestView } from '../../wire/publish.js';
import { checkRequest, hasPublishSteps } from '../publish-checks.js';

/**
 * Stores a batch in the topic's log and, in the same entry, in the queues of its subscriptions: all or nothing. Answers
 * when it is durable.
 */
export async function publish(services: GcpServices, request: PublishRequestView): Promise<Buffer> {
  const { catalog, clock, config, counters, messageIds: ids } = services;
  const topic = catalog.requireTopic(request.topic);
  checkRequest(request, config.maxMessageBytes);
  const idsReady = ids.ready?.(request.messages.length);
  if (idsReady !== undefined) await idsReady;
  if (hasPublishSteps(topic)) return publishStepwise(services, topic, request.messages);
  const { id } = topic;
  const { messages } = request;
  const messageIds = messages.map(() => ids.next());
  await append(services, { channel: topicChannel(id), messages, messageIds, publishTime: clock.now() });
  counters.published += messages.length;
  return encodePublishResponse(messageIds);
}

function append(services: GcpServices, batch: PublishBatch): Promise<unknown> {
  const { broker, faults, client } = services;
  // With the id outside the origin bytes, the core reports events without decoding them.
  const events = outgoingMessages(
    batch,
    services.events.isObserved ? { clientId: client?.clientId } : undefined,
  );
  if (faults?.isActive !== true) return broker.append(events);
  const subjects = batch.messageIds.map(
    (messageId) => ({ resource: batch.channel, messageId, resourceKind: 'log' }) as const,
  );
  return faults.calls.run({ operation: 'send', subjects }, () => broker.append(events));
}

/** Publishes through the schema and transform steps. A message that they drop still gets an id. */
async function publishStepwise(
  services: GcpServices,
  topic: TopicInfo,
  published: readonly PublishedMessage[],
): Promise<Buffer> {
  const { clock, counters, extensions, messageIds: ids } = services;
  let messages: readonly (PublishedMessage | undefined)[] = published;
  for (const step of extensions.publishSteps) messages = await step(topic, messages);
  const messageIds = published.map(() => ids.next());
  const kept = messages.flatMap((message, i) => (message === undefined ? [] : [{ message, i }]));
  await append(services, {
    channel: topicChannel(topic.id),
    messages: kept.map(({ message }) => message),
    messageIds: kept.map(({ i }) => messageIds[i] ?? ''),
    publishTime: clock.now(),
  });
  for (const [i, message] of published.entries())
    if (messages[i] === undefined)
      reportDroppedByTopic(services, topicChannel(topic.id), messageIds[i] ?? '', message);
  counters.published += kept.length;
  return encodePublishResponse(messageIds);
}
