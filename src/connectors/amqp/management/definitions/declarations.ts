import type { Table } from '../../../../input/schemas/read.ts';
import type { Binding } from '../../model/types.ts';
import type { InProcessClient } from '../in-process-client.ts';
import { fieldTable, flagOr, read, textOr } from '../json-input.ts';

/* Declares what a request, or an entry of a definitions file, describes. */

const COMMON = { ticket: 0, nowait: true };
const LIFETIME = { durable: flagOr(true), auto_delete: flagOr(false), arguments: fieldTable };

export function queueFields(values: Table) {
  const { auto_delete: autoDelete, ...rest } = read(values, LIFETIME);
  return { ...rest, autoDelete };
}

export function exchangeFields(values: Table) {
  return { ...read(values, { type: textOr('direct'), internal: flagOr(false) }), ...queueFields(values) };
}

export function bindingFields(values: Table): Pick<Binding, 'routingKey' | 'arguments'> {
  const given = read(values, { routing_key: textOr(''), arguments: fieldTable });
  return { routingKey: given.routing_key, arguments: given.arguments };
}

export function declareQueue(client: InProcessClient, queue: string, values: Table): Promise<void> {
  const args = { ...COMMON, ...queueFields(values), queue, passive: false, exclusive: false };
  return client.call('queue.declare', args);
}

export function declareExchange(client: InProcessClient, exchange: string, values: Table): Promise<void> {
  return client.call('exchange.declare', { ...COMMON, ...exchangeFields(values), exchange, passive: false });
}

/** Returns the key and the arguments of the binding. */
export async function declareBinding(
  client: InProcessClient,
  { source, destination: { kind, name } }: Pick<Binding, 'source' | 'destination'>,
  values: Table,
): Promise<Pick<Binding, 'routingKey' | 'arguments'>> {
  const args = { ...COMMON, ...bindingFields(values) };
  if (kind === 'queue') await client.call('queue.bind', { ...args, queue: name, exchange: source });
  else await client.call('exchange.bind', { ...args, destination: name, source });
  return args;
}
