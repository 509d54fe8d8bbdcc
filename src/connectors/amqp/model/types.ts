import type { ChannelName } from '../../../core/channel-name.ts';
import type { Identity } from './clients.ts';
import { type FieldTable, decodeString, EMPTY_TABLE } from '../wire/field-table.ts';
import type { ExchangeCounts, MessageCounts } from './message-counts.ts';

const COMMON_ROUTING_TYPES = ['direct', 'fanout', 'topic', 'headers', 'x-consistent-hash'] as const;
const ROUTING_TYPES = [...COMMON_ROUTING_TYPES, 'x-modulus-hash'] as const;
/** How an exchange finds the bindings a message follows. */
export type RoutingType = (typeof ROUTING_TYPES)[number];

/** The types that exist whatever the version of RabbitMQ. */
export const EXCHANGE_TYPES = [...COMMON_ROUTING_TYPES, 'x-delayed-message'] as const;
export type ExchangeType = RoutingType | 'x-delayed-message';

export function exchangeTypesOf(rules: { readonly hasModulusHash: boolean }): readonly ExchangeType[] {
  return rules.hasModulusHash ? [...EXCHANGE_TYPES, 'x-modulus-hash'] : EXCHANGE_TYPES;
}

/** Whether each message takes only one of the bindings. */
export function isHashing(type: RoutingType): type is 'x-consistent-hash' | 'x-modulus-hash' {
  return type === 'x-consistent-hash' || type === 'x-modulus-hash';
}

/** What an exchange was declared as. */
export interface ExchangeDefinition {
  readonly name: string;
  readonly type: ExchangeType;
  readonly durable: boolean;
  readonly autoDelete: boolean;
  readonly internal: boolean;
  readonly arguments: FieldTable;
}

/** An exchange of a virtual host, with its policies applied. */
export interface Exchange extends ExchangeDefinition {
  policies: AppliedPolicies;
  /** The alternate exchange for unroutable messages, from the argument or else from a policy. */
  alternate: string | undefined;
  /** Messages that clients published to it since the history last took the count. */
  published: number;
  /** Since the start. Absent until its first message. */
  counts?: ExchangeCounts;
}

/** The type an `x-delayed-message` exchange routes as; undefined when its argument names none. */
export function delayedTypeOf(table: FieldTable): RoutingType | undefined {
  const text = decodeString(table.get('x-delayed-type'));
  return ROUTING_TYPES.find((type) => type === text);
}

export function isDelayed({ type }: ExchangeDefinition): boolean {
  return type === 'x-delayed-message';
}

export function routingTypeOf(exchange: ExchangeDefinition): RoutingType {
  return exchange.type === 'x-delayed-message'
    ? (delayedTypeOf(exchange.arguments) ?? 'direct')
    : exchange.type;
}

/** `x-queue-type`: classic and quorum queues are queue channels, streams are logs. */
export type QueueType = 'classic' | 'quorum' | 'stream';

/** What a queue was declared as. */
export interface QueueDefinition {
  readonly name: string;
  readonly channel: ChannelName;
  readonly durable: boolean;
  /** For an exclusive queue, the id of the only connection that may use it. */
  readonly exclusiveTo: number | undefined;
  /** The user to whom a new queue's channel is private. Only the channel stores it. */
  readonly owner?: string | undefined;
  readonly autoDelete: boolean;
  readonly arguments: FieldTable;
}

/** A queue of a virtual host, with what lives only as long as this process. */
export interface Queue extends QueueDefinition {
  readonly type: QueueType;
  policies: AppliedPolicies;
  /** The declared arguments, merged with the policies. */
  effective: FieldTable;
  /** Consumers over AMQP on this node. */
  consumers: number;
  /** Consumers on the other nodes of a cluster, as of the last time that they were asked. */
  consumersElsewhere?: number;
  /** Unix ms of its last use, where that counts (`x-expires`). */
  usedAt: number;
  /** False once it was deleted: holders of this object must not use it any more. */
  alive: boolean;
  /** See `countsOf`. */
  counts?: MessageCounts;
}

/** A queue of the connector itself, which no client has declared and no policy applies to. */
export function internalQueue(name: string, channel: ChannelName): Queue {
  return {
    name,
    channel,
    type: 'classic',
    durable: true,
    exclusiveTo: undefined,
    autoDelete: false,
    arguments: EMPTY_TABLE,
    effective: EMPTY_TABLE,
    policies: { user: undefined, operator: undefined, definition: {} },
    consumers: 0,
    usedAt: 0,
    alive: true,
  };
}

export function consumerCount(queue: Pick<Queue, 'consumers' | 'consumersElsewhere'>): number {
  return queue.consumers + (queue.consumersElsewhere ?? 0);
}

/** A queue outside the virtual host that gets messages as if it were bound to an exchange. No AMQP client can see it. */
export interface BridgeQueue {
  readonly vhost: string;
  readonly queue: Queue;
  /** Routes are cached, so whoever changes the answer must increase `Vhost.version`. */
  takes(exchange: Exchange, routingKey: string): boolean;
  /** The queues to which `queue` passes such a message on. */
  queuesBehind(routingKey: string): readonly ChannelName[];
  /** The bindings that RabbitMQ would have for its subscribers, and for those of the filters in `coming`. */
  bindings(coming: Iterable<string>): readonly { readonly exchange: string; readonly key: string }[];
  onSubscribing: ((filters: readonly string[]) => Promise<void>) | undefined;
}

export type PolicyValue = string | number | readonly string[];
/** What a policy sets, in RabbitMQ's words: `max-length`, `dead-letter-exchange`, … */
export type PolicyDefinition = Readonly<Record<string, PolicyValue>>;

/**
 * The names of the user policy and the operator policy that apply to a resource, and their merged
 * definition.
 */
export interface AppliedPolicies {
  readonly user: string | undefined;
  readonly operator: string | undefined;
  readonly definition: PolicyDefinition;
}

export interface Destination {
  readonly kind: 'queue' | 'exchange';
  readonly name: string;
}

export interface Binding {
  readonly source: string;
  readonly destination: Destination;
  readonly routingKey: string;
  readonly arguments: FieldTable;
  /** False when its source or its destination is not durable. */
  readonly durable: boolean;
}

/** A message as it is on the wire. `route` is its exchange and routing key. */
export interface TracedMessage {
  readonly route: Uint8Array;
  readonly properties: Uint8Array;
  readonly body: Uint8Array;
}

/** The AMQP channel on which a message is published or delivered. */
export interface TracedChannel {
  readonly number: number;
  readonly host: { readonly connectionId: number; readonly identity: { readonly user: string } };
}

/** Is told of every publish and delivery in a virtual host while tracing is on. */
export interface Tracer {
  readonly enabledBy: Identity;
  published(channel: TracedChannel, message: TracedMessage, queues: readonly Queue[]): void;
  delivered(channel: TracedChannel, message: TracedMessage, queue: Queue, redelivered: boolean): void;
}
