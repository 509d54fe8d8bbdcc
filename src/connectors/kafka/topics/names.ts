import type { ChannelName } from '../../../core/channel-name.ts';
import { unescape } from 'node:querystring';
import type { NamedResource } from '../../kit/access/stored-access.ts';

export const PREFIX = 'kafka.';
/** The registry kind of topics, by name. `subscribeToWholeLog` derives it from the batch format. */
export const TOPIC_KIND = 'kafka.topic';
/** Partitions of one topic. */
export const PARTITIONS_MAX = 1_024;
const TOPIC_NAME_CHARS_MAX = 249;

/** The topics in which Kafka keeps its own state. Polymq has none of them. An earlier release may have created one as an ordinary topic. */
export const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__cluster_metadata',
]);

/** Why Kafka refuses a topic name, or undefined if it is valid. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'the name is empty';
  if (name === '.' || name === '..') return `'${name}' is not allowed`;
  if (name.length > TOPIC_NAME_CHARS_MAX) return `the name has more than ${TOPIC_NAME_CHARS_MAX} characters`;
  return /^[\w.-]+$/.test(name) ? undefined : "only ASCII letters, digits, '.', '_' and '-' are allowed";
}

/** The log of a partition. That of partition 0 also names the topic in access rules. A channel name cannot end with a dot. */
export function channelOf(topic: string, partition = 0): ChannelName {
  return (
    partition === 0 && !topic.endsWith('.') ? PREFIX + topic : `${PREFIX}${topic}~${partition}`
  ) as ChannelName;
}

export function topicOfChannel(channel: string): { readonly topic: string; readonly partition: number } {
  const [, topic = '', partition = '0'] = /^(.*?)(?:~(\d+))?$/s.exec(channel.slice(PREFIX.length)) ?? [];
  return { topic, partition: Number(partition) };
}

/** A record's message id, in the notation of Kafka's Java client: `orders-0@42`. */
export function recordIdOf(topic: string, partition: number, offset: number): string {
  return `${topic}-${partition}@${offset}`;
}

/** Percent-encodes what a channel name cannot hold. */
export function encodeId(id: string): string {
  return id.replace(/[\s\p{Cc}%*>;]|\.$/gu, (character) =>
    Buffer.from(character).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
}

/** What ACLs call the resource that has this name in access rules. */
export function resourceOfChannel(channel: string): NamedResource | undefined {
  if (!channel.startsWith(PREFIX)) return undefined;
  if (channel[PREFIX.length] !== '~') return { type: 'topic', name: topicOfChannel(channel).topic };
  const [, type, id = ''] = /^~(group|transaction)\.(.*)$/s.exec(channel.slice(PREFIX.length)) ?? [];
  return type === undefined ? undefined : { type, name: unescape(id) };
}
