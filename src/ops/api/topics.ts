import type { PublishResult, TopicMessage } from '../../connectors/kit/resources.js';
import type { Client } from '../../core/access/gatekeeper.js';
import { BrokerError } from '../../core/errors.js';
import { NO_TAGS } from '../../core/message.js';
import { outgoing, type NewMessage } from './message-json.js';
import { labelOf, type Topic } from './resources.js';

/** Who publishes. */
export interface Sender {
  readonly client: Client;
  readonly senderId: string;
}

export interface PublishedJson {
  /** `sequence` is always 0, because a topic's messages have ids only. Clients of the queue route expect the field. */
  readonly results: readonly ({ readonly id: string; readonly sequence: 0 } | { readonly error: string })[];
  readonly topic: { readonly type: string; readonly name: string };
}

/** Publishes the messages of a send request. Throws when none of them could be published. */
export async function sendToTopic(
  sender: Sender,
  topic: Topic,
  messages: readonly NewMessage[],
): Promise<PublishedJson> {
  requirePublishing(sender.client, topic);
  const converted = messages.map((message) => topicMessageOf(topic, message));
  const { ids, error } = await publish(sender, topic, converted);
  if (error !== undefined && ids.length === 0) throw error;
  const results = messages.map((_, index) => {
    const id = ids[index];
    if (id !== undefined) return { id, sequence: 0 } as const;
    const isCause = index === ids.length && error !== undefined;
    return { error: isCause ? error.message : 'Later messages were not published, to keep the order.' };
  });
  return { results, topic: { type: topic.type, name: topic.name } };
}

/** Throws unless this client can publish to the topic through this node. */
export function requirePublishing(client: Client, topic: Topic): NonNullable<Topic['publish']> {
  client.require(topic.usesLog ? 'log' : 'queue', 'write', topic.channel);
  if (topic.publish !== undefined) return topic.publish;
  const reason = 'Its connector is not running on this node. Enable it, or wait until the node has started.';
  throw cannotPublish(topic, new BrokerError('unavailable', reason));
}

/** Publishes through the topic's connector. An error in the result names the topic. */
export async function publish(
  sender: Sender,
  topic: Topic,
  messages: readonly TopicMessage[],
): Promise<PublishResult> {
  const { ids, error } = await requirePublishing(sender.client, topic)({ ...sender, topic, messages });
  return error === undefined ? { ids } : { ids, error: cannotPublish(topic, error) };
}

/** Whether a message has an option that only topics take. */
export function isForTopic({ groupId, deduplicationId }: NewMessage): boolean {
  return (groupId ?? deduplicationId) !== undefined;
}

/** Throws when a message for a queue, a log or a live channel has an option that only topics take. */
export function rejectTopicOptions(channel: string, messages: readonly NewMessage[]): void {
  if (!messages.some(isForTopic)) return;
  throw new BrokerError(
    'invalid-argument',
    `A message group (--group) or deduplication id (--dedup-id) can be set only when publishing to a topic, and '${channel}' is not a topic.`,
  );
}

function topicMessageOf(topic: Topic, message: NewMessage): TopicMessage {
  const { delayMs = 0, expirationMs, groupId, deduplicationId } = message;
  if (delayMs > 0 || expirationMs !== undefined) {
    const option = delayMs > 0 ? 'A delay (--delay)' : 'An expiration (--expire)';
    throw cannotPublish(topic, new BrokerError('invalid-argument', `${option} applies only to queues.`));
  }
  const { body, tags = NO_TAGS, metadata } = outgoing(topic.channel, '', message);
  return { body, tags, metadata, groupId, deduplicationId };
}

function cannotPublish(topic: Topic, cause: BrokerError): BrokerError {
  return new BrokerError(cause.kind, `Cannot publish to ${labelOf(topic)}: ${cause.message}`, { cause });
}
