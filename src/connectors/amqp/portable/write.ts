import type { OutgoingMessage } from '../../../core/message.ts';
import {
  formatBytes,
  NO_BODY,
  type PortableMessage,
  type Attribute,
  type PropertyName,
} from '../../kit/portable/message.ts';
import type { PortableWriter, Prepared, ReachedQueue, WriterRequest } from '../../kit/portable/writer.ts';
import { PublishEvents } from '../tracing/publish-events.ts';
import { PublishRouter } from '../publishing/router.ts';
import type { InProcessClient } from '../management/in-process-client.ts';
import {
  encodeOrigin,
  encodeRoute,
  ORIGIN_PROTOCOL,
  splitOrigin,
  withSections,
  type MessageParts,
} from '../mapping/message-origin.ts';
import {
  readPublishProperties,
  type PublishProperties,
  type PropertyList,
} from '../mapping/publish-properties.ts';
import { forStream, isAppended } from '../topology/stream-delays.ts';
import type { Queue } from '../model/types.ts';
import { invalidArgument } from '../../../core/errors.ts';
import { readable } from '../mapping/edited-properties.ts';
import { formatField } from '../mapping/json-headers.ts';
import { stringField, type FieldTable, type FieldValue } from '../wire/field-table.ts';
import { encodeProperties, type Properties } from '../wire/properties.ts';

interface Converted {
  readonly id: string;
  readonly note: string;
  readonly body: Uint8Array;
  readonly key: Uint8Array | undefined;
  readonly own: MessageParts | undefined;
  readonly read: PublishProperties;
}

const SHORT_STRING_BYTES_MAX = 255;
/** The properties must fit in one frame of the size that clients use by default. */
const PROPERTIES_BYTES_MAX = 128_000;
/** What a message id adds to them. */
const ID_BYTES = 40;

/** Writes to an exchange, a queue or a stream. */
export function portableWriter(client: InProcessClient, request: WriterRequest): PortableWriter {
  const isExchange = request.resource.role === 'route';
  const prepare = isExchange ? toExchange(client, request) : toQueue(request);
  return {
    protocol: ORIGIN_PROTOCOL,
    holdsKey: () => isExchange,
    holds: holdsProperty,
    // As text, these two would make the message invalid.
    takesAttribute: ({ name }) => isShortString(name) && name !== 'CC' && name !== 'BCC',
    prepare: (message, { note }) => prepare(convert(client, message, note)),
  };
}

function convert({ config, ids }: InProcessClient, message: PortableMessage, note: string): Converted {
  const body = message.body ?? NO_BODY;
  if (body.length > config.maxMessageSize)
    throw invalidArgument(
      `A body may have ${config.maxMessageSize} bytes (CONNECTORS_AMQP_MAX_MESSAGE_SIZE).`,
    );
  const own = message.own && splitOrigin(message.own.bytes);
  const newId = ids.uuid();
  const read = readPublishProperties(writeProperties(message, own, newId));
  return { id: read.messageId || newId, note, body, key: message.key, own, read };
}

/** The message is not routed again, so it keeps its exchange and routing key, and its `CC` header sends no copies. */
function toQueue({ resource, senderId: clientId }: WriterRequest): (message: Converted) => Prepared {
  const { channel, usesLog, name } = resource;
  const route = encodeRoute('', name);
  return ({ id, note, body, own, read: { bytes, sections, policy, priority } }) => {
    const origin = withSections(encodeOrigin(own?.route ?? route, bytes), sections);
    const plain = { channel, id, clientId, note, body, origin, policy, priority };
    const copy = usesLog ? forStream(plain) : plain;
    return { id, publish: () => (usesLog && copy === plain ? { appends: [copy] } : { sends: [copy] }) };
  };
}

function reachedQueues(
  { vhost: { bridgeQueue } }: InProcessClient,
  queues: readonly Queue[],
  routingKey: string,
): readonly ReachedQueue[] {
  const reached = queues.map((queue) => ({ channel: queue.channel, mayDrop: queue !== bridgeQueue?.queue }));
  if (bridgeQueue === undefined || !queues.includes(bridgeQueue.queue)) return reached;
  const via = bridgeQueue.queue.channel;
  return [...reached, ...bridgeQueue.queuesBehind(routingKey).map((channel) => ({ channel, via }))];
}

