import * as v from 'valibot';
import { isIdentified } from '../../../core/access/authority.ts';
import { BrokerError, type ErrorKind } from '../../../core/errors.ts';
import { attributeTags, formatBytes, NO_BODY } from '../../kit/portable/message.ts';
import {
  publishEach,
  rejectGroups,
  withOperations,
  type Actor,
  type AdminMessage,
  type ConnectorResources,
  type Definition,
  type Preview,
  type Publish,
  type Resource,
  type ResourceOperations,
  type Destination,
} from '../../kit/resources/resources.ts';
import { FREE_ACCESS, rulesOnly } from '../access/access-policy.ts';
import type { AmqpConfig } from '../config.ts';
import { locked } from '../channel/checks.ts';
import type { QueueDeleteArgs } from '../channel/operations/queue-delete.ts';
import { InProcessClient } from '../management/in-process-client.ts';
import { readable } from '../mapping/edited-properties.ts';
import { METADATA_HEADER } from '../mapping/foreign-message.ts';
import { tableFromJson, tableToJson } from '../mapping/json-headers.ts';
import { bindingWithId } from './binding-ids.ts';
import { amqpResources, appendToStream } from './resources.ts';
import { withShovels } from '../shovels/resources.ts';
import { bindingKey, resourceKey } from '../topology/records.ts';
import { type Binding, routingTypeOf, type Exchange, type Queue } from '../model/types.ts';
import type { FieldTable } from '../wire/field-table.ts';
import { ReplyError } from '../wire/reply.ts';
import { hasOwnProperties, propertyListOf, restoreToQueue } from './restore.ts';
import { bindingDefinition, exchangeDefinition, queueDefinition } from '../schema.ts';
import { withAmqpRouteEndpoints } from './route-endpoints.ts';
import type { AdminContext } from '../shovels/running.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import { keysOf } from '../mapping/publish-properties.ts';
import { PublishRouter } from '../publishing/router.ts';
import { encodeRoute } from '../mapping/message-origin.ts';
import { encodeProperties, type Properties } from '../wire/properties.ts';
import { NO_HOST } from '../../../core/access/resource.ts';

export type Declared<List extends 'exchanges' | 'queues' | 'bindings'> = AmqpConfig[List][number];

const COMMON = { ticket: 0, nowait: true } as const;
/** Longest name or routing key that a frame can carry. */
const SHORT_STRING_BYTES_MAX = 255;
const DEAD_LETTER_EXCHANGE = 'x-dead-letter-exchange';
const KIND_OF_REPLY: Readonly<Record<number, ErrorKind>> = {
  320: 'draining',
  403: 'forbidden',
  404: 'not-found',
  405: 'precondition',
  506: 'unavailable',
  541: 'internal',
};

/** The resources of the running connector. AMQP has no method that changes one, so there are no updates. */
export function runningResources(
  context: AdminContext,
  publishesHere = (): boolean => true,
): ConnectorResources {
  const resources = amqpResources(context.config, () => context.topology.vhosts.all);
  const publish = publisherOf(context);
  const preview = previewerOf(context);
  const running = withOperations(resources, brokerErrorOf, {
    'amqp-exchange': { operations: exchangeOperations(context), publish, preview, publishesHere },
    'amqp-queue': { operations: queueOperations(context), publish, preview, publishesHere },
    'amqp-binding': { operations: bindingOperations(context) },
  });
  return withShovels(
    withAmqpRouteEndpoints(running, context.topology, async (request) => {
      const { portableWriter } = await import('../portable/write.ts');
      return portableWriter(await clientOf(context, request, vhostOf(request.resource)), request);
    }),
    context.broker.registry,
    context,
  );
}

function exchangeOperations(context: AdminContext): ResourceOperations<Declared<'exchanges'>> {
  return {
    schema: withShortStrings(exchangeDefinition),
    idOf: ({ vhost, name }) => resourceKey(vhost, name),
    async create(actor, { vhost, name: exchange, ...rest }) {
      const args = { ...COMMON, ...rest, exchange, passive: false, arguments: tableOf(rest.arguments) };
      await (await clientOf(context, actor, vhost)).call('exchange.declare', args);
    },
    async delete(actor, resource) {
      const client = await clientOf(context, actor, vhostOf(resource));
      await client.call('exchange.delete', { ...COMMON, exchange: resource.name, ifUnused: false });
    },
  };
}

