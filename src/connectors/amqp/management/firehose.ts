import type { OutgoingMessage } from '../../../core/message.ts';
import type { Identity } from '../model/clients.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { decodeRoute, encodeOrigin, encodeRoute } from '../mapping/message-origin.ts';
import { withEncodedValue } from '../mapping/value-bodies.ts';
import type { Queue, TracedChannel, TracedMessage, Tracer } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { stringField, type FieldValue } from '../wire/field-table.ts';
import { decodeProperties, encodeProperties, type Properties } from '../wire/properties.ts';
import { propertiesToJson } from './views/message-properties.ts';
import { connectionName, NODE } from './views/views.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';

const TRACE_EXCHANGE = 'amq.rabbitmq.trace';
const ROUTING_KEY_BYTES_MAX = 255;
/** Trace messages are dropped while this many bytes of them wait to be stored, so that tracing never slows a client down. */
const PENDING_BYTES_MAX = 64 * 1024 * 1024;

type Header = readonly [name: string, value: FieldValue];

const integer = (value: number): FieldValue => ({ tag: 'I', value });
const texts = (values: readonly string[]): FieldValue => ({ tag: 'A', value: values.map(stringField) });

/** RabbitMQ's firehose: copies every publish and delivery of a virtual host to the exchange `amq.rabbitmq.trace`, at most once. */
export class Firehose implements Tracer {
  readonly #context: ConnectionContext;
  readonly #vhost: Vhost;
  /** The user who enabled tracing. The broker's access rules must let them read what is copied. */
  readonly enabledBy: Identity;
  #pendingBytes = 0;
  #hasWarned = false;

  constructor(context: ConnectionContext, vhost: Vhost, enabledBy: Identity) {
    this.#context = context;
    this.#vhost = vhost;
    this.enabledBy = enabledBy;
  }

  published(channel: TracedChannel, message: TracedMessage, queues: readonly Queue[]): void {
    const { exchange } = decodeRoute(message.route);
    const names = queues.map(({ name }) => name);
    if (this.#mayRead(exchange === '' ? names : [exchange]))
      this.#trace(`publish.${exchange}`, channel, message, ['routed_queues', texts(names)]);
  }

  delivered(channel: TracedChannel, message: TracedMessage, queue: Queue, redelivered: boolean): void {
    if (this.#mayRead([queue.name]))
      this.#trace(`deliver.${queue.name}`, channel, message, ['redelivered', integer(Number(redelivered))]);
  }

  #mayRead(names: readonly string[]): boolean {
    return names.every((name) =>
      this.#context.access.rulesAllow(this.enabledBy, this.#vhost.name, 'read', name),
    );
  }

  #trace(key: string, channel: TracedChannel, message: TracedMessage, extra: Header): void {
    if (this.#vhost.bindingsFrom(TRACE_EXCHANGE).size === 0) return;
    // A trace of a trace would go on for ever.
    if (decodeRoute(message.route).exchange === TRACE_EXCHANGE) return;
    this.#send(truncated(key), channel, withEncodedValue(message), extra).catch((error: unknown) => {
      if (!this.#hasWarned)
        this.#context.log.warn('Dropped an AMQP firehose message', { vhost: this.#vhost.name, error });
      this.#hasWarned = true;
    });
  }

  async #send(key: string, channel: TracedChannel, message: TracedMessage, extra: Header): Promise<void> {
    if (this.#pendingBytes > PENDING_BYTES_MAX)
      throw new Error('messages are traced faster than they are stored');
    const properties: Properties = { headers: new Map([...this.#headers(channel, message), extra]) };
    const queues = this.#vhost.route(this.#vhost.exchanges.get(TRACE_EXCHANGE), [key], () => properties);
    if (queues.length === 0) return;
    const origin = encodeOrigin(encodeRoute(TRACE_EXCHANGE, key), encodeProperties(properties));
    const common = { body: message.body, clientId: channel.host.identity.user, origin, transient: true };
    const copies = (streams: boolean): OutgoingMessage[] =>
      queues
        .filter(({ type }) => (type === 'stream') === streams)
        .map((queue) => ({ ...common, channel: queue.channel }));
    const bytes = (message.body.length + origin.bytes.length) * queues.length;
    this.#pendingBytes += bytes;
    try {
      await ownBrokerOf(this.#context).send(copies(false), { form: 'send', append: copies(true) });
    } finally {
      this.#pendingBytes -= bytes;
    }
  }

  #headers({ number, host }: TracedChannel, message: TracedMessage): readonly Header[] {
    const { exchange, routingKey } = decodeRoute(message.route);
    const properties = decodeProperties(Buffer.from(message.properties));
    const shown = Object.entries(propertiesToJson(properties, properties.headers)).map(
      ([name, value]): Header => [name, propertyField(value, properties)],
    );
    const connection = this.#context.connections.get(host.connectionId)?.info();
    const cc = properties.headers?.get('CC');
    return [
      ['exchange_name', stringField(exchange)],
      ['routing_keys', { tag: 'A', value: [stringField(routingKey), ...(cc?.tag === 'A' ? cc.value : [])] }],
      ['properties', { tag: 'F', value: new Map(shown) }],
      ['node', stringField(NODE)],
      ['vhost', stringField(this.#vhost.name)],
      ['connection', stringField(connection === undefined ? 'management API' : connectionName(connection))],
      ['channel', integer(number)],
      ['user', stringField(host.identity.user)],
    ];
  }
}

/** A property is a text, a number or the table of headers. A timestamp may need 64 bits. */
function propertyField(value: unknown, { headers = new Map() }: Properties): FieldValue {
  if (typeof value === 'string') return stringField(value);
  if (typeof value !== 'number') return { tag: 'F', value: headers };
  return value < 2 ** 31 ? integer(value) : { tag: 'T', value: BigInt(value) };
}

function truncated(key: string): string {
  const { read } = new TextEncoder().encodeInto(key, new Uint8Array(ROUTING_KEY_BYTES_MAX));
  return key.slice(0, read);
}
