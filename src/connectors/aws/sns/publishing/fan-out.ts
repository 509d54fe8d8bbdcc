import { runAtOnce, Slice } from '../../../../base/slices.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import { archiveChannel, ledgerChannel } from '../../shared/names.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { sequenceNumber } from '../../sqs/messages/sequence-number.ts';
import { archivedEvent } from '../archive/archive.ts';
import { captureCopy, type CapturedCopy } from '../capture/capture.ts';
import { textFor, type Publication } from './publication.ts';
import { reportDuplicate } from './publish-events.ts';
import type { Topic } from '../topics/topic-registry.ts';
import { sendsOf, type Copies } from '../../../kit/portable/writer.ts';
import type { PublishGrant } from '../../../../core/access/grants.ts';
import { topicResource } from '../../shared/access/requirements.ts';
import { addCopies, buildCopies, contentOf, copiesAtOnce, planCopies, type Planned } from './copies.ts';
import { limitedQueues, reachableCopies, storeCopies, storeWithRecords } from './store-copies.ts';
import type { PublishContext } from './context.ts';
import type { InjectedFault } from '../../../../core/ports/faults.ts';

const NO_BODY = Buffer.alloc(0);

/** The result of publishing one message. */
export interface Published {
  readonly MessageId: string;
  readonly SequenceNumber: string | undefined;
}

/**
 * Stores a copy of each message for every subscription whose filter matches, in one journal entry if they
 * fit. As on AWS, a copy that its queue cannot accept goes to the subscription's dead-letter queue or is
 * dropped. Throws if the broker is unavailable, and publishing again then loses nothing.
 */
export async function deliver(
  call: Call<PublishContext>,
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
  const planning = slice.run(planCopies(call.services, topic, publications, captured));
  const copies = planning instanceof Promise ? await planning : planning;
  if (captured.length > 0) await call.services.signing.ready();
  await storeCopies(call.services, grant, copies, slice);
  for (const copy of captured) captureCopy(call.services, copy);
  return publications.map(({ messageId }) => ({ MessageId: messageId, SequenceNumber: undefined }));
}

/** Like `deliver` for a standard topic, but the caller stores the copies: all or none, and only when their queues have room. */
export function copiesOf(services: PublishContext, topic: Topic, publication: Publication): Copies {
  const { published } = services.counters;
  published.set(topic.name, (published.get(topic.name) ?? 0) + 1);
  const captured: CapturedCopy[] = [];
  const copies = reachableCopies(services, runAtOnce(planCopies(services, topic, [publication], captured)));
  return {
    ...sendsOf({ copies, build: (part) => buildCopies(services, part) }),
    ready: captured.length > 0 ? services.signing.ready() : undefined,
    stored() {
      for (const copy of captured) captureCopy(services, copy);
    },
  };
}

/** Publishes to an archived topic. Waits while a replay is switching to live messages. */
async function deliverArchived(
  services: PublishContext,
  grant: PublishGrant,
  topic: Topic,
  publications: readonly Publication[],
): Promise<readonly Published[]> {
  await services.publishGates.enter(topic.name);
  try {
    return await deliverInOrder(services, grant, topic, publications);
  } finally {
    services.publishGates.leave(topic.name);
  }
}

/**
 * Publishes to a FIFO topic, whose ledger queue detects duplicates and assigns sequence numbers. The check
 * and the send happen in one tick, so every queue gets the messages in publish order. The ledger records and
 * the copies share one journal entry, so an undelivered message is never treated as a duplicate.
 */
async function deliverInOrder(
  services: PublishContext,
  grant: PublishGrant,
  topic: Topic,
  publications: readonly Publication[],
): Promise<readonly Published[]> {
  const ledger = ledgerChannel(topic.name);
  const { createdAt } = topic.record;
  if (grant.queueStats(ledger) === undefined) await services.topics.restoreLedger(topic.name);
  const limited = limitedQueues(services, services.topics.subscriptionsOf(topic.name));
  const refreshing =
    limited.length === 0
      ? undefined
      : services.broker.refresh(limited, { waitsForLeader: true, skipsWrites: true });
  if (refreshing !== undefined) await refreshing;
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
  const copies = copiesAtOnce(services, planned);
  const sending = storeWithRecords(
    services,
    grant,
    { records: notes, copies },
    {
      form: publications.every(({ isMove }) => isMove === true) ? 'shovel' : 'send',
      append,
      onlyAsLeader: true,
    },
  );
  // A partition holds sends while it applies a change of the catalog. The ledger does not show their ids and numbers until then.
  if ((grant.queueStats(ledger)?.lastSequence ?? 0) < next - 1)
    heldPublishes.set(
      topic.name,
      Promise.allSettled([sending]).then(() => heldPublishes.delete(topic.name)),
    );
  const outcomes = await sending;
  return notes.map((_, i) => {
    const outcome = outcomes[i];
    if (outcome?.ok !== true)
      throw outcome?.error ?? new BrokerError('internal', 'The broker returned no result for a sent message');
    if (outcome.duplicate) reportDuplicate(services, topic.name, publications[i] as Publication, outcome.id);
    return { MessageId: outcome.id, SequenceNumber: sequenceNumber(createdAt, outcome.sequence) };
  });
}

/** Runs a client's Publish or PublishBatch under the faults of its topic. Rejects with `InjectedFault`. */
export function publishWithFaults<T>(
  { services: { faults } }: Call,
  { topic, publications }: { readonly topic: Topic; readonly publications: readonly Publication[] },
  publish: () => Promise<T>,
): Promise<T> {
  if (faults?.isActive !== true) return publish();
  const resource = topicResource(topic.name);
  const subjects = publications.map(({ messageId }) => ({ resource, messageId }));
  return faults.calls.run({ operation: 'send', subjects }, publish);
}

/** The `partial` fault that refuses one message. */
export function partialFaultOf(
  { services }: Call,
  topic: Topic,
  { messageId }: Publication,
): InjectedFault | undefined {
  return services.faults?.calls.failEntry('send', { resource: topicResource(topic.name), messageId });
}
