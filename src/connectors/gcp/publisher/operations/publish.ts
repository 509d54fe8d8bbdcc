import { reportDroppedByTopic } from '../../messages/message-events.ts';
import { outgoingMessages, type PublishBatch } from '../../messages/message-mapping.ts';
import { PackedPublish } from '../../messages/packed-publish.ts';
import type { SubscriptionInfo, TopicInfo } from '../../registry/records.ts';
import { subscriptionChannel, topicChannel } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import { checkPublishStrictly } from '../../strict/request-rules.ts';
import { encodePublishResponse, type PublishedMessage, type PublishRequestView } from '../../wire/publish.ts';
import { checkRequest, hasPublishSteps } from '../publish-checks.ts';
import { mapInSteps, runInSlices, type Steps } from '../../../../base/slices.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { appendFanOut } from '../../../kit/fan-out/fan-out.ts';
import { decodeMessageFields } from '../../wire/message-fields.ts';
import { compileFilter } from '../../messages/filter.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';

/** A batch that makes more copies is stored in parts, because writing one entry holds up all other clients. */
const COPIES_PER_ENTRY = 20_000;

/**
 * Stores a batch in the topic's log and, in the same entry, in the queues of its subscriptions: each message in all or none. Answers
 * when it is durable.
 */
export async function publish(services: GcpServices, request: PublishRequestView): Promise<Buffer> {
  const { catalog, clock, config, counters, messageIds: ids } = services;
  const topic = catalog.requireTopic(request.topic);
  checkRequest(request, config.maxMessageBytes);
  checkPublishStrictly(services.strict, request);
  const idsReady = ids.ready?.(request.count);
  if (idsReady !== undefined) await idsReady;
  if (hasPublishSteps(topic)) return publishStepwise(services, topic, request.messages);
  const packed = pack(services, topic, request);
  if (packed !== undefined) {
    await services.broker.appendPacked(packed);
    counters.published += request.count;
    return packed.response;
  }
  const { id } = topic;
  const { messages } = request;
  const messageIds = messages.map(() => ids.next());
  await append(services, topic, {
    channel: topicChannel(id),
    messages,
    messageIds,
    publishTime: clock.now(),
  });
  counters.published += messages.length;
  return encodePublishResponse(messageIds);
}

/** Returns undefined if the messages are needed as objects: for their events, for faults, or to be stored in parts. */
function pack(
  services: GcpServices,
  topic: TopicInfo,
  request: PublishRequestView,
): PackedPublish | undefined {
  const { clock, events, faults, messageIds } = services;
  const { outline, count } = request;
  if (outline === undefined || events.isObserved || faults?.isActive === true) return undefined;
  const firstId = count <= messagesPerEntry(services, topic) ? messageIds.nextRun?.(count) : undefined;
  if (firstId === undefined) return undefined;
  return new PackedPublish(request, outline, {
    channel: topicChannel(topic.id),
    firstId,
    publishTime: clock.now(),
  });
}

function messagesPerEntry({ catalog }: GcpServices, topic: TopicInfo): number {
  return Math.ceil(COPIES_PER_ENTRY / catalog.subscriptionCountOf(topic.id));
}

function append(services: GcpServices, topic: TopicInfo, batch: PublishBatch): Promise<unknown> {
  const { broker, faults, client } = services;
  // With the id outside the origin bytes, the core reports events without decoding them.
  const events = outgoingMessages(
    batch,
    services.events.isObserved ? { clientId: client.clientId } : undefined,
  );
  const size = messagesPerEntry(services, topic);
  const store = (): Promise<unknown> =>
    events.length <= size ? broker.append(events) : appendInParts(services, topic, events);
  if (faults?.isActive !== true) return store();
  const subjects = batch.messageIds.map(
    (messageId) => ({ resource: batch.channel, messageId, resourceKind: 'log' }) as const,
  );
  return faults.calls.run({ operation: 'send', subjects }, store);
}

async function appendInParts(
  services: GcpServices,
  topic: TopicInfo,
  events: readonly OutgoingMessage[],
): Promise<void> {
  const unreached = await runInSlices(unreachedBy(events, services.catalog.subscriptionsOf(topic.id)));
  const subscribers = { eventsPerEntry: messagesPerEntry(services, topic), unreached };
  await appendFanOut(services, services.broker, events, subscribers);
}

/** The queues of the subscriptions whose filters take none of the messages. */
function* unreachedBy(
  events: readonly OutgoingMessage[],
  subscriptions: Iterable<SubscriptionInfo>,
): Steps<ChannelName[]> {
  const unreached: ChannelName[] = [];
  let all: readonly ReadonlyMap<string, string>[] | undefined;
  for (const { id, resource } of [...subscriptions]) {
    if (resource.filter === '') continue;
    all ??= yield* mapInSteps(
      events,
      (event) => decodeMessageFields(event.origin?.bytes ?? new Uint8Array()).attributes,
    );
    if (!all.some(compileFilter(resource.filter))) unreached.push(subscriptionChannel(id));
    yield;
  }
  return unreached;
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
  await append(services, topic, {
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
