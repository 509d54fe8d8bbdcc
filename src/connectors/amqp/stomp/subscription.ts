import { CacheCopier } from '../../../base/memory/owned-bytes.ts';
import { decodeRoute } from '../mapping/message-origin.ts';
import type { ChannelDelivery } from '../translated/channel.ts';
import { decodeProperties } from '../wire/properties.ts';
import { ReplyError } from '../wire/reply.ts';
import { destinationText, TEMP_QUEUE, type Destination } from './destination.ts';
import { StompError } from './errors.ts';
import { booleanHeader, shortText } from './header-values.ts';
import { propertyLines } from './properties.ts';
import { headerLine, type Frame, type Version } from './wire/frame.ts';

export const ACK_MODES = ['auto', 'client', 'client-individual'] as const;

/** Separates the consumer tag, the session and the delivery tag in a `message-id`. */
export const ID_SEPARATOR = '@@';

/** A subscription is known by its id. In version 1.0 it may have none, and is then known by its destination. */
export interface SubscriptionName {
  /** RabbitMQ's consumer tag for it. */
  readonly tag: string;
  readonly id: string | undefined;
  /** For errors. */
  readonly description: string;
}

export function nameWithId(id: string): SubscriptionName {
  return { tag: shortText('id', `T_${id}`), id, description: `id='${id}'` };
}

/** The subscription that a SUBSCRIBE or UNSUBSCRIBE frame names. */
export function subscriptionName({ command, headers }: Frame): SubscriptionName {
  const id = headers.get('id');
  if (id?.startsWith(TEMP_QUEUE) === true) {
    throw new StompError('Invalid id', `${command} 'id' may not start with ${TEMP_QUEUE}\n`);
  }
  if (id !== undefined) return nameWithId(id);
  if (booleanHeader(headers, 'durable') === true || booleanHeader(headers, 'persistent') === true) {
    throw new StompError('Missing Header', "Header 'id' is required for durable subscriptions");
  }
  const destination = headers.get('destination');
  if (destination === undefined) {
    throw new StompError(
      'Missing destination or id',
      `${command} must include a 'destination' or 'id' header`,
    );
  }
  return {
    tag: shortText('destination', `Q_${destination}`),
    id,
    description: `destination='${destination}'`,
  };
}

export interface SubscriptionOptions {
  readonly name: SubscriptionName;
  readonly mode: (typeof ACK_MODES)[number];
  readonly queue: string;
  readonly kind: Destination['kind'];
}

interface SessionFacts {
  readonly id: string;
  readonly version: Version;
  readonly topicExchange: string;
}

/** One subscription: the heads of its MESSAGE frames, and which of its deliveries the client has yet to settle. */
export class Subscription {
  readonly options: SubscriptionOptions;
  isActive = true;
  /** The tag of its first delivery. Lower ones belong to an earlier subscription with the same id. */
  firstTag = Infinity;
  readonly #session: SessionFacts;
  /** In rising order. */
  #unsettled = new Set<number>();
  readonly #start: string;
  readonly #ackStart: string | undefined;
  readonly #copier = new CacheCopier();
  /** Consecutive messages often have the same route and properties, and then share these lines. */
  #last: { readonly route: Buffer; readonly properties: Buffer; readonly lines: string } | undefined;

  constructor(options: SubscriptionOptions, session: SessionFacts) {
    this.options = options;
    this.#session = session;
    const { name, mode } = options;
    const { version } = session;
    const lineStart = (header: string): string =>
      headerLine(header, [name.tag, session.id, ''].join(ID_SEPARATOR), version).slice(0, -1);
    const subscription = name.id === undefined ? '' : headerLine('subscription', name.id, version);
    this.#start = `MESSAGE\n${subscription}${lineStart('message-id')}`;
    this.#ackStart = mode !== 'auto' && version === '1.2' ? lineStart('ack') : undefined;
  }

  /** Notes a delivery and returns the head of its frame. */
  onDelivery({ tag, redelivered, content }: ChannelDelivery): string {
    if (tag < this.firstTag) this.firstTag = tag;
    if (this.options.mode !== 'auto') this.#unsettled.add(tag);
    const ack = this.#ackStart === undefined ? '' : `${this.#ackStart}${tag}\n`;
    const lines = this.#lines(content.route, content.properties);
    const length = content.body.length === 0 ? '' : `content-length:${content.body.length}\n`;
    return `${this.#start}${tag}\n${ack}redelivered:${String(redelivered)}\n${lines}${length}\n`;
  }

  /** Removes and returns the deliveries that an ACK or NACK of `tag` settles. Throws 406 if that one is settled already. */
  take(tag: number): readonly number[] {
    const unsettled = this.#unsettled;
    if (!unsettled.delete(tag)) throw new ReplyError(406, `unknown delivery tag ${tag}`);
    if (this.options.mode !== 'client') return [tag];
    const tags: number[] = [];
    for (const earlier of unsettled) {
      if (earlier > tag) break;
      unsettled.delete(earlier);
      tags.push(earlier);
    }
    tags.push(tag);
    return tags;
  }

  takeAll(): readonly number[] {
    const tags = [...this.#unsettled];
    this.#unsettled.clear();
    return tags;
  }

  /** Undoes `take`, for an aborted transaction. */
  restore(tags: readonly number[]): void {
    this.#unsettled = new Set([...this.#unsettled, ...tags].sort((a, b) => a - b));
  }

  #lines(route: Uint8Array, properties: Uint8Array): string {
    const last = this.#last;
    if (last?.route.equals(route) === true && last.properties.equals(properties)) return last.lines;
    const { version, topicExchange } = this.#session;
    const { exchange, routingKey } = decodeRoute(route);
    const destination = headerLine(
      'destination',
      destinationText(exchange, routingKey, topicExchange),
      version,
    );
    const lines = destination + readableLines(properties, version);
    // Copies, because the originals are views that would keep a large buffer alive.
    this.#last = { route: this.#copier.copy(route), properties: this.#copier.copy(properties), lines };
    return lines;
  }
}

/** AMQP stores a header table without decoding it. A message whose table cannot be read is delivered with the reason instead. */
function readableLines(properties: Uint8Array, version: Version): string {
  try {
    return propertyLines(decodeProperties(properties), version);
  } catch (caught) {
    if (!(caught instanceof ReplyError)) throw caught;
    return headerLine('x-unreadable-properties', caught.message, version);
  }
}
