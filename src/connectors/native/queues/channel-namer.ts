import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';

/**
 * Returns the function that names channels for a reader. The requested channel keeps the name that
 * the reader used, which may be an alias. A message group keeps its own name.
 */
export function channelNamer(broker: Broker, asked: string): (channel: ChannelName) => string {
  const real = broker.resolve(asked as ChannelName);
  return (channel) => (channel === real ? asked : channel);
}
