import type { ChannelName } from '../../../core/channel-name.ts';
import type { NativeService } from '../service.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';

/**
 * Creates the target queue of a move if it is missing. A client that may no longer read the source
 * is refused first, so that nothing is created for it.
 */
export async function makeMoveTarget(
  { broker, client, requireQueueName }: NativeService,
  from: ChannelName,
  to: ChannelName,
): Promise<void> {
  requireNeeds(client, NATIVE_RIGHTS.QueuesDownstream.each.move, { from, to });
  requireQueueName(to);
  if (broker.queueStats(to) !== undefined) return;
  await broker.change([{ do: 'create-queue', channel: to, ifMissing: true }]);
}
