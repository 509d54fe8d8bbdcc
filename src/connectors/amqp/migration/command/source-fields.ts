// The fields that the command reads from RabbitMQ's management API. Each is either required, or undefined when RabbitMQ does not
// say. None has a default, because RabbitMQ leaves fields out while its statistics are off or late, and while a queue is down.
import * as v from 'valibot';
import { SHOVEL_COMPONENT } from '../../model/shovels.ts';

function orUnknown<S extends v.GenericSchema>(schema: S) {
  return v.fallback(v.optional(schema), undefined);
}

const text = v.string();
const NAMED = { vhost: text, name: text };
const count = orUnknown(v.number());
/** RabbitMQ writes an empty one as a list. */
const table = v.record(text, v.unknown());
/** Null or empty for none. */
const policyName = orUnknown(v.nullable(text));

export const FIELDS = {
  overview: v.object({
    rabbitmq_version: text,
    cluster_name: text,
    disable_stats: orUnknown(v.boolean()),
    rates_mode: orUnknown(text),
    listeners: orUnknown(v.array(v.object({ protocol: text, port: v.number() }))),
  }),
  /** The answer to a health check for a protocol that has no listener. */
  protocols: v.object({ protocols: v.array(text) }),
  named: v.object({ name: text }),
  globalParameter: v.object({ name: text, value: v.unknown() }),
  /** Other components have values of any type, such as `true` while an exchange is being deleted. */
  parameter: v.union([
    v.object({ ...NAMED, component: v.literal(SHOVEL_COMPONENT), value: table }),
    v.object({ component: v.pipe(text, v.notValue(SHOVEL_COMPONENT)) }),
  ]),
  queue: v.object({
    ...NAMED,
    type: orUnknown(text),
    state: orUnknown(text),
    /** Null for the types that cannot be exclusive. */
    exclusive: v.nullable(v.boolean()),
    auto_delete: v.boolean(),
    arguments: table,
    messages: count,
    messages_unacknowledged: count,
    consumers: count,
    delivery_limit: count,
    policy: policyName,
    operator_policy: policyName,
  }),
  statistics: v.object({
    ...NAMED,
    policy: policyName,
    operator_policy: policyName,
    message_stats: orUnknown(v.object({ publish: count, get: count, get_no_ack: count, get_empty: count })),
  }),
  settings: v.object({ arguments: table, policy: policyName, effective_policy_definition: orUnknown(table) }),
  exchange: v.object({
    ...NAMED,
    type: text,
    durable: v.boolean(),
    auto_delete: v.boolean(),
    internal: v.boolean(),
    arguments: table,
    /** It does not come from the statistics, and RabbitMQ leaves it out if no policy applies. */
    policy: policyName,
  }),
  delayed: v.object({ ...NAMED, type: text, messages_delayed: count }),
  node: v.object({ name: text, enabled_plugins: orUnknown(v.array(text)) }),
  attempts: v.object({ protocol: text, auth_attempts_succeeded: v.number() }),
  session: v.object({
    incoming_links: v.array(v.object({ target_address: orUnknown(text) })),
    outgoing_links: v.array(v.object({ queue_name: text })),
  }),
  policy: v.object({ name: text, pattern: text, 'apply-to': text, priority: v.number(), definition: table }),
  binding: v.object({
    vhost: text,
    source: text,
    destination: text,
    destination_type: text,
    routing_key: text,
    arguments: table,
  }),
  connection: v.object({
    name: text,
    user: orUnknown(text),
    vhost: orUnknown(text),
    protocol: orUnknown(text),
    auth_mechanism: orUnknown(text),
    client_properties: orUnknown(v.object({ connection_name: orUnknown(text) })),
  }),
};

export type Read<Name extends keyof typeof FIELDS> = v.InferOutput<(typeof FIELDS)[Name]>;

/** The lists of an export whose absence would look like an estate without them. */
export const EXPORTED_SECTIONS = [
  'vhosts',
  'exchanges',
  'queues',
  'bindings',
  'policies',
  'parameters',
  'users',
  'permissions',
] as const;

export interface SourceQueue extends Omit<Read<'queue'>, 'type' | 'state'> {
  readonly type: string;
  /** If it is not, RabbitMQ may count 0 messages and consumers, also over AMQP. */
  readonly isRunning: boolean;
}

const RUNNING_STATES = ['running', 'idle', 'flow', 'live', 'syncing'];

export function readQueue({ type, state, ...queue }: Read<'queue'>): SourceQueue {
  const isRunning = state !== undefined && RUNNING_STATES.includes(state);
  // RabbitMQ adds this argument to every queue that is not a classic one.
  const declared = queue.arguments['x-queue-type'];
  return {
    ...queue,
    ...(!isRunning && { messages: undefined, messages_unacknowledged: undefined, consumers: undefined }),
    type: type ?? (typeof declared === 'string' ? declared : 'classic'),
    isRunning,
  };
}

/** Whether RabbitMQ says that it counts each queue's publishes and polls. */
export function hasStatistics({ disable_stats, rates_mode }: Read<'overview'>): boolean {
  return disable_stats === false && rates_mode !== undefined && rates_mode !== 'none';
}
