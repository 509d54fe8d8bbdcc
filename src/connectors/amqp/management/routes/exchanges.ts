import * as v from 'valibot';
import type { Binding, Exchange } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { declareExchange } from '../definitions/declarations.ts';
import { badRequest, notFound } from '../http-error.ts';
import { object, read, shortText, text, textOr } from '../json-input.ts';
import { listedBindings, pagedResources } from '../views/lists.ts';
import { propertiesOf } from '../views/message-properties.ts';
import { type ApiAnswer, type ApiCall, type Route, route } from './route.ts';
import { sortedByName, sortedExchanges } from '../views/sorted-resources.ts';
import { defaultBinding, type Views } from '../views/views.ts';
import type { Json } from '../../model/clients.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { reportRefusedPublish } from '../../tracing/refused-publishes.ts';
import { encodeProperties } from '../../wire/properties.ts';
import { AMQP_METHOD, VISIBLE } from './rights.ts';

interface ExchangeRow {
  readonly name: string;
  readonly vhost: Vhost;
  /** Undefined for the default exchange. */
  readonly exchange: Exchange | undefined;
}

/** Routes to list, get, declare and delete exchanges, and to publish to them. */
export function exchangeRoutes(api: Api): readonly Route[] {
  const { views } = api;
  const view = (shown: Views, { vhost, exchange }: Omit<ExchangeRow, 'name'>): Json =>
    exchange === undefined ? shown.defaultExchange(vhost) : shown.exchange(vhost, exchange);
  const all = (call: ApiCall, vhosts: readonly Vhost[]): ApiAnswer => {
    const rows: ExchangeRow[] = [];
    for (const vhost of sortedByName(vhosts)) {
      rows.push({ name: '', vhost, exchange: undefined });
      for (const exchange of sortedExchanges(vhost))
        if (api.seesResource(vhost, call.identity, exchange.name))
          rows.push({ name: exchange.name, vhost, exchange });
    }
    const listed = api.viewsFor(call.query, { isList: true });
    return { body: pagedResources(rows, (row) => view(listed, row), call.query) };
  };
  const bindings = (call: ApiCall, side: 'source' | 'destination'): ApiAnswer => {
    const { vhost, name } = exchangeOf(api, call);
    const found: readonly Binding[] =
      side === 'destination'
        ? [...vhost.bindingsTo({ kind: 'exchange', name })]
        : name === ''
          ? [...vhost.queues.values()].map(defaultBinding)
          : [...vhost.bindingsFrom(name)];
    return {
      body: listedBindings(
        found
          .filter((binding) => api.seesBinding(vhost, call.identity, binding))
          .map((binding) => views.binding(vhost, binding)),
        call.query,
      ),
    };
  };
  return [
    route('GET', 'exchanges', VISIBLE, (call) => all(call, api.vhosts(call.identity))),
    route('GET', 'exchanges/:', VISIBLE, (call) => all(call, [api.vhost(call.parameters[0], call.identity)])),
    route('GET', 'exchanges/:/:', VISIBLE, (call) => {
      return {
        body: { ...view(api.viewsFor(call.query), exchangeOf(api, call)), incoming: [], outgoing: [] },
      };
    }),
    route('PUT', 'exchanges/:/:', AMQP_METHOD, (call) => declare(api, call)),
    route('DELETE', 'exchanges/:/:', AMQP_METHOD, async (call) => {
      const { vhost, name } = exchangeOf(api, call);
      const ifUnused = call.query.get('if-unused') === 'true';
      await api
        .client(vhost, call.identity)
        .call('exchange.delete', { ticket: 0, exchange: name, ifUnused, nowait: true });
      return {};
    }),
    route('GET', 'exchanges/:/:/bindings/source', VISIBLE, (call) => bindings(call, 'source')),
    route('GET', 'exchanges/:/:/bindings/destination', VISIBLE, (call) => bindings(call, 'destination')),
    route('POST', 'exchanges/:/:/publish', AMQP_METHOD, (call) => publish(api, call)),
  ];
}

/** The default exchange goes by `amq.default`, because its name would be an empty segment. */
function exchangeOf(
  api: Api,
  call: ApiCall,
): { readonly vhost: Vhost; readonly name: string; readonly exchange: Exchange | undefined } {
  const [vhostName, given = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const name = given === 'amq.default' ? '' : given;
  const exchange = vhost.exchanges.get(name);
  if (exchange === undefined && name !== '') throw notFound();
  api.requireSeen(vhost, call.identity, name);
  return { vhost, name, exchange };
}

async function declare(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const [vhostName, name = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const known = vhost.exchanges.has(name);
  await declareExchange(api.client(vhost, call.identity), name, call.body);
  return { status: known ? 204 : 201 };
}

/** Like `exchangeOf`, and reports the publish to an exchange that the user does not find. */
function exchangeToPublish(api: Api, call: ApiCall): ReturnType<typeof exchangeOf> {
  const [vhostName, exchange = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  try {
    return exchangeOf(api, call);
  } catch (caught) {
    const { payload, payload_encoding: encoding } = v.parse(v.fallback(object, {}), call.body);
    const body = Buffer.from(
      typeof payload === 'string' ? payload : '',
      encoding === 'base64' ? 'base64' : 'utf8',
    );
    const refused = { route: { exchange, routingKey: '' }, properties: encodeProperties({}), body };
    const error = new BrokerError('not-found', `no exchange '${exchange}' in vhost '${vhost.name}'`);
    reportRefusedPublish(api.client(vhost, call.identity), refused, error);
    throw caught;
  }
}

async function publish(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const { vhost, name } = exchangeToPublish(api, call);
  const given = read(call.body, {
    payload_encoding: textOr('string'),
    payload: text,
    routing_key: shortText,
    properties: v.fallback(object, {}),
  });
  const encoding = given.payload_encoding;
  if (encoding !== 'string' && encoding !== 'base64') throw badRequest(`unsupported encoding: ${encoding}`);
  const body = Buffer.from(given.payload, encoding === 'base64' ? 'base64' : 'utf8');
  const client = api.client(vhost, call.identity);
  const properties = encodeProperties(propertiesOf(given.properties));
  const refused = { route: { exchange: name, routingKey: given.routing_key }, properties, body };
  const refusal = (text: string): Error => {
    reportRefusedPublish(client, refused, new BrokerError('invalid-argument', text));
    return badRequest(text);
  };
  if (body.length > api.context.config.maxMessageSize)
    throw refusal('the payload is too large: see CONNECTORS_AMQP_MAX_MESSAGE_SIZE');
  await api.context.clients.quotas?.of(call.identity.user)?.admit({ messages: 1, bytes: body.length });
  const outcome = await client.publish(name, given.routing_key, properties, body).catch((caught: unknown) => {
    reportRefusedPublish(client, refused, caught);
    throw caught;
  });
  if (!outcome.stored) throw refusal('rejected');
  return { body: { routed: outcome.routed } };
}
