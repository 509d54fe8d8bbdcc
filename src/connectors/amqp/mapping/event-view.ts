import { unescape } from 'node:querystring';
import { DELAYS_SUFFIX } from '../config.ts';
import type { Tags } from '../../../core/message.ts';
import {
  PLAIN_VIEW,
  type MessageContent,
  type PropertyTexts,
  type ProtocolView,
  type ContentDetails,
} from '../../../core/ports/observer.ts';
import { decodeProperties } from '../wire/properties.ts';
import { foreignParts } from './foreign-message.ts';
import { formatField } from './json-headers.ts';
import { decodeRoute, partsOf } from './message-origin.ts';
import { propertiesByName } from './neutral-view.ts';
import { LazyContent } from '../../../core/ports/lazy-content.ts';
import { ByteReader, type ByteWriter } from '../../../base/bytes.ts';

/** Ends the name of the queue that belongs to a stream. No queue of a client has it: a colon is refused or encoded. */
export const DELAY_QUEUE_SUFFIX = ':delayed';

const DETAILS: ContentDetails = {
  propertyAliases: { 'amqp-message-id': 'message-id', ttl: 'expiration' },
  untracedProperties: [
    'redelivered',
    'deliveryTag',
    'consumerTag',
    'persistent',
    'durable',
    'destination',
    'subject',
    'group-id',
  ],
};

interface Route {
  readonly exchange?: string;
  readonly routingKey?: string;
}

/** How AMQP queues and streams appear in message events. */
export const AMQP_VIEW: ProtocolView = {
  ...PLAIN_VIEW,
  // The queue in which a stream's delayed messages wait has no events.
  resourceOf: (channel) => (channel.endsWith(DELAY_QUEUE_SUFFIX) ? undefined : channel),
  transitOf: (channel) => (channel.endsWith(DELAYS_SUFFIX) ? 'internal' : undefined),
  decodedNameOf(channel) {
    const decoded = unescape(channel);
    // A name that still looks encoded is the channel of another queue.
    return unescape(decoded) === decoded ? decoded : channel;
  },
  contentOf(stored) {
    const parts = partsOf(stored);
    const { properties } = parts ?? foreignParts(stored, '');
    const routeOf = (): Route => (parts === undefined ? {} : decodeRoute(parts.route));
    return { ...publishedContent(stored.body, properties, routeOf), stored };
  },
  unsearchedProperties: ['delivery-mode', 'priority', 'expiration', 'timestamp', 'exchange'],
  deliveryLimitTerm: 'the delivery limit',
};

/** The content of a message with this property list. `routeOf` gives its exchange and its routing key. */
export function publishedContent(
  body: Uint8Array,
  properties: Uint8Array,
  routeOf: () => Route,
): MessageContent {
  const readProperties = (): PropertyTexts => {
    const { exchange, routingKey } = routeOf();
    return { ...propertiesByName(properties), exchange, routingKey };
  };
  const otherValues: [string, string][] = [];
  const attributes = headersOf(properties, otherValues);
  return {
    body,
    attributes,
    readProperties,
    details: otherValues.length === 0 ? DETAILS : { ...DETAILS, otherValues },
  };
}

function decodePublish(encoded: Uint8Array): MessageContent {
  const reader = new ByteReader(encoded);
  const [route, properties] = [reader.block(), reader.block()];
  return publishedContent(encoded.subarray(reader.at), properties, () => decodeRoute(route));
}

/** The content of a publish to an exchange. */
export class PublishContent extends LazyContent {
  readonly decoder = decodePublish;
  readonly size: number;
  readonly #route: Uint8Array;
  readonly #properties: Uint8Array;
  readonly #body: Uint8Array;

  constructor(route: Uint8Array, properties: Uint8Array, body: Uint8Array) {
    super();
    this.size = properties.length + body.length;
    this.#route = route;
    this.#properties = properties;
    this.#body = body;
  }

  encode(writer: ByteWriter): void {
    writer.block(this.#route);
    writer.block(this.#properties);
    writer.bytes(this.#body);
  }

  protected read(): MessageContent {
    return publishedContent(this.#body, this.#properties, () => decodeRoute(this.#route));
  }
}

/** The headers of a property list, with values that are not text as JSON. `otherValues` gets bytes as text, and the items of arrays. */
export function headersOf(properties: Uint8Array, otherValues?: [string, string][]): Tags {
  const headers = new Map<string, string>();
  try {
    for (const [name, field] of decodeProperties(properties).headers ?? []) {
      headers.set(name, formatField(field));
      if (field.tag === 'x') otherValues?.push([name, Buffer.from(field.value).toString()]);
      if (field.tag === 'A') for (const item of field.value) otherValues?.push([name, formatField(item)]);
    }
  } catch {
    // A publish does not parse nested header values, so a malformed one can be stored.
  }
  return headers;
}
