import { labelOf } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { QueueStats } from '../../../core/queue-stats-types.ts';
import { countOf } from '../../actions/words.ts';
import type { Resources } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import { isInUse } from '../../../core/queue-state.ts';
import { requireNeeds } from '../../../connectors/kit/access/declarations.ts';
import { DELETE_QUEUE } from '../security/rights.ts';

/**
 * Deletes a queue that no connector manages. Throws `invalid-argument` for a queue that cannot be deleted this way, and
 * `precondition` for one that needs `force` because it may hold messages or has consumers.
 */
export async function deleteQueue(
  client: Client,
  resources: Resources,
  {
    channel,
    force,
    ifEmpty = !force,
  }: { readonly channel: ChannelName; readonly force: boolean; readonly ifEmpty?: boolean },
): Promise<Json<'RemovedMessages'>> {
  const { broker } = client;
  const stats = await requireDeletable(client, resources, channel);
  const { ready, delayed, inFlight } = stats;
  const messages = ready + delayed + inFlight;
  const consumers = stats.consumers + stats.waiters;
  if (ifEmpty && messages > 0) throw needsForce(channel, `it holds ${countOf(messages, 'message')}`);
  if (!force && isInUse(broker, channel))
    throw needsForce(
      channel,
      consumers > 0 ? `it has ${countOf(consumers, 'consumer')}` : 'a route reads it',
    );
  try {
    await broker.change([{ do: 'delete-queue', channel, ifEmpty }]);
  } catch (error) {
    if (!ifEmpty || !(error instanceof BrokerError) || error.kind !== 'precondition') throw error;
    throw needsForce(channel, 'a message is arriving');
  }
  return { ready, delayed, inFlight };
}

/** Returns the queue's current stats. Throws if the client cannot delete it this way, even with `force`. */
export async function requireDeletable(
  client: Client,
  resources: Resources,
  channel: ChannelName,
): Promise<QueueStats> {
  const { broker } = client;
  // The route for resources comes here too.
  requireNeeds(client, DELETE_QUEUE.each.queue, channel);
  await broker.refresh([channel]);
  const stats = broker.queueStats(channel);
  if (stats === undefined) throw resources.queueNotFound(channel);
  const obstacle = obstacleOf(client, resources, channel);
  if (obstacle !== undefined)
    throw new BrokerError('invalid-argument', `Cannot delete '${channel}': ${obstacle}`);
  return stats;
}

function obstacleOf({ broker }: Client, resources: Resources, channel: ChannelName): string | undefined {
  const real = broker.baseOf(channel);
  if (broker.resolve(channel) !== channel)
    return `it is an alias of '${real}'. Delete that queue, or run "polymq alias remove ${channel}".`;
  if (real !== channel) return `it is a message group of queue '${real}', not a queue of its own.`;
  const owner = resources.ownerOf(channel);
  return owner && `the queue belongs to ${labelOf(owner)}. ${owner.queueDeletion ?? ''}`;
}

function needsForce(channel: ChannelName, reason: string): BrokerError {
  return new BrokerError(
    'precondition',
    `Queue '${channel}' was not deleted: ${reason}. To delete it anyway, add --yes (force=true in the API).`,
  );
}
