import type { RegistryRule } from '../../../core/access/gatekeeper.ts';
import type { ResourceKind } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { LiveKind } from '../../../core/live/types.ts';

/** Types of channels, as channel management names them. */
export const CHANNEL_TYPES = ['events', 'events_store', 'commands', 'queries', 'queues'] as const;
export type ChannelType = (typeof CHANNEL_TYPES)[number];

/** The resource kind of each channel type in the access rules. */
export const KIND_OF: Readonly<Record<ChannelType, ResourceKind>> = {
  events: 'events',
  events_store: 'log',
  commands: 'commands',
  queries: 'queries',
  queues: 'queue',
};

export function isChannelType(type: string): type is ChannelType {
  return CHANNEL_TYPES.some((known) => known === type);
}

/** Registry kind of live channels that were created. */
export const CHANNEL_KIND = 'native.channel';

/** A space is a safe separator, because channel names contain no white space. */
export function channelKey(type: LiveKind, channel: string): string {
  return `${type} ${channel}`;
}

export function channelOfKey(key: string): readonly [type: LiveKind, channel: ChannelName] {
  const space = key.indexOf(' ');
  return [key.slice(0, space) as LiveKind, key.slice(space + 1) as ChannelName];
}

/** To create or delete a live channel, a client must be allowed to write to it. */
export const channelRule: RegistryRule = (key) => {
  const [kind, channel] = channelOfKey(key);
  return [{ kind, access: 'manage', channel }];
};
