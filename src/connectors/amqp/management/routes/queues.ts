import { isUtf8 } from 'node:buffer';
import type { Delivery } from '../../../../core/queue-types.ts';
import { foreignParts } from '../../mapping/foreign-message.ts';
import { tableToJson } from '../../mapping/json-headers.ts';
import { decodeRoute, partsOf } from '../../mapping/message-origin.ts';
import { withEncodedValue } from '../../mapping/value-bodies.ts';
import type { Content } from '../../wire/frame-writer.ts';
import type { Queue } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { recount } from '../../channel/remote-queue.ts';
import { decodeProperties } from '../../wire/properties.ts';
import type { Api } from '../api.ts';
import { declareQueue } from '../definitions/declarations.ts';
import { badRequest, notFound } from '../http-error.ts';
import { flagOr, read, text, textOr, wholeNumber } from '../json-input.ts';
import { consumerViews } from '../views/clients.ts';
import type { ConsumerFacts, ListedClient, Suffice, Json } from '../../model/clients.ts';
import { listedBindings, pagedResources } from '../views/lists.ts';
import { propertiesToJson } from '../views/message-properties.ts';
import { type ApiAnswer, type ApiCall, type Route, route } from './route.ts';
import { sortedByName, sortedQueues } from '../views/sorted-resources.ts';
import { defaultBinding } from '../views/views.ts';
import { countsOf } from '../../model/message-counts.ts';
import { AMQP_METHOD, GET_MESSAGES, VISIBLE } from './rights.ts';
import * as v from 'valibot';
import { requeue } from '../../../../core/lease-ends.ts';

/** The maximum number of messages that one request may get. */
const GET_COUNT_MAX = 10_000;
const FRAME_MAX = 131_072;

/** Routes to list, get, declare, delete and purge queues, and to get their messages. */
export function queueRoutes(api: Api): readonly Route[] {
  const { views } = api;
  const all = async (call: ApiCall, vhosts: readonly Vhost[]): Promise<ApiAnswer> => {
    const served = soleConsumers(api, await api.clients());
    const listed = api.viewsFor(call.query, { isList: true });
    const rows: { readonly name: string; readonly vhost: Vhost; readonly queue: Queue }[] = [];
    for (const vhost of sortedByName(vhosts)) {
      for (const queue of sortedQueues(vhost))
        if (api.seesResource(vhost, call.identity, queue.name)) rows.push({ name: queue.name, vhost, queue });
    }
    return {
      body: pagedResources(
        rows,
        ({ vhost, queue }) => listed.queue(vhost, queue, served.get(queue)),
        call.query,
      ),
    };
  };
  return [
    route('GET', 'queues', VISIBLE, (call) => all(call, api.vhosts(call.identity))),
    route('GET', 'queues/:', VISIBLE, (call) => all(call, [api.vhost(call.parameters[0], call.identity)])),
    route('GET', 'queues/:/:', VISIBLE, async (call) => ({ body: await details(api, call) })),
    route('PUT', 'queues/:/:', AMQP_METHOD, (call) => declare(api, call)),
    route('DELETE', 'queues/:/:', AMQP_METHOD, async (call) => {
      const { vhost, queue } = queueOf(api, call);
      await api.client(vhost, call.identity).call('queue.delete', {
        ticket: 0,
        queue: queue.name,
        ifUnused: call.query.get('if-unused') === 'true',
        ifEmpty: call.query.get('if-empty') === 'true',
        nowait: true,
      });
      return {};
    }),
    route('GET', 'queues/:/:/bindings', VISIBLE, (call) => {
      const { vhost, queue } = queueOf(api, call);
      const bindings = [defaultBinding(queue), ...vhost.bindingsTo({ kind: 'queue', name: queue.name })];
      return {
        body: listedBindings(
          bindings
            .filter((binding) => api.seesBinding(vhost, call.identity, binding))
            .map((binding) => views.binding(vhost, binding)),
          call.query,
        ),
      };
    }),
    route('DELETE', 'queues/:/:/contents', AMQP_METHOD, async (call) => {
      const { vhost, queue } = queueOf(api, call);
      await api
        .client(vhost, call.identity)
        .call('queue.purge', { ticket: 0, queue: queue.name, nowait: true });
      return {};
    }),
    route('POST', 'queues/:/:/actions', VISIBLE, (call) => {
      queueOf(api, call);
      const { action } = read(call.body, { action: text });
      if (action === 'sync' || action === 'cancel_sync') return {};
      throw badRequest(`unknown action: ${action}`);
    }),
    route('POST', 'queues/:/:/get', GET_MESSAGES, (call) => get(api, call)),
  ];
}

