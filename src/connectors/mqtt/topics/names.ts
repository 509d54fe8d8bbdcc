/** The channel names of topics and of the connector's queues. The descriptor imports this file, so it must stay small. */
import { createHash } from 'node:crypto';
import { CHANNEL_NAME_BYTES_MAX, type ChannelName } from '../../../core/channel-name.ts';
import type { QueueFeeds } from '../../kit/channel-prefixes.ts';

export const PREFIX = 'mqtt.';
/** Has an entry for each of the connector's queues, by the queue's name without `PREFIX`. */
export const QUEUE_KIND = 'mqtt.queue';

/** No topic's name begins like these, because a topic's leading `~` is encoded. */
export const SESSION_PREFIX = 'mqtt.~session.';
export const SHARE_PREFIX = 'mqtt.~share.';
export const INTERNAL_SUBSCRIPTION_PREFIX = 'mqtt.~route.';
export const STATE_CHANNEL = 'mqtt.~state' as ChannelName;
/** Holds the messages of the bridged exchange until they are published to their topics. */
export const INBOX_CHANNEL = 'mqtt.~exchange' as ChannelName;

/** What a channel name cannot hold, and what would make the encoding ambiguous. */
const ENCODED = /[\s\p{Cc}*>;%]|^~|\.$/gu;
/** The characters that are kept of a name that is too long. Each takes at most three bytes. */
const KEPT_LENGTH = 300;

function encoded(text: string): string {
  return text.replace(ENCODED, (character) =>
    Buffer.from(character).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
}

/** A name that is too long keeps its beginning, so that access rules for a prefix still apply, and ends with a hash of the whole. */
function shortened(name: string): ChannelName {
  if (name.length * 3 <= CHANNEL_NAME_BYTES_MAX || Buffer.byteLength(name) <= CHANNEL_NAME_BYTES_MAX)
    return name as ChannelName;
  const beginning = name.slice(0, KEPT_LENGTH).replace(/\p{Surrogate}$/u, '');
  return `${beginning}%~${createHash('sha256').update(name).digest('hex')}` as ChannelName;
}

/** The name of a topic or a topic filter in access rules, traces and the admin API. No channel of this name exists. */
export function topicChannel(topic: string): ChannelName {
  return shortened(PREFIX + encoded(topic));
}

/** Reverses `topicChannel`. Undefined for any other name, and for one that was shortened. */
export function topicOfChannel(channel: string): string | undefined {
  if (!channel.startsWith(PREFIX)) return undefined;
  try {
    const topic = decodeURIComponent(channel.slice(PREFIX.length));
    return topicChannel(topic) === channel ? topic : undefined;
  } catch {
    return undefined;
  }
}

export function sessionChannel(clientId: string): ChannelName {
  return shortened(SESSION_PREFIX + encoded(clientId));
}

export function shareChannel(group: string, filter: string): ChannelName {
  return shortened(`${SHARE_PREFIX}${encoded(group).replaceAll('~', '%7E')}~${encoded(filter)}`);
}

export function internalSubscriptionChannel(name: string): ChannelName {
  return (INTERNAL_SUBSCRIPTION_PREFIX + name) as ChannelName;
}

/** The key of a queue's registry entry. */
export function keyOf(channel: string): string {
  return channel.slice(PREFIX.length);
}

interface Filtered {
  readonly filter: string;
}

/** The queue of a session or a shared subscription counts in the storage quotas that cover one of its filters. */
export const feeds: QueueFeeds = {
  registryKind: QUEUE_KIND,
  read({ key, value }) {
    const { filter, subscriptions = [] } = value as Partial<
      Filtered & { subscriptions: readonly Filtered[] }
    >;
    const filters = filter === undefined ? subscriptions.map((one) => one.filter) : [filter];
    return { queue: (PREFIX + key) as ChannelName, topics: filters.map(topicChannel) };
  },
};
