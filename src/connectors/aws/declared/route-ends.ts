import { prefixOfKey } from '../../kit/access/namespaces.js';
import { withRouteEnds } from '../../kit/resources/resource-tap.js';
import type { ConnectorResources } from '../../kit/resources/resources.js';
import type { AwsServices } from '../operation.js';
import { BUS_KIND } from '../events/records.js';
import { FIFO_SUFFIX } from '../names.js';
import { namespaceOf } from '../namespaces/namespaces.js';
import { TOPIC_KIND } from '../sns/topics/topic-registry.js';

/** The longest retention that SQS allows, in seconds. */
const RETENTION = { MessageRetentionPeriod: '1209600' };
/** The topic has deduplicated already, perhaps for each group, so the queue must not be stricter. */
const FIFO = { DeduplicationScope: 'messageGroup' };
const EVERY_EVENT = { source: [{ exists: true }] };

const reader = async () => (await import('../portable/read.js')).readPortable;

/** A route reads a topic through a raw subscription, and a bus through a rule. Each has an SQS queue in the source's namespace. */
export function withAwsRouteEnds(resources: ConnectorResources, services: AwsServices): ConnectorResources {
  const queueFor = (source: string, name: string, attributes: object) => ({
    kind: 'sqs-queue',
    definition: { name, ...(prefixOfKey(source) !== '' && namespaceOf(services.config, source)), attributes },
  });
  return withRouteEnds(resources, {
    'sqs-queue': {
      reader,
      writer: async (request) => (await import('../portable/queue-writer.js')).queueWriter(services, request),
    },
    'sns-topic': {
      reader,
      writer: async (request) => (await import('../portable/topic-writer.js')).topicWriter(services, request),
      tap: {
        registryKinds: [TOPIC_KIND],
        partsOf({ source: topic, name }) {
          const isFifo = topic.endsWith(FIFO_SUFFIX);
          const queue = isFifo ? name + FIFO_SUFFIX : name;
          const attributes = { RawMessageDelivery: 'true' };
          return {
            queue: queueFor(topic, queue, { ...RETENTION, ...(isFifo && FIFO) }),
            join: { kind: 'sns-subscription', definition: { topic, queue, attributes } },
          };
        },
      },
    },
    'eventbridge-bus': {
      reader: async () => (await import('../portable/read.js')).readEvent,
      writer: async (request) => (await import('../portable/bus-writer.js')).busWriter(services, request),
      tap: {
        registryKinds: [BUS_KIND],
        partsOf: ({ source: bus, name }) => ({
          queue: queueFor(bus, name, RETENTION),
          join: {
            kind: 'eventbridge-rule',
            definition: { bus, name, pattern: EVERY_EVENT, targets: [{ id: 'route', queue: name }] },
          },
        }),
      },
    },
  });
}
