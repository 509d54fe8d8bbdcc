import { StompError } from './errors.ts';
import { shortText } from './header-values.ts';
import type { Frame } from './wire/frame.ts';

/** A destination in RabbitMQ's grammar. For a queue, `exchange` is the default exchange and `key` is the queue's name. */
export interface Destination {
  /** `queue` is declared on use, and `existing-queue` is not. */
  readonly kind: 'queue' | 'existing-queue' | 'topic' | 'exchange';
  readonly exchange: string;
  readonly key: string;
}

export const TEMP_QUEUE = '/temp-queue/';
const PREFIXES = ['/exchange', '/topic', '/queue', '/amq/queue', '/reply-queue/'];
const TYPES: Readonly<Record<string, { readonly kind: Destination['kind']; readonly term: string }>> = {
  queue: { kind: 'queue', term: 'queue' },
  topic: { kind: 'topic', term: 'topic' },
  exchange: { kind: 'exchange', term: 'exchange' },
  'amq/queue': { kind: 'existing-queue', term: 'amqqueue' },
  'reply-queue': { kind: 'existing-queue', term: 'reply_queue' },
};
const GRAMMAR = /^\/(queue|topic|exchange|amq\/queue|reply-queue|temp-queue)(\/.*)?$/s;

/** The destination of a SEND or SUBSCRIBE frame. Throws `StompError`, with RabbitMQ's texts. */
export function destinationOf({ command, headers }: Frame, topicExchange: string): Destination {
  const text = headers.get('destination');
  if (text === undefined) {
    throw new StompError('Missing destination', `"${command}" must include a 'destination' header\n`);
  }
  const [, prefix = '', path = ''] = GRAMMAR.exec(text.includes('/') ? text : `/queue/${text}`) ?? [];
  if (prefix === '') {
    const types = ['/temp-queue', ...PREFIXES].join(', ');
    const detail = `'${text}' is not a valid destination.\nValid destination types are: ${types}.\n`;
    throw new StompError('Unknown destination', detail);
  }
  const type = TYPES[prefix];
  if (type === undefined) throw invalid(`'${text}' is not a valid destination for '${command}'\n`);
  const { kind, term } = type;
  const parts = prefix === 'reply-queue' && path !== '' ? [path.slice(1)] : path.split('/').slice(1);
  const [first = '', second = ''] = parts.map((part) =>
    shortText('destination', part.replaceAll('%2F', '/')),
  );
  const isExchange = kind === 'exchange';
  if (text === '') throw invalid('Destination cannot be blank');
  if (parts.length > (isExchange ? 2 : 1) || first === '') {
    throw invalid(`'${path}' is not a valid ${term} destination\n`);
  }
  if (isExchange) return { kind, exchange: first, key: second };
  return { kind, exchange: kind === 'topic' ? topicExchange : '', key: first };
}

function invalid(detail: string): StompError {
  return new StompError('Invalid destination', detail);
}

/** The `destination` header of a MESSAGE, from the exchange and the routing key of its publish. */
export function destinationText(exchange: string, key: string, topicExchange: string): string {
  if (exchange === '') return `/queue/${escaped(key)}`;
  if (exchange === topicExchange) return `/topic/${escaped(key)}`;
  return `/exchange/${escaped(exchange)}${key === '' ? '' : `/${escaped(key)}`}`;
}

/** The `reply-to` header of a MESSAGE. Anything but a destination is the name of a queue. */
export function replyDestination(replyTo: string): string {
  return PREFIXES.some((prefix) => replyTo.startsWith(prefix)) ? replyTo : `/reply-queue/${replyTo}`;
}

function escaped(name: string): string {
  return name.replace(/[^ -$&-.0-\x7f]+/g, encodeURIComponent);
}
