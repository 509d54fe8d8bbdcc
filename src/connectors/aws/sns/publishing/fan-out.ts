import { runAtOnce, Slice, type Steps } from '../../../../base/slices.js';
import type { Drop } from '../../../../core/drop-reasons.js';
import { BrokerError } from '../../../../core/errors.js';
import type { OutgoingMessage } from '../../../../core/message.js';
import type { SendOutcome } from '../../../../core/queue-types.js';
import { endpointName } from '../../../../transport/outgoing/post-events.js';
import { archiveChannel, deliveryChannel, ledgerChannel, topicArn } from '../../names.js';
import type { AwsServices, Call } from '../../operation.js';
import { ATTRIBUTES_MAX } from '../../sqs/messages/message-attributes.js';
import { sequenceNumber } from '../../sqs/messages/sequence-number.js';
import { webhookCopy } from '../../webhooks/webhook-copy.js';
import { md5Hex } from '../../wire/md5.js';
import { attributeSize } from '../../wire/message-attributes.js';
import { archivedEvent } from '../archive/archive.js';
import { captureCopy, recipientProblem } from '../capture/capture.js';
import type { CapturedCopy } from '../capture/capture.js';
import { contentBytes, isLegalForSqs } from './content-bytes.js';
import { textFor } from './publication.js';
import type { Content, Publication } from './publication.js';
import {
  provenanceOf,
  reportCopyDrop,
  reportDuplicate,
  reportMissed,
  reportPublished,
  reportTopicDrop,
} from './publish-events.js';
import { deliveredBytes, queueCopy, signatureFor } from './queue-copy.js';
import type { QueueDraft } from './queue-copy.js';
import type { Subscription } from '../subscriptions/subscription.js';
import type { Topic } from '../topics/topic-registry.js';
import { isTapName } from '../../../../core/channel-name.js';
import type { Copies } from '../../../kit/portable/writer.js';
import type { PublishGrant } from '../../../../core/access/grants.js';
import { topicResource } from '../../access/requirements.js';
import { SNS_POINTS } from '../strict-points.js';
import { senderRefusal } from '../../sqs/queues/sender-policy.js';

/** Limits on the copies in one journal entry. A larger fan-out is split into several entries. */
const ENTRY_COPIES_MAX = 10_000;
const ENTRY_BYTES_MAX = 64 * 1024 * 1024;
const COPIES_PER_STEP = 8;

/** The result of publishing one message. */
export interface Published {
  readonly MessageId: string;
  readonly SequenceNumber: string | undefined;
}

/** The copy of a message for one subscription. */
interface Copy {
  readonly message: OutgoingMessage;
  readonly subscription: Subscription;
  readonly content: Content;
}

/** A copy before it is built. A `QueueDraft` still needs its checksum; a webhook message is complete. */
interface Planned {
  readonly draft: QueueDraft | OutgoingMessage;
  readonly subscription: Subscription;
  readonly content: Content;
}

/**
 * Stores a copy of each message for every subscription whose filter matches, in one journal entry if they
 * fit. As on AWS, a copy that its queue cannot accept goes to the subscription's dead-letter queue or is
 * dropped. Throws if the broker is unavailable, and publishing again then loses nothing.
 */
export async function deliver(
  call: Call,
  topic: Topic,
  publications: readonly Publication[],
): Promise<readonly Published[]> {
  const grant = call.services.grants.toPublish(call.client, 'queue', topicResource(topic.name));
  const { published } = call.services.counters;
  published.set(topic.name, (published.get(topic.name) ?? 0) + publications.length);
  if (topic.fifo && topic.archives) return deliverArchived(call.services, grant, topic, publications);
  if (topic.fifo) return deliverInOrder(call.services, grant, topic, publications);
  // In a cluster, this node may get requests before the controller has created the signing key.
  if (call.services.config.signQueueDeliveries) await call.services.signing.ready();
  const slice = new Slice();
  const captured: CapturedCopy[] = [];
  const building = slice.run(buildCopies(call.services, topic, publications, captured));
  const copies = building instanceof Promise ? await building : building;
  if (captured.length > 0) await call.services.signing.ready();
  await store(call.services, grant, copies, slice);
  for (const copy of captured) captureCopy(call.services, copy);
  return publications.map(({ messageId }) => ({ MessageId: messageId, SequenceNumber: undefined }));
}

