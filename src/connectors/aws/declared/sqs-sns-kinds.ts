// SQS queues, SNS topics and SNS subscriptions for the reconciler.
import { requireNeeds } from '../../kit/access/declarations.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import type { DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState, fingerprint } from '../../kit/declared/states.ts';
import { shownUrl, type ConnectorResources } from '../../kit/resources/resources.ts';
import { functionNameOfArn } from '../functions/function-arn.ts';
import { archiveChannel, deliveryChannel, queueChannel } from '../shared/names.ts';
import { subscriptionChangeNeeds } from '../sns/access.ts';
import type { SnsContext } from '../sns/context.ts';
import { MESSAGE_BYTES } from '../sns/topics/topic-limits.ts';
import { effectiveAttributes } from '../sqs/queues/queue-attributes.ts';
import { queueOperations } from './queues.ts';
import { withNames } from './short-names.ts';
import { subscriptionOperations, topicOperations } from './topics.ts';
import { isPosted } from '../sns/subscriptions/subscription.ts';

/** An attribute that is set to its default is left out of the state. */
const SNS_DEFAULTS: Readonly<Record<string, string>> = {
  ContentBasedDeduplication: 'false',
  FifoThroughputScope: 'Topic',
  FilterPolicyScope: 'MessageAttributes',
  MaximumMessageSize: String(MESSAGE_BYTES.default),
  RawMessageDelivery: 'false',
  SignatureVersion: '1',
  TracingConfig: 'PassThrough',
};

export function sqsAndSnsKinds(resources: ConnectorResources, services: SnsContext): readonly DeclaredKind[] {
  const { broker, config, queues, topics } = services;
  const snsAttributes = (key: string, attributes: Readonly<Record<string, string>>): object => {
    const own = Object.entries(attributes).filter(([name, value]) => SNS_DEFAULTS[name] !== value);
    return withNames({ config, service: 'sns', key }, Object.fromEntries(own));
  };
  return [
    collectionKind(resources, 'sqs-queue', {
      ...queueOperations(services),
      present({ id: key }) {
        const queue = queues.find(key);
        if (queue === undefined) return {};
        const effective = Object.fromEntries(effectiveAttributes(queue.record.attributes, queue.fifo));
        const attributes = withNames({ config, service: 'sqs', key }, effective);
        const channel = queueChannel(key);
        return {
          state: canonicalState({ attributes, tags: queue.record.tags }),
          // The messages behind an alias belong to another protocol's queue, and stay.
          queues: broker.resolve(channel) === channel ? [channel] : [],
        };
      },
    }),
    collectionKind(resources, 'sns-topic', {
      ...topicOperations(services),
      present({ id }) {
        const topic = topics.find(id);
        if (topic === undefined) return {};
        const { attributes, tags, dataProtectionPolicy } = topic.record;
        return {
          state: canonicalState({ attributes: snsAttributes(id, attributes), tags, dataProtectionPolicy }),
          logs: topic.archives ? [archiveChannel(id)] : [],
        };
      },
    }),
    collectionKind(resources, 'sns-subscription', {
      ...subscriptionOperations(services),
      present({ id }) {
        const subscription = topics.findSubscription(id);
        if (subscription === undefined) return {};
        const { record, queueName: queue } = subscription;
        const { topic, endpoint } = record;
        const name = functionNameOfArn(endpoint);
        const url = (queue ?? name) === undefined ? shownUrl(endpoint) : undefined;
        return {
          name: `${topic} to ${queue ?? url ?? `function ${name ?? ''}`}`,
          state: canonicalState({
            topic,
            queue,
            function: name,
            url,
            password: url === undefined || url === endpoint ? undefined : fingerprint(endpoint),
            attributes: snsAttributes(topic, record.attributes),
          }),
          // A replay's queue is not among them, because it holds only a cursor.
          queues: isPosted(record.protocol) ? [deliveryChannel(id)] : [],
          requireControl: (client) => void requireNeeds(client, subscriptionChangeNeeds, record),
        };
      },
    }),
  ];
}
