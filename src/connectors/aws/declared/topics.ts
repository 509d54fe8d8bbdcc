import { isIdentified } from '../../../core/access/authority.ts';
import { BrokerError } from '../../../core/errors.ts';
import { isInternalSubscriptionName } from '../../../core/channel-name.ts';
import { onlyIfEmpty, stillInUse, type ConformingOperations } from '../shared/calls/conforming.ts';
import { runnerOf, servicesOfKey, type Run } from '../shared/calls/in-process-call.ts';
import { archiveChannel, deliveryChannel, FIFO_SUFFIX, queueArn, topicArn } from '../shared/names.ts';
import { storedQueueKey } from '../sns/subscriptions/subscription.ts';
import { prefixOfKey } from '../../kit/access/namespaces.ts';
import { keyOf, configOfKey } from '../shared/namespaces.ts';
import { createTopic } from '../sns/operations/create-topic.ts';
import { deleteTopic } from '../sns/operations/delete-topic.ts';
import { setSubscriptionAttributes } from '../sns/operations/set-subscription-attributes.ts';
import { setTopicAttributes } from '../sns/operations/set-topic-attributes.ts';
import { subscribe } from '../sns/operations/subscribe.ts';
import { readSubscriptionAttributes } from '../sns/subscriptions/subscription-attributes.ts';
import { tagResource } from '../sns/operations/tag-resource.ts';
import { untagResource } from '../sns/operations/untag-resource.ts';
import { readTopicAttributes } from '../sns/topics/topic-attributes.ts';
import { unsubscribe } from '../sns/operations/unsubscribe.ts';
import { functionArn, functionNameOfArn, LAMBDA } from '../functions/function-arn.ts';
import {
  subscriptionDefinition,
  topicDefinition,
  type SubscriptionDefinition,
  type TopicDefinition,
} from '../config/sqs-sns-schema.ts';
import type { TopicContext } from '../sns/topics/topic-registry.ts';
import type { SnsContext } from '../sns/context.ts';
import type { AwsContext } from '../shared/context.ts';
import { replaceSubscription } from '../sns/subscriptions/replace-subscription.ts';
import { placeOf } from '../sns/subscriptions/update-subscription.ts';
import { replaceTopic } from '../sns/topics/replace-topic.ts';
import { topicDeletion } from '../sns/topics/topic-deletion.ts';
import { withArns } from './short-names.ts';
import type { AwsConfig } from '../config/config.ts';

type Attributes = Readonly<Record<string, string>>;

/** Creates, updates and deletes SNS topics through the SNS operations. */
export function topicOperations(services: TopicContext): ConformingOperations<TopicDefinition> {
  const { config, topics } = services;
  const idOf = (topic: TopicDefinition): string => keyOf(config, topic.name, topic);
  const attributesOf = (topic: TopicDefinition): Attributes => ({
    ...(topic.name.endsWith(FIFO_SUFFIX) && { FifoTopic: 'true' }),
    ...withArns({ config, service: 'sns', key: idOf(topic) }, topic.attributes),
  });
  const tagsOf = ({ tags }: TopicDefinition): object[] =>
    Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  return {
    schema: topicDefinition,
    keyFields: ['name', 'region', 'accountId'],
    idOf,
    create: (actor, topic) =>
      runIn(services, idOf(topic))(actor, createTopic, {
        Name: topic.name,
        Attributes: attributesOf(topic),
        Tags: tagsOf(topic),
      }),
    async update(actor, name, topic, cleared) {
      const { record } = topics.find(name) ?? deleted(`SNS topic '${name}'`);
      const run = runIn(services, name);
      const TopicArn = topicArn(config, name);
      const wanted = readTopicAttributes(new Map(Object.entries(attributesOf(topic))));
      const given = {
        ...Object.fromEntries(cleared.namesIn('attributes').map((one) => [one, ''])),
        ...topic.attributes,
      };
      for (const [AttributeName, AttributeValue] of changesOf(record.attributes, given, wanted))
        await run(actor, setTopicAttributes, { TopicArn, AttributeName, AttributeValue });
      const TagKeys = cleared.namesIn('tags');
      if (TagKeys.length > 0) await run(actor, untagResource, { ResourceArn: TopicArn, TagKeys });
      if (Object.entries(topic.tags).some(([key, value]) => record.tags[key] !== value))
        await run(actor, tagResource, { ResourceArn: TopicArn, Tags: tagsOf(topic) });
    },
    conform: (actor, id, topic) =>
      runIn(services, id)(actor, replaceTopic, {
        TopicArn: topicArn(config, id),
        Attributes: attributesOf(topic),
        Tags: tagsOf(topic),
      }),
    delete: (actor, { id }) => runIn(services, id)(actor, deleteTopic, { TopicArn: topicArn(config, id) }),
    remove(actor, id, ifEmpty) {
      const requireUnused = (): void => {
        // A route's subscription goes with its source, and leaves its messages in the route's queue.
        for (const { queueName = '' } of topics.subscriptionsOf(id))
          if (!isInternalSubscriptionName(queueName)) throw stillInUse(`SNS topic '${id}'`, 'subscriptions');
      };
      const deletion = ifEmpty
        ? onlyIfEmpty(topicDeletion(requireUnused), (channel) => channel === archiveChannel(id))
        : topicDeletion(() => undefined);
      return runIn(services, id)(actor, deletion, { TopicArn: topicArn(config, id) });
    },
  };
}

