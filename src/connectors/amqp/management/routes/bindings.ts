import type { Binding, Destination } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { EMPTY_TABLE } from '../../wire/field-table.ts';
import type { Api } from '../api.ts';
import { declareBinding } from '../definitions/declarations.ts';
import { notFound } from '../http-error.ts';
import { listedBindings } from '../views/lists.ts';
import { type ApiAnswer, type ApiCall, type Route, route } from './route.ts';
import { defaultBinding, propertiesKey } from '../views/views.ts';
import { AMQP_METHOD, VISIBLE } from './rights.ts';

interface Endpoints {
  readonly vhost: Vhost;
  readonly source: string;
  readonly destination: Destination;
}

/** Routes to list, get, create and delete bindings. */
export function bindingRoutes(api: Api): readonly Route[] {
  const { views } = api;
  const all = (call: ApiCall, vhosts: readonly Vhost[]): ApiAnswer => ({
    body: listedBindings(
      vhosts.flatMap((vhost) =>
        bindingsOf(vhost)
          .filter((binding) => api.seesBinding(vhost, call.identity, binding))
          .map((binding) => views.binding(vhost, binding)),
      ),
      call.query,
    ),
  });
  return [
    route('GET', 'bindings', VISIBLE, (call) => all(call, api.vhosts(call.identity))),
    route('GET', 'bindings/:', VISIBLE, (call) => all(call, [api.vhost(call.parameters[0], call.identity)])),
    ...(['q', 'e'] as const).flatMap((kind) => {
      const path = `bindings/:/e/:/${kind}/:`;
      return [
        route('GET', path, VISIBLE, (call) => {
          const endpoints = endpointsOf(api, call, kind);
          return {
            body: listedBindings(
              between(endpoints).map((binding) => views.binding(endpoints.vhost, binding)),
              call.query,
            ),
          };
        }),
        route('POST', path, AMQP_METHOD, (call) => bind(api, call, endpointsOf(api, call, kind))),
        route('GET', `${path}/:`, VISIBLE, (call) => {
          const endpoints = endpointsOf(api, call, kind);
          return { body: views.binding(endpoints.vhost, named(endpoints, call)) };
        }),
        route('DELETE', `${path}/:`, AMQP_METHOD, (call) => unbind(api, call, endpointsOf(api, call, kind))),
      ];
    }),
  ];
}

function bindingsOf(vhost: Vhost): readonly Binding[] {
  return [
    ...[...vhost.queues.values()].map(defaultBinding),
    ...[...vhost.exchanges.keys()].flatMap((source) => [...vhost.bindingsFrom(source)]),
  ];
}

function endpointsOf(api: Api, call: ApiCall, kind: 'q' | 'e'): Endpoints {
  const [vhostName, source = '', name = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const destination: Destination = { kind: kind === 'q' ? 'queue' : 'exchange', name };
  const there = kind === 'q' ? vhost.queues.has(name) : vhost.exchanges.has(name);
  if (!there || (source !== '' && !vhost.exchanges.has(source))) throw notFound();
  for (const end of [source, name]) api.requireSeen(vhost, call.identity, end);
  return { vhost, source, destination };
}

function between({ vhost, source, destination }: Endpoints): readonly Binding[] {
  const bindings = [...vhost.bindingsTo(destination)].filter((binding) => binding.source === source);
  const queue = destination.kind === 'queue' ? vhost.queues.get(destination.name) : undefined;
  return source === '' && queue !== undefined ? [defaultBinding(queue)] : bindings;
}

/** Finds a binding without visiting the other bindings of its destination. */
function exactly(
  { vhost, source, destination }: Endpoints,
  routingKey: string,
  table: Binding['arguments'],
): Binding | undefined {
  return vhost.findBinding({ source, destination, routingKey, arguments: table, durable: false });
}

function named(endpoints: Endpoints, call: ApiCall): Binding {
  const key = call.parameters[3] ?? '';
  const hasKey = (binding: Binding): boolean => {
    const own = propertiesKey(endpoints.vhost.name, binding);
    return own === key || decodeURIComponent(own) === key;
  };
  // The key of a binding without arguments is its routing key.
  const plain = exactly(endpoints, key, EMPTY_TABLE);
  const found = plain !== undefined && hasKey(plain) ? plain : between(endpoints).find(hasKey);
  if (found === undefined) throw notFound();
  return found;
}

async function bind(api: Api, call: ApiCall, endpoints: Endpoints): Promise<ApiAnswer> {
  const bound = await declareBinding(api.client(endpoints.vhost, call.identity), endpoints, call.body);
  const made = exactly(endpoints, bound.routingKey, bound.arguments);
  const key = made === undefined ? '~' : propertiesKey(endpoints.vhost.name, made);
  // Relative to the request's own path, as RabbitMQ's: clients take the key from its second segment.
  return {
    status: 201,
    headers: { location: `${encodeURIComponent(endpoints.destination.name)}/${encodeURIComponent(key)}` },
  };
}

async function unbind(api: Api, call: ApiCall, endpoints: Endpoints): Promise<ApiAnswer> {
  const binding = named(endpoints, call);
  const client = api.client(endpoints.vhost, call.identity);
  const common = { ticket: 0, routingKey: binding.routingKey, arguments: binding.arguments };
  const { source, destination } = endpoints;
  if (destination.kind === 'queue') {
    await client.call('queue.unbind', { ...common, queue: destination.name, exchange: source });
  } else {
    await client.call('exchange.unbind', { ...common, destination: destination.name, source, nowait: true });
  }
  return {};
}
