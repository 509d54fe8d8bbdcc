import type { ChannelName } from '../../../core/channel-name.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { reachedQuota, reachedResourceLimit } from '../../kit/quotas/reached-limits.ts';
import type { ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import type { Parts } from '../parts.ts';

const NO_BODY = Buffer.alloc(0);

/** Why the broker would refuse to store a message in these channels now. `topic` is the channel of its topic, if it has one. */
export function reachedLimitAmong(
  parts: Parts,
  channels: readonly ChannelName[],
  topic: ChannelName | undefined,
): ReachedLimit | undefined {
  const quotas = parts.context.storageQuotas;
  const names = topic === undefined ? channels : [...channels, topic];
  const copies = channels.map((channel) => ({ channel, body: NO_BODY }));
  return (
    (quotas &&
      reachedQuota(
        quotas,
        quotas.fullAmong(names, (name) => quotas.covering(name)),
      )) ??
    reachedResourceLimit(ownBrokerOf(parts), copies)
  );
}
