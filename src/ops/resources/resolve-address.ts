import { globMatcher } from '../../base/glob.ts';
import type { ChannelAddress } from '../../connectors/kit/resources/addresses.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Broker } from '../../core/broker-api.ts';
import { CHANNEL_NAME_BYTES_MAX, type ChannelName } from '../../core/channel-name.ts';

/** What a user means by `text`, which is a channel name, a pattern, or an address in any protocol's own spelling. */
export function resolveAddress(
  text: string,
  broker: Pick<Broker, 'queues' | 'logs' | 'aliases'>,
  manager: ResourceManager,
): ChannelAddress {
  const address = text.length > CHANNEL_NAME_BYTES_MAX ? undefined : manager.readAddress(text);
  if (address === undefined || address.channel === text) return address ?? { channel: text };
  // A native channel may have a name that looks like an address.
  const names = [...broker.queues(text), ...broker.logs(text), ...broker.aliases().map(({ alias }) => alias)];
  const isTaken =
    names.includes(text as ChannelName) && manager.find(text as ChannelName)?.partition === undefined;
  return isTaken ? { channel: text } : address;
}

export function addressMatcher({ channel, filter }: ChannelAddress): (name: string) => boolean {
  return filter?.matches ?? globMatcher(channel);
}
