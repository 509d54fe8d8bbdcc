import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import {
  linkIndex,
  linkTo,
  registryCollection,
  shownUrl,
  type ConnectorResources,
  type Definition,
  type Endpoint,
  type LinkIndexes,
  type Resource,
  type ResourceRouting,
} from '../kit/resources/resources.ts';
import { isListed } from './shared/access/ownership.ts';
import { hideUnlisted } from './shared/access/trace-mentions.ts';
import type { HiddenInTrace } from '../kit/resources/trace-mentions.ts';
import { endpointName } from '../../transport/outgoing/post-events.ts';
import { topicResource } from './shared/access/requirements.ts';
import type { AwsConfig } from './config/config.ts';
import { SNS_SUBSCRIPTION, SNS_TOPIC, SQS_QUEUE } from './declared/kinds.ts';
import { eventResources } from './events/resources.ts';
import { AWS_DECODERS } from './messages/body-decoders.ts';
import { SQS_FORMAT } from './messages/message-format.ts';
import {
  FIFO_SUFFIX,
  BUCKET_EVENTS_CHANNEL,
  deliveryChannel,
  HANDSHAKE_CHANNEL,
  queueArn,
  queueChannel,
  SNS_PREFIX,
  SQS_PREFIX,
  topicArn,
} from './shared/names.ts';
import { nameOfKey, prefixOfKey } from '../kit/access/namespaces.ts';
import { configFor, namespaceOf, keyOf } from './shared/namespaces.ts';
import { GROUP_PREFIX, DEFAULT_GROUP } from './event-model/scheduler/names.ts';
import { groupQueue, schedulerCollections } from './scheduler/resources.ts';
import { isUnderWay } from './sns/archive/replay-policy.ts';
import { ownedSubscription, subscriptionRunAs } from './sns/subscriptions/owner.ts';
import {
  isPosted,
  readSubscription,
  type Subscription,
  type SubscriptionRecord,
} from './sns/subscriptions/subscription.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND, type TopicRecord } from './sns/topics/topic-registry.ts';
import { effectiveAttributes } from './sqs/queues/queue-attributes.ts';
import { QUEUE_KIND, type QueueRecord } from './sqs/queues/queue-registry.ts';
import { runningMoveRunAs } from './sqs/redrive/move-tasks.ts';
import { deadLetterQueueOf } from './sqs/redrive/redrive-policy.ts';
import { queueUrl, queueKeyOfUrl, type QueueLookup } from './shared/urls.ts';
import { functionNameOfArn, LAMBDA } from './functions/function-arn.ts';
import type { ChannelAddress } from '../kit/resources/addresses.ts';
import { ARCHIVE_PREFIX, BUS_PREFIX, DEFAULT_BUS } from './event-model/events/names.ts';

const ARN = /^arn:[^:]+:(\w+):([^:]*):([^:]*):([a-z-]+\/)?([^:]+)$/;
/** By an ARN's service and resource type. */
const PREFIXES = new Map([
  ['sqs:', SQS_PREFIX],
  ['sns:', SNS_PREFIX],
  ['events:event-bus/', BUS_PREFIX],
  ['events:archive/', ARCHIVE_PREFIX],
  ['scheduler:schedule-group/', GROUP_PREFIX],
]);
const BUILT_IN = [
  [BUS_PREFIX, DEFAULT_BUS],
  [GROUP_PREFIX, DEFAULT_GROUP],
] as const;

/** The topic and the subscription id in the name of a subscription's delivery queue or replay queue. */
const SUBSCRIPTION_QUEUE = /^(.+)\.[sr]\.([^.]+)$/;
const HANDSHAKES_STAY = 'It holds pending SNS subscription confirmations and cannot be deleted.';

const QUEUE_LINKS: LinkIndexes = {
  'dead-letter': linkIndex<QueueRecord>(QUEUE_KIND, (record, name) => deadLetterQueueOf({ name, record })),
};
const BY_TOPIC = linkIndex<SubscriptionRecord>(SUBSCRIPTION_KIND, ({ topic }) => topic);
const SUBSCRIPTION_LINKS: LinkIndexes = {
  source: BY_TOPIC,
  target: linkIndex<SubscriptionRecord>(
    SUBSCRIPTION_KIND,
    (record, key) => withoutFilter(key, record).queueName,
  ),
  'dead-letter': linkIndex<SubscriptionRecord>(
    SUBSCRIPTION_KIND,
    (record, key) => withoutFilter(key, record).deadLetterQueue,
  ),
};

/** The details that are known only while the connector runs. */
interface Running {
  /** The start of queue URLs. */
  readonly origin: string;
  readonly triggersOf: ReadonlyMap<string, readonly Endpoint[]> | undefined;
}

