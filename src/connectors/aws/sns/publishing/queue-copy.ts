import { asSideCopy, type OutgoingMessage, type Tags } from '../../../../core/message.ts';
import { deliveryChannel, queueChannel, topicArn } from '../../shared/names.ts';
import { configFor } from '../../shared/namespaces.ts';
import { ATTRIBUTES_MAX } from '../../sqs/messages/message-attributes.ts';
import { SYSTEM_TAGS } from '../../sqs/messages/message-tags.ts';
import { placeOf } from '../../sqs/messages/outgoing-message.ts';
import type { Queue, QueueContext } from '../../sqs/queues/queue-registry.ts';
import { md5Hex } from '../../wire/md5.ts';
import { encodeAttributes } from '../../wire/message-attributes.ts';
import { encodeOrigin } from '../../wire/origin.ts';
import { contentBytes } from './content-bytes.ts';
import { notificationPieces, notificationToSign, unsubscribeField, type Signed } from './notification.ts';
import { provenanceOf } from './publish-events.ts';
import type { Content } from './publication.ts';
import type { Subscription, SubscriptionRecord } from '../subscriptions/subscription.ts';
import type { PublishContext } from './context.ts';
import type { AwsContext } from '../../shared/context.ts';

/** The attribute that marks a replayed message in raw delivery. */
const REPLAYED = { name: 'Replayed', dataType: 'String', value: 'true' } as const;

/** The delivered body in UTF-8: the message itself for raw delivery, otherwise a `Notification`. */
export function deliveredBytes(
  services: AwsContext,
  subscription: Subscription,
  content: Content,
  signed: Signed | undefined,
): Buffer {
  return joined(deliveredPieces(services, subscription, content, signed));
}

export function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces);
}

export function lengthOf(pieces: readonly Buffer[]): number {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  return length;
}

/** Like `deliveredBytes`, but it copies nothing of the message. */
export function deliveredPieces(
  services: AwsContext,
  subscription: Subscription,
  content: Content,
  signed: Signed | undefined,
): readonly Buffer[] {
  if (subscription.raw) return [contentBytes(content).bytes];
  const { config } = services;
  const { record } = subscription;
  return notificationPieces(content, {
    topicArn: topicArn(configFor(config, record), record.topic),
    unsubscribe: unsubscribeLink(services, subscription),
    signed,
  });
}

/** Caches each subscription's encoded `UnsubscribeURL` field, which is the same for every message. */
const UNSUBSCRIBE = new WeakMap<
  Subscription,
  { readonly origin: string; readonly region: string; readonly field: Buffer }
>();

function unsubscribeLink(services: AwsContext, subscription: Subscription): Buffer {
  const origin = linkOrigin(services, subscription.record);
  const config = configFor(services.config, subscription.record);
  const { region } = config;
  const known = UNSUBSCRIBE.get(subscription);
  if (known?.origin === origin && known.region === region) return known.field;
  const arn = topicArn(config, subscription.key);
  const { linkToken } = subscription.record;
  const token = linkToken === undefined ? '' : `&Token=${linkToken}`;
  const field = unsubscribeField(`${origin}/?Action=Unsubscribe&SubscriptionArn=${arn}${token}`);
  UNSUBSCRIBE.set(subscription, { origin, region, field });
  return field;
}

const OWN_MACHINE = 'https://localhost:';

/** The base URL of links in deliveries: the advertised URL, or else the host that the subscriber used. */
export function linkOrigin(
  { config, origin }: Pick<AwsContext, 'config' | 'origin'>,
  record: SubscriptionRecord,
): string {
  if (config.advertisedUrl !== '' || record.origin === undefined) return origin();
  // A subscription that was made on a secured broker's own machine may deliver to another.
  return record.origin.startsWith(OWN_MACHINE) && !origin().includes('//localhost:')
    ? origin()
    : record.origin;
}

/** The `SigningCertURL` of a document whose other links begin with `origin`. */
export function certificateUrl({ config, signing }: PublishContext, origin: string): string {
  return (
    (config.snsCertUrlHost === '' ? origin : `https://${config.snsCertUrlHost}`) + signing.certificatePath
  );
}

