import * as v from 'valibot';
import { isObject } from '../../../base/json.ts';
import { readShape, type Table } from '../../../input/schemas/read.ts';
import { tableFromJson } from '../mapping/json-headers.ts';
import type { CopyBinding } from '../model/shovels.ts';
import type { Properties } from '../wire/properties.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import { parseUri, type ShovelUri } from './uri.ts';

/** One endpoint of a shovel. */
export interface EndpointPlan {
  /** They are tried in turn. */
  readonly uris: readonly [ShovelUri, ...ShovelUri[]];
  readonly queue: string | undefined;
  readonly exchange: string | undefined;
  readonly key: string | undefined;
  readonly queueArguments: Table;
  /** A missing queue is waited for instead of declared. */
  readonly isPredeclared: boolean;
}

/** What a shovel's definition asks for, with the defaults filled in. */
export interface ShovelPlan {
  readonly source: EndpointPlan;
  readonly destination: EndpointPlan;
  readonly consumerName: string;
  readonly consumerArguments: Table;
  readonly prefetch: number;
  readonly deleteAfter: number | 'never' | 'queue-length';
  readonly ackMode: 'on-confirm' | 'on-publish' | 'no-ack';
  /** 0: it never connects again. */
  readonly reconnectDelayMs: number;
  readonly addsForwardHeaders: boolean;
  readonly addsTimestampHeader: boolean;
  readonly properties: Properties;
}

/** A definition that cannot be run, with a sentence for each reason. They quote no values, which could be passwords. */
export class InvalidShovel extends RangeError {
  readonly problems: readonly string[];

  constructor(...problems: readonly string[]) {
    super(problems.join('; '));
    this.name = 'InvalidShovel';
    this.problems = problems;
  }
}

/** The names that keys had before RabbitMQ 3.7. */
const OLD_KEYS = {
  'prefetch-count': 'src-prefetch-count',
  'delete-after': 'src-delete-after',
  'add-forward-headers': 'dest-add-forward-headers',
  'add-timestamp-header': 'dest-add-timestamp-header',
  'publish-properties': 'dest-publish-properties',
};

const name = v.optional(v.pipe(v.string(), v.maxBytes(255, 'must not be longer than 255 bytes')));
const queueName = v.pipe(
  name,
  v.check((text) => text !== '', 'must not be empty'),
);
const whole = (most: number) => v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(most));
const flag = v.optional(v.boolean(), false);
/** Erlang writes an empty object as an empty list. */
const table = v.pipe(
  v.optional(v.unknown(), {}),
  v.transform((value): unknown => (Array.isArray(value) && value.length === 0 ? {} : value)),
  v.custom<Table>(isObject, 'must be an object'),
);
const uris = v.pipe(
  v.unknown(),
  v.transform((value): unknown => (typeof value === 'string' ? [value] : value)),
  v.array(v.string(), 'must be a URI or a list of URIs'),
  v.nonEmpty(),
  v.maxLength(SHOVEL_LIMITS.uris),
);
const protocol = v.optional(
  v.picklist(['amqp091', 'local'], 'must be amqp091 or local. Shovels over AMQP 1.0 are not supported'),
);

const PROPERTIES = {
  content_type: name,
  content_encoding: name,
  delivery_mode: v.optional(v.picklist([1, 2], 'must be 1 or 2')),
  priority: v.optional(whole(255)),
  correlation_id: name,
  reply_to: name,
  expiration: name,
  message_id: name,
  timestamp: v.optional(
    v.pipe(
      whole(Number.MAX_SAFE_INTEGER),
      v.transform((seconds) => BigInt(seconds)),
    ),
  ),
  type: name,
  user_id: name,
  app_id: name,
  cluster_id: name,
};

export const KEYS = {
  'src-protocol': protocol,
  'src-uri': uris,
  'src-queue': queueName,
  'src-queue-args': table,
  'src-predeclared': flag,
  'src-exchange': queueName,
  'src-exchange-key': name,
  'src-consumer-name': name,
  'src-consumer-args': table,
  'src-prefetch-count': v.optional(whole(SHOVEL_LIMITS.prefetch), 1000),
  'src-delete-after': v.optional(
    v.union(
      [v.picklist(['never', 'queue-length']), whole(Number.MAX_SAFE_INTEGER)],
      'must be a number greater than or equal to 0, "never" or "queue-length"',
    ),
    'never',
  ),
  'dest-protocol': protocol,
  'dest-uri': uris,
  'dest-queue': queueName,
  'dest-queue-args': table,
  'dest-predeclared': flag,
  'dest-exchange': name,
  'dest-exchange-key': name,
  'dest-add-forward-headers': flag,
  'dest-add-timestamp-header': flag,
  'dest-publish-properties': v.pipe(table, v.object(PROPERTIES)),
  'ack-mode': v.optional(
    v.picklist(['on-confirm', 'on-publish', 'no-ack'], 'must be on-confirm, on-publish or no-ack'),
    'on-confirm',
  ),
  'reconnect-delay': v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(86_400)), 1),
};
const DEFINITION = v.object(KEYS);