/** The SQS queues, SNS topics and SNS subscriptions in the registry. */
export function awsResources(
  registry: RegistryView,
  config: AwsConfig,
  running?: Running,
): ConnectorResources {
  const queues = registryCollection<QueueRecord>(
    registry,
    QUEUE_KIND,
    (name, record) => ({
      ...queue(config, name, record, running),
      runAsUser: () => runningMoveRunAs(registry, name),
    }),
    QUEUE_LINKS,
  );
  const topics = registryCollection<TopicRecord>(registry, TOPIC_KIND, (name, record) =>
    topic(config, name, record),
  );
  const subscriptions = registryCollection<SubscriptionRecord>(
    registry,
    SUBSCRIPTION_KIND,
    (key, record) => subscription(config, key, record),
    SUBSCRIPTION_LINKS,
  );
  const events = eventResources(registry, config);
  const internalQueue = (channel: ChannelName, name: string): Resource | undefined => {
    if (channel === HANDSHAKE_CHANNEL || channel === BUCKET_EVENTS_CHANNEL) {
      const resource = topic(config, name, { createdAt: 0, attributes: {}, tags: {} });
      return { ...resource, type: 'internal SNS queue', role: 'internal' };
    }
    const owner = subscriptions.get(SUBSCRIPTION_QUEUE.exec(name)?.slice(1).join(':') ?? '');
    const queueDeletion = 'Delete the subscription with Unsubscribe (aws sns unsubscribe).';
    const isVisibleTo = (client: Client): boolean => client.sees('queue', channel);
    return owner && { ...owner, name: owner.id, channel, role: 'internal', queueDeletion, isVisibleTo };
  };
  return {
    collections: [
      ...events.collections,
      { kind: 'sqs-queue', description: SQS_QUEUE, format: SQS_FORMAT, ...queues },
      { kind: 'sns-topic', description: SNS_TOPIC, ...topics },
      {
        kind: 'sns-subscription',
        description: SNS_SUBSCRIPTION,
        hiddenInTrace: hiddenSubscriptions(registry),
        ...subscriptions,
      },
      ...schedulerCollections(registry, config),
    ],
    decoders: AWS_DECODERS,
    patterns: async () => (await import('./events/patterns/body-patterns.ts')).compileBodyPattern,
    readAddress: (text) => readAddress({ config, queues: { find: (key) => queues.get(key) } }, text),
    find(channel) {
      if (channel.startsWith(SQS_PREFIX)) return queues.get(channel.slice(SQS_PREFIX.length));
      if (channel.startsWith(GROUP_PREFIX)) return groupQueue(registry, config, channel);
      if (!channel.startsWith(SNS_PREFIX)) return events.find(channel);
      const name = channel.slice(SNS_PREFIX.length);
      return topics.get(name) ?? internalQueue(channel, name);
    },
  };
}

/** The fields of a definition that say which queue or topic it is. */
function declaredName(config: AwsConfig, key: string): Definition {
  return { name: nameOfKey(key), ...(prefixOfKey(key) !== '' && namespaceOf(config, key)) };
}

/** A subscribed queue is declared by its name, or by its ARN if it is outside the topic's namespace. */
function declaredEndpoint({ topic, endpoint }: SubscriptionRecord, queueKey: string): string {
  return prefixOfKey(queueKey) === prefixOfKey(topic) ? nameOfKey(queueKey) : endpoint;
}

function queue(config: AwsConfig, name: string, record: QueueRecord, running: Running | undefined): Resource {
  const routing = (): ResourceRouting => ({
    links: linkTo('dead-letter', 'sqs-queue', deadLetterQueueOf({ name, record })),
    endpoints: running?.triggersOf?.get(name) ?? [],
  });
  return {
    kind: 'sqs-queue',
    id: name,
    type: 'SQS queue',
    name,
    channel: queueChannel(name),
    role: 'queue',
    usesLog: false,
    queueDeletion: 'Delete it with DeleteQueue (aws sqs delete-queue).',
    routing,
    describe: () => ({
      definition: {
        ...declaredName(config, name),
        attributes: Object.fromEntries(effectiveAttributes(record.attributes, name.endsWith(FIFO_SUFFIX))),
        tags: record.tags,
      },
      addresses: {
        arn: queueArn(configFor(config, record), name),
        ...(running !== undefined && { url: queueUrl(running.origin, config, name) }),
      },
      links: routing().links,
    }),
  };
}

