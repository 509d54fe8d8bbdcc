import type { QueueType } from '../model/types.ts';
import { type FieldTable, decodeString } from '../wire/field-table.ts';
import { ReplyError } from '../wire/reply.ts';

export const QUEUE_TYPES: readonly QueueType[] = ['classic', 'quorum', 'stream'];

/** The flags of a queue declaration. */
export interface QueueProperties {
  readonly durable: boolean;
  readonly exclusive: boolean;
  readonly autoDelete: boolean;
}

export interface QueueContext {
  readonly vhost: string;
  readonly queue: string;
}

const OF_EVERY_TYPE = ['x-queue-type', 'x-max-length-bytes', 'x-queue-leader-locator', 'x-consumer-timeout'];
const OF_QUEUES = [
  'x-expires',
  'x-message-ttl',
  'x-dead-letter-exchange',
  'x-dead-letter-routing-key',
  'x-max-length',
  'x-overflow',
  'x-single-active-consumer',
  'x-group-mode',
  'x-group-header',
];

/**
 * The arguments of each queue type, as in RabbitMQ. An argument that belongs only to other types is
 * refused.
 */
const KNOWN_ARGUMENTS: Readonly<Record<QueueType, ReadonlySet<string>>> = {
  classic: new Set([
    ...OF_EVERY_TYPE,
    ...OF_QUEUES,
    'x-max-priority',
    'x-queue-mode',
    'x-queue-version',
    'x-queue-master-locator',
  ]),
  quorum: new Set([
    ...OF_EVERY_TYPE,
    ...OF_QUEUES,
    'x-delivery-limit',
    'x-quorum-initial-group-size',
    'x-quorum-target-group-size',
    'x-dead-letter-strategy',
    'x-max-in-memory-length',
    'x-max-in-memory-bytes',
  ]),
  stream: new Set([
    ...OF_EVERY_TYPE,
    'x-max-age',
    'x-stream-max-segment-size-bytes',
    'x-stream-filter-size-bytes',
    'x-stream-initial-offset',
    'x-initial-cluster-size',
  ]),
};

const MODULES: Readonly<Record<QueueType, string>> = {
  classic: 'rabbit_classic_queue',
  quorum: 'rabbit_quorum_queue',
  stream: 'rabbit_stream_queue',
};

/** The queue type in validated arguments. The default is classic. */
export function queueTypeOf(table: FieldTable): QueueType {
  const field = table.get('x-queue-type');
  const text = decodeString(field);
  return text === 'quorum' || text === 'stream' ? text : 'classic';
}

/** False for arguments that only queues of other types know. */
export function isArgumentOf(type: QueueType, name: string): boolean {
  return KNOWN_ARGUMENTS[type].has(name) || !Object.values(KNOWN_ARGUMENTS).some((names) => names.has(name));
}

/** RabbitMQ's error for an argument that only queues of other types know. */
export function foreignArgument(name: string, { vhost, queue }: QueueContext, type: QueueType): ReplyError {
  return new ReplyError(
    406,
    `invalid arg '${name}' for queue '${queue}' in vhost '${vhost}' of queue type ${MODULES[type]}`,
    { reason: 'invalid-argument' },
  );
}

/**
 * Throws 406, with RabbitMQ's texts, for arguments and flags that the queue's type does not
 * support.
 */
export function checkQueueType(table: FieldTable, context: QueueContext, queue: QueueProperties): void {
  const type = queueTypeOf(table);
  const subject = `for queue '${context.queue}' in vhost '${context.vhost}'`;
  for (const name of table.keys()) {
    if (!isArgumentOf(type, name)) throw foreignArgument(name, context, type);
  }
  const problem = type === 'classic' ? undefined : classicOnlyFlag(queue);
  if (problem !== undefined) throw new ReplyError(406, `invalid property '${problem}' ${subject}`);
}

/** Names the first flag that only classic queues support, if one is set. */
function classicOnlyFlag({ durable, exclusive, autoDelete }: QueueProperties): string | undefined {
  if (!durable) return 'non-durable';
  if (exclusive) return 'exclusive-owner';
  return autoDelete ? 'auto-delete' : undefined;
}

/**
 * Adds the virtual host's default queue type to arguments that name none. A queue whose flags that
 * type does not support stays classic.
 */
export function withDefaultType(
  table: FieldTable,
  byDefault: QueueType | undefined,
  queue: QueueProperties,
): FieldTable {
  if (byDefault === undefined || table.has('x-queue-type')) return table;
  if (byDefault !== 'classic' && classicOnlyFlag(queue) !== undefined) return table;
  return new Map([...table, ['x-queue-type', { tag: 'S', value: Buffer.from(byDefault) }]]);
}

/** Throws 406 unless the queue is classic, because only classic queues can be server-named. */
export function checkServerNamed(table: FieldTable): void {
  const type = queueTypeOf(table);
  if (type === 'classic') return;
  throw new ReplyError(406, `Cannot declare a server-named queue for type ${MODULES[type]}`);
}

/** With the default setting, `classic`, no `x-queue-type` is added to the arguments. */
export function typeOfSetting({
  defaultQueueType,
}: {
  readonly defaultQueueType: QueueType;
}): QueueType | undefined {
  return defaultQueueType === 'classic' ? undefined : defaultQueueType;
}
