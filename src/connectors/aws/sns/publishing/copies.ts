// Decides what each subscription gets of a publication, and builds those messages.
import { runAtOnce, type Steps } from '../../../../base/slices.ts';
import type { Drop } from '../../../../core/drop-reasons.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import { endpointName } from '../../../../transport/outgoing/post-events.ts';
import { deliveryChannel, topicArn } from '../../shared/names.ts';
import { ATTRIBUTES_MAX } from '../../sqs/messages/message-attributes.ts';
import { webhookCopy } from '../webhooks/webhook-copy.ts';
import { md5Hex } from '../../wire/md5.ts';
import { attributeSize } from '../../wire/message-attributes.ts';
import { recipientProblem, type CapturedCopy } from '../capture/capture.ts';
import { contentBytes, isLegalForSqs } from './content-bytes.ts';
import { textFor, type Content, type Publication } from './publication.ts';
import {
  provenanceOf,
  reportCopyDrop,
  reportMissed,
  reportPublished,
  reportTopicDrop,
} from './publish-events.ts';
import { deliveredPieces, joined, lengthOf, queueCopy, signatureFor, type QueueDraft } from './queue-copy.ts';
import type { Subscription } from '../subscriptions/subscription.ts';
import type { Topic } from '../topics/topic-registry.ts';
import { isInternalSubscriptionName } from '../../../../core/channel-name.ts';
import { topicResource } from '../../shared/access/requirements.ts';
import { SNS_POINTS } from '../strict-points.ts';
import { senderRefusal } from '../../sqs/queues/sender-policy.ts';
import type { PublishContext } from './context.ts';
import type { PlannedCopy } from '../../../kit/fan-out/parts.ts';

const COPIES_PER_STEP = 8;

/** The copy of a message for one subscription. */
export interface Copy {
  readonly message: OutgoingMessage;
  readonly subscription: Subscription;
  readonly content: Content;
}

/** A copy before it is built. */
export interface Planned extends PlannedCopy {
  /** `webhook`: it goes to the subscription's delivery queue. */
  readonly draft: QueueDraft | 'webhook';
  readonly subscription: Subscription;
  readonly content: Content;
}

/** An estimate of a copy's ids, checksums and tags. */
const COPY_OVERHEAD_BYTES = 256;

const NOT_LIVE = 'the subscription takes no new messages, because of its replay policy';

export function* planCopies(
  services: PublishContext,
  topic: Topic,
  publications: readonly Publication[],
  captured: CapturedCopy[],
): Steps<readonly Planned[]> {
  const planned: Planned[] = [];
  for (const publication of publications)
    yield* addCopies(services, topic, publication, { planned, captured });
  return planned;
}

export function planOf(draft: Planned['draft'], subscription: Subscription, content: Content): Planned {
  const isWebhook = draft === 'webhook';
  const channel = isWebhook ? deliveryChannel(subscription.key) : draft.queue.channel;
  const bodyBytes = isWebhook ? contentBytes(content).bytes.length : lengthOf(draft.pieces);
  let otherBytes = COPY_OVERHEAD_BYTES;
  if (isWebhook || subscription.raw)
    for (const attribute of content.attributes) otherBytes += attributeSize(attribute);
  return { draft, subscription, content, channel, bodyBytes, otherBytes, isShared: false };
}

