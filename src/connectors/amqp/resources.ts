import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import type { PublishToTopic, Resource, ResourceDirectory } from '../kit/resources.js';
import { PREFIX } from './mapping/queue-channel.js';
import { QUEUE_KIND, type QueueRecord } from './topology/records.js';
import { delayQueueOf } from './topology/stream-delays.js';
import type { Topology } from './topology/topology.js';

const QUEUES = { prefix: PREFIX, type: 'AMQP queue' };
const HOW_TO_DELETE = "with queue.delete from an AMQP client, or through RabbitMQ's management API.";

interface DeclaredQueue {
  readonly name: string;
  readonly channel: ChannelName;
}

/** The AMQP queues and streams. `topology` is absent on a node that does not run the connector. */
export function amqpResources(broker: Broker, topology?: Topology): ResourceDirectory {
  const list = (): readonly Resource[] =>
    (topology === undefined ? storedQueues(broker) : declaredQueues(topology)).map((queue) =>
      resourceOf(broker, queue),
    );
  return {
    namespaceOf: (channel) => (channel.startsWith(PREFIX) ? QUEUES : undefined),
    find(channel) {
      if (!channel.startsWith(PREFIX)) return undefined;
      const found = list().find(
        (one) => one.channel === channel || (one.usesLog && delayQueueOf(one.channel) === channel),
      );
      if (found === undefined || found.channel === channel) return found;
      const queueDeletion = `Delete the stream ${HOW_TO_DELETE}`;
      return { ...found, channel, role: 'internal', usesLog: false, queueDeletion };
    },
    list,
    publish: appendToStream,
  };
}

function declaredQueues(topology: Topology): readonly DeclaredQueue[] {
  return topology.vhosts.flatMap((vhost) => [...vhost.queues.values()]);
}

/** Durable queues are in the registry. Transient ones are recognized by their channels, which only AMQP makes transient. */
function storedQueues(broker: Broker): readonly DeclaredQueue[] {
  const durable = broker.registry
    .list<QueueRecord>(QUEUE_KIND)
    .map(({ value }) => ({ name: value.name, channel: value.channel as ChannelName }));
  const transient = broker
    .queues(PREFIX)
    .filter((channel) => broker.queueStats(channel)?.settings.durable === false)
    .map((channel) => ({ name: channel.slice(channel.indexOf('.', PREFIX.length) + 1), channel }));
  return [...durable, ...transient];
}

function resourceOf(broker: Broker, { name, channel }: DeclaredQueue): Resource {
  // Only a stream has a queue for its delayed messages.
  if (broker.logStats(channel) !== undefined && broker.queueStats(delayQueueOf(channel)) !== undefined)
    return { type: 'AMQP stream', name, channel, role: 'topic', usesLog: true, keepsMetadata: true };
  const queueDeletion = `Delete it ${HOW_TO_DELETE}`;
  return { type: QUEUES.type, name, channel, role: 'queue', usesLog: false, queueDeletion };
}

/** A stream is a log with no rules of its own, so any node can append to it. */
const appendToStream: PublishToTopic = async ({ topic: { channel }, client, senderId, messages }) => {
  client.require('log', 'write', channel);
  if (messages.some(({ groupId, deduplicationId }) => (groupId ?? deduplicationId) !== undefined)) {
    const reason = 'Streams have no message groups (--group) and no deduplication (--dedup-id).';
    return { ids: [], error: new BrokerError('invalid-argument', reason) };
  }
  const stored = await client.broker.append(
    messages.map(({ body, tags, metadata }) => ({ channel, clientId: senderId, body, tags, metadata })),
  );
  return { ids: stored.map(({ id }) => id) };
};
