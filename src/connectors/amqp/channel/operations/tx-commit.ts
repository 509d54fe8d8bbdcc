import type { OutgoingMessage } from '../../../../core/message.ts';
import { dropCopy, QUEUE_DELETED } from '../../tracing/dropped-copies.ts';
import { isAppended } from '../../topology/stream-delays.ts';
import type { Queue } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import type { HeldPublish, HeldSettlement } from '../transaction.ts';
import { isStreamDelivery, isOfDeletedQueue } from '../unacked.ts';
import { transactionOf } from '../checks.ts';
import { commitErrorOf, requireAtomic } from '../partitioned-commit.ts';

const COPY_REFUSED =
  'the transaction was rolled back, because an earlier publish outside it was refused, and may have been the copy of a message that it acknowledges';

/**
 * tx.commit stores all publishes and acknowledgements since the last commit atomically, in one
 * journal entry. If a queue refuses a message, the commit fails with 406, and closing the channel
 * requeues the deliveries that were to be acknowledged.
 */
export function txCommit(channel: AmqpChannel): Promise<void> {
  const { publishes, settlements } = transactionOf(channel).take();
  const running: AmqpChannel['runningCommit'] = (channel.runningCommit = {});
  return commit(channel, publishes, settlements)
    .finally(() => (channel.runningCommit = undefined))
    .then(() => running.loss && channel.fail(running.loss));
}

async function commit(
  channel: AmqpChannel,
  held: readonly HeldPublish[],
  settlements: readonly HeldSettlement[],
): Promise<void> {
  const { host } = channel;
  const { isPartitioned } = host.placement;
  const checking = mustKeepAny(channel, settlements);
  if (typeof checking === 'boolean' ? checking : await checking) {
    channel.acknowledgements.restore(settlements);
    throw new ReplyError(406, COPY_REFUSED);
  }
  const deleting = host.topology.deletionsSettle(host.vhost, queuesOf(held));
  if (deleting !== undefined) await deleting;
  const publishes = held.map((publish) => withCurrentQueues(host.vhost, publish));
  const targets = queuesOf(publishes).filter(({ alive }) => alive);
  const acks = settlements.flatMap(({ how, unacked }) =>
    how === 'ack' && !isStreamDelivery(unacked) && !isOfDeletedQueue(unacked) && unacked.late !== true
      ? [unacked]
      : [],
  );
  try {
    if (isPartitioned)
      await requireAtomic(
        host,
        acks,
        publishes.flatMap(({ messages }) => messages),
      );
  } catch (caught) {
    channel.acknowledgements.restore(settlements);
    throw commitErrorOf(caught, false);
  }
  for (const { report } of publishes) report?.();
  const orphans = publishes.flatMap(({ queues, messages }) =>
    messages.filter((_, i) => queues[i]?.alive !== true),
  );
  const group = channel.publishes.begin();
  let stored: boolean;
  try {
    stored = await host.commit({
      messages: messagesOf(publishes, false),
      events: messagesOf(publishes, true),
      acks,
      ledger: channel.ledger,
    });
  } catch (caught) {
    channel.acknowledgements.restore(settlements);
    throw isPartitioned ? commitErrorOf(caught, true) : caught;
  } finally {
    channel.publishes.end(group);
  }
  if (!stored) {
    // Another node may have deleted a queue meanwhile. Nothing was stored, so the commit can be routed again.
    const settling = host.topology.deletionsSettle(host.vhost, targets);
    if (settling !== undefined) await settling;
    if (!channel.closed && targets.some(({ alive }) => !alive))
      return commit(channel, publishes, settlements);
    channel.acknowledgements.restore(settlements);
    throw new ReplyError(406, 'partial tx completion');
  }
  channel.acknowledgements.committed(settlements);
  for (const copy of orphans) dropCopy(host, copy, QUEUE_DELETED);
  for (const { committed } of publishes) committed();
  if (channel.closed) return;
  for (const { returned } of publishes) {
    if (returned !== undefined) channel.returnUnroutable(returned);
  }
  channel.answer('tx.commit-ok', {});
}

/** Applies the rule for relays to the publishes outside the transaction, which STOMP allows. */
function mustKeepAny(
  { ledger }: AmqpChannel,
  settlements: readonly HeldSettlement[],
): boolean | Promise<boolean> {
  const acks = settlements.filter(({ how }) => how === 'ack');
  const publishesBefore = acks.reduce((min, one) => Math.min(min, one.unacked.publishesBefore), ledger.count);
  const oldest = acks.find(({ unacked }) => unacked.publishesBefore === publishesBefore)?.unacked;
  if (oldest === undefined || publishesBefore === ledger.count) return false;
  const result = Promise.withResolvers<boolean>();
  let known: boolean | undefined;
  ledger.checkRemoval('ack', oldest, (mustKeep) => result.resolve((known = mustKeep)));
  return known ?? result.promise;
}

function queuesOf(publishes: readonly HeldPublish[]): readonly Queue[] {
  return [...new Set(publishes.flatMap(({ queues }) => queues))];
}

/** A publish is routed again if one of its queues has been deleted. */
function withCurrentQueues(vhost: Vhost, publish: HeldPublish): HeldPublish {
  const queues = publish.queues.map((queue) => successorOf(vhost, queue));
  const kept = queues.filter(({ alive }) => alive);
  return kept.length === queues.length ? { ...publish, queues } : publish.routeAgain(kept);
}

/** If a queue was deleted and declared again since the publish, the new one gets the message. */
function successorOf({ queues }: Vhost, queue: Queue): Queue {
  const next = queue.alive ? undefined : queues.get(queue.name);
  return next?.channel === queue.channel && (next.type === 'stream') === (queue.type === 'stream')
    ? next
    : queue;
}

/** Selects the messages for queues, or with `streams` those for logs, whose target still exists. */
function messagesOf(publishes: readonly HeldPublish[], streams: boolean): readonly OutgoingMessage[] {
  return publishes.flatMap(({ queues, messages }) =>
    messages.filter((message, i) => queues[i]?.alive === true && isAppended(queues[i], message) === streams),
  );
}
