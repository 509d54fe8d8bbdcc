import { unescape } from 'node:querystring';
import { percentDecode } from '../../../base/percent.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { canonicalState } from '../../kit/declared/states.ts';
import type { KindDescription } from '../../kit/resources/resource-kinds.ts';
import {
  linkTo,
  rejectGroups,
  type ConnectorResources,
  type Publish,
  type Resource,
  type ResourceCollection,
  type ResourceLink,
  type ResourceRouting,
} from '../../kit/resources/resources.ts';
import { DELAYS_SUFFIX, type AmqpConfig } from '../config.ts';
import { AMQP_BINDING, AMQP_EXCHANGE, AMQP_QUEUE } from './kinds.ts';
import { bindingOnward, deadLettersOnward } from './onward.ts';
import { fieldToJson, tableToJson } from '../mapping/json-headers.ts';
import { AMQP_FORMAT } from '../mapping/message-format.ts';
import { tagsOfPortable } from '../mapping/neutral-view.ts';
import { PREFIX, QueueChannelMapping } from '../mapping/queue-channel.ts';
import { bindingKey, resourceKey } from '../topology/records.ts';
import { delayQueueOf } from '../topology/stream-delays.ts';
import type { Binding, Exchange, Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { bindingWithId } from './binding-ids.ts';

const HOW_TO_DELETE = "with queue.delete from an AMQP client, or through RabbitMQ's management API.";

/** The exchanges, queues and bindings of the virtual hosts. An id is the percent-encoded virtual host and name: `%2F/orders`. */
export function amqpResources(config: AmqpConfig, vhosts: () => readonly Vhost[]): ConnectorResources {
  const mapping = new QueueChannelMapping({ defaultVhost: config.defaultVhost, strict: config.strictNames });
  const collection = collectionsIn(vhosts, mapping);
  return {
    collections: [
      collection(
        'amqp-exchange',
        AMQP_EXCHANGE,
        function* exchanges(vhost, name) {
          for (const one of valuesOf(vhost.exchanges, name)) yield exchange(mapping, vhost, one);
        },
        function* alternating(vhost, relation, { name }) {
          if (relation !== 'alternate') return;
          for (const one of vhost.exchanges.values())
            if (one.alternate === name) yield exchange(mapping, vhost, one);
        },
      ),
      {
        format: AMQP_FORMAT,
        quotedInTrace: ({ resource, mentions }) => {
          if (mentions === undefined) return [];
          const vhost = resource.startsWith(PREFIX) ? vhostAt(vhosts(), mapping, resource) : undefined;
          if (vhost === undefined) return [];
          return mentions.map((name) => [name, mapping.ruleChannel(vhost.name, name)] as const);
        },
        ...collection(
          'amqp-queue',
          AMQP_QUEUE,
          function* queues(vhost, name) {
            for (const one of valuesOf(vhost.queues, name)) yield queue(vhost, one);
          },
          function* deadLettering(vhost, relation, { name }) {
            if (relation !== 'dead-letter') return;
            for (const one of vhost.queues.values())
              if (deadLetterTargetOf(one)?.name === name) yield queue(vhost, one);
          },
        ),
      },
      {
        ...collection(
          'amqp-binding',
          AMQP_BINDING,
          function* bindings(vhost, name) {
            // A binding has no name of its own.
            if (name !== undefined) return;
            for (const source of vhost.exchanges.keys())
              for (const one of vhost.bindingsFrom(source)) yield binding(mapping, vhost, one);
          },
          function* bound(vhost, relation, { kind, name }) {
            if (relation === 'source' && kind === 'amqp-exchange')
              for (const one of vhost.bindingsFrom(name)) yield binding(mapping, vhost, one);
            if (relation === 'target')
              for (const one of vhost.bindingsTo({
                kind: kind === 'amqp-queue' ? 'queue' : 'exchange',
                name,
              }))
                yield binding(mapping, vhost, one);
          },
        ),
        get(id) {
          const vhost = vhostOfId(vhosts(), id);
          const found = vhost && bindingWithId(vhost, id);
          return vhost && found && binding(mapping, vhost, found);
        },
      },
    ],
    find: (channel) => (channel.startsWith(PREFIX) ? findQueue(vhosts(), channel) : undefined),
  };
}

/**
 * Returns the function that makes a collection. `resourcesIn` gives the resources of a virtual host, or only those of one name. `linkedIn` gives those that
 * may link to a queue or exchange of that virtual host.
 */
function collectionsIn(vhosts: () => readonly Vhost[], mapping: QueueChannelMapping) {
  return (
    kind: string,
    description: KindDescription,
    resourcesIn: (vhost: Vhost, name: string | undefined) => Iterable<Resource>,
    linkedIn: (vhost: Vhost, relation: ResourceLink['relation'], target: Resource) => Iterable<Resource>,
  ): ResourceCollection => {
    function* each(): Iterable<Resource> {
      for (const vhost of vhosts()) yield* resourcesIn(vhost, undefined);
    }
    return {
      kind,
      description,
      each,
      named: (name) => vhosts().flatMap((vhost) => [...resourcesIn(vhost, name)]),
      list: () => [...each()].sort((a, b) => (a.id < b.id ? -1 : 1)),
      get(id) {
        const [vhostName, name = ''] = id.split('/', 2).map((part) => percentDecode(part) ?? '');
        for (const vhost of vhosts().filter((one) => one.name === vhostName))
          for (const resource of resourcesIn(vhost, name)) if (resource.id === id) return resource;
        return undefined;
      },
      missingAt(channel) {
        const vhost = vhostAt(vhosts(), mapping, channel)?.name;
        if (vhost === undefined) return undefined;
        const name = unescape(channel.slice(mapping.ruleChannel(vhost, '').length));
        return { id: resourceKey(vhost, name), name };
      },
      linkedTo(relation, target) {
        const vhost = vhostOfId(vhosts(), target.id);
        return vhost === undefined ? [] : linkedIn(vhost, relation, target);
      },
    };
  };
}

function vhostOfId(vhosts: readonly Vhost[], id: string): Vhost | undefined {
  const wanted = percentDecode(id.slice(0, id.indexOf('/')));
  return vhosts.find(({ name }) => name === wanted);
}

function vhostAt(
  vhosts: readonly Vhost[],
  mapping: QueueChannelMapping,
  channel: ChannelName,
): Vhost | undefined {
  return vhosts.find(({ name }) => channel.startsWith(mapping.ruleChannel(name, '')));
}

function scopeOf(vhost: string): string | undefined {
  return vhost === '/' ? undefined : vhost;
}

/** All values, or only the one of that name. */
function valuesOf<T>(map: ReadonlyMap<string, T>, name: string | undefined): Iterable<T> {
  if (name === undefined) return map.values();
  const value = map.get(name);
  return value === undefined ? [] : [value];
}

function delayQueue(channel: ChannelName): Resource {
  const name = channel.slice(PREFIX.length, -DELAYS_SUFFIX.length);
  return {
    kind: 'amqp-queue',
    id: channel,
    type: 'AMQP virtual host',
    name,
    channel,
    role: 'internal',
    usesLog: false,
    queueDeletion:
      'It holds the messages of delayed exchanges, and is deleted when neither they nor their messages are left.',
    describe: () => ({ definition: { name }, links: [] }),
  };
}

function findQueue(vhosts: readonly Vhost[], channel: ChannelName): Resource | undefined {
  if (channel.endsWith(DELAYS_SUFFIX)) return delayQueue(channel);
  // A channel ends with its queue's name, which may be percent-encoded. Only a stream's delay queue needs the search below.
  const ending = channel.slice(channel.indexOf('.', PREFIX.length) + 1);
  for (const vhost of vhosts) {
    const named = [ending, unescape(ending)]
      .map((name) => vhost.queues.get(name))
      .find((one) => one?.channel === channel);
    if (named !== undefined) return queue(vhost, named);
  }
  for (const vhost of vhosts) {
    for (const one of vhost.queues.values()) {
      if (one.channel === channel) return queue(vhost, one);
      if (one.type !== 'stream' || delayQueueOf(one.channel) !== channel) continue;
      const queueDeletion = `Delete the stream ${HOW_TO_DELETE}`;
      return {
        ...queue(vhost, one),
        channel,
        role: 'internal',
        usesLog: false,
        deliversFrom: undefined,
        queueDeletion,
      };
    }
  }
  return undefined;
}

export function deadLetterTargetOf({
  effective,
}: Pick<Queue, 'effective'>): { readonly kind: string; readonly name: string } | undefined {
  const exchange = effective.get('x-dead-letter-exchange');
  if (exchange === undefined) return undefined;
  const name = String(fieldToJson(exchange));
  if (name !== '') return { kind: 'amqp-exchange', name };
  // The default exchange delivers to the queue that the routing key names.
  const key = effective.get('x-dead-letter-routing-key');
  return key && { kind: 'amqp-queue', name: String(fieldToJson(key)) };
}

function queue(host: Vhost, one: Queue): Resource {
  const { name: vhost } = host;
  const { name, channel, durable, autoDelete } = one;
  const routing = (): ResourceRouting => {
    const target = deadLetterTargetOf(one);
    if (target === undefined) return { links: [] };
    return {
      links: linkTo('dead-letter', target.kind, resourceKey(vhost, target.name)),
      onward: () => (target.kind === 'amqp-exchange' ? deadLettersOnward(host, one, target.name) : undefined),
    };
  };
  const describe: Resource['describe'] = () => ({
    definition: { name, vhost, durable, autoDelete, arguments: tableToJson(one.arguments) },
    links: routing().links,
  });
  const common = {
    kind: 'amqp-queue',
    id: resourceKey(vhost, name),
    name,
    scope: scopeOf(vhost),
    channel,
    describe,
    routing,
  };
  return one.type === 'stream'
    ? {
        ...common,
        type: 'AMQP stream',
        role: 'topic',
        usesLog: true,
        keepsMetadata: true,
        deliversFrom: { kind: 'log', channel },
      }
    : {
        ...common,
        type: 'AMQP queue',
        role: 'queue',
        usesLog: false,
        queueDeletion: `Delete it ${HOW_TO_DELETE}`,
      };
}

function exchange(mapping: QueueChannelMapping, { name: vhost }: Vhost, one: Exchange): Resource {
  const { name, type, durable, autoDelete, internal, alternate } = one;
  const links = linkTo('alternate', 'amqp-exchange', alternate && resourceKey(vhost, alternate));
  return {
    kind: 'amqp-exchange',
    id: resourceKey(vhost, name),
    type: 'AMQP exchange',
    name,
    scope: scopeOf(vhost),
    channel: mapping.ruleChannel(vhost, name),
    role: 'route',
    usesLog: false,
    routing: () => ({ links, isBuiltIn: name.startsWith('amq.') }),
    describe: () => ({
      definition: { name, vhost, type, durable, autoDelete, internal, arguments: tableToJson(one.arguments) },
      links,
    }),
  };
}

function binding(mapping: QueueChannelMapping, host: Vhost, one: Binding): Resource {
  const { name: vhost } = host;
  const {
    source,
    routingKey,
    destination: { kind: destinationType, name: destination },
  } = one;
  const channel = mapping.ruleChannel(vhost, source);
  const filter =
    one.arguments.size === 0
      ? routingKey
      : `${routingKey} ${JSON.stringify(canonicalState(tableToJson(one.arguments) as object))}`.trim();
  const routing = (): ResourceRouting => ({
    links: [
      ...linkTo('source', 'amqp-exchange', resourceKey(vhost, source)),
      ...linkTo('target', `amqp-${destinationType}`, resourceKey(vhost, destination)),
    ],
    filter,
    onward: () => bindingOnward(host, one),
  });
  return {
    kind: 'amqp-binding',
    id: bindingKey(vhost, one),
    type: 'AMQP binding',
    name: `${source} to ${destination}${filter === '' ? '' : ` with ${filter}`}`,
    channel,
    role: 'route',
    usesLog: false,
    isVisibleTo: (client) =>
      client.sees('queue', channel) && client.sees('queue', mapping.ruleChannel(vhost, destination)),
    routing,
    describe: () => ({
      definition: {
        source,
        destination,
        destinationType,
        vhost,
        routingKey,
        arguments: tableToJson(one.arguments),
      },
      links: routing().links,
    }),
  };
}

/** A stream is a log with no rules of its own, so any node can append to it. */
export const appendToStream: Publish = async ({ resource: { channel }, client, senderId, messages }) => {
  try {
    for (const message of messages) rejectGroups('Streams', message);
  } catch (error) {
    return { ids: [], error: BrokerError.from(error) };
  }
  const stored = await client.broker.append(
    messages.map((message) => ({
      channel,
      clientId: senderId,
      body: message.body,
      tags: tagsOfPortable(message),
      metadata: message.properties.metadata,
    })),
  );
  return { ids: stored.map(({ id }) => id) };
};
