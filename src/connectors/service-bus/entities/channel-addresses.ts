import type { RegistryView } from '../../../core/registry/types.ts';
import type { ChannelAddress } from '../../kit/resources/addresses.ts';
import { findEntity } from './entity.ts';
import { channelOf, DEAD_LETTERS, keyOfChannel, PREFIX, TRANSFER_DEAD_LETTERS } from './names.ts';

const ORIGIN = /^(?:sb:\/\/[^/]+|(?:amqps?|https):\/\/[^/]+\.servicebus\.windows\.net(?::\d+)?)\//;

/** Reads an entity's URL, the path of a subscription or a dead-letter queue, and a channel name in any letter case. */
export function readAddress(registry: RegistryView, text: string): ChannelAddress | undefined {
  const path = text.startsWith(PREFIX) ? text.slice(PREFIX.length) : text.replace(ORIGIN, '');
  const key = path.toLowerCase().replace(/^\//, '');
  const isPath =
    /^(?!projects\/)[^.*]+\/subscriptions\/[^/]+$/.test(key) ||
    (key.endsWith(DEAD_LETTERS) && !key.includes('*'));
  const exists = findEntity(registry, keyOfChannel(key)) !== undefined;
  if (path === text && !isPath && !(exists && key.includes('/'))) return undefined;
  return { channel: channelOf(key), isBuiltIn: exists && key.endsWith(TRANSFER_DEAD_LETTERS) };
}