function queueOperations(context: AdminContext): ResourceOperations<Declared<'queues'>> {
  return {
    schema: withShortStrings(v.pipe(queueDefinition, v.transform(withDefaultExchange))),
    idOf: ({ vhost, name }) => resourceKey(vhost, name),
    async checkClients(actor, resource) {
      const client = await clientOf(context, actor, vhostOf(resource));
      if (client.vhost.queues.get(resource.name)?.exclusiveTo !== undefined)
        throw locked({ host: client }, resource.name);
    },
    async create(actor, { vhost, name: queue, ...rest }) {
      const args = {
        ...COMMON,
        ...rest,
        queue,
        passive: false,
        exclusive: false,
        arguments: tableOf(rest.arguments),
      };
      await (await clientOf(context, actor, vhost)).call('queue.declare', args);
    },
    async delete(actor, resource, ifEmpty = false) {
      const client = await clientOf(context, actor, vhostOf(resource));
      const args: QueueDeleteArgs = {
        ...COMMON,
        queue: resource.name,
        ifUnused: false,
        ifEmpty,
        isOwn: true,
      };
      await client.call('queue.delete', args).catch((caught: unknown) => {
        const hasMessages = ifEmpty && caught instanceof ReplyError && caught.code === 406;
        throw hasMessages ? new BrokerError('precondition', caught.message, { cause: caught }) : caught;
      });
    },
  };
}

/**
 * A form cannot tell the default exchange's empty name from no value. So that exchange is also called `amq.default`, as in
 * RabbitMQ's management API, and is meant by a dead-letter routing key without an exchange.
 */
function withDefaultExchange(queue: Declared<'queues'>): Declared<'queues'> {
  const args = queue.arguments;
  const exchange = args[DEAD_LETTER_EXCHANGE];
  if (exchange === 'amq.default' || (exchange === undefined && 'x-dead-letter-routing-key' in args))
    // A copy would round the numbers of the other arguments.
    Object.assign(args, { [DEAD_LETTER_EXCHANGE]: '' });
  return queue;
}

function bindingOperations(context: AdminContext): ResourceOperations<Declared<'bindings'>> {
  const bindingOf = (one: Declared<'bindings'>): Binding => ({
    source: one.source,
    destination: { kind: one.destinationType, name: one.destination },
    routingKey: one.routingKey,
    arguments: tableOf(one.arguments),
    durable: true,
  });
  const call = (client: InProcessClient, method: 'bind' | 'unbind', binding: Binding): Promise<void> => {
    const { source, destination, routingKey } = binding;
    const args = { ...COMMON, routingKey, arguments: binding.arguments };
    return destination.kind === 'queue'
      ? client.call(`queue.${method}`, { ...args, queue: destination.name, exchange: source })
      : client.call(`exchange.${method}`, { ...args, destination: destination.name, source });
  };
  return {
    schema: withShortStrings(bindingDefinition),
    idOf(one) {
      // A client may have created an equal binding whose arguments have other number types.
      const wanted = bindingOf(one);
      return bindingKey(one.vhost, context.topology.vhosts.known(one.vhost)?.findBinding(wanted) ?? wanted);
    },
    create: async (actor, one) => call(await clientOf(context, actor, one.vhost), 'bind', bindingOf(one)),
    mayAlsoDelete(resource) {
      const { vhost, source } = resource.describe().definition as Declared<'bindings'>;
      const isAutoDelete = context.topology.vhosts.known(vhost)?.exchanges.get(source)?.autoDelete === true;
      return isAutoDelete ? [{ kind: 'amqp-exchange', id: resourceKey(vhost, source) }] : [];
    },
    async delete(actor, resource) {
      const { vhost } = resource.describe().definition as Declared<'bindings'>;
      const client = await clientOf(context, actor, vhost);
      // The stored binding is used, because JSON does not keep the types of its arguments.
      const binding = bindingWithId(client.vhost, resource.id);
      if (binding !== undefined) await call(client, 'unbind', binding);
    },
  };
}