function queueOf(api: Api, call: ApiCall): { readonly vhost: Vhost; readonly queue: Queue } {
  const [vhostName, name = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const queue = vhost.queues.get(name);
  if (queue === undefined) throw notFound();
  api.requireSeen(vhost, call.identity, name);
  return { vhost, queue };
}

/** The exclusive or single active consumer of each queue that has one. */
function soleConsumers(
  { context }: Api,
  clients: readonly ListedClient[],
): ReadonlyMap<Queue | undefined, ConsumerFacts['sole']> {
  return new Map(
    clients.flatMap(({ vhost, consumers }) =>
      consumers
        .filter(({ sole }) => sole !== undefined)
        .map(({ queue, sole }) => [context.topology.vhosts.known(vhost)?.queues.get(queue), sole] as const),
    ),
  );
}

async function details(api: Api, call: ApiCall): Promise<Json> {
  const { vhost, queue } = queueOf(api, call);
  // The queue's leader has counted its consumers, so a silent node that has none of them need not hold up the answer.
  const hasAllConsumers: Suffice = (others) => {
    const found = others
      .flatMap((one) => (one.vhost === vhost.name ? one.consumers : []))
      .filter((one) => one.queue === queue.name);
    return queue.consumers + found.length >= (api.context.broker.queueStats(queue.channel)?.consumers ?? 0);
  };
  const clients = (await api.clients(call.query, { queue: queue.name }, hasAllConsumers)).filter(
    (one) => one.vhost === vhost.name,
  );
  return {
    ...api.viewsFor(call.query).queue(vhost, queue, soleConsumers(api, clients).get(queue)),
    consumer_details: clients.flatMap(({ consumers }) => consumerViews(consumers)),
    deliveries: [],
    incoming: [],
  };
}

async function declare(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const [vhostName, name = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const known = vhost.queues.has(name);
  api.warnIgnored(call.body, 'node');
  await declareQueue(api.client(vhost, call.identity), name, call.body);
  return { status: known ? 204 : 201 };
}

const ACK_MODES = ['ack_requeue_true', 'ack_requeue_false', 'reject_requeue_true', 'reject_requeue_false'];
const GET_FIELDS = {
  count: v.nullish(wholeNumber, 1),
  encoding: textOr('auto'),
  truncate: v.nullish(wholeNumber, Number.MAX_SAFE_INTEGER),
  ackmode: v.optional(text),
  /** Tools for RabbitMQ before 3.7 send this in place of `ackmode`. */
  requeue: flagOr(true),
};

async function get(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const { vhost, queue } = queueOf(api, call);
  const { count, encoding, truncate, ackmode, requeue: requeues } = read(call.body, GET_FIELDS);
  const mode = ackmode ?? `ack_requeue_${String(requeues)}`;
  if (!ACK_MODES.includes(mode)) throw badRequest(`unknown ackmode: ${mode}`);
  if (queue.type === 'stream') throw badRequest('basic.get not supported by stream queues');
  const client = api.client(vhost, call.identity);
  const broker = GET_MESSAGES.each.queue(client, queue.name);
  const deliveries = await broker.receive({
    channel: queue.channel,
    consumer: call.identity.user,
    max: Math.min(count, GET_COUNT_MAX),
    waitMs: 0,
    dispatchMode: { kind: 'lease', leaseMs: 0 },
  });
  await recount(broker, [queue.channel]);
  for (const counts of [vhost.counts, client.traffic.receiving[queue.type], countsOf(queue)]) {
    for (const { redelivered } of deliveries) counts.countGet(mode === 'ack_requeue_false', redelivered);
    if (deliveries.length < count) counts.countGet(false, undefined);
  }
  const left = broker.queueStats(queue.channel)?.ready ?? 0;
  const body = deliveries.map((delivery, i) => {
    const parts = partsOf(delivery.message) ?? foreignParts(delivery.message, queue.name, FRAME_MAX);
    const content = withEncodedValue({ ...parts, body: delivery.message.body });
    vhost.tracer?.delivered({ number: 1, host: client }, content, queue, delivery.redelivered);
    return {
      ...messageJson(delivery, content, { encoding, truncate }),
      message_count: left + deliveries.length - i - 1,
    };
  });
  const settlement = mode.endsWith('requeue_true')
    ? requeue('failed')
    : mode.startsWith('ack')
      ? ({ kind: 'ack' } as const)
      : ({ kind: 'reject' } as const);
  if (deliveries.length > 0) await broker.settle({ tokens: deliveries, settlement });
  return { body };
}

function messageJson(
  delivery: Delivery,
  content: Content,
  how: { readonly encoding: string; readonly truncate: number },
): Json {
  const { exchange, routingKey } = decodeRoute(content.route);
  const properties = decodeProperties(content.properties);
  const { body } = content;
  const shown = Buffer.from(body.buffer, body.byteOffset, Math.min(body.length, how.truncate));
  const asText = how.encoding === 'auto' && isUtf8(shown);
  return {
    payload_bytes: body.length,
    redelivered: delivery.redelivered,
    exchange,
    routing_key: routingKey,
    properties: propertiesToJson(properties, properties.headers && tableToJson(properties.headers)),
    payload: shown.toString(asText ? 'utf8' : 'base64'),
    payload_encoding: asText ? 'string' : 'base64',
  };
}
