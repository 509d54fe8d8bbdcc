import type { Binding, Destination } from '../../model/types.js';
import type { Vhost } from '../../topology/vhost.js';
import { EMPTY_TABLE } from '../../wire/field-table.js';
import type { Api } from '../api.js';
import { declareBinding } from '../definitions/declarations.js';
import { notFound } from '../http-error.js';
import { listedBindings } from '../views/lists.js';
import { type ApiAnswer, type ApiCall, type Route, route } from './route.js';
import { defaultBinding, propertiesKey } from '../views/views.js';
import { AMQP_METHOD, VISIBLE } from './rights.js';

interface Ends {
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
          const ends = endsOf(api, call, kind);
          return {
            body: listedBindings(
              between(ends).map((binding) => views.binding(ends.vhost, binding)),
              call.query,
            ),
          };
        }),
        route('POST', path, AMQP_METHOD, (call) => bind(api, call, endsOf(api, call, kind))),
        route('GET', `${path}/:`, VISIBLE, (call) => {
          const ends = endsOf(api, call, kind);
          return { body: views.binding(ends.vhost, named(ends, call)) };
        }),
        route('DELETE', `${path}/:`, AMQP_METHOD, (call) => unbind(api, call, endsOf(api, call, kind))),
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

function endsOf(api: Api, call: ApiCall, kind: 'q' | 'e'): Ends {
  const [vhostName, source = '', name = ''] = call.parameters;
  const vhost = api.vhost(vhostName, call.identity);
  const destination: Destination = { kind: kind === 'q' ? 'queue' : 'exchange', name };
  const there = kind === 'q' ? vhost.queues.has(name) : vhost.exchanges.has(name);
  if (!there || (source !== '' && !vhost.exchanges.has(source))) throw notFound();
  for (const end of [source, name]) api.requireSeen(vhost, call.identity, end);
  return { vhost, source, destination };
}

function between({ vhost, source, destination }: Ends): readonly Binding[] {
  const bindings = [...vhost.bindingsTo(destination)].filter((binding) => binding.source === source);
  const queue = destination.kind === 'queue' ? vhost.queues.get(destination.name) : undefined;
  return source === '' && queue !== undefined ? [defaultBinding(queue)] : bindings;
}

/** Finds a binding without visiting the other bindings of its destination. */
function exactly(
  { vhost, source, destination }: Ends,
  routingKey: string,
  table: Binding['arguments'],
): Binding | undefined {
  return vhost.findBinding({ source, destination, routingKey, arguments: table, durable: false });
}

function named(ends: Ends, call: ApiCall): Binding {
  const key = call.parameters[3] ?? '';
  const hasKey = (binding: Binding): boolean => {
    const own = propertiesKey(ends.vhost.name, binding);
    return own === key || decodeURIComponent(own) === key;
  };
  // The key of a binding without arguments is its routing key.
  const plain = exactly(ends, key, EMPTY_TABLE);
  const found = plain !== undefined && hasKey(plain) ? plain : between(ends).find(hasKey);
  if (found === undefined) throw notFound();
  return found;
}

async function bind(api: Api, call: ApiCall, ends: Ends): Promise<ApiAnswer> {
  const bound = await declareBinding(api.client(ends.vhost, call.identity), ends, call.body);
  const made = exactly(ends, bound.routingKey, bound.arguments);
  const key = made === undefined ? '~' : propertiesKey(ends.vhost.name, made);
  // Relative to the request's own path, as RabbitMQ's: clients take the key from its second segment.
  return {
    status: 201,
    headers: { location: `${encodeURIComponent(ends.destination.name)}/${encodeURIComponent(key)}` },
  };
}

async function unbind(api: Api, call: ApiCall, ends: Ends): Promise<ApiAnswer> {
  const binding = named(ends, call);
  const client = api.client(ends.vhost, call.identity);
  const common = { ticket: 0, routingKey: binding.routingKey, arguments: binding.arguments };
  const { source, destination } = ends;
  if (destination.kind === 'queue') {
    await client.call('queue.unbind', { ...common, queue: destination.name, exchange: source });
  } else {
    await client.call('exchange.unbind', { ...common, destination: destination.name, source, nowait: true });
  }
  return {};
}