/** Publishes persistent messages whose headers are the tags. A queue is reached through the default exchange. */
function publisherOf(context: AdminContext): Publish {
  return async (request) => {
    const { resource, messages } = request;
    if (resource.usesLog && !messages.some(hasOwnProperties)) return appendToStream(request);
    const client = await clientOf(context, request, vhostOf(resource));
    return publishEach(
      messages,
      async (message) => {
        const { exchange, key, headers } = checked(context, resource, message);
        const { saved } = message;
        if (saved !== undefined && resource.role !== 'route') return restoreToQueue(request, message, saved);
        const bytes = hasOwnProperties(message) ? propertyListOf(message, context.ids.uuid()) : undefined;
        const messageId = bytes === undefined ? context.ids.uuid() : (readable(bytes).messageId ?? '');
        const properties = bytes ?? { messageId, deliveryMode: 2, headers };
        const { stored } = await client.publish(exchange, key, properties, Buffer.from(message.body));
        if (!stored)
          throw new BrokerError('limit', 'A queue refused the message, probably because it is full.');
        return messageId;
      },
      brokerErrorOf,
    );
  };
}

function previewerOf(context: AdminContext): Preview {
  return async (request, message) => {
    const { resource } = request;
    try {
      const { exchange, key, headers } = checked(context, resource, message);
      const properties = hasOwnProperties(message) ? readable(propertyListOf(message)) : { headers };
      if (message.saved !== undefined && resource.role !== 'route') return [{ channel: resource.channel }];
      return previewPublish(await clientOf(context, request, vhostOf(resource)), exchange, key, properties);
    } catch (caught) {
      throw brokerErrorOf(caught);
    }
  };
}

/** The exchange, routing key and headers of a message. Throws `invalid-argument` if AMQP cannot carry it. */
function checked(
  { config }: AdminContext,
  resource: Resource,
  message: AdminMessage,
): { exchange: string; key: string; headers: FieldTable } {
  rejectGroups('AMQP messages', message);
  const { body, attributes } = message;
  const { metadata = '' } = message.properties;
  const routingKey = formatBytes(message.key ?? NO_BODY);
  if (Buffer.byteLength(routingKey) > SHORT_STRING_BYTES_MAX || body.length > config.maxMessageSize) {
    const limits = `${SHORT_STRING_BYTES_MAX} bytes, and a body ${config.maxMessageSize} (CONNECTORS_AMQP_MAX_MESSAGE_SIZE)`;
    throw new BrokerError('invalid-argument', `A routing key may have ${limits}.`);
  }
  const headers = tableOf({
    ...Object.fromEntries(attributeTags(attributes)),
    ...(metadata !== '' && { [METADATA_HEADER]: metadata }),
  });
  const [exchange, key] = resource.role === 'route' ? [resource.name, routingKey] : ['', resource.name];
  return { exchange, key, headers };
}

/** An actor is a client of the broker and no RabbitMQ user, so only the broker's access rules apply to it. */
export async function clientOf(
  context: AdminContext,
  { client, senderId }: Actor,
  name: string,
): Promise<InProcessClient> {
  const { topology, access: all } = context;
  const behind = context.placement.current();
  if (behind !== undefined) await behind;
  const prefix = topology.mapping.ruleChannel(name, '');
  // A request that is going to be refused must not leave a virtual host behind.
  if (topology.vhosts.known(name) === undefined && !client.reaches(prefix))
    client.require('queue', 'manage', prefix);
  // A virtual host of the configuration is stored. Any other exists from its first use, as when a client connects.
  const vhost =
    topology.vhosts.known(name) ??
    (isIdentified(client) ? topology.vhosts.open(name) : await topology.vhosts.create(name));
  const access = isIdentified(client) ? rulesOnly(all) : FREE_ACCESS;
  return new InProcessClient({ ...context, access }, vhost, {
    user: client.clientId ?? senderId,
    principal: client.principal ?? senderId,
    origin: client.origin ?? NO_HOST,
    tags: [],
  });
}

