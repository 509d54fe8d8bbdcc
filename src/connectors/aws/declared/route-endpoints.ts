import { prefixOfKey } from '../../kit/access/namespaces.ts';
import { withRouteEndpoints } from '../../kit/resources/resource-subscription.ts';
import type { ConnectorResources } from '../../kit/resources/resources.ts';
import { BUS_KIND, RULE_KIND } from '../event-model/events/records.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { configOfKey, keyOf, namespaceOf } from '../shared/namespaces.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../sns/topics/topic-registry.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import { EVERY_EVENT } from '../events/route-rules.ts';
import { BUS_PREFIX, DEFAULT_BUS } from '../event-model/events/names.ts';
import { ROUTE_SUBSCRIPTION_ATTRIBUTES } from '../sns/topics/route-subscriptions.ts';
import { QUEUE_KIND } from '../sqs/queues/queue-registry.ts';
import { routeQueueOf, type RouteQueue } from '../sqs/queues/route-queue.ts';
import type { AwsContext } from '../shared/context.ts';
import type { EventsContext } from '../events/context.ts';
import type { ForwardingContext } from '../sns/publishing/fifo-forwarding.ts';

const reader = async () => (await import('../messages/portable/read.ts')).readPortable;

/** A route reads a topic through a raw subscription, and a bus through a rule. Each has an SQS queue in the source's namespace. */
export function withAwsRouteEndpoints(
  resources: ConnectorResources,
  services: ForwardingContext & EventsContext,
): ConnectorResources {
  const queueFor = (source: string, { name, attributes }: RouteQueue) => ({
    kind: 'sqs-queue',
    definition: { name, ...(prefixOfKey(source) !== '' && namespaceOf(services.config, source)), attributes },
  });
  return withRouteEndpoints(resources, {
    'sqs-queue': {
      registryKind: QUEUE_KIND,
      reader,
      writer: async (request) =>
        (await import('../messages/portable/queue-writer.ts')).queueWriter(services, request),
    },
    'sns-topic': {
      registryKind: TOPIC_KIND,
      reader,
      writer: async (request) =>
        (await import('../sns/publishing/topic-writer.ts')).topicWriter(services, request),
      internalSubscription: {
        joinKind: SUBSCRIPTION_KIND,
        partsOf({ source: topic, name }) {
          const queue = routeQueueOf(topic, name, topic.endsWith(FIFO_SUFFIX));
          return {
            queue: queueFor(topic, queue),
            join: {
              kind: 'sns-subscription',
              definition: { topic, queue: queue.name, attributes: ROUTE_SUBSCRIPTION_ATTRIBUTES },
            },
          };
        },
      },
    },
    'eventbridge-bus': {
      registryKind: BUS_KIND,
      reader: async () => (await import('../messages/portable/read.ts')).readEvent,
      writer: async (request) => (await import('../events/bus-writer.ts')).busWriter(services, request),
      internalSubscription: {
        joinKind: RULE_KIND,
        storeBuiltIn: (channel) => storeDefaultBus(services, channel),
        partsOf: ({ source: bus, name }) => ({
          queue: queueFor(bus, routeQueueOf(bus, name, false)),
          join: {
            kind: 'eventbridge-rule',
            definition: { bus, name, pattern: EVERY_EVENT, targets: [{ id: 'route', queue: name }] },
          },
        }),
      },
    },
  });
}

function storeDefaultBus(services: AwsContext, channel: string): Promise<void> | undefined {
  if (!channel.startsWith(BUS_PREFIX)) return undefined;
  const key = channel.slice(BUS_PREFIX.length);
  if (keyOf(configOfKey(services.config, key), DEFAULT_BUS) !== key) return undefined;
  return retryOnConflict(services.broker, async () => {
    const { findBus, updateBus } = await import('../events/buses.ts');
    const bus = findBus(services, key);
    if (bus?.version === 0) await updateBus(services, bus, {});
  });
}