/** Like `deliver` for a standard topic, but the caller stores the copies. */
export function copiesOf(services: AwsServices, topic: Topic, publication: Publication): Copies {
  // A route checks its owner's right to its target.
  const grant = services.grants.toPublish(undefined, 'queue', topicResource(topic.name));
  const { published } = services.counters;
  published.set(topic.name, (published.get(topic.name) ?? 0) + 1);
  const captured: CapturedCopy[] = [];
  const copies = runAtOnce(buildCopies(services, topic, [publication], captured));
  return {
    sends: copies.map(({ message }) => message),
    ready: captured.length > 0 ? services.signing.ready() : undefined,
    stored(outcomes) {
      for (const copy of captured) captureCopy(services, copy);
      return handleRefused(services, grant, copies, outcomes);
    },
  };
}

/** Publishes to an archived topic. Waits while a replay is switching to live messages. */
async function deliverArchived(
  services: AwsServices,
  grant: PublishGrant,
  topic: Topic,
  publications: readonly Publication[],
): Promise<readonly Published[]> {
  await services.replays.enter(topic.name);
  try {
    return await deliverInOrder(services, grant, topic, publications);
  } finally {
    services.replays.leave(topic.name);
  }
}

/**
 * Publishes to a FIFO topic, whose ledger queue detects duplicates and assigns sequence numbers. The check
 * and the send happen in one tick, so every queue gets the messages in publish order. The ledger records and
 * the copies share one journal entry, so an undelivered message is never treated as a duplicate.
 */
async function deliverInOrder(
  services: AwsServices,
  grant: PublishGrant,
  topic: Topic,
  publications: readonly Publication[],
): Promise<readonly Published[]> {
  const ledger = ledgerChannel(topic.name);
  const { createdAt } = topic.record;
  if (grant.queueStats(ledger) === undefined) await services.topics.restoreLedger(topic.name);
  const { heldPublishes } = services.topics;
  while (heldPublishes.has(topic.name)) await heldPublishes.get(topic.name);
  const planned: Planned[] = [];
  const notes: OutgoingMessage[] = [];
  const archives = grant.logStats(archiveChannel(topic.name)) !== undefined;
  const append: OutgoingMessage[] = [];
  const seen = new Set<string>();
  let next = (grant.queueStats(ledger)?.lastSequence ?? 0) + 1;
  for (const publication of publications) {
    const { dedupId = '', groupId = '', messageId } = publication;
    // Neither id can contain a space, so ids of different groups cannot collide.
    const scoped = topic.dedupPerGroup ? `${groupId} ${dedupId}` : dedupId;
    notes.push({ channel: ledger, body: NO_BODY, id: messageId, dedupId: scoped });
    if (seen.has(scoped) || grant.remembers(ledger, scoped)) continue;
    seen.add(scoped);
    publication.sequenceNumber = sequenceNumber(createdAt, next++);
    runAtOnce(addCopies(services, topic, publication, { planned, captured: [] }));
    if (archives) {
      const content = contentOf(publication, textFor(publication, 'sqs'));
      append.push(archivedEvent(services.config, topic.name, content));
    }
  }
  const copies = runAtOnce(written(services, planned));
  const sending = grant.send([...notes, ...copies.map(({ message }) => message)], {
    append,
    together: true,
    isMove: publications.every(({ isMove }) => isMove === true),
    onlyAsLeader: true,
  });
  // A partition holds sends while it applies a change of the catalog. The ledger does not show their ids and numbers until then.
  if (services.placement !== undefined && (grant.queueStats(ledger)?.lastSequence ?? 0) < next - 1)
    heldPublishes.set(
      topic.name,
      Promise.allSettled([sending]).then(() => heldPublishes.delete(topic.name)),
    );
  const outcomes = await sending;
  await handleRefused(services, grant, copies, outcomes.slice(notes.length));
  return notes.map((_, i) => {
    const outcome = outcomes[i];
    if (outcome?.ok !== true)
      throw outcome?.error ?? new BrokerError('internal', 'The broker returned no result for a sent message');
    if (outcome.duplicate) reportDuplicate(services, topic.name, publications[i] as Publication, outcome.id);
    return { MessageId: outcome.id, SequenceNumber: sequenceNumber(createdAt, outcome.sequence) };
  });
}