/** Signs a subscription's `Notification`. Await `signing.ready` first, so that the key exists. */
export function signatureFor(services: PublishContext, subscription: Subscription, content: Content): Signed {
  const { config, signing, topics } = services;
  const { topic } = subscription.record;
  const version = topics.find(topic)?.record.attributes['SignatureVersion'] === '2' ? '2' : '1';
  const toSign = notificationToSign(content, topicArn(configFor(config, subscription.record), topic));
  return {
    version,
    // One signature serves all subscriptions of a message that get the same text.
    signature: signing.sign(toSign, version),
    certificateUrl: certificateUrl(services, linkOrigin(services, subscription.record)),
  };
}

/** Adds the `Replayed` attribute if there is room, because a raw delivery has no document to say so. */
function withReplayed(attributes: Content['attributes']): Content['attributes'] {
  const free = attributes.length < ATTRIBUTES_MAX && !attributes.some(({ name }) => name === REPLAYED.name);
  return free ? [...attributes, REPLAYED] : attributes;
}

/** A copy for a queue, before its body is joined and its checksum is computed. */
export interface QueueDraft {
  readonly queue: Queue;
  readonly subscription: Subscription;
  readonly content: Content;
  readonly pieces: readonly Buffer[];
  /** The body needs no escaping in JSON. Absent if unknown. */
  readonly plainBody?: boolean;
  /** Set for a dead letter. */
  readonly failure?: { readonly reason: string; readonly attempts: number };
}

/** Builds the message for a queue: its body and its SQS metadata. */
export function queueCopy(
  services: QueueContext,
  draft: QueueDraft,
  body = joined(draft.pieces),
  bodyMd5 = md5Hex(body),
): OutgoingMessage {
  const { queue, subscription, content } = draft;
  const { raw, record } = subscription;
  // A FIFO topic's group id is dropped for a standard queue.
  const groupId = content.sequenceNumber !== undefined && !queue.fifo ? undefined : content.groupId;
  const attributes = raw && content.replayed === true ? withReplayed(content.attributes) : content.attributes;
  const canonical = raw && attributes.length > 0 ? encodeAttributes(attributes) : undefined;
  const id = services.ids.uuid();
  const dedupId = queue.fifo ? content.dedupId : undefined;
  const origin = encodeOrigin({
    messageId: id,
    bodyMd5,
    plainBody: draft.plainBody === true,
    sentAt: services.clock.now(),
    senderId: content.senderId,
    groupId,
    dedupId,
    traceHeader: content.traceHeader,
    topicArn: raw ? topicArn(configFor(services.config, record), record.topic) : undefined,
    subject: raw ? content.subject : undefined,
    attributes: canonical,
    attributesMd5: canonical === undefined ? undefined : md5Hex(canonical),
  });
  const provenance = provenanceOf(services, subscription, content);
  // A replayed message bypasses deduplication, however recently the original was delivered.
  const place = placeOf({ services }, queue, groupId, content.replayed === true ? undefined : dedupId);
  return {
    channel: place.channel,
    dedupId: place.dedupId,
    body,
    id,
    clientId: content.senderId,
    note: content.note,
    tags: tagsOf(draft),
    origin: { protocol: 'aws', bytes: origin },
    policy: queue.delayMs === 0 ? undefined : { delayMs: queue.delayMs },
    provenance: draft.failure === undefined ? provenance : asSideCopy(provenance),
  };
}

/** What the origin format has no field for. Stored tags are merged with the origin's. */
function tagsOf({ subscription, content, failure }: QueueDraft): Tags | undefined {
  const { raw, queueName, key } = subscription;
  const tags = raw ? new Map<string, string>([[SYSTEM_TAGS.snsMessageId, content.messageId]]) : undefined;
  if (failure === undefined) return tags;
  return (tags ?? new Map<string, string>())
    .set(
      SYSTEM_TAGS.deadLetterSource,
      queueName === undefined ? deliveryChannel(key) : queueChannel(queueName),
    )
    .set(SYSTEM_TAGS.deadLetterReason, failure.reason)
    .set(SYSTEM_TAGS.deadLetterAttempts, String(failure.attempts));
}