function withShortStrings<D extends Definition>(
  schema: v.GenericSchema<unknown, D>,
): v.GenericSchema<unknown, D> {
  const fits = (value: unknown): boolean =>
    typeof value !== 'string' || Buffer.byteLength(value) <= SHORT_STRING_BYTES_MAX;
  const text = `has a name or a routing key of more than ${SHORT_STRING_BYTES_MAX} bytes`;
  return v.pipe(
    schema,
    v.check((definition) => Object.values(definition).every(fits), text),
  );
}

function vhostOf(resource: Resource): string {
  return String(resource.describe().definition['vhost']);
}

export function tableOf(json: Record<string, unknown>): FieldTable {
  try {
    return tableFromJson(json);
  } catch (error) {
    throw new BrokerError('invalid-argument', (error as RangeError).message);
  }
}

function brokerErrorOf(caught: unknown): BrokerError {
  if (!(caught instanceof ReplyError)) return BrokerError.from(caught);
  return new BrokerError(KIND_OF_REPLY[caught.code] ?? 'invalid-argument', caught.message, { cause: caught });
}

/** Routes a message with the checks of basic.publish, and stores nothing. */
function routeOnly(
  client: InProcessClient,
  exchange: string,
  routingKey: string,
  properties: Properties,
): { readonly queues: readonly Queue[]; readonly keys: readonly string[] } {
  const router = new PublishRouter(client);
  const args = { ticket: 0, exchange, routingKey, mandatory: false, immediate: false };
  const publish = { args, route: encodeRoute(exchange, routingKey) };
  const read = router.read(encodeProperties(properties));
  return { queues: router.route(publish, read), keys: keysOf(publish, read) };
}

/** Says where a message would go, and explains each binding on its way that does not take it. */
function previewPublish(
  client: InProcessClient,
  exchange: string,
  routingKey: string,
  properties: Properties,
): readonly Destination[] {
  const { vhost, topology } = client;
  const { queues, keys } = routeOnly(client, exchange, routingKey, properties);
  const first = vhost.exchanges.get(exchange);
  const visited = first === undefined ? [] : vhost.exchangesVisited(first, keys, () => properties);
  const reached = {
    queue: new Set(queues.map(({ name }) => name)),
    exchange: new Set(visited.map(({ name }) => name)),
  };
  const channelNamed = (name: string) => channelOf(topology.mapping, vhost.name, name);
  const via = new Map<string, string>();
  const missed: Destination[] = [];
  for (const one of visited) {
    for (const binding of vhost.bindingsFrom(one.name)) {
      const { kind, name } = binding.destination;
      if (!reached[kind].has(name))
        missed.push({ channel: channelNamed(name), via: one.name, reason: whyNot(one, binding, keys) });
      else if (kind === 'queue') via.set(name, via.has(name) && via.get(name) !== one.name ? '' : one.name);
    }
    if (one.alternate !== undefined && queues.length === 0 && !vhost.exchanges.has(one.alternate))
      missed.push({
        channel: channelNamed(one.alternate),
        via: one.name,
        reason: 'the alternate exchange does not exist',
      });
  }
  // `via` is left out for a queue that is bound to several of the visited exchanges.
  return [...queues.map(({ name, channel }) => ({ channel, via: via.get(name) || undefined })), ...missed];
}

function whyNot(
  exchange: Exchange,
  { routingKey, arguments: args, destination }: Binding,
  keys: readonly string[],
): string {
  const type = routingTypeOf(exchange);
  const quoted = keys.map((key) => `'${key}'`).join(' or ');
  const binding = `the binding to ${destination.kind} '${destination.name}'`;
  if (type === 'headers') return `${binding} needs headers ${JSON.stringify(tableToJson(args))}`;
  if (type === 'direct' || type === 'topic')
    return `${binding} has the key '${routingKey}', which does not match ${quoted}`;
  return `the ${type} exchange chooses another binding`;
}