type CopyServices = Omit<AwsServices, 'webhooks' | 'replays'>;

const TOGETHER = { together: true } as const;
const NOT_LIVE = 'the subscription takes no new messages, because of its replay policy';
const NO_BODY = Buffer.alloc(0);

function* buildCopies(
  services: AwsServices,
  topic: Topic,
  publications: readonly Publication[],
  captured: CapturedCopy[],
): Steps<readonly Copy[]> {
  const planned: Planned[] = [];
  for (const publication of publications)
    yield* addCopies(services, topic, publication, { planned, captured });
  return yield* written(services, planned);
}

/** Adds a publication's copies for the subscriptions of its topic. */
function* addCopies(
  services: AwsServices,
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
    if (draft !== undefined) into.push({ draft, subscription, content });
  }
  if (count === 0)
    reportTopicDrop(services, topic.name, messageId, {
      dropReason: 'unrouted',
      reason: 'the topic has no subscriptions',
    });
}

/** The subscriptions that get a copy or a dead letter of a publication, each with the queue that it goes to, if any. */
export function plannedFor(
  services: AwsServices,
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
    ...planned.map(({ subscription, draft }) => ({
      subscription,
      queue: isDraft(draft) ? draft.queue.name : undefined,
      bytes: draft.body.length,
    })),
    ...captured,
  ];
}

/** Builds the planned copies. Raw copies of one message share its body, which is hashed only once. */
function* written(services: CopyServices, planned: readonly Planned[]): Steps<readonly Copy[]> {
  let hashed: Buffer | undefined;
  let md5 = '';
  const copies: Copy[] = [];
  for (const { draft, subscription, content } of planned) {
    if (isDraft(draft) && draft.body !== hashed) md5 = md5Hex((hashed = draft.body));
    const message = isDraft(draft) ? queueCopy(services, draft, md5) : draft;
    if (copies.push({ message, subscription, content }) % COPIES_PER_STEP === 0) yield;
  }
  return copies;
}

function isDraft(draft: QueueDraft | OutgoingMessage): draft is QueueDraft {
  return 'queue' in draft;
}

/** The copy or dead letter to store for a subscription. Undefined if neither has a queue to go to. */
export function copyOrDeadLetter(
  services: CopyServices,
  subscription: Subscription,
  content: Content,
): OutgoingMessage | undefined {
  const draft = draftOrDeadLetter(services, subscription, content);
  return draft !== undefined && isDraft(draft) ? queueCopy(services, draft, md5Hex(draft.body)) : draft;
}

function draftOrDeadLetter(
  services: CopyServices,
  subscription: Subscription,
  content: Content,
): QueueDraft | OutgoingMessage | undefined {
  const draft = draftFor(services, subscription, content);
  if (!('dropReason' in draft)) return draft;
  const deadLetter = deadLetterDraft(services, subscription, content, draft.reason);
  if (deadLetter !== undefined) return deadLetter;
  services.counters.fanOutDropped++;
  reportCopyDrop(services, subscription, content.messageId, draft);
  return undefined;
}

