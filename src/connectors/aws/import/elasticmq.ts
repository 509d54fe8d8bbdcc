import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asText } from '../../../input/files/scalars.ts';
import { didYouMean, likelyName } from '../../../input/files/suggest.ts';
import type { ForeignFile, ImportOptions } from '../../kit/importer.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { parseHocon } from './hocon/index.ts';
import { redrivePolicy, type Plan } from './plan.ts';

const DEFAULT_PORT = '9324';

const DURATIONS: Readonly<Record<string, string>> = {
  defaultVisibilityTimeout: 'VisibilityTimeout',
  delay: 'DelaySeconds',
  receiveMessageWait: 'ReceiveMessageWaitTimeSeconds',
};
const QUEUE_KEYS = [
  ...Object.keys(DURATIONS),
  'deadLettersQueue',
  'fifo',
  'contentBasedDeduplication',
  'tags',
];

/** A number without a unit is in milliseconds. */
const UNITS_MS: readonly (readonly [RegExp, number])[] = [
  [/^(ns|nanos?|nanoseconds?)$/, 1e-6],
  [/^(us|micros?|microseconds?)$/, 1e-3],
  [/^(|ms|millis?|milliseconds?)$/, 1],
  [/^(s|seconds?)$/, 1_000],
  [/^(m|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];

/** Settings, as `key=value`, that ask for what Polymq does anyway. */
const SAME_BEHAVIOUR =
  /^(node-address\.(protocol=http|host=(localhost|\*)|context-path=)|rest-sqs\.(enabled=true|sqs-limits=strict)|generate-node-address=.*)$/;

const PERSIST = 'to keep queues and messages, set STORE_PATH';
const REASONS: Readonly<Record<string, string>> = {
  'node-address':
    'queue URLs use the address that the client connected to. For a fixed one, set CONNECTORS_AWS_ADVERTISED_URL',
  'rest-sqs.bind-hostname': 'POLYMQ_HOST sets the address of all listeners',
  'rest-sqs.sqs-limits': "Polymq always applies SQS's limits",
  'rest-stats': 'the console and the statistics are on API_PORT',
  'queues-storage': PERSIST,
  'messages-storage': PERSIST,
};

export function isElasticMq(text: string): boolean {
  // An ARM template can have a parameter called `queues`.
  if (/"\$schema"\s*:/.test(text)) return false;
  return /^[\s{]{0,16}(include\s+(classpath|file|required|url|")|aws\s*\{|"?(queues|rest-sqs|rest-stats|node-address|(queues|messages)-storage)"?\s*(\{|\.["\w]|[:=]\s*\{))/m.test(
    text,
  );
}

export function importElasticMq(file: ForeignFile, options: ImportOptions, plan: Plan): void {
  const root = parseHocon(file, options.environment, (include, reason) =>
    plan.skip(`include ${include}`, reason),
  );
  if (!isTable(root)) throw new ContentError('expected settings such as queues { … }');
  const { queues = {}, ...others } = root;
  if (!isTable(queues)) throw new ContentError('queues must be an object: queues { orders { } }');
  importSettings(others, plan);
  const named = Object.entries(queues).flatMap(([key, queue]) => queuesUnder(key, queue, plan));
  const names = new Set(named.map(([name]) => name));
  for (const [name, queue] of named) importQueue(name, queue, names, plan);
}

function importSettings(root: Table, plan: Plan): void {
  const settings = new Map(leavesOf(root, ''));
  const take = (key: string): unknown => {
    const value = settings.get(key);
    settings.delete(key);
    return value;
  };
  const port = take('rest-sqs.bind-port') ?? DEFAULT_PORT;
  plan.set('rest-sqs.bind-port', 'port', port);
  plan.set('aws.region', 'region', take('aws.region'));
  plan.set('aws.accountId', 'accountId', take('aws.accountId'));
  if (settings.get('node-address.port') === port) take('node-address.port');
  for (const [key, value] of settings) {
    const [group = ''] = key.split('.');
    if (SAME_BEHAVIOUR.test(`${key}=${asText(value)}`)) continue;
    if (asBoolean(settings.get(`${group}.enabled`)) === false && group !== 'rest-sqs') continue;
    const place = group === 'rest-sqs' || group === 'aws' ? key : group;
    plan.skip(place, Object.hasOwn(REASONS, place) ? String(REASONS[place]) : 'Polymq has no such setting');
  }
}

function leavesOf(table: Table, prefix: string): (readonly [string, unknown])[] {
  return Object.entries(table).flatMap(([key, value]) =>
    isTable(value) ? leavesOf(value, `${prefix}${key}.`) : [[prefix + key, value] as const],
  );
}

/** Without quotes, `orders.fifo { … }` is the key `fifo` inside `orders`. */
function queuesUnder(key: string, queue: unknown, plan: Plan): (readonly [string, Table])[] {
  if (!isTable(queue)) {
    plan.skip(`queues.${key}`, 'a queue must be an object, such as orders { }');
    return [];
  }
  const { fifo, ...rest } = queue;
  if (isTable(fifo))
    return [[key + FIFO_SUFFIX, fifo], ...(Object.keys(rest).length > 0 ? [[key, rest] as const] : [])];
  if (fifo !== undefined && fifo !== null && asBoolean(fifo) === undefined)
    plan.skip(`queues.${key}.fifo`, 'it must be true or false');
  return [[asBoolean(fifo) === true && !key.endsWith(FIFO_SUFFIX) ? key + FIFO_SUFFIX : key, queue]];
}

function importQueue(name: string, queue: Table, names: ReadonlySet<string>, plan: Plan): void {
  const place = `queues.${name}`;
  const attributes: Record<string, unknown> = {};
  let tags: Table = {};
  for (const [key, value] of Object.entries(queue)) {
    if (value === null || value === '' || key === 'fifo') continue;
    if (Object.hasOwn(DURATIONS, key))
      attributes[String(DURATIONS[key])] = secondsOf(`${place}.${key}`, value, plan);
    else if (key === 'contentBasedDeduplication') attributes['ContentBasedDeduplication'] = value;
    else if (key === 'tags' && isTable(value)) tags = Object.fromEntries(leavesOf(value, ''));
    else if (key === 'deadLettersQueue' && isTable(value)) {
      const { name: written, maxReceiveCount, ...unknown } = value;
      const target = asText(written) ?? '';
      // `fifo = true` adds the suffix to the dead-letter queue's name too.
      const isFifo = name.endsWith(FIFO_SUFFIX) && names.has(target + FIFO_SUFFIX);
      attributes['RedrivePolicy'] = redrivePolicy(isFifo ? target + FIFO_SUFFIX : target, maxReceiveCount);
      for (const other of Object.keys(unknown)) plan.skip(`${place}.${key}.${other}`, 'unknown key');
    } else plan.skip(`${place}.${key}`, reasonFor(key));
  }
  plan.queue({ place, name, attributes, tags });
}

function reasonFor(key: string): string {
  if (key === 'copyTo') return 'Polymq does not copy messages between queues. Subscribe both to an SNS topic';
  if (key === 'moveTo')
    return 'Polymq does not redirect messages. An entry in aliases gives a queue a second name';
  if (QUEUE_KEYS.includes(key)) return 'it must be an object';
  return `Polymq has no such queue setting${didYouMean(likelyName(key, QUEUE_KEYS))}`;
}

/** Rounds down, as ElasticMQ does. */
function secondsOf(place: string, duration: unknown, plan: Plan): number | undefined {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?)\s*([a-z]*)$/.exec(asText(duration)?.trim() ?? '') ?? [];
  const unitMs = UNITS_MS.find(([pattern]) => pattern.test(unit))?.[1];
  if (count === undefined || unitMs === undefined) {
    plan.skip(place, 'it must be a duration, such as 30 seconds');
    return undefined;
  }
  const ms = Math.round(Number(count) * unitMs);
  const seconds = Math.floor(ms / 1_000);
  if (ms !== seconds * 1_000) plan.note(place, `${ms} milliseconds were rounded down to ${seconds} seconds`);
  return seconds;
}
