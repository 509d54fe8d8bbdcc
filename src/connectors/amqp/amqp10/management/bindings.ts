import { createHash } from 'node:crypto';
import { as, of, type Value } from '../../../../transport/amqp10/types/value.ts';
import type { Binding } from '../../model/types.ts';
import { EMPTY_TABLE, encodeTable, type FieldTable } from '../../wire/field-table.ts';
import { quoted } from '../addresses.ts';
import { fieldsOf } from '../messages/field-values.ts';
import {
  argumentsIn,
  bodyFields,
  checkedName,
  nameIn,
  NO_CONTENT,
  refuseReserved,
  StatusError,
  type Answer,
  type Request,
} from './request.ts';
import { NODE_RIGHTS } from '../rights.ts';

type Endpoints = Pick<Binding, 'source' | 'destination' | 'routingKey'>;

const DIGEST_CHARACTERS = 16;

/** Tells apart the bindings that differ only in their arguments. */
function digestOf(table: FieldTable): string {
  return table.size === 0
    ? ''
    : createHash('sha256').update(encodeTable(table)).digest('base64url').slice(0, DIGEST_CHARACTERS);
}

function between({ connection }: Request, { source, destination, routingKey }: Endpoints): Binding[] {
  return [...connection.session.vhost.bindingsTo(destination)].filter(
    (binding) => binding.source === source && binding.routingKey === routingKey,
  );
}

async function change(
  request: Request,
  verb: 'bind' | 'unbind',
  endpoints: Endpoints,
  table: FieldTable,
): Promise<Answer> {
  const { source, destination, routingKey } = endpoints;
  const { kind, name } = destination;
  if (source === '' || (kind === 'exchange' && name === '')) refuseReserved(request, 'exchange', '');
  if (name === '') throw new StatusError(400, 'A binding needs the name of its queue');
  const common = { ticket: 0, routingKey, nowait: false, arguments: table };
  if (kind === 'queue')
    await request.channel.call(`queue.${verb}`, { ...common, queue: name, exchange: source });
  else await request.channel.call(`exchange.${verb}`, { ...common, destination: name, source });
  return NO_CONTENT;
}

function endpointsOf(
  source: string | undefined,
  queue: string | undefined,
  exchange: string | undefined,
  key: string | undefined,
): Endpoints {
  if (source === undefined || key === undefined || (queue ?? exchange) === undefined)
    throw new StatusError(400, 'A binding needs a source, a destination and a key');
  return {
    source: checkedName(source),
    destination: { kind: queue === undefined ? 'exchange' : 'queue', name: checkedName(queue ?? exchange) },
    routingKey: checkedName(key),
  };
}

export async function postBinding(request: Request): Promise<Answer> {
  const fields = bodyFields(request, 'binding field', {
    source: 'string',
    destination_queue: 'string',
    destination_exchange: 'string',
    binding_key: 'string',
    arguments: 'map',
  });
  const text = (name: string): string | undefined => as.text(fields.get(name));
  const endpoints = endpointsOf(
    text('source'),
    text('destination_queue'),
    text('destination_exchange'),
    text('binding_key'),
  );
  return change(request, 'bind', endpoints, argumentsIn(fields));
}

export async function deleteBinding(request: Request): Promise<Answer> {
  const match = /^src=([^;]+);dst([eq])=([^;]+);key=([^;]*);args=([\w-]*)$/.exec(request.segment);
  if (match === null) throw new StatusError(400, `bad binding path segment '${request.segment}'`);
  const [, source = '', kind, name = '', key = '', digest] = match;
  const destination = { kind: kind === 'q' ? 'queue' : 'exchange', name: nameIn(name) } as const;
  const endpoints = { source: nameIn(source), destination, routingKey: nameIn(key) };
  const found = between(request, endpoints).find((binding) => digestOf(binding.arguments) === digest);
  if (found === undefined && digest !== '') return NO_CONTENT;
  return change(request, 'unbind', endpoints, found?.arguments ?? EMPTY_TABLE);
}

export async function getBindings(request: Request): Promise<Answer> {
  const text = (name: string): string | undefined => request.query.get(name) ?? undefined;
  const endpoints = endpointsOf(text('src'), text('dstq'), text('dste'), text('key'));
  NODE_RIGHTS['GET /bindings'].each.named(request.connection.session, 'exchange', endpoints.source);
  NODE_RIGHTS['GET /bindings'].each.named(
    request.connection.session,
    endpoints.destination.kind,
    endpoints.destination.name,
  );
  return { status: 200, body: of.list(between(request, endpoints).map(bindingValue)) };
}

function bindingValue({ source, destination: { kind, name }, routingKey, arguments: table }: Binding): Value {
  const endpoints = `src=${quoted(source)};dst${kind.charAt(0)}=${quoted(name)};key=${quoted(routingKey)}`;
  return of.stringMap({
    source: of.string(source),
    [`destination_${kind}`]: of.string(name),
    binding_key: of.string(routingKey),
    arguments: of.stringMap(fieldsOf(table)),
    location: of.string(`/bindings/${endpoints};args=${digestOf(table)}`),
  });
}