/** Creates, updates and deletes SNS subscriptions through the SNS operations. */
export function subscriptionOperations(services: SnsContext): ConformingOperations<SubscriptionDefinition> {
  const { config, topics } = services;
  const attributesOf = ({ topic: key, attributes }: SubscriptionDefinition): Attributes =>
    withArns({ config, service: 'sns', key }, attributes);
  return {
    schema: subscriptionDefinition,
    keyFields: ['topic', 'queue', 'url', 'function'],
    idOf(definition) {
      const { topic } = definition;
      const { protocol, endpoint } = endpointOf(config, definition);
      const queueKey = storedQueueKey(configOfKey(config, topic), endpoint);
      return topics.findByEndpoint({ topic, protocol, endpoint, queueKey })?.key;
    },
    create(actor, definition) {
      const { protocol: Protocol, endpoint: Endpoint } = endpointOf(config, definition);
      const TopicArn = topicArn(config, definition.topic);
      return runIn(services, definition.topic)(actor, subscribe, {
        TopicArn,
        Protocol,
        Endpoint,
        Attributes: attributesOf(definition),
      });
    },
    async update(actor, key, definition, cleared) {
      const attributes = attributesOf(definition);
      const { record } = topics.findSubscription(key) ?? deleted(`SNS subscription '${key}'`);
      const { protocol, endpoint } = record;
      const SubscriptionArn = topicArn(config, key);
      if (cleared.namesIn('attributes').length > 0) {
        // SetSubscriptionAttributes cannot remove every attribute.
        const Attributes = { ...cleared.without(record.attributes, 'attributes'), ...attributes };
        await runIn(services, key)(actor, replaceSubscription, { SubscriptionArn, Attributes });
        return;
      }
      // What a filter policy may say depends on the scope, which need not be listed.
      const scope = Object.entries(record.attributes).filter(([name]) => name === 'FilterPolicyScope');
      const wanted = readSubscriptionAttributes(
        new Map([...scope, ...Object.entries(attributes)]),
        placeOf(services, record),
      );
      // Only the body's scope allows nested policies, so it is set before the policy, and the other scope after it.
      const scopeRank = wanted['FilterPolicyScope'] === 'MessageBody' ? -1 : 1;
      const rank = (name: string): number => (name === 'FilterPolicyScope' ? scopeRank : 0);
      const changes = changesOf(record.attributes, attributes, wanted).sort(([a], [b]) => rank(a) - rank(b));
      for (const [AttributeName, AttributeValue] of changes)
        await runIn(services, key)(actor, setSubscriptionAttributes, {
          SubscriptionArn,
          AttributeName,
          AttributeValue,
        });
      // What the configuration declares has no owner.
      if (!isIdentified(actor.client) && record.owner !== undefined)
        await runIn(services, key)(actor, subscribe, {
          TopicArn: topicArn(config, record.topic),
          Protocol: protocol,
          Endpoint: endpoint,
        });
    },
    conform: (actor, id, definition) =>
      runIn(services, id)(actor, replaceSubscription, {
        SubscriptionArn: topicArn(config, id),
        Attributes: attributesOf(definition),
      }),
    delete: (actor, { id }) =>
      runIn(services, id)(actor, unsubscribe, { SubscriptionArn: topicArn(config, id) }),
    remove(actor, id, ifEmpty) {
      const deletion = onlyIfEmpty(unsubscribe, (channel) => ifEmpty && channel === deliveryChannel(id));
      return runIn(services, id)(actor, deletion, { SubscriptionArn: topicArn(config, id) });
    },
  };
}

function endpointOf(
  config: AwsConfig,
  definition: SubscriptionDefinition,
): { protocol: string; endpoint: string } {
  const { topic, queue, url = '', function: name } = definition;
  if (name !== undefined)
    return {
      protocol: LAMBDA,
      endpoint: functionNameOfArn(name) === undefined ? functionArn(config, name) : name,
    };
  if (queue === undefined) return { protocol: url.startsWith('https:') ? 'https' : 'http', endpoint: url };
  return {
    protocol: 'sqs',
    endpoint: queue.startsWith('arn:') ? queue : queueArn(config, prefixOfKey(topic) + queue),
  };
}

/** Runs SNS operations in the namespace of the resource with this key. */
function runIn<C extends AwsContext>(services: C, key: string): Run<C> {
  return runnerOf(servicesOfKey(services, key), 'sns');
}

/** The attributes to set. `wanted` is `given` in normal form, which drops the values that remove an attribute, such as `''` and `{}`. */
function changesOf(current: Attributes, given: Attributes, wanted: Attributes): [string, string][] {
  const removed = Object.entries(given).filter(([name]) => !(name in wanted) && name in current);
  return [...removed, ...Object.entries(wanted)].filter(([name, value]) => (current[name] ?? '') !== value);
}

function deleted(label: string): never {
  throw new BrokerError('not-found', `${label} does not exist.`);
}