function toExchange(client: InProcessClient, request: WriterRequest): (message: Converted) => Prepared {
  const { resource, senderId: clientId } = request;
  const router = new PublishRouter(client);
  const events = new PublishEvents(client);
  return ({ id, note, body, key, read }) => {
    const routingKey = formatBytes(key ?? NO_BODY);
    if (!isShortString(routingKey)) throw invalidArgument('A routing key may have 255 bytes.');
    const args = { ticket: 0, exchange: resource.name, routingKey, mandatory: false, immediate: false };
    const publish = { args, route: encodeRoute(resource.name, routingKey) };
    const routed = router.route(publish, read);
    const exchange = router.lastExchange;
    const delayMs = read.policy?.delayMs ?? 0;
    const queues = delayMs === 0 ? routed : (router.delayQueue(publish, read, routed) ?? routed);
    const policy = queues === routed ? read.policy : { delayMs };
    return {
      id,
      queues: reachedQueues(client, queues, routingKey),
      publish() {
        const observed = client.events.isObserved ? events.observe(publish, read, routed) : undefined;
        const content = {
          publish,
          read,
          body: Buffer.from(body.buffer, body.byteOffset, body.length),
          observed,
        };
        if (exchange !== undefined) exchange.published++;
        client.trace({ route: publish.route, properties: read.bytes, body: content.body }, routed);
        events.report(content, queues.length === 0 ? 'unrouted' : 'queues');
        const origin = router.origin(publish, read);
        const { priority } = read;
        const provenance = observed?.provenance;
        const sends: OutgoingMessage[] = [];
        const appends: OutgoingMessage[] = [];
        let copyOf: OutgoingMessage | undefined;
        for (const queue of queues) {
          const { channel, type } = queue;
          const plain: OutgoingMessage = {
            channel,
            id,
            clientId,
            note,
            body,
            origin,
            policy,
            priority,
            provenance,
            copyOf,
          };
          const copy = type === 'stream' ? forStream(plain) : plain;
          copyOf ??= copy;
          (isAppended(queue, copy) ? appends : sends).push(copy);
        }
        return { sends, appends };
      },
    };
  };
}

function isShortString(text: string): boolean {
  return Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX;
}

function holdsProperty(name: PropertyName, value: string, { own }: PortableMessage): boolean {
  if (name === 'metadata' || name === 'trace-context') return false;
  if (name === 'expiry') return own !== undefined;
  return name === 'priority' ? /^\d{1,3}$/.test(value) && Number(value) <= 255 : isShortString(value);
}

/** The message has left its source for good, so it becomes persistent. Throws `invalid-argument`. */
function writeProperties(message: PortableMessage, own: MessageParts | undefined, id: string): PropertyList {
  const { properties: given, time } = message;
  const before = own === undefined ? {} : readable(own.properties);
  const isTime = time !== undefined && Number.isSafeInteger(time) && time >= 0;
  const properties = {
    contentType: given['content-type'] ?? before.contentType,
    contentEncoding: given['content-encoding'] ?? before.contentEncoding,
    headers: headersOf(message.attributes, before.headers),
    deliveryMode: 2,
    priority: given.priority === undefined ? before.priority : Number(given.priority),
    correlationId: given['correlation-id'] ?? before.correlationId,
    replyTo: given['reply-to'] ?? before.replyTo,
    expiration: before.expiration,
    messageId: given.id ?? before.messageId ?? id,
    timestamp: before.timestamp ?? (isTime ? BigInt(Math.floor(time / 1_000)) : undefined),
    type: given.subject ?? before.type,
    userId: before.userId,
    appId: before.appId,
    clusterId: before.clusterId,
  } satisfies Record<keyof Properties, unknown>;
  const bytes = encodeProperties(properties);
  if (bytes.length > Math.max(PROPERTIES_BYTES_MAX, (own?.properties.length ?? 0) + ID_BYTES))
    throw invalidArgument(
      `The headers and properties of an AMQP message may have ${PROPERTIES_BYTES_MAX} bytes.`,
    );
  return own?.sections === undefined ? bytes : Object.assign(bytes, { sections: own.sections });
}

/** An unchanged header keeps its exact type. */
function headersOf(attributes: readonly Attribute[], before: FieldTable | undefined): FieldTable {
  const headers = new Map<string, FieldValue>();
  for (const attribute of attributes) {
    const { name, value } = attribute;
    if (!isShortString(name))
      throw invalidArgument(`The name of an AMQP header may have ${SHORT_STRING_BYTES_MAX} bytes.`);
    const field = before?.get(name);
    headers.set(name, field !== undefined && formatField(field) === value ? field : fieldOf(attribute));
  }
  return headers;
}

function fieldOf({ value, type }: Attribute): FieldValue {
  switch (type) {
    case 'integer':
      return { tag: 'l', value: BigInt(value) };
    case 'number':
      return { tag: 'd', value: Number(value) };
    case 'boolean':
      return { tag: 't', value: value === 'true' };
    case 'binary':
      return { tag: 'x', value: Buffer.from(value, 'base64') };
    default:
      return stringField(value);
  }
}
