import type { ChannelName } from '../../../../core/channel-name.ts';
import type { AwsContext } from '../context.ts';

/** Sets `isInternal` on a delivery queue that an earlier release created without it, so that clients cannot use the queue. */
export async function markInternal(
  { broker, clients }: Pick<AwsContext, 'broker' | 'clients'>,
  channel: ChannelName,
): Promise<void> {
  const settings = clients.hasRules ? broker.queueStats(channel)?.settings : undefined;
  if (settings !== undefined && settings.isInternal !== true)
    await broker.change([{ do: 'update-queue', channel, settings: { isInternal: true } }]);
}
