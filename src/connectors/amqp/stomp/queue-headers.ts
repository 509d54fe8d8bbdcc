import { hash } from 'node:crypto';
import { stringField, type FieldTable, type FieldValue } from '../wire/field-table.ts';
import type { MethodArgs } from '../wire/methods.ts';
import type { Destination } from './destination.ts';
import { booleanHeader, integerIn, shortText } from './header-values.ts';
import type { Headers } from './wire/frame.ts';

type Convert = (header: string, text: string) => FieldValue;

const text: Convert = (_, value) => stringField(value.trim());
const integer: Convert = (header, value) => ({ tag: 'l', value: integerIn(header, value) });

/** `first`, `last`, `next` and intervals are passed on as text. */
const streamOffset: Convert = (header, value) => {
  const [, kind, number = ''] = /^(offset|timestamp)=(.*)$/.exec(value) ?? [];
  return kind === undefined
    ? text(header, value)
    : { tag: kind === 'offset' ? 'l' : 'T', value: integerIn(header, number) };
};

/** The headers that become arguments of the queue. */
const QUEUE_ARGUMENTS: Readonly<Record<string, Convert>> = {
  'x-dead-letter-exchange': text,
  'x-dead-letter-routing-key': text,
  'x-expires': integer,
  'x-group-header': text,
  'x-group-mode': text,
  'x-max-age': text,
  'x-max-length': integer,
  'x-max-length-bytes': integer,
  'x-max-priority': integer,
  'x-message-ttl': integer,
  'x-queue-type': text,
  'x-stream-filter-size-bytes': integer,
  'x-stream-initial-offset': integer,
  'x-stream-max-segment-size-bytes': integer,
};

const CONSUMER_ARGUMENTS: Readonly<Record<string, Convert>> = {
  'x-priority': integer,
  'x-stream-offset': streamOffset,
  'x-stream-filter': (_, value) => ({ tag: 'A', value: value.split(',').map(stringField) }),
  'x-stream-match-unfiltered': (_, value) => ({ tag: 't', value: value === 'true' }),
};

function tableOf(headers: Headers, known: Readonly<Record<string, Convert>>): FieldTable {
  return new Map(
    Object.entries(known).flatMap(([name, convert]) => {
      const value = headers.get(name);
      return value === undefined ? [] : [[name, convert(name, value)] as const];
    }),
  );
}

export function consumerArguments(headers: Headers): FieldTable {
  return tableOf(headers, CONSUMER_ARGUMENTS);
}

/** The headers of a SUBSCRIBE that ask for something which Polymq does not do. RabbitMQ ignores them too. */
export function ignoredHeaders(headers: Headers): readonly string[] {
  const isKnown = (name: string): boolean =>
    name === 'x-queue-name' || name in QUEUE_ARGUMENTS || name in CONSUMER_ARGUMENTS;
  return [...headers.keys()].filter(
    (name) => /^(x-|activemq\.|(selector|browser|no-local)$)/.test(name) && !isKnown(name),
  );
}

/** `persistent` is the older name of `durable`. */
export function isDurable(headers: Headers): boolean {
  return booleanHeader(headers, 'durable') === true || booleanHeader(headers, 'persistent') === true;
}

/** The declaration of the queue behind a destination, with RabbitMQ's defaults for its kind. */
export function declarationOf(
  queue: string,
  kind: Destination['kind'],
  headers: Headers,
): MethodArgs<'queue.declare'> {
  const isQueue = kind === 'queue';
  const isReplicated = ['quorum', 'stream'].includes(headers.get('x-queue-type')?.trim() ?? '');
  const durable = booleanHeader(headers, 'durable') ?? booleanHeader(headers, 'persistent') ?? isQueue;
  // A queue with a random name has no other user. Being exclusive, it cannot be left behind by a connection that breaks at the wrong moment.
  const isPrivate = kind === 'exchange' || (!durable && (isQueue || !headers.has('x-queue-name')));
  return {
    ...{ ticket: 0, queue, passive: false, nowait: false },
    durable: durable || isReplicated,
    exclusive: !isReplicated && (booleanHeader(headers, 'exclusive') ?? isPrivate),
    autoDelete: booleanHeader(headers, 'auto-delete') ?? (!isQueue || !durable),
    arguments: tableOf(headers, QUEUE_ARGUMENTS),
  };
}

/** The name of the queue behind a subscription to a topic or an exchange. */
export function subscriptionQueue(
  { key }: Destination,
  headers: Headers,
  randomBytes: () => Uint8Array,
): string {
  const given = shortText('x-queue-name', headers.get('x-queue-name'));
  if (given !== undefined && given !== '') return given;
  const suffix = isDurable(headers)
    ? durableDigest(key, headers.get('id') ?? '')
    : Buffer.from(randomBytes());
  return `stomp-subscription-${suffix.toString('base64url')}`;
}

/** RabbitMQ's digest of the Erlang term `{Key, Id}`, so that subscribers find the queues of imported definitions. */
function durableDigest(key: string, id: string): Buffer {
  const [TERM, TUPLE, EMPTY_LIST, STRING] = [131, 104, 106, 107];
  const term = (value: string): number[] => {
    const bytes = Buffer.from(value);
    return bytes.length === 0 ? [EMPTY_LIST] : [STRING, bytes.length >> 8, bytes.length & 0xff, ...bytes];
  };
  return hash('md5', Buffer.from([TERM, TUPLE, 2, ...term(key), ...term(id)]), 'buffer');
}
