import { createHash } from 'node:crypto';
import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { percentEncode } from '../../../base/percent.ts';
import { type FieldTable, decodeTable, encodeTable } from '../wire/field-table.ts';
import type { ApplyTo, Policy } from './policy-set.ts';
import type {
  Binding,
  ExchangeDefinition,
  ExchangeType,
  PolicyDefinition,
  QueueDefinition,
  QueueType,
} from '../model/types.ts';
import type { Change } from '../../../core/registry/types.ts';

export const VHOST_KIND = 'amqp.vhost';
export const QUEUE_KIND = 'amqp.queue';
export const EXCHANGE_KIND = 'amqp.exchange';
export const BINDING_KIND = 'amqp.binding';
/** See `orphaned-bindings.ts`. */
export const ORPHANED_KIND = 'amqp.orphaned-bindings';
export const POLICY_KIND = 'amqp.policy';
export const OPERATOR_POLICY_KIND = 'amqp.operator-policy';

type Put = Extract<Change, { do: 'put' }>;

/** Registry values. `arguments` is a field table's wire bytes in base64, because its value types must survive. */
export interface QueueRecord {
  readonly vhost: string;
  readonly name: string;
  readonly channel: string;
  /** Of an exclusive queue, which only a transient record can describe. `durable` is what it was declared as. */
  readonly exclusiveTo?: { readonly node: string; readonly connection: number; readonly durable: boolean };
  readonly autoDelete: boolean;
  readonly arguments: string;
}

/** A virtual host that was created explicitly, not merely by a client that connected to it. */
export interface VhostRecord {
  readonly name: string;
  readonly description?: string;
  readonly tags?: readonly string[];
  /** The type of queues that are declared without `x-queue-type`. */
  readonly defaultQueueType?: QueueType;
  /** The default of the RabbitMQ that it was migrated from. The broker's own default, if it has one, wins. */
  readonly quorumDeliveryLimit?: number;
}

export interface ExchangeRecord {
  readonly vhost: string;
  readonly name: string;
  readonly type: ExchangeType;
  readonly autoDelete: boolean;
  readonly internal: boolean;
  readonly arguments: string;
}

export interface BindingRecord {
  readonly vhost: string;
  readonly source: string;
  readonly destinationKind: 'queue' | 'exchange';
  readonly destination: string;
  readonly routingKey: string;
  readonly arguments: string;
}

export interface PolicyRecord {
  readonly vhost: string;
  readonly name: string;
  readonly pattern: string;
  readonly definition: PolicyDefinition;
  readonly priority: number;
  readonly applyTo: ApplyTo;
}

/** Registry key of a queue, an exchange or a policy. */
export function resourceKey(vhost: string, name: string): string {
  return `${percentEncode(vhost)}/${percentEncode(name)}`;
}

/** Registry key of a binding: its ends and key, and a digest of its arguments when it has any. */
export function bindingKey(vhost: string, binding: Binding): string {
  const { source, destination, routingKey } = binding;
  const parts = [vhost, source, destination.kind, destination.name, routingKey].map(percentEncode);
  if (binding.arguments.size > 0) {
    const sorted = new Map([...binding.arguments].sort(([a], [b]) => (a < b ? -1 : 1)));
    parts.push(createHash('sha256').update(encodeTable(sorted)).digest('hex').slice(0, 32));
  }
  return parts.join('/');
}

export function queueRecord(vhost: string, queue: QueueDefinition): QueueRecord {
  const { name, channel, autoDelete } = queue;
  return { vhost, name, channel, autoDelete, arguments: tableText(queue.arguments) };
}

/** `node` is this node, in a cluster. */
export function queueChange(vhost: string, queue: QueueDefinition, node = ''): Put {
  const { name, durable, exclusiveTo: connection } = queue;
  const value: QueueRecord = {
    ...queueRecord(vhost, queue),
    ...(connection !== undefined && { exclusiveTo: { node, connection, durable } }),
  };
  return { do: 'put', kind: QUEUE_KIND, key: resourceKey(vhost, name), value };
}

export function exchangeChange(vhost: string, exchange: ExchangeDefinition): Put {
  return {
    do: 'put',
    kind: EXCHANGE_KIND,
    key: resourceKey(vhost, exchange.name),
    value: exchangeRecord(vhost, exchange),
  };
}

export function queueOfRecord(record: QueueRecord): QueueDefinition {
  const { name, autoDelete } = record;
  const channel = record.channel as ChannelName;
  return {
    name,
    channel,
    durable: true,
    exclusiveTo: undefined,
    autoDelete,
    arguments: tableOfText(record.arguments),
  };
}

export function exchangeRecord(vhost: string, exchange: ExchangeDefinition): ExchangeRecord {
  const { name, type, autoDelete, internal } = exchange;
  return { vhost, name, type, autoDelete, internal, arguments: tableText(exchange.arguments) };
}

export function exchangeOfRecord(record: ExchangeRecord): ExchangeDefinition {
  const { name, type, autoDelete, internal } = record;
  return { name, type, durable: true, autoDelete, internal, arguments: tableOfText(record.arguments) };
}

export function bindingRecord(vhost: string, binding: Binding): BindingRecord {
  const { source, destination, routingKey } = binding;
  return {
    vhost,
    source,
    destinationKind: destination.kind,
    destination: destination.name,
    routingKey,
    arguments: tableText(binding.arguments),
  };
}

export function bindingChange(vhost: string, binding: Binding): Put {
  return {
    do: 'put',
    kind: BINDING_KIND,
    key: bindingKey(vhost, binding),
    value: bindingRecord(vhost, binding),
  };
}

export function bindingOfRecord(record: BindingRecord): Binding {
  return {
    source: record.source,
    destination: { kind: record.destinationKind, name: record.destination },
    routingKey: record.routingKey,
    arguments: tableOfText(record.arguments),
    durable: true,
  };
}

export function policyRecord(vhost: string, policy: Policy): PolicyRecord {
  return { vhost, ...policy };
}

export function policyOfRecord(record: PolicyRecord): Policy {
  const { name, pattern, definition, priority, applyTo } = record;
  return { name, pattern, definition, priority, applyTo };
}

function tableText(table: FieldTable): string {
  return encodeTable(table).toString('base64');
}

function tableOfText(text: string): FieldTable {
  return decodeTable(ownedCopy(Buffer.from(text, 'base64')));
}
