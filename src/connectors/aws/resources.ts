import type { ChannelName } from '../../core/channel-name.js';
import type { RegistryView } from '../../core/registry/types.js';
import type { Resource, ResourceDirectory } from '../kit/resources.js';
import { topicResource } from './access.js';
import { FIFO_SUFFIX, HANDSHAKE_CHANNEL, queueChannel, SNS_PREFIX, SQS_PREFIX } from './names.js';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from './sns/topic-registry.js';
import { QUEUE_KIND } from './sqs/queue-registry.js';

const QUEUES = { prefix: SQS_PREFIX, type: 'SQS queue' };
const TOPICS = { prefix: SNS_PREFIX, type: 'SNS topic' };

/** The topic and the subscription id in the name of a subscription's delivery queue or replay queue. */
const SUBSCRIPTION_QUEUE = /^(.+)\.[sr]\.([^.]+)$/;
const HANDSHAKES_STAY = 'It holds pending SNS subscription confirmations and cannot be deleted.';

/** The SQS queues and SNS topics in the registry. */
export function awsResources(registry: RegistryView): ResourceDirectory {
  return {
    namespaceOf: (channel) => [QUEUES, TOPICS].find(({ prefix }) => channel.startsWith(prefix)),
    find(channel) {
      if (channel.startsWith(SNS_PREFIX)) return findSns(registry, channel);
      if (!channel.startsWith(SQS_PREFIX)) return undefined;
      const name = channel.slice(SQS_PREFIX.length);
      return registry.get(QUEUE_KIND, name) === undefined ? undefined : queue(name);
    },
    list: () => [
      ...registry.list(QUEUE_KIND).map(({ key }) => queue(key)),
      ...registry.list(TOPIC_KIND).map(({ key }) => topic(key)),
    ],
  };
}

function findSns(registry: RegistryView, channel: ChannelName): Resource | undefined {
  const name = channel.slice(SNS_PREFIX.length);
  if (registry.get(TOPIC_KIND, name) !== undefined) return topic(name);
  const internal = { channel, role: 'internal', usesLog: false } as const;
  if (channel === HANDSHAKE_CHANNEL)
    return { ...internal, type: 'internal SNS queue', name, queueDeletion: HANDSHAKES_STAY };
  const parts = SUBSCRIPTION_QUEUE.exec(name);
  const key = parts?.slice(1).join(':');
  if (key === undefined || registry.get(SUBSCRIPTION_KIND, key) === undefined) return undefined;
  const queueDeletion = 'Delete the subscription with Unsubscribe (aws sns unsubscribe).';
  return { ...internal, type: 'SNS subscription', name: key, queueDeletion };
}

function queue(name: string): Resource {
  const queueDeletion = 'Delete it with DeleteQueue (aws sqs delete-queue).';
  return {
    type: QUEUES.type,
    name,
    channel: queueChannel(name),
    role: 'queue',
    usesLog: false,
    queueDeletion,
  };
}

function topic(name: string): Resource {
  const channel = topicResource(name);
  const resource = { type: TOPICS.type, name, channel, role: 'topic', usesLog: false } as const;
  if (channel === HANDSHAKE_CHANNEL) return { ...resource, queueDeletion: HANDSHAKES_STAY };
  // A FIFO topic keeps its deduplication window in the queue of its own name. A standard topic has no queue.
  if (!name.endsWith(FIFO_SUFFIX)) return resource;
  return { ...resource, queueDeletion: 'Delete the topic with DeleteTopic (aws sns delete-topic).' };
}
