import type { ChannelName } from '../../../core/channel-name.ts';

export const PREFIX = 'servicebus.';
/** The registry kind of queues, topics and subscriptions. The key is the entity's path in lower case, because paths ignore case. */
export const ENTITY_KIND = 'servicebus.entity';

export const SUBSCRIPTIONS = '/subscriptions/';
export const DEAD_LETTERS = '/$deadletterqueue';
export const TRANSFER_DEAD_LETTERS = '/$transfer/$deadletterqueue';

export function channelOf(key: string): ChannelName {
  return (PREFIX + key) as ChannelName;
}

/** The key of the entity that a channel belongs to. `name` is without the prefix. No entity's own name contains a dollar sign. */
export function keyOfChannel(name: string): string {
  const end = name.indexOf('/$');
  return end < 0 ? name : name.slice(0, end);
}