function contentOf(publication: Publication, text: string): Content {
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
  services: CopyServices,
  subscription: Subscription,
  content: Content,
): QueueDraft | OutgoingMessage | Drop {
  const { queueName, raw, key, record } = subscription;
  if (subscription.captured)
    return {
      dropReason: 'inactive-subscriber',
      reason: recipientProblem(services, record) ?? 'the endpoint takes no messages',
    };
  if (queueName === undefined) {
    const copy = webhookCopy(deliveryChannel(key), services.config, record.topic, content);
    const provenance = provenanceOf(services, subscription, content);
    return provenance === undefined
      ? copy
      : { ...copy, provenance: { ...provenance, consumer: endpointName(record.endpoint) } };
  }
  const queue = services.queues.find(queueName);
  if (queue === undefined)
    return { dropReason: 'target-missing', reason: `the subscribed queue '${queueName}' does not exist` };
  const refusal = senderRefusal(services, queue, topicArn(services.config, record.topic));
  if (refusal !== undefined) return { dropReason: 'undeliverable', reason: refusal };
  if (raw && content.attributes.length > ATTRIBUTES_MAX && !isTapName(queueName))
    return {
      dropReason: 'undeliverable',
      reason: `a raw delivery may have ${ATTRIBUTES_MAX} attributes, and the message has ${content.attributes.length}`,
    };
  if (raw && !isLegalForSqs(content) && !isTapName(queueName)) {
    const reason = `a raw message has characters that the queue '${queueName}' does not allow`;
    const problem = `AWS would not deliver a message of the topic '${record.topic}': ${reason}.`;
    const point = SNS_POINTS['sns-raw-characters'];
    if (services.strict.applies(point, topicResource(record.topic), problem))
      return { dropReason: 'undeliverable', reason: reason + services.strict.label(point) };
  }
  const body = queueBody(services, subscription, content);
  let bytes = body.length;
  if (raw) for (const attribute of content.attributes) bytes += attributeSize(attribute);
  const plainBody = raw && contentBytes(content).plain;
  return bytes <= queue.messageBytesMax
    ? { queue, subscription, content, body, plainBody }
    : {
        dropReason: 'undeliverable',
        reason: `its ${bytes} bytes exceed the queue's MaximumMessageSize of ${queue.messageBytesMax}`,
      };
}

/** Queue deliveries are signed only if configured, because signing costs more than everything else. */
function queueBody(services: CopyServices, subscription: Subscription, content: Content): Buffer {
  const sign =
    services.config.signQueueDeliveries && !subscription.raw && content.sequenceNumber === undefined;
  const signed = sign ? signatureFor(services, subscription, content) : undefined;
  return deliveredBytes(services, subscription, content, signed);
}

/** The message for a subscription's dead-letter queue. Undefined if that queue is unset or missing. */
function deadLetterDraft(
  services: CopyServices,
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
  return { queue, subscription, content, body: queueBody(services, subscription, content), failure };
}

async function store(
  services: AwsServices,
  grant: PublishGrant,
  copies: readonly Copy[],
  slice: Slice,
): Promise<void> {
  for (let from = 0; from < copies.length;) {
    if (copies.length > COPIES_PER_STEP && slice.isSpent()) await slice.next();
    let bytes = 0;
    let to = from;
    while (to < copies.length && to - from < ENTRY_COPIES_MAX) {
      bytes += copies[to]?.message.body.length ?? 0;
      if (bytes > ENTRY_BYTES_MAX && to > from) break;
      to++;
    }
    const part = copies.slice(from, to);
    const messages = part.map(({ message }) => message);
    await handleRefused(services, grant, part, await grant.send(messages, TOGETHER));
    from = to;
  }
}

/** Dead-letters copies that a queue rejected, e.g. after its deletion. Throws on broker-wide failures. */
async function handleRefused(
  services: AwsServices,
  grant: PublishGrant,
  copies: readonly Copy[],
  outcomes: readonly SendOutcome[],
): Promise<void> {
  const deadLetters: OutgoingMessage[] = [];
  for (let i = 0; i < copies.length; i++) {
    const outcome = outcomes[i];
    const copy = copies[i];
    if (copy === undefined || outcome?.ok !== false) continue;
    if (isPassing(outcome.error)) throw outcome.error;
    const deadLetter = deadLetterDraft(services, copy.subscription, copy.content, outcome.error.message);
    if (deadLetter === undefined) countRefused(services, outcome.error);
    else deadLetters.push(queueCopy(services, deadLetter, md5Hex(deadLetter.body)));
  }
  if (deadLetters.length === 0) return;
  for (const outcome of await grant.send(deadLetters)) {
    if (outcome.ok) continue;
    if (isPassing(outcome.error)) throw outcome.error;
    countRefused(services, outcome.error);
  }
}

function countRefused({ counters, events }: AwsServices, error: BrokerError): void {
  counters.fanOutDropped++;
  events.countRefusedCopy(error);
}

function isPassing({ kind }: BrokerError): boolean {
  return kind === 'unavailable' || kind === 'draining' || kind === 'internal';
}