type Definition = v.InferOutput<typeof DEFINITION>;

/** Reads the `value` of RabbitMQ's parameter. Throws InvalidShovel. */
export function planOf(value: unknown): ShovelPlan {
  const given = readDefinition(value);
  const [source, destination] = [endpointOf(given, 'src'), endpointOf(given, 'dest')];
  const { 'src-delete-after': deleteAfter, 'ack-mode': ackMode } = given;
  if (source.queue === undefined && source.exchange === undefined)
    throw new InvalidShovel("Must specify 'src-exchange' or 'src-queue'");
  if (ackMode === 'no-ack' && typeof deleteAfter === 'number')
    throw new InvalidShovel("Cannot specify 'no-ack' and numerical 'delete-after'");
  const properties = Object.entries(given['dest-publish-properties']).map(([key, one]) => [
    key.replace(/_(.)/, (_, letter: string) => letter.toUpperCase()),
    one,
  ]);
  return {
    source,
    destination,
    consumerName: given['src-consumer-name'] ?? '',
    consumerArguments: argumentsOf(given, 'src-consumer-args'),
    prefetch: given['src-prefetch-count'] || SHOVEL_LIMITS.prefetch,
    deleteAfter,
    ackMode,
    reconnectDelayMs: Math.ceil(given['reconnect-delay'] * 1000),
    addsForwardHeaders: given['dest-add-forward-headers'],
    addsTimestampHeader: given['dest-add-timestamp-header'],
    properties: Object.fromEntries(properties) as Properties,
  };
}

function readDefinition(value: unknown): Definition {
  if (!isObject(value)) throw new InvalidShovel('value must be an object');
  const renamed = { ...value };
  const problems = unsupportedKeys(value, { ...KEYS, ...OLD_KEYS }, 'a shovel');
  for (const [old, key] of Object.entries(OLD_KEYS)) {
    if (value[old] === undefined) continue;
    renamed[key] ??= value[old];
    if (JSON.stringify(renamed[key]) !== JSON.stringify(value[old]))
      problems.push(`'${old}' is an older name of '${key}', and their values differ`);
  }
  const properties = renamed['dest-publish-properties'];
  if (isObject(properties))
    problems.push(...unsupportedKeys(properties, PROPERTIES, 'dest-publish-properties'));
  const read = readShape(DEFINITION, renamed);
  if ('value' in read && problems.length === 0) return read.value;
  const others = 'problems' in read ? read.problems.map(({ path, text }) => `${path.join('.')} ${text}`) : [];
  throw new InvalidShovel(...others, ...problems);
}

function unsupportedKeys(value: Table, known: object, place: string): string[] {
  const unknown = Object.keys(value).filter((key) => !Object.hasOwn(known, key));
  return unknown.length === 0 ? [] : [`Unsupported keys in ${place}: ${unknown.join(', ')}`];
}

function endpointOf(given: Definition, side: 'src' | 'dest'): EndpointPlan {
  const [queue, exchange, key] = [
    given[`${side}-queue`],
    given[`${side}-exchange`],
    given[`${side}-exchange-key`],
  ];
  const queueArguments = argumentsOf(given, `${side}-queue-args`);
  if (queue !== undefined && exchange !== undefined)
    throw new InvalidShovel(`Cannot specify '${side}-exchange' and '${side}-queue'`);
  if (queue !== undefined && (key ?? '') !== '')
    throw new InvalidShovel(`Cannot specify '${side}-exchange-key' and '${side}-queue'`);
  if (side === 'dest' && queue === undefined && Object.keys(queueArguments).length > 0)
    throw new InvalidShovel("Cannot specify 'dest-queue-args' without 'dest-queue'");
  const parsed = given[`${side}-uri`].map((uri) => explained(`${side}-uri`, () => parseUri(uri)));
  if (given[`${side}-protocol`] === 'local' && parsed.some(({ remote }) => remote !== undefined))
    throw new InvalidShovel(`${side}-uri must have no host, because ${side}-protocol is local`);
  const isPredeclared = given[`${side}-predeclared`];
  return { uris: parsed as [ShovelUri], queue, exchange, key, queueArguments, isPredeclared };
}

function argumentsOf(
  given: Definition,
  key: 'src-queue-args' | 'dest-queue-args' | 'src-consumer-args',
): Table {
  explained(`${key}:`, () => tableFromJson(given[key]));
  return given[key];
}

function explained<T>(subject: string, read: () => T): T {
  try {
    return read();
  } catch (caught) {
    throw caught instanceof RangeError ? new InvalidShovel(`${subject} ${caught.message}`) : caught;
  }
}

/** Undefined if the source is a queue. */
export function copyBindingOf({ source }: ShovelPlan, queue: string | undefined): CopyBinding | undefined {
  const { exchange, key = '' } = source;
  return queue === undefined || exchange === undefined ? undefined : { queue, exchange, key };
}