/** Adds a publication's copies for the subscriptions of its topic. */
export function* addCopies(
  services: PublishContext,
  topic: Topic,
  publication: Publication,
  { planned: into, captured }: { readonly planned: Planned[]; readonly captured: CapturedCopy[] },
): Steps {
  // Shared by the subscriptions, except in the rare case that a protocol has its own text.
  let content: Content | undefined;
  const served = services.topics.mayHaveDuplicates(topic.name) ? new Set<string>() : undefined;
  const { isObserved } = services.events;
  const { messageId } = publication;
  let count = 0;
  if (isObserved) reportPublished(services, topic.name, publication);
  for (const subscription of [...services.topics.subscriptionsOf(topic.name)]) {
    if (++count % COPIES_PER_STEP === 0) yield;
    if (!subscription.confirmed || !subscription.live) {
      const reason = subscription.confirmed ? NOT_LIVE : 'the subscription is not confirmed';
      reportCopyDrop(services, subscription, messageId, { dropReason: 'inactive-subscriber', reason });
      continue;
    }
    const text = textFor(publication, subscription.structureKey);
    if (subscription.filter !== undefined && !publication.values.passes(subscription.filter, text)) {
      services.counters.fanOutFiltered++;
      if (isObserved) {
        const reason = publication.values.explain(subscription.filter, text);
        reportMissed(services, subscription, messageId, { event: 'filtered', reason });
      }
      continue;
    }
    if (served !== undefined && subscription.queueName !== undefined) {
      // A queue that is subscribed twice gets one copy in each format.
      const copy = `${subscription.queueName} ${String(subscription.raw)}`;
      if (served.has(copy)) continue;
      served.add(copy);
    }
    if (content?.text !== text) content = contentOf(publication, text);
    if (subscription.captured && recipientProblem(services, subscription.record) === undefined) {
      captured.push({ subscription, content, isStructured: publication.structured !== undefined });
      continue;
    }
    const draft = draftOrDeadLetter(services, subscription, content);
    if (draft !== undefined) into.push(planOf(draft, subscription, content));
  }
  if (count === 0)
    reportTopicDrop(services, topic.name, messageId, {
      dropReason: 'unrouted',
      reason: 'the topic has no subscriptions',
    });
}

/** The subscriptions that get a copy or a dead letter of a publication, each with the queue that it goes to, if any. */
export function plannedFor(
  services: PublishContext,
  topic: Topic,
  publication: Publication,
): readonly {
  readonly subscription: Subscription;
  readonly queue?: string | undefined;
  readonly bytes?: number;
}[] {
  const planned: Planned[] = [];
  const captured: CapturedCopy[] = [];
  runAtOnce(addCopies(services, topic, publication, { planned, captured }));
  return [
    ...planned.map(({ subscription, draft, bodyBytes }) => ({
      subscription,
      queue: draft === 'webhook' ? undefined : draft.queue.name,
      bytes: bodyBytes,
    })),
    ...captured,
  ];
}

/** Builds the planned copies. Raw copies of one message share its body, which is hashed only once. */
export function* buildCopies(
  services: PublishContext,
  planned: readonly Planned[],
): Steps<readonly OutgoingMessage[]> {
  let hashed: Buffer | undefined;
  let md5 = '';
  const messages: OutgoingMessage[] = [];
  for (const { draft, subscription, content } of planned) {
    if (draft === 'webhook') messages.push(webhookCopyFor(services, subscription, content));
    else {
      const body = joined(draft.pieces);
      if (body !== hashed) md5 = md5Hex((hashed = body));
      messages.push(queueCopy(services, draft, body, md5));
    }
    if (messages.length % COPIES_PER_STEP === 0) yield;
  }
  return messages;
}

/** Builds all copies in this tick, for a caller that stores them in one journal entry. */
export function copiesAtOnce(services: PublishContext, planned: readonly Planned[]): readonly Copy[] {
  return runAtOnce(buildCopies(services, planned)).map((message, i) => {
    const { subscription, content } = planned[i] as Planned;
    return { message, subscription, content };
  });
}

function webhookCopyFor(
  services: PublishContext,
  subscription: Subscription,
  content: Content,
): OutgoingMessage {
  const { key, record } = subscription;
  const copy = webhookCopy(deliveryChannel(key), services.config, record.topic, content);
  const provenance = provenanceOf(services, subscription, content);
  return provenance === undefined
    ? copy
    : { ...copy, provenance: { ...provenance, consumer: endpointName(record.endpoint) } };
}

/** The copy or dead letter to store for a subscription. Undefined if neither has a queue to go to. */
export function copyOrDeadLetter(
  services: PublishContext,
  subscription: Subscription,
  content: Content,
): OutgoingMessage | undefined {
  const draft = draftOrDeadLetter(services, subscription, content);
  return draft === 'webhook'
    ? webhookCopyFor(services, subscription, content)
    : draft && queueCopy(services, draft);
}