function topic(config: AwsConfig, name: string, { attributes, tags }: TopicRecord): Resource {
  const channel = topicResource(name);
  return {
    kind: 'sns-topic',
    id: name,
    type: 'SNS topic',
    name,
    channel,
    role: 'topic',
    usesLog: false,
    // A FIFO topic keeps its deduplication window in the queue of its own name. A standard topic has no queue.
    ...(name.endsWith(FIFO_SUFFIX) && {
      queueDeletion: 'Delete the topic with DeleteTopic (aws sns delete-topic).',
    }),
    ...(channel === HANDSHAKE_CHANNEL && { queueDeletion: HANDSHAKES_STAY }),
    describe: () => ({
      definition: { ...declaredName(config, name), attributes, tags },
      addresses: { arn: topicArn(config, name) },
      links: [],
    }),
  };
}

function hiddenSubscriptions(registry: RegistryView): HiddenInTrace {
  return hideUnlisted(SNS_PREFIX, function* subscriptionsOf(channel) {
    const topic = nameOfKey(channel.slice(SNS_PREFIX.length));
    for (const { value } of registry.scanGroup<SubscriptionRecord>(BY_TOPIC, topic))
      if (topicResource(value.topic) === channel)
        yield { owned: ownedSubscription(value), names: [endpointName(value.endpoint)] };
  });
}

/** Reads a subscription without its filter policy, which is costly to compile. */
function withoutFilter(key: string, record: SubscriptionRecord): Subscription {
  const { RedrivePolicy } = record.attributes;
  const attributes = RedrivePolicy === undefined ? {} : { RedrivePolicy };
  return readSubscription(key, { ...record, attributes }, 0);
}

function subscription(config: AwsConfig, key: string, record: SubscriptionRecord): Resource {
  const endpoint = shownUrl(record.endpoint);
  const routing = (): ResourceRouting => {
    const { queueName, deadLetterQueue } = withoutFilter(key, record);
    const name = record.protocol === LAMBDA ? functionNameOfArn(endpoint) : undefined;
    return {
      links: [
        ...linkTo('source', 'sns-topic', record.topic),
        ...linkTo('target', 'sqs-queue', queueName),
        ...linkTo('dead-letter', 'sqs-queue', deadLetterQueue),
      ],
      filter: record.attributes['FilterPolicy'],
      inactive: record.pendingToken === undefined ? undefined : 'unconfirmed',
      endpoints:
        queueName === undefined
          ? [{ kind: name === undefined ? 'endpoint' : 'function', name: name ?? endpoint, relation: 'push' }]
          : [],
    };
  };
  return {
    kind: 'sns-subscription',
    id: key,
    type: 'SNS subscription',
    name: `${record.topic} to ${endpoint}`,
    channel: topicResource(record.topic),
    role: 'route',
    usesLog: false,
    isVisibleTo: (client) =>
      client.sees('queue', topicResource(record.topic)) && isListed(client, () => ownedSubscription(record)),
    deliversFrom: isPosted(record.protocol) ? { kind: 'queue', channel: deliveryChannel(key) } : undefined,
    runAsUser: () =>
      isPosted(record.protocol) || isUnderWay(record.replay) ? subscriptionRunAs(record) : undefined,
    routing,
    describe() {
      const { queueName, captured } = withoutFilter(key, record);
      const target =
        queueName === undefined
          ? captured
            ? { protocol: record.protocol, endpoint }
            : { [record.protocol === LAMBDA ? 'function' : 'url']: endpoint }
          : { queue: declaredEndpoint(record, queueName) };
      return {
        definition: { topic: record.topic, ...target, attributes: record.attributes },
        addresses: { arn: topicArn(configFor(config, record), key) },
        links: routing().links,
      };
    },
  };
}

/** Reads ARNs and queue URLs. */
function readAddress(lookup: QueueLookup, text: string): ChannelAddress | undefined {
  const channel = channelOf(lookup, text) ?? text;
  const isBuiltIn = BUILT_IN.some(
    ([prefix, name]) => channel.startsWith(prefix) && nameOfKey(channel.slice(prefix.length)) === name,
  );
  return isBuiltIn || channel !== text ? { channel, isBuiltIn } : undefined;
}

function channelOf(lookup: QueueLookup, text: string): string | undefined {
  if (/^https?:\/\/.+\/(?:(?:[a-z\d-]+\.)?\d+|queue)\/./.test(text))
    return SQS_PREFIX + queueKeyOfUrl(lookup, text);
  const [, service = '', region, accountId, type = '', name = ''] = ARN.exec(text) ?? [];
  return PREFIXES.get(`${service}:${type}`)?.concat(keyOf(lookup.config, name, { region, accountId }));
}
