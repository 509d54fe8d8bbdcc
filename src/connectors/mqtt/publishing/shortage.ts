import type { ChannelName } from '../../../core/channel-name.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { quotaShortage, resourceShortage, type Shortage } from '../../../transport/publishes/shortages.ts';
import type { Parts } from '../parts.ts';

const NO_BODY = Buffer.alloc(0);

/** Why the broker would refuse to store a message in these channels now. `topic` is the channel of its topic, if it has one. */
export function shortageAmong(
  parts: Parts,
  channels: readonly ChannelName[],
  topic: ChannelName | undefined,
): Shortage | undefined {
  const quotas = parts.context.storageQuotas;
  const names = topic === undefined ? channels : [...channels, topic];
  const copies = channels.map((channel) => ({ channel, body: NO_BODY }));
  return (
    (quotas &&
      quotaShortage(
        quotas,
        quotas.fullAmong(names, (name) => quotas.covering(name)),
      )) ??
    resourceShortage(ownBrokerOf(parts), copies)
  );
}
