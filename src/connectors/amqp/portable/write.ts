import type { OutgoingMessage } from '../../../core/message.js';
import { formatBytes, NO_BODY, type PortableMessage } from '../../kit/portable/message.js';
import type { PortableWriter, Prepared, ReachedQueue, WriterRequest } from '../../kit/portable/writer.js';
import { PublishEvents } from '../tracing/publish-events.js';
import { PublishRouter } from '../publishing/router.js';
import type { InProcessClient } from '../management/in-process-client.js';
import {
  encodeOrigin,
  encodeRoute,
  ORIGIN_PROTOCOL,
  splitOrigin,
  withSections,
  type MessageParts,
} from '../mapping/message-origin.js';
import { readPublishProperties, type PublishProperties } from '../mapping/publish-properties.js';
import { forStream, isAppended } from '../topology/stream-delays.js';
import { holdsProperty, invalid, isShortString, writeProperties } from './properties.js';
import type { Queue } from '../model/types.js';

interface Converted {
  readonly id: string;
  readonly note: string;
  readonly body: Uint8Array;
  readonly key: Uint8Array | undefined;
  readonly own: MessageParts | undefined;
  readonly read: PublishProperties;
}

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
    throw invalid(`A body may have ${config.maxMessageSize} bytes (CONNECTORS_AMQP_MAX_MESSAGE_SIZE).`);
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
    if (!isShortString(routingKey)) throw invalid('A routing key may have 255 bytes.');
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
