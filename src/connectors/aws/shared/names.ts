import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import { TAKEN_SUFFIX } from '../../../core/group-names.ts';
import { keyOfArn, namespaceOf } from './namespaces.ts';
import { NO_REGION } from '../config/namespace-schema.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import { percentDecode, percentEncode } from '../../../base/percent.ts';
import type { AwsConfig } from '../config/config.ts';
import { sessionIdOf } from '../../kit/session-groups.ts';

/** Every SQS queue's channel: `sqs.{name}`. */
export const SQS_PREFIX = 'sqs.';
/** The group separator in the channel of a message group: `sqs.{name}.g.{enc(group)}`. */
export const GROUP_SEPARATOR = '.g.';
export const FIFO_SUFFIX = '.fifo';
export const SNS_PREFIX = 'sns.';
/** The internal queue of confirmations to be posted. */
export const HANDSHAKE_CHANNEL = channelName(`${SNS_PREFIX}handshakes`);
/** The internal queue of the bucket notifications that wait for a topic or a function. No topic can have this name. */
export const BUCKET_EVENTS_CHANNEL = channelName(`${SNS_PREFIX}s3.notifications`);

export function queueChannel(name: string): ChannelName {
  return channelName(SQS_PREFIX + name);
}

/** The channel of a message group under the queue's resolved channel. */
export function groupChannel(queue: ChannelName, groupId: string): ChannelName {
  return channelName(queue + GROUP_SEPARATOR + percentEncode(groupId));
}

/** The message group that a channel under `queue` stands for. Undefined for the queue itself and for other names. */
export function groupOfChannel(queue: string, channel: string): string | undefined {
  const prefix = queue + GROUP_SEPARATOR;
  if (!channel.startsWith(prefix)) return sessionIdOf(channel.slice(queue.length));
  let end = channel.length;
  while (channel[end - 1] === TAKEN_SUFFIX) end--;
  return percentDecode(channel.slice(prefix.length, end));
}

/**
 * The internal queue that holds a FIFO topic's deduplication window and sequence. Channels under `sns.` are reserved
 * for the connector. `sns.{topic}` is also a topic's name in access rules.
 */
export function ledgerChannel(topic: string): ChannelName {
  return channelName(SNS_PREFIX + topic);
}

/** The log that holds a FIFO topic's archive. */
export function archiveChannel(topic: string): ChannelName {
  return channelName(`${SNS_PREFIX}${topic}.archive`);
}

/** The internal queue that holds the replay cursor of a subscription, `{topic}:{id}`. */
export function replayChannel(subscription: string): ChannelName {
  return channelName(SNS_PREFIX + subscription.replace(':', '.r.'));
}

/** The internal queue of messages to be posted to the endpoint of a subscription, `{topic}:{id}`. */
export function deliveryChannel(subscription: string): ChannelName {
  return channelName(SNS_PREFIX + subscription.replace(':', '.s.'));
}

function arnOf(service: 'sqs' | 'sns', config: AwsConfig, key: string): string {
  const { region, accountId } = namespaceOf(config, key);
  return `arn:aws:${service}:${region}:${accountId}:${nameOfKey(key)}`;
}

export function queueArn(config: AwsConfig, key: string): string {
  return arnOf('sqs', config, key);
}

export function topicArn(config: AwsConfig, name: string): string {
  if (lastTopic?.name !== name || lastTopic.config !== config)
    lastTopic = { config, name, arn: arnOf('sns', config, name) };
  return lastTopic.arn;
}

/** Caches the last ARN. Every copy of a message names its topic, and identical strings compare fastest. */
let lastTopic: { readonly config: AwsConfig; readonly name: string; readonly arn: string } | undefined;

/**
 * The ARN of the queue that a channel, or a message group's channel, belongs to. Undefined for other protocols'
 * channels.
 */
export function queueArnOfChannel(config: AwsConfig, channel: string): string | undefined {
  if (!channel.startsWith(SQS_PREFIX)) return undefined;
  const name = channel.slice(SQS_PREFIX.length);
  const separatorAt = name.indexOf(GROUP_SEPARATOR);
  return queueArn(config, separatorAt < 0 ? name : name.slice(0, separatorAt));
}

/** The queue name in an SQS ARN, or undefined if the ARN is invalid. The region and account are not checked. */
export function queueNameOfArn(arn: string): string | undefined {
  const parts = arn.split(':');
  const name = parts[5];
  if (parts.length !== 6 || parts[0] !== 'arn' || parts[2] !== 'sqs') return undefined;
  return name === undefined || name === '' ? undefined : name;
}

/** The key of the queue that an SQS ARN names, or undefined if the ARN is invalid. */
export function queueKeyOfArn(config: AwsConfig, arn: string): string | undefined {
  return queueNameOfArn(arn) === undefined ? undefined : keyOfArn(config, arn);
}

/** The attributes of queues, topics and subscriptions whose values name queues or topics by ARN. */
const ARN_ATTRIBUTES: ReadonlySet<string> = new Set(['Policy', 'RedriveAllowPolicy', 'RedrivePolicy']);
const ARN_PREFIX = /arn:[^:"]*:(sqs|sns):[^:"]*:[^:"]*:/g;

const REGIONLESS_ARN = new RegExp(`(arn:aws:(?:sqs|sns)):${NO_REGION}:`, 'g');

/** Gives the caller's region to the stored ARNs in a text that have none, such as those between declared resources. */
export function shownArns(config: AwsConfig, text: string): string {
  return config.requestRegion ? text.replace(REGIONLESS_ARN, `$1:${namespaceOf(config, '').region}:`) : text;
}

/** Stored attributes with their ARNs as the caller sees them. */
export function shownAttributes(
  config: AwsConfig,
  attributes: Iterable<readonly [string, string]>,
): Record<string, string> {
  const shown = (name: string, value: string): string =>
    ARN_ATTRIBUTES.has(name) ? shownArns(config, value) : value;
  return Object.fromEntries(Array.from(attributes, ([name, value]) => [name, shown(name, value)]));
}

/** Whether two values of an attribute mean the same. ARNs in them are compared by the resource that they name. */
export function isSameAttribute(name: string, current: string | undefined, given: string): boolean {
  if (current === undefined || !ARN_ATTRIBUTES.has(name)) return current === given;
  return current.replace(ARN_PREFIX, 'arn:$1:') === given.replace(ARN_PREFIX, 'arn:$1:');
}

/**
 * The queue name in a URL, `{account}/{name}`, a bare name or a request path: the last path segment, or '' if there is
 * none. The host and account are ignored, so saved URLs stay valid when the broker moves.
 */
export function queueNameOfUrl(url: string): string {
  const query = url.indexOf('?');
  let end = query < 0 ? url.length : query;
  if (end > 0 && url[end - 1] === '/') end--;
  const slash = url.lastIndexOf('/', end - 1);
  // `http://host:4566` has no path at all.
  if (slash > 0 && url[slash - 1] === '/' && url[slash - 2] === ':') return '';
  return url.slice(slash + 1, end);
}
