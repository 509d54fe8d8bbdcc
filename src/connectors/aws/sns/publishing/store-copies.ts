import type { Slice, Steps } from '../../../../base/slices.ts';
import type { BrokerView } from '../../../../core/broker-api.ts';
import { isInternalSubscriptionName, type ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { hasLengthLimit, roomIn } from '../../../../core/queue-state.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import type { SendOutcome } from '../../../../core/queue-types.ts';
import type { NewMessages } from '../../../../core/send-types.ts';
import { storeFanOut } from '../../../kit/fan-out/fan-out.ts';
import type { FanOutBroker } from '../../../kit/fan-out/part-writer.ts';
import { queueCopy } from './queue-copy.ts';
import type { PublishGrant } from '../../../../core/access/grants.ts';
import { buildCopies, deadLetterDraft, planOf, type Copy, type Planned } from './copies.ts';
import type { PublishContext } from './context.ts';
import { reportCopyDrop } from './publish-events.ts';
import type { Subscription } from '../subscriptions/subscription.ts';
import { queueChannel } from '../../shared/names.ts';
import { canReach, wouldRefuse } from '../../shared/reach.ts';
import { isTransient } from '../../shared/errors.ts';

const TOGETHER = { form: 'send', together: true } as const;
/** Dead letters take the place of copies that were admitted. A quota must not refuse a publish whose other copies are stored. */
const IN_THEIR_PLACE = { form: 'checked-send' } as const;
const QUEUE_GONE = 'the subscribed queue has been deleted';

export async function storeCopies(
  services: PublishContext,
  grant: PublishGrant,
  copies: readonly Planned[],
  slice: Slice,
): Promise<void> {
  requireDeadLetterQuotas(services, copies);
  const fanOut = {
    copies,
    build: (part: readonly Planned[]) => buildCopies(services, part),
    options: TOGETHER,
  };
  await handleRefused(services, grant, copies, await storeFanOut(services, grant, fanOut, slice));
}

/** Throws if a copy would become a dead letter under a full storage quota. Afterwards it is too late to refuse the publish. */
function requireDeadLetterQuotas(
  { broker, clients, queues }: PublishContext,
  copies: readonly Planned[],
): void {
  const quotas = clients.storageQuotas;
  if (quotas === undefined || quotas.full().length === 0) return;
  const targets = copies.flatMap((copy) => {
    const { deadLetterQueue } = copy.subscription;
    return deadLetterQueue !== undefined && wouldRefuse(broker, copy)
      ? (queues.find(deadLetterQueue) ?? [])
      : [];
  });
  const refusal = quotas.refusalOf(targets);
  if (refusal !== undefined) throw refusal;
}

/**
 * Stores copies with `records`, after which nobody would send them again, such as a FIFO topic's deduplication ids. So the dead letters of
 * copies that their queues would refuse go into the same journal entry. It sends in the calling tick, and returns the records' outcomes.
 * In a cluster, refresh the `limitedQueues` first.
 */
export async function storeWithRecords(
  services: PublishContext,
  grant: FanOutBroker,
  { records, copies }: { readonly records: readonly OutgoingMessage[]; readonly copies: readonly Copy[] },
  options: NewMessages,
): Promise<readonly SendOutcome[]> {
  const { broker } = services;
  const subscriptions = new Set(copies.map(({ subscription }) => subscription));
  // Another partition would refuse a copy only after the entry is stored. It takes those of a whole batch even if it has just become full.
  const allOrNothing = limitedQueues(services, subscriptions).length > 0;
  const fits = allOrNothing ? roomTaker(broker) : () => true;
  const kept: Copy[] = [];
  const letters: OutgoingMessage[] = [];
  const hopeless: OutgoingMessage[] = [];
  for (const copy of copies) {
    const isAtRisk = allOrNothing || copy.subscription.deadLetterQueue !== undefined;
    const isTaken = (one: OutgoingMessage): boolean => !isAtRisk || (canReach(broker, one) && fits(one));
    if (isTaken(copy.message)) {
      kept.push(copy);
      continue;
    }
    const reason = canReach(broker, copy.message) ? 'the subscribed queue is full' : QUEUE_GONE;
    const letter = deadLetterOf(services, copy, reason);
    if (letter !== undefined && isTaken(letter)) letters.push(letter);
    else hopeless.push(letter ?? copy.message);
  }
  // These are still offered, because a full queue may have a dead-letter target of its own.
  const [refusals, outcomes] = await Promise.all([
    hopeless.length === 0 ? [] : grant.send(hopeless, { form: 'send' }),
    grant.send([...records, ...kept.map(({ message }) => message), ...letters], {
      ...options,
      together: true,
      allOrNothing,
    }),
  ]);
  const refusal = allOrNothing ? outcomes.find((outcome) => !outcome.ok) : undefined;
  if (refusal !== undefined)
    throw new BrokerError('unavailable', `A subscribed queue has just changed: ${refusal.error.message}`);
  dropRefused(services, [...refusals, ...outcomes.slice(records.length + kept.length)]);
  // A queue on another partition may have been deleted meanwhile.
  await handleRefused(services, grant, kept, outcomes.slice(records.length));
  return outcomes.slice(0, records.length);
}

/** The subscriptions' queues that have a length limit, which takes an alias. None if no full queue could cause a dead letter. */
export function limitedQueues(
  { broker }: PublishContext,
  subscriptions: Iterable<Subscription>,
): ChannelName[] {
  const all = [...subscriptions];
  const isLimited = (name: string | undefined): name is string =>
    name !== undefined && !isInternalSubscriptionName(name) && hasLengthLimit(broker, queueChannel(name));
  if (!all.some(({ queueName, deadLetterQueue }) => deadLetterQueue !== undefined && isLimited(queueName)))
    return [];
  return all
    .flatMap(({ queueName, deadLetterQueue }) => [queueName, deadLetterQueue])
    .filter(isLimited)
    .map(queueChannel);
}

/** Returns a function that takes the room for a message, or says that its queue would refuse it. */
function roomTaker(broker: BrokerView): (message: OutgoingMessage) => boolean {
  const rooms = new Map<ChannelName, ReturnType<typeof roomIn>>();
  return ({ channel, body }) => {
    const queue = broker.baseOf(channel);
    // A route's full queue fails the publish.
    if (isInternalSubscriptionName(queue)) return true;
    if (!rooms.has(queue)) rooms.set(queue, roomIn(broker, queue));
    const room = rooms.get(queue);
    return room === undefined || room.dropsOldest || (room.fits(body.length) && room.take(body.length));
  };
}

/** For a caller that stores all messages or none: the copies, with a dead letter in place of each whose queue is gone. */
export function reachableCopies(services: PublishContext, copies: readonly Planned[]): Planned[] {
  const { broker, counters } = services;
  return copies.flatMap((copy) => {
    if (canReach(broker, copy)) return copy;
    const draft = deadLetterDraft(services, copy.subscription, copy.content, QUEUE_GONE);
    if (draft !== undefined && canReach(broker, draft.queue))
      return planOf(draft, copy.subscription, copy.content);
    counters.fanOutDropped++;
    const drop = { dropReason: 'deleted', reason: QUEUE_GONE } as const;
    reportCopyDrop(services, copy.subscription, copy.content.messageId, drop);
    return [];
  });
}

/** Dead-letters copies that a queue rejected, e.g. after its deletion. Throws on broker-wide failures, and the publisher then tries again. */
async function handleRefused(
  services: PublishContext,
  grant: FanOutBroker,
  copies: readonly Omit<Copy, 'message'>[],
  outcomes: readonly SendOutcome[],
): Promise<void> {
  const deadLetters: Planned[] = [];
  for (let i = 0; i < copies.length; i++) {
    const outcome = outcomes[i];
    const copy = copies[i];
    if (copy === undefined || outcome?.ok !== false) continue;
    if (isTransient(outcome.error)) throw outcome.error;
    const { subscription, content } = copy;
    const draft = deadLetterDraft(services, subscription, content, outcome.error.message);
    if (draft === undefined) countRefused(services, outcome.error);
    else deadLetters.push(planOf(draft, subscription, content));
  }
  if (deadLetters.length === 0) return;
  const build = (part: readonly Planned[]): Steps<readonly OutgoingMessage[]> => buildCopies(services, part);
  dropRefused(
    services,
    await storeFanOut(services, grant, { copies: deadLetters, build, options: IN_THEIR_PLACE }),
  );
}

function deadLetterOf(services: PublishContext, copy: Copy, reason: string): OutgoingMessage | undefined {
  const draft = deadLetterDraft(services, copy.subscription, copy.content, reason);
  return draft && queueCopy(services, draft);
}

function dropRefused(services: PublishContext, outcomes: readonly SendOutcome[]): void {
  for (const outcome of outcomes) {
    if (outcome.ok) continue;
    if (isTransient(outcome.error)) throw outcome.error;
    countRefused(services, outcome.error);
  }
}

function countRefused({ counters, events }: PublishContext, error: BrokerError): void {
  counters.fanOutDropped++;
  events.countRefusedCopy(error);
}