function draftOrDeadLetter(
  services: PublishContext,
  subscription: Subscription,
  content: Content,
): Planned['draft'] | undefined {
  const draft = draftFor(services, subscription, content);
  if (draft === 'webhook' || !('dropReason' in draft)) return draft;
  const deadLetter = deadLetterDraft(services, subscription, content, draft.reason);
  if (deadLetter !== undefined) return deadLetter;
  services.counters.fanOutDropped++;
  reportCopyDrop(services, subscription, content.messageId, draft);
  return undefined;
}

export function contentOf(publication: Publication, text: string): Content {
  const { messageId, timestamp, subject, attributes, senderId } = publication;
  const { groupId, dedupId, traceHeader, sequenceNumber: number } = publication;
  return {
    messageId,
    timestamp,
    subject,
    text,
    attributes,
    senderId,
    groupId,
    dedupId,
    traceHeader,
    sequenceNumber: number,
    note: publication.note,
  };
}

/** The message for one subscription, or the reason why it cannot get it. */
function draftFor(
  services: PublishContext,
  subscription: Subscription,
  content: Content,
): Planned['draft'] | Drop {
  const { queueName, raw, record } = subscription;
  if (subscription.captured)
    return {
      dropReason: 'inactive-subscriber',
      reason: recipientProblem(services, record) ?? 'the endpoint takes no messages',
    };
  if (queueName === undefined) return 'webhook';
  const queue = services.queues.find(queueName);
  if (queue === undefined)
    return { dropReason: 'target-missing', reason: `the subscribed queue '${queueName}' does not exist` };
  const refusal = senderRefusal(services, queue, topicArn(services.config, record.topic));
  if (refusal !== undefined) return { dropReason: 'undeliverable', reason: refusal };
  if (raw && content.attributes.length > ATTRIBUTES_MAX && !isInternalSubscriptionName(queueName))
    return {
      dropReason: 'undeliverable',
      reason: `a raw delivery may have ${ATTRIBUTES_MAX} attributes, and the message has ${content.attributes.length}`,
    };
  if (raw && !isLegalForSqs(content) && !isInternalSubscriptionName(queueName)) {
    const reason = `a raw message has characters that the queue '${queueName}' does not allow`;
    const problem = `AWS would not deliver a message of the topic '${record.topic}': ${reason}.`;
    const point = SNS_POINTS['sns-raw-characters'];
    if (services.strict.applies(point, topicResource(record.topic), problem))
      return { dropReason: 'undeliverable', reason: reason + services.strict.label(point) };
  }
  const pieces = queueBody(services, subscription, content);
  let bytes = lengthOf(pieces);
  if (raw) for (const attribute of content.attributes) bytes += attributeSize(attribute);
  const plainBody = raw && contentBytes(content).plain;
  return bytes <= queue.messageBytesMax
    ? { queue, subscription, content, pieces, plainBody }
    : {
        dropReason: 'undeliverable',
        reason: `its ${bytes} bytes exceed the queue's MaximumMessageSize of ${queue.messageBytesMax}`,
      };
}

/** Queue deliveries are signed only if configured, because signing costs more than everything else. */
function queueBody(
  services: PublishContext,
  subscription: Subscription,
  content: Content,
): readonly Buffer[] {
  const sign =
    services.config.signQueueDeliveries && !subscription.raw && content.sequenceNumber === undefined;
  const signed = sign ? signatureFor(services, subscription, content) : undefined;
  return deliveredPieces(services, subscription, content, signed);
}

/** The message for a subscription's dead-letter queue. Undefined if that queue is unset or missing. */
export function deadLetterDraft(
  services: PublishContext,
  subscription: Subscription,
  content: Content,
  reason: string,
): QueueDraft | undefined {
  const { deadLetterQueue } = subscription;
  const queue = deadLetterQueue === undefined ? undefined : services.queues.find(deadLetterQueue);
  if (queue === undefined) return undefined;
  services.counters.fanOutDeadLettered++;
  if (services.events.isObserved)
    reportMissed(services, subscription, content.messageId, {
      event: 'dead-lettered',
      reason,
      target: queue.channel,
      attempt: 0,
    });
  const failure = { reason, attempts: 0 };
  return { queue, subscription, content, pieces: queueBody(services, subscription, content), failure };
}
